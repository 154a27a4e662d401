// `npm run mutants` tests the tests. It plants each bug of test/mutants/ in a copy of the source, and
// runs CI's simulated seeds, or the test that the patch names. It fails if a bug isn't caught.

import { randomInt } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { basename, join } from 'node:path';
import process from 'node:process';
import { parseArgs } from 'node:util';
import { checkout } from '../checkout.mjs';
import { checkMutant, isCaught, textOf } from './check.mjs';
import { Interruption } from './interruption.mjs';
import { Lab } from './lab.mjs';
import { changedSinceRelease, lotOf } from './order.mjs';
import { readPatch } from './patch.mjs';
import { writeRow } from './table.mjs';

const PATCHES = join(checkout, 'test', 'mutants');
const RESULTS = join(PATCHES, 'results.md');
/** Not a bug: it turns off the assertions, and is combined with the others. */
const NO_ASSERTIONS = 'no-assertions';
const HELP = `npm run mutants [-- NAMES] [OPTIONS]

Plants each bug of test/mutants/ in a copy of the source, and fails unless the seeds and tests that CI
runs catch it. NAMES limits this to bugs whose names contain one of them. Bugs whose patch, target or
test has changed since the last release come first.

  --sample N          only N bugs, drawn at random
  --draw D            repeat the sample that printed this number
  --thorough          also hunt without assertions, and by the clients' results alone
  --document          also write the results into test/mutants/results.md

  npm run mutants -- suspect
  npm run mutants -- --sample 30
  npm run mutants -- --document`;
const PROGRESS_MS = 1000;
const PROGRESS_PLAIN_MS = 15_000;

/** Reads the header of each patch: a description, and fields. */
export function readMutants(directory = PATCHES) {
  const names = readdirSync(directory).filter((name) => name.endsWith('.patch'));
  return names.sort().map((file) => {
    const patch = readFileSync(join(directory, file), 'utf8');
    const [head] = patch.split(/^--- /m);
    const field = (name) => new RegExp(`^${name}: (.+)$`, 'm').exec(head)?.[1] ?? null;
    const text = head.split('\n\n')[0].replaceAll('\n', ' ').trim();
    const alone = field('Clients alone') === 'yes';
    const isCore = field('Hunted by') === 'cores';
    return {
      name: basename(file, '.patch'),
      file,
      text,
      targets: readPatch(patch).map(({ path }) => path),
      id: field('Source') ?? '',
      suite: field('Suite'),
      scenario: field('Scenario'),
      alone,
      isCore,
      isSimulated: field('Suite') === null || field('Hunted by') !== null,
    };
  });
}

export const readBugs = () => readMutants().filter(({ name }) => name !== NO_ASSERTIONS);

export const sampleOf = (mutants, count, draw) =>
  mutants.toSorted((a, b) => lotOf(draw, a.name) - lotOf(draw, b.name)).slice(0, count);

/** @returns {Promise<number>} the exit code. */
export async function runMutants(args) {
  const { values, positionals } = parseArgs({
    args,
    allowPositionals: true,
    options: {
      sample: { type: 'string' },
      draw: { type: 'string', default: `${randomInt(1_000_000)}` },
      thorough: { type: 'boolean', default: false },
      document: { type: 'boolean', default: false },
      help: { type: 'boolean', short: 'h', default: false },
    },
  });
  if (values.help) {
    console.log(HELP);
    return 0;
  }
  const wanted = (name) => positionals.length === 0 || positionals.some((p) => name.includes(p));
  const all = readBugs();
  const named = all.filter(({ name }) => wanted(name));
  const { sample, draw } = values;
  const mutants = sample === undefined ? named : sampleOf(named, Math.max(0, +sample), draw);
  if (mutants.length === 0) {
    console.error('no planted bug is selected; see npm run mutants -- --help');
    return 2;
  }
  if (sample !== undefined) console.log(`--sample ${sample} --draw ${draw}`);
  const interruption = new Interruption();
  const lab = new Lab(interruption.signal);
  const run = new Run(lab, mutants.length, values.thorough);
  const finished = async (row) => {
    if (values.document) await writeRow(RESULTS, all, row);
    run.say(`${run.done} of ${mutants.length}: ${textOf(row)}`);
  };
  try {
    const changed = changedSinceRelease(mutants);
    // Otherwise the longest hunts go first, so that no core idles at the end.
    const rankOf = ({ name, alone }) => 2 * Number(changed.has(name)) + Number(alone);
    const queue = mutants.toSorted((a, b) => rankOf(b) - rankOf(a));
    const threads = Array.from({ length: availableParallelism() }, async () => {
      for (let next = queue.shift(); next !== undefined; next = queue.shift()) {
        await finished(await run.check(next));
      }
    });
    await Promise.all(threads);
  } catch (error) {
    if (interruption.exitCode === null) throw error;
  } finally {
    run.end();
    await lab.close();
    interruption.close();
  }
  return interruption.exitCode ?? conclude(run.rows);
}

function conclude(rows) {
  const missed = rows.filter((row) => !isCaught(row));
  for (const row of missed) process.stdout.write(`not caught: ${textOf(row)}\n`);
  process.stdout.write(`${rows.length - missed.length} of ${rows.length} are caught\n`);
  return missed.length === 0 ? 0 : 1;
}

/** All hunts of one call, with a progress line. */
class Run {
  rows = [];
  #lab;
  #count;
  #isThorough;
  /** The progress of each bug that is being hunted. */
  #now = new Map();
  #startedMs = performance.now();
  #timer;

  constructor(lab, count, isThorough) {
    this.#lab = lab;
    this.#count = count;
    this.#isThorough = isThorough;
    const everyMs = process.stderr.isTTY ? PROGRESS_MS : PROGRESS_PLAIN_MS;
    this.#timer = setInterval(() => this.#progress(), everyMs);
  }

  get done() {
    return this.rows.length;
  }

  async check(mutant) {
    this.#now.set(mutant.name, 'planted');
    const onSeed = (seeds) => this.#now.set(mutant.name, `${seeds} seeds`);
    const row = await checkMutant(this.#lab, mutant, { isThorough: this.#isThorough, onSeed });
    this.#now.delete(mutant.name);
    this.rows.push(row);
    return row;
  }

  say(text) {
    if (process.stderr.isTTY) process.stderr.write('\r\x1b[K');
    process.stdout.write(`${text}\n`);
  }

  end() {
    clearInterval(this.#timer);
    if (process.stderr.isTTY) process.stderr.write('\r\x1b[K');
  }

  #progress() {
    const minutes = ((performance.now() - this.#startedMs) / 60_000).toFixed(1);
    const now = [...this.#now].map(([name, what]) => `${name} (${what})`).join(', ');
    const text = `${this.done} of ${this.#count} in ${minutes} min; now ${now || 'building'}`;
    process.stderr.write(process.stderr.isTTY ? `\r\x1b[K${text}` : `${text}\n`);
  }
}
