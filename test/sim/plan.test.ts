import assert from 'node:assert/strict';
import { test } from 'node:test';
import { drawPlan } from '../../src/sim/draw-plan.ts';
import {
  DISK_SCENARIO_KINDS,
  ELECTION_SCENARIO_KINDS,
  FAULT_KINDS,
  HIDDEN_SCENARIO_KINDS,
  LOADING_SCENARIO_KINDS,
  READ_SCENARIO_KINDS,
  SLOW_FAULT_KINDS,
  SLOW_SCENARIO_KINDS,
  SNAPSHOT_SCENARIO_KINDS,
  SNAPSHOT_SOURCE_SCENARIO_KINDS,
  SPACE_SCENARIO_KINDS,
} from '../../src/sim/faults/kinds.ts';
import { defaultSettings } from '../../src/sim/plan.ts';

const planOf = (seed: number, more = {}) => drawPlan({ ...defaultSettings, seed, ...more });

test('the same seed gives the same plan, and another seed another plan', () => {
  assert.deepEqual(planOf(3), planOf(3));
  assert.notDeepEqual(planOf(3), planOf(4));
});

test('200 seeds have clusters of every size and every kind of fault, and at least 5 faults each', () => {
  const sizes = new Set<number>();
  const kinds = new Set<string>();
  for (let seed = 1; seed <= 200; seed++) {
    const plan = planOf(seed);
    sizes.add(plan.nodes);
    for (const { kind } of plan.faults) kinds.add(kind);
    assert.ok(plan.faults.length >= 5, `seed ${seed}`);
    const used = new Set(plan.faults.map(({ kind }) => kind));
    assert.ok(used.size < FAULT_KINDS.length, 'each run leaves out some kinds');
  }
  assert.deepEqual([...sizes].sort(), [1, 2, 3, 4, 5, 7]);
  const all = [
    ...FAULT_KINDS,
    ...ELECTION_SCENARIO_KINDS,
    ...DISK_SCENARIO_KINDS,
    ...SNAPSHOT_SCENARIO_KINDS,
    ...SNAPSHOT_SOURCE_SCENARIO_KINDS,
    ...LOADING_SCENARIO_KINDS,
    ...READ_SCENARIO_KINDS,
    ...SPACE_SCENARIO_KINDS,
    ...HIDDEN_SCENARIO_KINDS,
    ...SLOW_FAULT_KINDS,
    ...SLOW_SCENARIO_KINDS,
  ];
  assert.deepEqual([...kinds].sort(), all.sort());
});

test('a fault that is left out changes nothing else in the plan', () => {
  const all = planOf(9);
  const some = planOf(9, { onlyFaults: [1, 3] });
  assert.deepEqual(some.faults, [all.faults[1], all.faults[3]]);
  assert.deepEqual({ ...some, faults: [] }, { ...all, faults: [] });
  assert.deepEqual(planOf(9, { onlyFaults: [] }).faults, []);
});
