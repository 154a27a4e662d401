import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeRequest } from '../../../src/protocol/resp/request-writer.ts';
import { withCluster } from '../cluster.ts';
import type { Endpoint } from '../endpoint.ts';

/** Writes everything before it reads, as redis-py does. @returns the length of the replies */
async function pipeline(node: Endpoint, requests: readonly Uint8Array[]): Promise<number> {
  const socket = (await node.dial()).pause();
  await new Promise<void>((done) => socket.end(Buffer.concat(requests), done));
  let bytes = 0;
  for await (const chunk of socket) bytes += chunk.length;
  return bytes;
}

test('a pipeline that fills the sockets in both directions finishes at every node', () =>
  withCluster({ flags: () => ['--follower', 'proxy'] }, async (cluster) => {
    await cluster.levelRaised();
    const value = 'x'.repeat(100_000);
    const pair = [encodeRequest(['SET', 'k', value]), encodeRequest(['GET', 'k'])];
    const repliedBytes = 200 * `+OK\r\n$100000\r\n${value}\r\n`.length;
    for (const name of cluster.names)
      assert.equal(
        await pipeline(cluster.atNode(name), Array(200).fill(pair).flat()),
        repliedBytes,
      );
  }));
