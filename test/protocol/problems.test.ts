import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { PROBLEMS, problemsOf } from '../../src/protocol/problems.ts';
import { ROOT } from '../structure/sources.ts';

test('the manual lists every problem with its severity, in the order of urgency', () => {
  const page = readFileSync(join(ROOT, 'docs/operating/monitoring.md'), 'utf8');
  const listed = [...page.matchAll(/^\| `([a-z-]+)` \| (error|warning) \|/gm)];
  const rows = Object.entries(PROBLEMS).map(([code, { severity }]) => [code, severity]);
  assert.deepEqual(
    listed.map(([, code, severity]) => [code, severity]),
    rows,
  );
  const severities = rows.map(([, severity]) => severity);
  assert.deepEqual(severities, severities.toSorted());
});

test('a fact that a node does not report is not a problem', () => {
  assert.deepEqual(problemsOf({ name: 'n1' }), []);
});

test('a problem of the time has a message and advice of its own', () => {
  const clocks = [{ name: 'n2', aheadMs: 5000 }];
  for (const condition of ['unsettled', 'ahead'] as const) {
    const [problem] = problemsOf({ name: 'n1', time: { condition, nowMs: 0, clocks } });
    assert.equal(problem!.code, `time-${condition}`);
    assert.match(problem!.message, /^The time .*\(n2 is 5 seconds ahead\)\.$/);
    assert.match(problem!.advice, /^[A-Z].* set .*\.$/i);
  }
});
