import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { encodeRequests } from '../../../src/protocol/resp/request-writer.ts';
import { until } from '../../until.ts';
import { withCluster } from '../cluster.ts';
import type { Endpoint } from '../endpoint.ts';
import { PLAIN, production } from '../profile.ts';
import { RawLink } from '../raw-link.ts';

// Only a real socket is reset by a reply after it was closed, and loses the input that wasn't read.
// A follower runs such a client's commands for only a second, so this file needs an idle machine.

async function sendAndClose(endpoint: Endpoint, lines: readonly string[]): Promise<void> {
  const socket = await endpoint.dial();
  const bytes = encodeRequests(lines.map((line) => line.split(' ')));
  socket.on('error', () => {}).write(bytes, () => socket.destroy());
  await once(socket, 'close');
}

for (const [name, profile] of [
  ['without TLS', () => PLAIN],
  ['with TLS and users', production],
] as const)
  test(`all commands of a client that closes without reading run, ${name}`, () =>
    withCluster({ profile: profile(), flags: () => ['--follower=proxy'] }, async (cluster) => {
      await cluster.levelRaised();
      await cluster.startGateway();
      const leader = await cluster.leader();
      const follower = cluster.names.find((one) => one !== leader)!;
      const entrances = [cluster.atNode(leader), cluster.atNode(follower), cluster.atGateway()];
      for (const [at, endpoint] of entrances.entries()) {
        const reader = new RawLink(await endpoint.dial());
        try {
          // The 50 KB are several records of TLS, and fit the buffers of the kernel.
          const pair = [`GET ${'x'.repeat(50)}`, `INCR n${at}`];
          await sendAndClose(endpoint, Array(500).fill(pair).flat());
          let seen = '';
          await until(
            async () => (seen = await reader.askText(['GET', `n${at}`])) === '$3\r\n500\r\n',
            () => `500 increments at entrance ${at}, but GET returns ${JSON.stringify(seen)}`,
          );

          const worker = await endpoint.dial();
          const lines = ['CLIENT SETNAME worker', 'BLPOP permit 0', `SET n${at} 0`];
          worker.write(encodeRequests(lines.map((line) => line.split(' '))));
          await once(worker, 'data');
          worker.end().resume();
          await once(worker, 'close');
          assert.equal(await reader.askText(['INCR', `n${at}`]), ':501\r\n');
        } finally {
          reader.close();
        }
      }
    }));
