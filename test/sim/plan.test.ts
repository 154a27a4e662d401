import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FEATURE_LEVEL, OLDEST_LIVE_LEVEL } from '../../src/base/log/feature-level.ts';
import { drawPlan } from '../../src/sim/draw-plan.ts';
import { FAULTS } from '../../src/sim/faults/kinds.ts';
import { defaultSettings } from '../../src/sim/plan.ts';
import { randomStream } from '../../src/sim/random-stream.ts';
import { ROUND_SEEDS } from '../../src/sim/themes.ts';

const planOf = (seed: number, more = {}) => drawPlan({ ...defaultSettings, seed, ...more });

test('the same seed gives the same plan, and another seed another plan', () => {
  assert.deepEqual(planOf(3), planOf(3));
  assert.notDeepEqual(planOf(3), planOf(4));
});

test('random streams differ by name and by seed', () => {
  const names = ['c100', 'c101', 'c110', 'c10'];
  const drawn = [1, 2, 1 + 2 ** 32].flatMap((seed) =>
    names.map((name) => randomStream(seed, name).u32()),
  );
  assert.equal(new Set(drawn).size, drawn.length);
});

for (const first of [1, 7_654_321]) {
  const round = () => Array.from({ length: ROUND_SEEDS }, (_, i) => planOf(first + i));

  test(`the round from seed ${first} has every size, and every fault several times, at the newest level`, () => {
    const plans = round().filter(({ builds }) => builds.from === FEATURE_LEVEL);
    assert.deepEqual(new Set(plans.map(({ nodes }) => nodes)), new Set([1, 2, 3, 4, 5, 7]));
    const faults = plans.flatMap((plan) => plan.faults);
    const isRare = (kind: string) => faults.filter((fault) => fault.kind === kind).length < 2;
    assert.deepEqual(Object.keys(FAULTS).filter(isRare), []);
  });

  test(`the round from seed ${first} mostly runs the newest level, or else the upgrade to it`, () => {
    const levels = round().map(({ builds }) => builds.from);
    const older = levels.filter((level) => level < FEATURE_LEVEL);
    const lacking = 4 * older.length + 1 - levels.length;
    assert.ok(lacking <= 0, `add ${lacking} themes without an upgrade to LAST_THEMES in themes.ts`);
    assert.deepEqual(new Set(older), new Set([OLDEST_LIVE_LEVEL]));
  });
}

test('a fault that is left out changes nothing else in the plan', () => {
  const all = planOf(9);
  const some = planOf(9, { onlyFaults: [1, 3] });
  assert.deepEqual(some.faults, [all.faults[1], all.faults[3]]);
  assert.deepEqual({ ...some, faults: [] }, { ...all, faults: [] });
  assert.deepEqual(planOf(9, { onlyFaults: [] }).faults, []);
});
