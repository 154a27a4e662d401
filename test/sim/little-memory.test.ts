import assert from 'node:assert/strict';
import { test } from 'node:test';
import { prepareForRuns } from '../../src/cli/sim/fast-runs.ts';
import { Uploads } from '../../src/ledger/uploads.ts';
import { SnapshotPace } from '../../src/replica/snapshots/snapshot-pace.ts';
import { allCheckers } from '../../src/sim/checkers/checkers.ts';
import { restart } from '../../src/sim/faults/scenario-steps.ts';
import type { Plan } from '../../src/sim/plan.ts';
import { World } from '../../src/sim/world.ts';
import { amount, slow } from '../amount.ts';
import { seeds } from '../seeds.ts';
import { quietPlan } from './quiet-plan.ts';

prepareForRuns();

const KIB = 1024;
/** The values fill most of the data's budget, and two or three of them fit in flight. */
const LIMIT_BYTES = 1024 * KIB;
const VALUE_BYTES = 4 * KIB;
const KEYS = 22;
/** Founding the cluster and its first election can take over a second. */
const FIRST_VALUE_MS = 2000;
/** A node estimates how much data fits from the data that it had at its last measurement, and a burst is
 *  faster than that. The workload's tiny keys alone would give an estimate that a burst can exceed. So
 *  the bursts begin when all nodes have measured a first value, and reported to the leader. */
const BURSTS_MS = [2300, 2600, 2900, 4400];

function planWithUploads(seed: number): Plan {
  const plan = quietPlan(3, seed);
  return {
    ...plan,
    healAtMs: 5000,
    limits: {
      ...plan.limits,
      valueBytesMax: VALUE_BYTES,
      entryBytesMax: 3 * VALUE_BYTES,
      batchBytesMax: 4 * VALUE_BYTES,
      snapshotLogBytesMin: 32 * KIB,
      snapshotSliceBytes: 256,
    },
    pipe: { ...plan.pipe, chunkBytesMax: KIB, splitChance: 0.5 },
  };
}

for (const seed of seeds(amount(1, 2))) {
  test(`requests that wait for memory are served, with seed ${seed}`, { skip: slow }, (t) => {
    const reads = t.mock.method(Uploads.prototype, 'mayRead').mock;
    const slices = t.mock.method(SnapshotPace.prototype, 'walked').mock;
    const world = new World(planWithUploads(seed), allCheckers());
    for (const { memory } of world.servers) memory.limit = LIMIT_BYTES;
    const burst = (outcomes: string[], keys = KEYS) => {
      for (let key = 0; key < keys; key++) {
        const words = ['SET', `fill:${key}`, `${world.nowMs}`.padEnd(VALUE_BYTES, '.')];
        world.workload.sendTo(world.leader!.member, words, 1000, ({ kind }) => outcomes.push(kind));
      }
    };
    const outcomes: string[] = [];
    world.later(FIRST_VALUE_MS, () => burst(outcomes, 1));
    for (const atMs of BURSTS_MS) world.later(atMs, () => burst(outcomes));
    // The leader restarts in the middle of one more burst.
    world.later(3200, () => burst([]));
    world.later(3205, () => restart(world.leader!));
    world.run();
    assert.deepEqual(outcomes, Array(1 + KEYS * BURSTS_MS.length).fill('reply'));
    assert.ok(
      reads.calls.filter(({ result }) => !result).length > KEYS,
      'few requests have waited',
    );
    assert.ok(slices.callCount() > 0, 'no snapshot was taken');
  });
}
