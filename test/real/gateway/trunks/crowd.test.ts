import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { test } from 'node:test';
import { peakResidentBytes, residentBytes } from '../../../../bench/measure/processes.ts';
import { defaultLimits } from '../../../../src/base/limits.ts';
import { encodeRequest } from '../../../../src/protocol/resp/request-writer.ts';
import { missingFile } from '../../../tools.ts';
import { until } from '../../../until.ts';
import { withCluster } from '../../cluster.ts';
import { DKVS } from '../../program.ts';
import { connectionsTo } from './connections.ts';

const MIB = 1024 * 1024;
/** As many as a gateway takes if it may open 20,000 files. */
const IDLE = 9800;
const VALUE = 'v'.repeat(2 * MIB);
/** Two commands, because a reply has at most 60 MiB. */
const READ_100_MIB = Buffer.concat(
  Array(2).fill(encodeRequest(['MGET', ...Array(25).fill('long')])),
);

async function ask(socket: Socket, ...words: string[]): Promise<string> {
  socket.write(encodeRequest(words));
  return `${(await once(socket, 'data'))[0]}`.trim();
}

test('9,800 idle clients, a stuck one and 100 MiB of replies starve no other client', {
  skip: missingFile('/proc/self'),
}, async (t) => {
  await withCluster({ size: 1, program: () => DKVS }, async (cluster) => {
    const gateway = await cluster.startGateway();
    const pids = [gateway.process.pid!, cluster.pid('n1')];
    const sockets: Socket[] = [];
    const open = async () => {
      const socket = await cluster.atGateway().dial();
      sockets.push(socket);
      return socket;
    };
    try {
      const [other, stuck, reader] = await Promise.all([open(), open(), open()]);
      assert.equal(await ask(other, 'SET', 'long', VALUE), '+OK');
      while (sockets.length < IDLE)
        await Promise.all(
          Array.from({ length: 200 }, async () =>
            assert.equal(await ask(await open(), 'PING'), '+PONG'),
          ),
        );
      assert.equal(connectionsTo(pids[0]!, cluster.member('n1').port), 1);
      const before = pids.map(residentBytes);

      stuck.pause().write(Buffer.concat(Array(20).fill(encodeRequest(['GET', 'long']))));
      let readBytes = 0;
      reader.on('data', ({ length }) => (readBytes += length)).write(READ_100_MIB);
      let served = 0;
      while (readBytes < 100 * MIB && !reader.closed) {
        assert.equal(await ask(other, 'INCR', 'count'), `:${++served}`);
      }
      const grownMib = pids.map((pid, at) => (peakResidentBytes(pid) - before[at]!) / MIB);
      t.diagnostic(`${served} writes meanwhile; gateway and node grew by ${grownMib} MiB`);
      assert.ok(readBytes >= 100 * MIB && served >= 10, `${served} writes`);
      assert.ok(grownMib.every((mib) => mib < (1.5 * defaultLimits.clientsBytesMax) / MIB));

      let stuckBytes = 0;
      stuck.on('data', ({ length }) => (stuckBytes += length)).resume();
      await until(
        () => stuckBytes > 20 * VALUE.length,
        () => 'the replies of the stuck client',
      );
      assert.equal(
        await ask(sockets.at(-1)!, 'GET', 'count'),
        `$${`${served}`.length}\r\n${served}`,
      );
    } finally {
      for (const socket of sockets) socket.destroy();
    }
  });
});
