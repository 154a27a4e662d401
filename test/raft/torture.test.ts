import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CoreReport, coreMode } from '../../src/cli/sim/cores.ts';
import { CORE_MUST_HAPPEN } from '../../src/sim/core/core-coverage.ts';
import { runCores } from '../../src/sim/core/run.ts';
import { amount, slow } from '../amount.ts';
import { CI_SEEDS } from '../sim/ci-seeds.ts';

// `npm test -- --all` takes more seeds. To run other ones, set RAFT_FIRST_SEED, or use `dkvs sim --core`.
const seeds = amount('RAFT_SEEDS', 40, CI_SEEDS.cores);
const firstSeed = amount('RAFT_FIRST_SEED', 1);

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
  for (let seed = firstSeed; seed < firstSeed + seeds; seed++) {
    const result = runCores({ seed });
    report.add(result);
    const { failure } = result;
    if (failure === null) continue;
    assert.fail(`${coreMode.commandOf(result.settings)}: ${failure.stack}`);
  }
  for (const line of report.summary) t.diagnostic(line);
  if (seeds < 200) return;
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
