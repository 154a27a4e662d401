import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CoreReport, coreMode } from '../../src/cli/sim/cores.ts';
import { CORE_MUST_HAPPEN } from '../../src/sim/core/core-coverage.ts';
import { runCores } from '../../src/sim/core/run.ts';
import { amount, runsAll, slow } from '../amount.ts';
import { otherSeeds, seeds } from '../seeds.ts';
import { CI_SEEDS } from '../sim/ci-seeds.ts';

const SEEDS = seeds(amount(40, CI_SEEDS.cores));

/** Much must come together for these: some times among so many seeds are enough. */
const NEEDS_MUCH = new Set<string>([
  'snapshot installed over a conflicting suffix',
  'snapshot committed what the log held, and kept the suffix',
  'installation interrupted after the rename',
  'log compacted while reading back',
]);

test('random faults never break safety, and the cluster converges after they stop', {
  skip: slow,
}, (t) => {
  const report = new CoreReport();
  for (const seed of SEEDS) {
    const result = runCores({ seed });
    report.add(result);
    const { failure } = result;
    if (failure === null) continue;
    assert.fail(`${coreMode.commandOf(result.settings)}: ${failure.stack}`);
  }
  for (const line of report.summary) t.diagnostic(line);
  if (otherSeeds || !runsAll) return;
  const rare = CORE_MUST_HAPPEN.filter(
    (what) => report.times(what) <= (NEEDS_MUCH.has(what) ? 0 : 10),
  );
  assert.deepEqual(rare, [], 'a set of seeds in which these hardly happen proves nothing');
});

test('a seed always gives the same run', { skip: slow }, () => {
  const [first, again, other] = [11, 11, 12].map((seed) => runCores({ seed }).hash);
  assert.equal(again, first);
  assert.notEqual(other, first);
});
