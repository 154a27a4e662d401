import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { slow } from '../../amount.ts';
import { machineOfLevel } from '../snapshots.ts';
import { plain, TestMachine } from '../test-machine.ts';

/** Chains of `length` links, each of which starts with the previous chain in parentheses. */
const chains = (start: string, link: string, count: number, length: number): string =>
  '('.repeat(count) + start + `${link.repeat(length)})`.repeat(count);

const evaluateAt = (level: number, source: string): unknown =>
  plain(new TestMachine({}, machineOfLevel(level)).runWords(['EVAL', source, '0']));

describe('chains of operators within each other', () => {
  for (const link of ['+1', '.x', '()', ':x()']) {
    it(`of ${link} end with an error before the JavaScript stack overflows`, { skip: slow }, () => {
      const recursion = `local function f() return ${chains('f()', link, 20, 20)} end f()`;
      assert.match(String(evaluateAt(12, recursion)), /^ERR stack overflow/);
      assert.match(
        String(evaluateAt(12, `return ${chains('f', link, 90, 100)}`)),
        /too many syntax levels/,
      );
    });
  }

  it('are limited only from feature level 12', () => {
    const source = `return ${chains('0', '+1', 15, 100)}`;
    assert.equal(evaluateAt(11, source), 1500);
    assert.match(String(evaluateAt(12, source)), /too many syntax levels/);
  });

  it('leave ordinary recursion as deep as it was', () => {
    const source = (calls: number) =>
      `local function f(n) if n == 0 then return 0 end return 1 + tonumber(f(n - 1)) end return f(${calls})`;
    const repliesAt = (level: number) =>
      [300, 360, 370, 380, 420, 430].map((calls) => evaluateAt(level, source(calls)));
    const before = repliesAt(11);
    assert.equal(before[0], 300);
    assert.match(String(before.at(-1)), /stack overflow/);
    assert.deepEqual(repliesAt(12), before);
  });
});
