// A kind of the search: runs random tests with new seeds, as `npm test -- FILE --seed N-M` does.

import { mkdtempSync, readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { flagsFor, repeatCommand, testEnvironment } from '../../build/tests/runner/invocation.js';
import { testFilesIn } from '../../build/tests/runner/test-files.js';
import { Worker } from '../../build/tests/runner/worker.js';
import { USUAL_SEEDS_ONLY } from '../../build/tests/seeds.js';
import { checkout } from '../checkout.mjs';
import { PROPERTIES } from './subjects.mjs';

const TESTS = join(checkout, 'build', 'tests');
/** The other reasons mean that this machine lacks something. */
const INTENDED_SKIPS = ['', 'test name does not match pattern', USUAL_SEEDS_ONLY];

/** @returns {import('./subjects.mjs').Subject} */
export function properties() {
  const files = testFilesIn(TESTS)
    .filter((file) => /\/properties\.js["']/.test(readFileSync(join(TESTS, file), 'utf8')))
    .filter((file) => !file.startsWith('real/'))
    .map((file) => file.replace(/\.test\.js$/, ''));
  return { name: PROPERTIES, seeds: 1, tests: null, files };
}

/**
 * @param {string} name @param {import('./subjects.mjs').Subject[]} subjects @param {number} firstSeed
 * @returns {import('./turns.mjs').Kind}
 */
export function seedsKind(name, subjects, firstSeed) {
  return {
    name,
    unit: 'seeds',
    subjects: subjects.map((subject) => subject.name),
    isEndless: true,
    run(chosen, progress, signal) {
      const subject = subjects.find((one) => one.name === chosen);
      const first = progress.nextSeed ?? firstSeed;
      // Before the turn, so that no other job takes these seeds. There are enough to lose those of a cut turn.
      progress.nextSeed = first + subject.seeds;
      const seed = subject.seeds === 1 ? `${first}` : `${first}-${progress.nextSeed - 1}`;
      return runTests(subject, seed, signal);
    },
  };
}

/** Ends at the first failure. @returns {Promise<import('./turns.mjs').Outcome>} */
async function runTests({ files, seeds, tests }, seed, signal) {
  const temporary = mkdtempSync(join(tmpdir(), 'dkvs-search-'));
  const run = { size: 'all', seed, isPlain: false, checksTimes: false };
  const env = { ...testEnvironment(run), TMPDIR: temporary };
  const worker = new Worker({ flags: flagsFor(tests), env });
  const kill = () => worker.kill();
  signal.addEventListener('abort', kill);
  const skipped = new Set();
  let passed = 0;
  let find = null;
  for (const file of files.map((path) => `${path}.test.js`)) {
    const end = await worker.run(join(TESTS, file), ({ outcome, reason, path, place, failure }) => {
      if (outcome === 'passed') passed++;
      if (outcome === 'skipped' && !INTENDED_SKIPS.includes(reason)) skipped.add(reason);
      if (failure === null) return;
      const explanation = [place, ...failure.evidence, failure.error].join('\n');
      find ??= {
        title: path.join(' > '),
        explanation,
        repeat: repeatCommand(run, file, path.at(-1)),
      };
      kill();
    });
    if (end.problem !== null) {
      const repeat = repeatCommand(run, file, tests);
      find ??= { title: `${file} ${end.problem}`, explanation: end.output, repeat };
    }
    if (find !== null || worker.hasEnded) break;
  }
  signal.removeEventListener('abort', kill);
  kill();
  await rm(temporary, { recursive: true, force: true, maxRetries: 10, retryDelay: 100 });
  if (find !== null) return { text: `--seed ${seed}`, count: 0, find };
  const reasons = [...skipped].join('; ');
  if (passed === 0) return { text: `skipped: ${reasons || 'no test ran'}`, count: 0, find };
  return { text: `--seed ${seed}${reasons && `; partly skipped: ${reasons}`}`, count: seeds, find };
}
