import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { TRIALS, verdictOf } from './rates.ts';

/** The exact chance of the verdict "worse", for builds whose trials are bad at these rates. */
function chanceOfWorse(now: number, before: number, trials = 0, badNow = 0, badBefore = 0): number {
  const verdict = verdictOf({ trials, badNow, badBefore });
  if (verdict !== 'open') return Number(verdict === 'worse');
  assert.ok(trials < TRIALS);
  const after = (a: number, b: number) =>
    chanceOfWorse(now, before, trials + 1, badNow + a, badBefore + b);
  const given = (a: number) => before * after(a, 1) + (1 - before) * after(a, 0);
  return now * given(1) + (1 - now) * given(0);
}

describe('the comparison of two rates', () => {
  it('fails equal builds in less than 1 of 500 runs', () => {
    for (const rate of [0.1, 0.3, 0.5, 0.7, 0.9]) {
      const firstTrialDiffers = rate * (1 - rate);
      assert.ok(firstTrialDiffers * chanceOfWorse(rate, rate) < 1 / 500, `${rate}`);
    }
  });

  it('finds a client that always or mostly fares worse', () => {
    assert.equal(chanceOfWorse(1, 0), 1);
    assert.ok(chanceOfWorse(0.8, 0) > 0.95);
    assert.equal(chanceOfWorse(0, 1), 0);
  });

  it('ends as soon as further trials can change nothing', () => {
    assert.equal(verdictOf({ trials: 5, badNow: 5, badBefore: 5 }), 'no worse');
    assert.equal(verdictOf({ trials: 5, badNow: 5, badBefore: 0 }), 'open');
  });
});
