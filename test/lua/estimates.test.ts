import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '../../src/base/prng.ts';
import { precisePower } from '../../src/lua/numbers/elementary.ts';
import * as quick from '../../src/lua/numbers/estimates.ts';
import {
  exponentialOf,
  fixedOf,
  logarithmOf,
  numberOf,
  ONE,
} from '../../src/lua/numbers/fixed-point.ts';
import { amount, slow } from '../amount.ts';
import { seeds } from '../seeds.ts';

const DRAWS = 4000;

/** Numbers above 0: usual ones, whole ones, ones near 1 and near a row of the table, and any. */
function drawPositive(random: Prng): number {
  const fraction = (random.below(2 ** 26) + random.below(2 ** 27) / 2 ** 27) / 2 ** 26;
  const tiny = (fraction - 0.5) * 2 ** -random.below(53);
  const ways = [
    100 * fraction,
    1 + random.below(1000),
    1 + tiny,
    (200 + random.below(300)) / 256 + tiny / 128,
  ];
  return ways[random.below(5)] ?? (1 + fraction) * 2 ** (random.below(2000) - 1000);
}

test('an estimate has the same bits as the precise result, and is nearly always certain', {
  skip: slow,
}, () => {
  const ln10 = logarithmOf(10);
  for (const seed of seeds(amount(1, 2), 0)) {
    const random = new Prng(seed);
    let [usual, uncertain] = [0, 0];
    for (let i = 0; i < DRAWS; i++) {
      const x = drawPositive(random);
      const y = drawPositive(random) * (random.chance(0.5) ? 1 : -1);
      const small = y % 700;
      const logarithm = logarithmOf(x);
      const rows = [
        ['log', quick.estimatedLogarithm(x), numberOf(logarithm)],
        ['log10', quick.estimatedLogarithm10(x), numberOf((logarithm * ONE) / ln10)],
        ['exp', quick.estimatedExponential(small), exponentialOf(fixedOf(small))],
        ['pow', quick.estimatedPower(x, y), precisePower(x, y)],
      ] as const;
      for (const [name, estimate, precise] of rows) {
        assert.equal(estimate ?? precise, precise, `${name} with ${x} and ${y}, seed ${seed}`);
        if (x < 1e-9 || x > 1e9 || Math.abs(y) > 10) continue;
        usual++;
        if (estimate === null) uncertain++;
      }
    }
    assert.ok(usual > DRAWS && uncertain < usual / 100, `${uncertain} of ${usual} are uncertain`);
  }
});

test('a power halfway between two doubles is left to the precise function', () => {
  assert.equal(quick.estimatedPower(3, 34), null);
  assert.equal(quick.estimatedPower(3, 33), 5_559_060_566_555_523);
});
