import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { connect as connectTls, createSecureContext } from 'node:tls';
import { encodeHandshake, FrameEncoder } from '../../../src/protocol/peer/frame-encoder.ts';
import { encodeRequest } from '../../../src/protocol/resp/request-writer.ts';
import { attackLive, check, watched } from '../../fuzz/live.ts';
import { coup, introduction } from '../../fuzz/peer-sample.ts';
import { resetSocket } from '../../reset-socket.ts';
import { sleep, until } from '../../until.ts';
import { type Cluster, withCluster } from '../cluster.ts';
import type { Endpoint } from '../endpoint.ts';
import { PLAIN } from '../profile.ts';
import { DKVS } from '../program.ts';

const SECRET = 'a secret of sixteen or more';
const LIMITED = ['sh', '-c', 'ulimit -n 380; exec "$0" "$@"', ...DKVS] as const;

let secretFile = '';
const withSecret = {
  ...watched,
  // With TLS, the node would refuse each of these connections at its first byte.
  profile: PLAIN,
  prepare: (directory: string) => {
    secretFile = join(directory, 'secret');
    writeFileSync(secretFile, SECRET);
  },
  flags: () => [`--peer-secret-file=${secretFile}`],
};

/** Processor time of a process, in ticks of 10 ms. */
async function cpuTicks(cluster: Cluster, name: string): Promise<number> {
  const { readFile } = await import('node:fs/promises');
  const fields = (await readFile(`/proc/${cluster.pid(name)}/stat`, 'latin1')).split(') ')[1]!;
  const [user, system] = fields.split(' ').slice(11, 13);
  return Number(user) + Number(system);
}

const REFUSED = '-ERR max number of clients reached\r\n';

function firstWords(node: Endpoint): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = node.open();
    socket.on('error', reject);
    socket.once('data', (chunk) => {
      socket.destroy();
      resolve(chunk.toString());
    });
    socket.write('PING\r\n');
  });
}

describe('a live cluster under attack', () => {
  it('answers other clients correctly, trusts no unauthenticated peer and holds no election', async () => {
    await withCluster(withSecret, async (cluster) => {
      for (const name of cluster.names) {
        const socket = connect(cluster.member(name).peerPort, '127.0.0.1');
        socket.on('error', () => {});
        socket.write(encodeHandshake({ kind: 'Hello', introduction }));
        socket.write(new FrameEncoder().encode(coup));
        await until(
          () => (cluster.log(name).includes('asks its peers for proof of a secret') ? true : null),
          () => `a line in the log of ${name}`,
        );
        socket.destroy();
      }
      const run = await attackLive(cluster, { seed: 7, ms: 2000, few: 8 });
      assert.ok(run.opened > 100 && run.requests >= 3, JSON.stringify(run));
      check(run, 7);
      for (const name of cluster.names) assert.ok(!cluster.log(name).includes(SECRET));
    });
  });

  it('keeps file descriptors for peers and files when clients use up their share', async () => {
    // Of 380 open files, 320 are reserved, which leaves 60 for clients.
    const crowded: ReturnType<typeof connect>[] = [];
    await withCluster({ program: () => LIMITED }, async (cluster) => {
      const leader = await cluster.leader();
      const [follower] = cluster.others(leader) as [string];
      assert.match(cluster.log(leader), /Accepts at most 60 clients, not 10000/);
      const node = cluster.atNode(leader);
      const auth = encodeRequest(['AUTH', node.login!.username, node.login!.password]);
      const secureContext = createSecureContext({ ca: node.authority!.pem });
      const served = new Set();
      for (let i = 0; i < 600; i++) {
        const socket = connect(node.port, '127.0.0.1');
        connectTls({ socket, host: '127.0.0.1', secureContext })
          .on('error', () => {})
          .on('data', () => served.add(i))
          .on('close', () => served.add(i))
          .write(auth);
        crowded.push(socket);
      }
      // Handshakes take CPU time. Afterwards, only a loop on the lack of descriptors would.
      await until(
        () => (served.size === crowded.length ? true : null),
        () => `an answer to all clients; ${served.size} have one`,
      );
      const before = await cpuTicks(cluster, leader);
      await cluster.kill(follower);
      await cluster.start(follower);
      await sleep(700);
      const busy = (await cpuTicks(cluster, leader)) - before;
      assert.ok(busy < 70, `${busy * 10} ms of CPU time in more than a second`);
      assert.equal(await firstWords(node), REFUSED);
      assert.equal(
        (await cluster.ask(leader, 'PING')).text,
        'PONG',
        'connected clients stay connected',
      );
      for (const socket of crowded) resetSocket(socket);
      await until(
        async () => ((await cluster.ask(leader, 'SET', 'k', 'v')).text === 'OK' ? true : null),
        () => 'a place',
      );
      await cluster.caughtUp();
      assert.equal((await cluster.runningStatus(leader)).role, 'leader');
    });
  });
});
