import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { slow } from '../../amount.ts';
import { applyLines, words } from '../entry-lines.ts';
import { machineOfLevel, restoreMachine, takeAll } from '../snapshots.ts';

const VALUE = 'v'.repeat(4000);
const BACKLOG = `RPUSH jobs ${words(100, () => VALUE)}`;

const cases = [
  ['in a node that has only strings', 'DEL none', 'DEL none', false],
  ['beside a backlog', BACKLOG, 'DEL none', false],
  ['after a backlog has drained', BACKLOG, 'LPOP jobs 99', true],
  ['after a backlog was flushed', BACKLOG, 'FLUSHALL', true],
] as const;

for (const [when, before, after, areShort] of cases) {
  test(`pages are ${areShort ? 'short' : 'long'} ${when}, also with a restart in between`, {
    skip: slow,
  }, () => {
    const first = machineOfLevel(FEATURE_LEVEL);
    applyLines(first, before);
    for (const machine of [first, restoreMachine(takeAll(first.beginSnapshot()))]) {
      applyLines(machine, after);
      // The only gap is the rest of the newest page.
      let longest = 0;
      for (let key = 0; key < 400; key++) {
        applyLines(machine, `SET k${key} ${VALUE}`);
        longest = Math.max(longest, machine.gapBytes);
      }
      assert.equal(longest < 2 ** 17, areShort, `a gap of ${longest} bytes`);
    }
  });
}
