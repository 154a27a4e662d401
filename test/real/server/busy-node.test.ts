import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Duplex } from 'node:stream';
import { test } from 'node:test';
import { createSecureContext, connect as secure } from 'node:tls';
import { connect as connectClient } from '../../../src/api/client.ts';
import { certificateFiles, writeCertificates } from '../../../src/host/tls/local-certificates.ts';
import { encodeRequest } from '../../../src/protocol/resp/request-writer.ts';
import { listMembers } from '../../../src/server/joining/member-list.ts';
import { until } from '../../until.ts';
import { USUAL_TIMING, withCluster } from '../cluster.ts';
import { Machines } from '../machines.ts';

const host = '127.0.0.1';
const MB = 1_000_000;

/** 50 connections that each send 32 SETs of 1 kB as soon as the last ones are answered. */
function saturate(port: number) {
  const load = { bytes: 0, errors: '', sockets: [] as Socket[] };
  for (let client = 0; client < 50; client++) {
    const set = (_: unknown, i: number) =>
      encodeRequest(['SET', `${client}:${i}`, 'v'.repeat(1000)]);
    const batch = Buffer.concat(Array.from({ length: 32 }, set));
    const socket = connect(port, host).setEncoding('latin1');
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
    load.sockets.push(socket);
  }
  return load;
}

test('a new member catches up under saturating writes', async () => {
  const machines = await Machines.create();
  await machines.found('n1');
  const client = connectClient(machines.addresses, { deadlineMs: 60_000 });
  await client.command(['SET', 'started', 'yes']);
  const load = saturate(client.addresses[0]!.port);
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
async function connectCrowd(port: number, ca: string, count: number): Promise<readonly Socket[]> {
  const secureContext = createSecureContext({ ca });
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
    const secured = secure({ socket: wire, host, secureContext }, () => secured.write('PING\r\n'));
    replies.push(once(secured, 'data'));
  }
  for (const socket of sockets) socket.uncork();
  for (const [reply] of await Promise.all(replies)) assert.equal(String(reply), '+PONG\r\n');
  return sockets;
}

test('2,000 clients that reconnect with TLS cause no election', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'dkvs-crowd-'));
  t.after(() => rmSync(directory, { recursive: true }));
  writeCertificates(directory, { hosts: [host], days: 30 });
  const { authority, node } = certificateFiles(directory);
  const ca = readFileSync(authority.cert, 'latin1');
  const flags = () => [
    `--tls-ca=${authority.cert}`,
    `--tls-cert=${node.cert}`,
    `--tls-key=${node.key}`,
  ];
  await withCluster({ ...USUAL_TIMING, flags, tls: { ca } }, async (cluster) => {
    const leader = await cluster.leader();
    const { term } = await cluster.runningStatus(leader);
    for (let round = 0; round < 2; round++) {
      const sockets = await connectCrowd(cluster.member(leader).port, ca, 2000);
      for (const socket of sockets) socket.resetAndDestroy();
    }
    assert.equal((await cluster.ask(leader, 'SET', 'still', 'leads')).text, 'OK');
    for (const name of cluster.names) assert.equal((await cluster.runningStatus(name)).term, term);
  });
});
