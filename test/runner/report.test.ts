import assert from 'node:assert/strict';
import { it } from 'node:test';
import type { TestResult } from './messages.ts';
import { Report, type ReportOptions } from './report.ts';

const OPTIONS: ReportOptions = {
  fileCount: 1,
  showsTimes: false,
  size: 'quick',
  seed: null,
  name: null,
  isPlain: false,
  isStrict: false,
};

function reportOf(
  options: Partial<ReportOptions>,
  outcome: TestResult['outcome'],
  reason = '',
  file = 'sim/seeds.test.js',
) {
  let text = '';
  const output = { write: (more: string) => (text += more) };
  const report = new Report({ ...OPTIONS, ...options }, output);
  const failure = outcome === 'failed' ? { error: 'wrong', evidence: [] } : null;
  const path = ["isn't zero"];
  report.add(file, {
    ...{ kind: 'test', path, outcome, reason, place: '', ms: 1, cpuMs: 1, failure },
  });
  const hasPassed = report.finish(false);
  return { text, hasPassed };
}

it('the command that repeats a failed test finds it, also if it exists only in a longer run', () => {
  const repeat = "sim/seeds --name 'isn'\\''t zero'\n";
  assert.ok(reportOf({}, 'failed').text.includes(`npm test -- ${repeat}`));
  assert.ok(reportOf({ size: 'all' }, 'failed').text.includes(`npm test -- --all ${repeat}`));
  const { text } = reportOf({ size: 'all', seed: '7-9' }, 'failed');
  assert.ok(text.includes(`npm test -- --seed 7-9 ${repeat}`));
});

it('plain `npm test` claims only the quick tests, and says how to run the rest', () => {
  const { text } = reportOf({ isPlain: true }, 'skipped');
  assert.match(text, /^✔ The quick tests passed: .*\nTo run .*: npm test -- --all .*\n$/);
  assert.doesNotMatch(text, /skipped/);
  assert.match(reportOf({ size: 'all' }, 'skipped').text, /^skipped 1: .*\n✔ Passed: .*1 skipped/);
});

it('a name that no test has is a failure', () => {
  const { text, hasPassed } = reportOf({ name: 'no such' }, 'skipped');
  assert.equal(hasPassed, false);
  assert.match(text, /No test ran with this text in its name: no such/);
  assert.equal(reportOf({ name: 'zero' }, 'passed').hasPassed, true);
});

it('a strict run fails if a test is skipped, unless its reason is allowed in its stage', () => {
  const strict = (reason: string, file?: string) =>
    reportOf({ isStrict: true }, 'skipped', reason, file);
  const guide = 'real/production/guide.test.js';
  const { text, hasPassed } = strict('unshare is not installed', guide);
  assert.equal(hasPassed, false);
  assert.match(text, /was skipped\n.*unshare is not installed\n.*✖ Failed/s);
  assert.equal(strict('').hasPassed, false);
  assert.equal(strict('bun is not installed', guide).hasPassed, true);
  assert.equal(strict('needs root').hasPassed, true);
  assert.equal(strict('needs root', guide).hasPassed, false);
});
