import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Prng } from '../../../src/base/prng.ts';
import { pick } from '../../../src/sim/pick.ts';
import { seeds } from '../../seeds.ts';
import { missingTool } from '../../tools.ts';
import { budgetOf, LIMIT_BYTES, LimitedNode, MIB, type Words } from './limited-node.ts';
import { JEMALLOC, RUNTIMES, type Runtime, withBlockedHeap } from './runtimes.ts';

const { skip } = RUNTIMES[0]!;
const BUDGET_BYTES = budgetOf(LIMIT_BYTES);
/** The share of the budget that docs/operating/sizing.md states after scattered deletes. */
const fragmentedShareMin = (runtime: Runtime) => (runtime === JEMALLOC ? 3 / 4 : 1 / 2);
/** The data that most of these commands add. */
const STEP_BYTES = 100_000;
const stepsFor = (share: number) => Math.floor((share * BUDGET_BYTES) / STEP_BYTES);

const value = (bytes: number) => 'v'.repeat(bytes);
const namesOf = (step: number | string, bytes: number) =>
  Array.from({ length: Math.ceil(STEP_BYTES / bytes) }, (_, at) => `${step}:${at}`);
const pairs = (step: number | string, bytes: number) =>
  namesOf(step, bytes).flatMap((name) => [name, value(bytes)]);
const setString = (i: number) => ['SET', `k${i}`, value(STEP_BYTES)];
const setFields = (i: number) => ['HSET', 'hash', ...pairs(i, 20_000)];
const SET_LARGE = ['SET', 'large', value(1_000_000)];

describe('a node stays within its memory limit', { skip }, () => {
  it('and finishes a snapshot while EXPIRE copies long values', async (t) => {
    const node = await LimitedNode.start(t);
    const keys = stepsFor(0.9);
    await node.sendAll(4, keys, setString);
    await node.sendDuringSnapshot(50, (i) => ['EXPIRE', `k${keys - 1 - (i % keys)}`, '9999']);
    node.report('at the end');
  });

  for (const clients of [40, 200]) {
    it(`and takes new keys while ${clients} clients overwrite a large value`, async (t) => {
      await fillAroundOverwrites(await LimitedNode.start(t), clients);
    });
  }

  it("and takes as many keys if its heap can't grow in place", {
    skip: missingTool('gcc'),
  }, async (t) => {
    await fillAroundOverwrites(await LimitedNode.start(t, withBlockedHeap()), 40);
  });

  it('and keeps its clients connected while they overwrite values of the largest size', async (t) => {
    const node = await LimitedNode.start(t);
    const setLargest = (i: number) => ['SET', `k${i}`, value(4 * MIB)];
    await node.send(1, setLargest);
    await node.sendAll(20, 100, (i) => setLargest(i % 20));
    node.report('at the end');
  });

  it('while the fields of a large hash are overwritten', async (t) => {
    const node = await LimitedNode.start(t);
    const steps = stepsFor(0.9);
    await node.sendAll(4, steps, setFields);
    await node.sendDuringSnapshot(8, (i) => setFields(i % steps));
    await node.sendAll(8, steps, setFields);
    node.report('at the end');
  });

  it('while a script adds keys after a delete, and shows that it is full', async (t) => {
    const node = await LimitedNode.start(t);
    await node.send(4, setString);
    const source = "redis.call('DEL', KEYS[1]) redis.call('HSET', KEYS[1], 'f', ARGV[1])";
    await node.send(4, (i) => ['EVAL', source, '1', `h${i}`, value(STEP_BYTES)]);
    assert.ok((await node.status()).problems.some(({ code }) => code === 'memory-full'));
    assert.match(await node.ask('INFO', 'memory'), new RegExp(`memory_data_limit:${BUDGET_BYTES}`));
    assert.equal(await node.ask('SET', 'lock', 'me', 'PX', '1000', 'LEASE'), 'OK');
    node.report('at the end');
  });

  it('in a restart after deleted values were replaced by longer ones', async (t) => {
    const node = await LimitedNode.start(t);
    const random = new Prng(1);
    const keys = new Set<string>();
    for (const bytes of [2000, 3400, 5800, 9800, 17_000]) {
      const deleted = [...keys].filter((key) => random.chance(0.3) && keys.delete(key));
      await node.sendAll(1, deleted.length / 200, () => ['DEL', ...deleted.splice(-200)]);
      await node.send(4, (i) => {
        for (const key of namesOf(`${bytes}:${i}`, bytes)) keys.add(key);
        return ['MSET', ...pairs(`${bytes}:${i}`, bytes)];
      });
    }
    await node.restart();
    assert.ok((await node.status()).dataBytes > 0.8 * BUDGET_BYTES);
  });

  it('in a restart after copies of a hash have shared their blocks', async (t) => {
    const node = await LimitedNode.start(t);
    await node.sendAll(1, 100, setFields);
    await node.send(1, (i) => (i < LIMIT_BYTES / 10e6 ? ['COPY', 'hash', `copy${i}`] : null));
    await node.sendDuringSnapshot(1, () => null);
    await node.restart();
  });

  for (const seed of seeds(3)) {
    const runtime = RUNTIMES[seed % RUNTIMES.length]!;
    it(`with the data, loads, snapshots and restarts of seed ${seed}, on "${runtime.name}"`, {
      skip: runtime.skip,
    }, async (t) => {
      const node = await LimitedNode.start(t, runtime);
      const random = new Prng(seed);
      await node.sendAll(1, 1, () => SET_LARGE);
      for (let round = 0; round < 3; round++) {
        const shareMin = round === 0 ? 0.8 : fragmentedShareMin(runtime);
        await runRound(node, random, `r${round}`, shareMin);
      }
      node.report('at the end');
    });
  }
});

