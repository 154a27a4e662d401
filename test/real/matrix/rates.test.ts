import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { TRIALS, verdictOf } from './rates.ts';

/** The exact chance of the verdict "worse", for builds whose trials are bad at these rates. */
function chanceOfWorse(now: number, before: number): number {
  const known = new Map<string, number>();
  const from = (trials: number, badNow: number, badBefore: number): number => {
    const key = `${trials} ${badNow} ${badBefore}`;
    if (known.has(key)) return known.get(key)!;
    const verdict = verdictOf({ trials, badNow, badBefore });
    if (verdict !== 'open') return Number(verdict === 'worse');
    assert.ok(trials < TRIALS);
    const given = (bad: number) =>
      before * from(trials + 1, bad, badBefore + 1) +
      (1 - before) * from(trials + 1, bad, badBefore);
    known.set(key, now * given(badNow + 1) + (1 - now) * given(badNow));
    return known.get(key)!;
  };
  return from(0, 0, 0);
}

describe('the comparison of two rates', () => {
  it('fails a cell of equal builds in less than 1 of 400 runs', () => {
    for (const rate of [0.1, 0.3, 0.5, 0.7, 0.9]) {
      const firstTrialDiffers = rate * (1 - rate);
      assert.ok(firstTrialDiffers * chanceOfWorse(rate, rate) < 1 / 400, `${rate}`);
    }
  });

  it('finds a client that fares worse always, or half of the time', () => {
    assert.equal(chanceOfWorse(1, 0), 1);
    assert.ok(chanceOfWorse(0.5, 0) > 0.95);
    assert.equal(chanceOfWorse(0, 1), 0);
  });

  it('ends as soon as further trials can change nothing', () => {
    assert.equal(verdictOf({ trials: 15, badNow: 15, badBefore: 15 }), 'no worse');
    assert.equal(verdictOf({ trials: 5, badNow: 5, badBefore: 0 }), 'open');
  });
});
