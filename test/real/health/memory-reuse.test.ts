import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Prng } from '../../../src/base/prng.ts';
import { LimitedNode, MIB } from './limited-node.ts';
import { IMAGE, RUNTIMES } from './runtimes.ts';

const SMALL_LIMIT_BYTES = 256 * MIB;
const BATCH = 50;

const batchOf = <T>(item: (at: number) => T) => Array.from({ length: BATCH }, (_, at) => item(at));
const value = (random: Prng, from: number, to: number) =>
  'v'.repeat(from + random.below(to - from));

for (const runtime of RUNTIMES) {
  describe(`a node on the runtime "${runtime.name}"`, { skip: runtime.skip }, () => {
    it('takes different data after a backlog has filled it and drained', async (t) => {
      const node = await LimitedNode.start(t, runtime, SMALL_LIMIT_BYTES);
      const random = new Prng(1);
      const pushes = await node.send(4, () => [
        'RPUSH',
        'jobs',
        ...batchOf(() => value(random, 900, 1200)),
      ]);
      await node.sendAll(4, pushes, () => ['LPOP', 'jobs', `${BATCH}`]);
      const setSessions = (i: number) => [
        'MSET',
        ...batchOf((at) => [`session:${i}:${at}`, value(random, 300, 2000)]).flat(),
      ];
      await node.sendAll(4, 100, setSessions);
      await node.sendAll(1, 1, () => ['SET', 'large', 'v'.repeat(4_000_000)]);
      await node.send(4, setSessions);
      await node.assertUses(0.8);
    });

    it('gives its whole budget to one backlog after another', async (t) => {
      const node = await LimitedNode.start(t, runtime, SMALL_LIMIT_BYTES);
      const random = new Prng(1);
      const push = () => ['RPUSH', 'jobs', ...batchOf(() => value(random, 900, 1200))];
      for (let round = 0; round < 3; round++) {
        const pushes = await node.send(4, push);
        await node.assertUses(0.99);
        await node.sendAll(4, pushes, () => ['LPOP', 'jobs', `${BATCH}`]);
      }
    });

    it('stays within its limit while jobs and strings fill it by turns', async (t) => {
      const node = await LimitedNode.start(t, runtime, SMALL_LIMIT_BYTES);
      const push = () => ['RPUSH', 'jobs', ...batchOf(() => 'v'.repeat(2000))];
      const set = (i: number) => ['SET', `k${i}`, 'v'.repeat(100_000)];
      const pushes = await node.send(4, push);
      await node.sendAll(4, pushes, () => ['LPOP', 'jobs', `${BATCH}`]);
      await node.send(4, set);
      await node.assertUses(0.8);
      await node.sendAll(1, 1, () => ['FLUSHALL']);
      // A running snapshot keeps the flushed keys in memory. This one follows it.
      await node.sendDuringSnapshot(1, () => null);
      await node.send(4, push);
      await node.assertUses(0.8);
    });

    it('stays within its limit while the largest values follow a backlog', async (t) => {
      const node = await LimitedNode.start(t, runtime, SMALL_LIMIT_BYTES);
      const pushes = await node.send(4, () => [
        'RPUSH',
        'jobs',
        ...batchOf(() => 'v'.repeat(2000)),
      ]);
      await node.assertUses(0.8);
      await node.sendAll(4, pushes, () => ['LPOP', 'jobs', `${BATCH}`]);
      await node.send(1, (i) => ['SET', `k${i}`, 'v'.repeat(4_000_000)]);
      await node.assertUses(0.8);
    });

    it('stays within its limit while jobs and the largest values fill it by turns', async (t) => {
      const node = await LimitedNode.start(t, runtime, SMALL_LIMIT_BYTES);
      const push = () => ['RPUSH', 'jobs', ...batchOf(() => 'v'.repeat(1030))];
      const add = (i: number) => [
        'TRANSACTION',
        ...batchOf((at) => ['4', 'HSET', `job:${i}:${at}`, 'data', 'v'.repeat(1100)]).flat(),
      ];
      for (const fill of [push, add, push, add]) {
        const batches = await node.send(4, fill);
        await node.assertUses(0.8);
        // Each connection has ended with a refused batch, which has left a gap in the numbers.
        await node.sendAll(4, batches + 4, (i) =>
          fill === push
            ? ['LPOP', 'jobs', `${BATCH}`]
            : ['DEL', ...batchOf((at) => `job:${i}:${at}`)],
        );
        const values = await node.send(1, (i) => ['SET', `k${i}`, 'v'.repeat(4_000_000)]);
        node.report(`after ${batches * BATCH} jobs and ${values} values`);
        await node.assertUses(0.8);
        await node.sendAll(1, values, (i) => ['DEL', `k${i}`]);
      }
    });

    it('gives its whole budget to elements of just over half a short block', async (t) => {
      const node = await LimitedNode.start(t, runtime);
      await node.send(4, () => ['RPUSH', 'jobs', ...batchOf(() => 'v'.repeat(1030))]);
      await node.assertUses(0.99);
    });
  });
}

it('a small node starts with a young generation of at most 1/24 of its limit', {
  skip: IMAGE.skip,
}, async (t) => {
  const node = await LimitedNode.start(t, IMAGE, SMALL_LIMIT_BYTES);
  const bytes = await node.youngBytes();
  assert.ok(bytes <= SMALL_LIMIT_BYTES / 24, `it has ${bytes} bytes`);
});
