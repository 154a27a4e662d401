import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { test } from 'node:test';
import { createSecureContext, connect as secure } from 'node:tls';
import { encodeRequest } from '../../../src/protocol/resp/request-writer.ts';
import { listMembers } from '../../../src/server/joining/member-list.ts';
import { until } from '../../until.ts';
import { USUAL_TIMING, withCluster } from '../cluster.ts';
import type { Endpoint } from '../endpoint.ts';
import { Machines } from '../machines.ts';

const host = '127.0.0.1';
const MB = 1_000_000;

/** 50 connections that each send 32 SETs of 1 kB as soon as the last ones are answered. */
async function saturate(node: Endpoint) {
  const sockets = await Promise.all(Array.from({ length: 50 }, () => node.dial()));
  const load = { bytes: 0, errors: '', sockets };
  for (const [client, socket] of sockets.entries()) {
    const set = (_: unknown, i: number) =>
      encodeRequest(['SET', `${client}:${i}`, 'v'.repeat(1000)]);
    const batch = Buffer.concat(Array.from({ length: 32 }, set));
    socket.setEncoding('latin1');
    let replies = 0;
    socket.on('data', (text: string) => {
      if (text.includes('-')) load.errors ||= text;
      replies += text.split('\n').length - 1;
      if (replies < 32) return;
      replies = 0;
      load.bytes += batch.length;
      socket.write(batch);
    });
    socket.write(batch);
  }
  return load;
}

test('a new member catches up under saturating writes', async () => {
  const machines = await Machines.create();
  await machines.found('n1');
  const client = machines.connect({ deadlineMs: 60_000 });
  await client.command(['SET', 'started', 'yes']);
  const load = await saturate(machines.endpoints[0]!);
  try {
    // After two snapshots, the log lacks its beginning.
    for (const bytes of [20 * MB, 30 * MB]) {
      await until(
        () => load.bytes > bytes,
        () => `${bytes} bytes of log`,
      );
      await machines.dkvs(`backup ${bytes}.backup`);
    }
    await machines.join('n2');
    const joinedAt = load.bytes;
    const isVoter = async () => {
      assert.ok(load.bytes < joinedAt + 2000 * MB, 'the log stays ahead of the new member');
      return (await listMembers(client)).every(({ role }) => role === 'voter');
    };
    await until(isVoter, () => 'the vote of n2');
    assert.ok(load.bytes > joinedAt);
    assert.equal(load.errors, '');
  } finally {
    for (const socket of load.sockets) socket.destroy();
    client.close();
    await machines.close();
  }
});

/** Connects clients whose first messages all arrive at once, as from many machines. */
async function connectCrowd(
  { authority, login, port }: Endpoint,
  count: number,
): Promise<readonly Socket[]> {
  const secureContext = createSecureContext({ ca: authority!.pem });
  const auth = encodeRequest(['AUTH', login!.username, login!.password]);
  const sockets: Socket[] = [];
  const replies: Promise<unknown[]>[] = [];
  while (sockets.length < count) {
    const socket = connect(port, host);
    await once(socket, 'connect');
    sockets.push(socket);
    socket.cork();
    const wire = new Duplex({
      read: () => {},
      write: (bytes, _, done) => socket.write(bytes, done),
    });
    socket.on('data', (bytes) => wire.push(bytes));
    const secured = secure({ socket: wire, host, secureContext }, () => secured.write(auth));
    replies.push(once(secured, 'data'));
  }
  for (const socket of sockets) socket.uncork();
  for (const [reply] of await Promise.all(replies)) assert.equal(String(reply), '+OK\r\n');
  return sockets;
}

test('2,000 clients that reconnect with TLS and log in cause no election', async () => {
  await withCluster(USUAL_TIMING, async (cluster) => {
    const leader = await cluster.leader();
    const { term } = await cluster.runningStatus(leader);
    for (let round = 0; round < 2; round++) {
      const sockets = await connectCrowd(cluster.atNode(leader), 2000);
      for (const socket of sockets) socket.resetAndDestroy();
    }
    assert.equal((await cluster.ask(leader, 'SET', 'still', 'leads')).text, 'OK');
    for (const name of cluster.names) assert.equal((await cluster.runningStatus(name)).term, term);
  });
});
