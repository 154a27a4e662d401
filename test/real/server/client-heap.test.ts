import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { describe, test } from 'node:test';
import { encodeRequest } from '../../../src/protocol/resp/request-writer.ts';
import { until } from '../../until.ts';
import { type Cluster, withCluster } from '../cluster.ts';
import { type Command, DKVS } from '../program.ts';

const SMALL_HEAP: Command = [DKVS[0], '--max-old-space-size=64', DKVS[1]];
const NAMES = 5000;

let serial = 0;
const names = (count = NAMES, bytes = 0) =>
  Array.from({ length: count }, () => `name:${serial++}`.padEnd(bytes, '.'));
const request = (...words: readonly string[]) => encodeRequest(words);

/** What each of many clients sends, and how many of them would fill the heap twice. */
const floods: Record<string, readonly [clients: number, () => readonly Uint8Array[]]> = {
  'open transactions': [130, () => [request('MULTI'), request('SADD', 's', ...names())]],
  'watched keys': [90, () => [request('WATCH', ...names(1000, 1000))]],
  'awaited keys': [35, () => [request('BLPOP', ...names(), '0')]],
  'awaited streams': [
    35,
    () => [request('XREAD', 'BLOCK', '0', 'STREAMS', ...names(), ...Array(NAMES).fill('$'))],
  ],
  channels: [90, () => [request('SUBSCRIBE', ...names())]],
  patterns: [40, () => [request('PSUBSCRIBE', ...names())]],
  'incomplete commands': [
    30,
    () => [request('PING'), encodeRequest(Array(250_000).fill('DEL')).subarray(0, -1)],
  ],
};

async function opened(cluster: Cluster): Promise<Socket> {
  const socket = await cluster.atNode('n1').dial();
  return socket.on('error', () => {}).resume();
}

const withSmallHeap = (run: (cluster: Cluster) => Promise<void>) =>
  withCluster({ size: 1, program: () => SMALL_HEAP }, async (cluster) => {
    await cluster.levelRaised();
    await run(cluster);
    assert.equal(cluster.exits.size, 0);
  });

describe('a node stops clients before they fill its heap with', () => {
  for (const [kind, [clients, requests]] of Object.entries(floods)) {
    test(kind, () =>
      withSmallHeap(async (cluster) => {
        const modest = await opened(cluster);
        modest.write(request('BLPOP', 'jobs', '0'));
        const sockets: Socket[] = [];
        let isRefused = false;
        try {
          while (sockets.length < clients) {
            const socket = await opened(cluster);
            socket.on('data', (chunk) => (isRefused ||= chunk.includes('-OOM ')));
            sockets.push(socket);
            await new Promise((done) => socket.write(Buffer.concat(requests()), done));
            assert.equal((await cluster.ask('n1', 'SET', 'k', 'v')).text, 'OK');
          }
          await until(
            async () =>
              isRefused || /"event":"client-memory".*"memory":"heap"/.test(cluster.log('n1')),
            () => 'a refusal or the warning',
          );
          const [[reply]] = await Promise.all([
            once(modest, 'data'),
            cluster.ask('n1', 'RPUSH', 'jobs', 'job'),
          ]);
          assert.match(String(reply), /job\r\n$/);
        } finally {
          for (const socket of [modest, ...sockets]) socket.destroy();
        }
      }),
    );
  }
});

test('one command that would fill the heap is refused', () =>
  withSmallHeap(async (cluster) => {
    const socket = await opened(cluster);
    socket.write(request('PSUBSCRIBE', ...names(60_000)));
    assert.match(String((await once(socket, 'data'))[0]), /^-OOM /);
    socket.destroy();
    assert.equal((await cluster.ask('n1', 'PUBSUB', 'NUMPAT')).text, '0');
  }));

test('a pattern of a million sets fits into a small heap', () =>
  withSmallHeap(async (cluster) => {
    const { text } = await cluster.ask('n1', 'PUBSUB', 'CHANNELS', '[a]'.repeat(1_000_000));
    assert.match(text, /^array$/);
  }));
