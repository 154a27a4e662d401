import assert from 'node:assert/strict';
import { test } from 'node:test';
import { drawPlan } from '../../src/sim/draw-plan.ts';
import { defaultSettings, type RunSettings } from '../../src/sim/plan.ts';
import type { RunResult } from '../../src/sim/run.ts';
import { shrink } from '../../src/sim/shrink.ts';

/** A run that fails at 7 s if it has these faults and at least this many nodes. */
function failing(culprits: readonly number[], nodesMin: number, invariant = 'S1') {
  return (settings: RunSettings): RunResult => {
    const plan = drawPlan(settings);
    const numbers = plan.faults.map(({ number }) => number);
    const fails =
      culprits.every((culprit) => numbers.includes(culprit)) &&
      plan.nodes >= nodesMin &&
      settings.seconds >= 7;
    const failure = {
      kind: 'correctness' as const,
      invariant: settings.operationsPerSecond < 5 ? 'S2' : invariant,
      text: '',
      stack: '',
      last: [],
      atMs: 6900,
    };
    return {
      settings,
      nodes: plan.nodes,
      failure: fails ? failure : null,
      hash: '',
      simulatedMs: 0,
      events: 0,
      operations: 0,
      faults: plan.faults.length,
      coverage: [],
    };
  };
}

test('a failing run gets less time, fewer faults, operations and nodes, and breaks the same invariant', async () => {
  // Faults are spread over the whole run, so they keep their numbers when it gets shorter.
  const run = failing([0, 3], 3);
  const failed = run({ ...defaultSettings, seed: 1, nodes: 7 });
  assert.equal(failed.failure?.invariant, 'S1');
  const { result, runs } = await shrink(failed, run);
  const { settings } = result;
  assert.equal(settings.seed, 1);
  assert.equal(settings.seconds, 8);
  assert.deepEqual(settings.onlyFaults, [0, 3]);
  assert.equal(settings.nodes, 3);
  assert.equal(settings.operationsPerSecond, 5, 'with fewer it breaks another invariant');
  assert.ok(runs > 5);
});

test('a run that fails without faults is reported without faults', async () => {
  const run = failing([], 1);
  const { result } = await shrink(run({ ...defaultSettings, seed: 1 }), run);
  assert.deepEqual(result.settings.onlyFaults, []);
  assert.equal(result.settings.nodes, 1);
});
