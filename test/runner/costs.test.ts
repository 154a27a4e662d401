import assert from 'node:assert/strict';
import { it } from 'node:test';
import { checkBudget } from './costs.ts';

const check = (cpuMs: number, slowness: number) =>
  checkBudget({
    slowness,
    files: [{ what: 'a file', cpuMs, ms: 1 }],
    tests: [
      { what: 'cheap', cpuMs: 1, ms: 9000 },
      { what: 'costly', cpuMs: 5000, ms: 5000 },
    ],
  });

it('the quick run fails at 1.5 times its budget, and names the costliest test first', () => {
  assert.equal(check(224_000, 1).isKept, true);
  const { isKept, text } = check(225_000, 1);
  assert.equal(isKept, false);
  assert.match(text, /costly\n.*cheap\n.*1\.50 times its budget/s);
});

it('the budget follows the speed of the machine', () => {
  assert.equal(check(400_000, 2).isKept, true);
  assert.equal(check(200_000, 0.5).isKept, false);
});
