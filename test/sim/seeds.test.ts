import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { promisify } from 'node:util';
import { prepareForRuns } from '../../src/cli/sim/fast-runs.ts';
import { RunThread } from '../../src/cli/sim/pool.ts';
import { commandOf, Report } from '../../src/cli/sim/report.ts';
import { TO_NEXT_RELEASE } from '../../src/sim/builds.ts';
import { defaultSettings } from '../../src/sim/plan.ts';
import { endsWithDrill, runSeed } from '../../src/sim/run.ts';
import { ROUND_SEEDS, themeOf } from '../../src/sim/themes.ts';
import { amount, runsAll, slow } from '../amount.ts';
import { otherSeeds, seeds } from '../seeds.ts';
import { ROOT } from '../structure/sources.ts';
import { CI_SEEDS } from './ci-seeds.ts';

prepareForRuns();

/** The same seeds in each run, so that a failure is caused by a change. */
const SEEDS = seeds(amount(1, CI_SEEDS.clusters));
/** The quick test is also short, because most bugs show within the first seconds. */
const SECONDS = amount(3, defaultSettings.seconds);
/** More seeds than this run on several threads, which stay until the end. */
const HERE_MAX = 10;
const THREADS = 2;

/** Clusters per test, so that the progress of a long run can be seen. */
const TOGETHER = 5;

const all = new Report();
const threads: RunThread[] = [];
after(() => Promise.all(threads.map((thread) => thread.end())));

describe('simulated clusters', { concurrency: SEEDS.length > HERE_MAX ? THREADS : 1 }, () => {
  for (let at = 0; at < SEEDS.length; at += TOGETHER) {
    const together = SEEDS.slice(at, at + TOGETHER);
    test(`${together[0]} to ${together.at(-1)} keep every invariant`, async () => {
      const thread = SEEDS.length > HERE_MAX ? (threads.pop() ?? new RunThread()) : null;
      const failed: string[] = [];
      for (const seed of together) {
        const run = { ...defaultSettings, seed, seconds: SECONDS };
        const result = thread === null ? await runSeed(run) : await thread.run(run);
        all.add(result);
        const { settings, failure } = result;
        if (failure === null) continue;
        failed.push(`${commandOf(settings)}: ${failure.invariant}, ${failure.text}`);
      }
      if (thread !== null) threads.push(thread);
      assert.deepEqual(failed, []);
    });
  }
});

test('so many simulated clusters cover everything that they should', {
  skip: otherSeeds || (!runsAll && `fewer than ${ROUND_SEEDS} seeds`),
}, () => {
  assert.deepEqual(
    all.missing,
    [],
    'never happened in any run. Give each a directed run (test/README.md#when-the-code-changes)',
  );
});

test('a cluster that is upgraded to the next release is recovered with that build', {
  skip: slow,
}, async () => {
  let seed = 1;
  while (themeOf(seed).builds !== TO_NEXT_RELEASE || !endsWithDrill(seed)) seed++;
  const { coverage, failure } = await runSeed({
    ...defaultSettings,
    seed,
    seconds: 1,
    nodes: 1,
  });
  assert.equal(failure, null);
  for (const situation of ['node upgraded', 'recovered from an archive'])
    assert.ok(new Map(coverage).has(situation), situation);
});

test('a seed gives the same run in another process, and another seed a different one', {
  skip: slow,
}, async () => {
  const settings = { ...defaultSettings, seed: 11, seconds: 2 };
  const here = (await runSeed(settings)).hash;
  const args = [join(ROOT, 'bin/dkvs.mjs'), 'sim', '--seed', '11', '--seconds', '2'];
  const { stdout } = await promisify(execFile)(process.execPath, args);
  assert.equal(/^hash ([0-9a-f]{16})$/m.exec(stdout)?.[1], here);
  assert.notEqual((await runSeed({ ...settings, seed: 12 })).hash, here);
});