async function fillAroundOverwrites(node: LimitedNode, clients: number): Promise<void> {
  await node.sendAll(4, stepsFor(0.9), setString);
  let isLoaded = true;
  const uploads = node
    .sendAll(clients, 3 * clients, () => SET_LARGE)
    .finally(() => {
      isLoaded = false;
    });
  const addKeys = async () => {
    for (let i = 0; isLoaded; i++) await node.sendAll(1, 1, () => ['SET', `small${i}`, 'v']);
  };
  await Promise.all([uploads, addKeys()]);
  await node.sendAll(1, stepsFor(0.05), (i) => setString(-1 - i));
  node.report('at the end');
}

/** The commands that write and remove one step of data, in values of this length. */
type Shape = (step: string, bytes: number) => { write: Words; remove: Words };

const SHAPES: readonly Shape[] = [
  (step, bytes) => ({
    write: ['MSET', ...pairs(step, bytes)],
    remove: ['DEL', ...namesOf(step, bytes)],
  }),
  (step, bytes) => ({ write: ['HSET', step, ...pairs('f', bytes)], remove: ['DEL', step] }),
  (step, bytes) => ({
    write: ['HSET', 'hash', ...pairs(step, bytes)],
    remove: ['HDEL', 'hash', ...namesOf(step, bytes)],
  }),
  (step, bytes) => ({
    write: ['RPUSH', 'list', ...namesOf(step, bytes).map(() => value(bytes))],
    remove: ['LTRIM', 'list', `${namesOf(step, bytes).length}`, '-1'],
  }),
  (step, bytes) => ({
    write: ['ZADD', step, ...namesOf('m', bytes).flatMap((name) => ['1', name + value(bytes)])],
    remove: ['DEL', step],
  }),
];

/** Fills the node with one shape of data, takes a snapshot under load, and deletes half of that data. */
async function runRound(
  node: LimitedNode,
  random: Prng,
  name: string,
  shareMin: number,
): Promise<void> {
  const shape = pick(random, SHAPES);
  const bytes = pick(random, [300, 1500, 7000, 50_000]);
  const clients = pick(random, [4, 30, 120]);
  const step = (i: number) => shape(`${name}:${i}`, bytes);
  // The number of commands varies between runs, so they have a generator of their own.
  const order = random.fork();
  let steps = await node.send(clients, (i) => step(i).write);
  const isFragmented = (await node.assertUses(shareMin)) <= 0.8;
  if (isFragmented)
    assert.ok(node.peakBytes > (11 / 12) * LIMIT_BYTES, 'refused without a shortage');
  const load = pick<(i: number) => Words>(random, [
    () => step(order.below(steps)).write,
    (i) => step(order.below(steps))[i % 2 === 0 ? 'remove' : 'write'],
    () => SET_LARGE,
  ]);
  await node.sendDuringSnapshot(clients, load);
  node.report(`with ${step(0).write[0]} of ${bytes} bytes from ${clients} clients`);
  if (random.chance(0.5) || isFragmented) await node.restart();
  if (isFragmented) {
    const from = steps;
    steps += await node.send(clients, (i) => step(from + i).write);
    await node.assertUses(0.8);
  }
  await node.sendAll(4, steps / 2, (i) => step(2 * i).remove);
}
