// `npm run mutants` tests the tests. It plants each bug of test/mutants/ in a copy of the source, and
// runs CI's simulated seeds, or the test that the patch names. It fails if a bug isn't caught.

import { createHash, randomInt } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { basename, join } from 'node:path';
import process from 'node:process';
import { parseArgs } from 'node:util';
import { checkout } from '../checkout.mjs';
import { huntSeeds } from './hunt.mjs';
import { Lab } from './lab.mjs';
import { writeRow } from './table.mjs';

const PATCHES = join(checkout, 'test', 'mutants');
const RESULTS = join(PATCHES, 'results.md');
/** Not a bug: it turns off the assertions, and is combined with the others. */
const NO_ASSERTIONS = 'no-assertions';
/** The further hunts of `--thorough` test the checkers instead of CI, so they may take more seeds. */
const THOROUGH_SEEDS = 2000;
const HELP = `npm run mutants [-- NAMES] [OPTIONS]

Plants each bug of test/mutants/ in a copy of the source, and fails unless the seeds and tests that CI
runs catch it. NAMES limits this to bugs whose names contain one of them.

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
    const [head] = readFileSync(join(directory, file), 'utf8').split(/^--- /m);
    const field = (name) => new RegExp(`^${name}: (.+)$`, 'm').exec(head)?.[1] ?? null;
    const text = head.split('\n\n')[0].replaceAll('\n', ' ').trim();
    const alone = field('Clients alone') === 'yes';
    const isCore = field('Hunted by') === 'cores';
    return {
      name: basename(file, '.patch'),
      file,
      text,
      id: field('Source') ?? '',
      suite: field('Suite'),
      scenario: field('Scenario'),
      alone,
      isCore,
      isSimulated: field('Suite') === null || field('Hunted by') !== null,
    };
  });
}

/** Draws `count` bugs. A bug's lot depends only on `draw` and its name, so new bugs change little. */
export function sampleOf(mutants, count, draw) {
  const lotOf = ({ name }) =>
    createHash('sha256').update(`${draw} ${name}`).digest().readUInt32BE();
  return mutants.toSorted((a, b) => lotOf(a) - lotOf(b)).slice(0, count);
}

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
  const all = readMutants().filter(({ name }) => name !== NO_ASSERTIONS);
  const named = all.filter(({ name }) => wanted(name));
  const { sample, draw } = values;
  const mutants = sample === undefined ? named : sampleOf(named, Math.max(0, +sample), draw);
  if (mutants.length === 0) {
    console.error('no planted bug is selected; see npm run mutants -- --help');
    return 2;
  }
  if (sample !== undefined) console.log(`--sample ${sample} --draw ${draw}`);
  const lab = new Lab();
  const run = new Run(lab, mutants.length, values.thorough);
  const finished = async (row) => {
    if (values.document) await writeRow(RESULTS, all, row);
    run.say(`${run.done} of ${mutants.length}: ${textOf(row)}`);
  };
  try {
    await lab.prepare();
    // The longest hunts go first, so that no core idles at the end.
    const queue = [...mutants].sort((a, b) => Number(b.alone) - Number(a.alone));
    const threads = Array.from({ length: availableParallelism() }, async () => {
      for (let next = queue.shift(); next !== undefined; next = queue.shift()) {
        await finished(await run.check(next));
      }
    });
    await Promise.all(threads);
  } finally {
    run.end();
    lab.close();
  }
  return conclude(run.rows);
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

  /** Hunts a bug. `withAssertions`, `without` and `clients` are each a `Catch`; null: not run. */
  async check(mutant) {
    const row = { ...mutant, errorText: '', withAssertions: null, without: null, clients: null };
    this.#now.set(mutant.name, 'planted');
    try {
      const copy = await this.#lab.plant(mutant);
      const { clusters, cores } = this.#lab.ciSeeds;
      row.withAssertions = await (mutant.suite === null
        ? this.#runSeeds(mutant, copy, mutant.isCore ? cores : clusters, 'all')
        : this.#lab.runSuite(copy, mutant.suite));
      if (this.#isThorough) await this.#huntDisarmed(row, copy);
      this.#lab.remove(copy);
    } catch (error) {
      row.errorText = error.message;
    }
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

  async #huntDisarmed(row, copy) {
    await this.#lab.disarm(copy);
    // If no assertion has failed, the seeds run the same without them.
    const mayDiffer = row.suite !== null || row.withAssertions.caughtBy?.includes('assertion');
    if (!mayDiffer) row.without = row.withAssertions;
    else if (row.isSimulated) row.without = await this.#runSeeds(row, copy, THOROUGH_SEEDS, 'all');
    else row.without = await this.#lab.runSuite(copy, row.suite);
    if (row.alone) row.clients = await this.#runSeeds(row, copy, THOROUGH_SEEDS, 'LIN');
  }

  async #runSeeds({ name, isCore, scenario }, copy, seedsMax, checkers) {
    const { signal } = this.#lab.abort;
    const builds = { mutant: join(copy, 'build'), sound: join(this.#lab.sound, 'build') };
    const onSeed = (seeds) => this.#now.set(name, `${seeds} seeds`);
    const what = { ...builds, seedsMax, checkers, isCore, scenario };
    const { seeds, caughtBy } = await huntSeeds(what, { onSeed, signal });
    return { seeds, caughtBy: isCore && caughtBy !== null ? `core ${caughtBy}` : caughtBy };
  }

  #progress() {
    const minutes = ((performance.now() - this.#startedMs) / 60_000).toFixed(1);
    const now = [...this.#now].map(([name, what]) => `${name} (${what})`).join(', ');
    const text = `${this.done} of ${this.#count} in ${minutes} min; now ${now || 'building'}`;
    process.stderr.write(process.stderr.isTTY ? `\r\x1b[K${text}` : `${text}\n`);
  }
}

function isCaught({ errorText, withAssertions, without, clients }) {
  return (
    errorText === '' &&
    [withAssertions, without, clients].every((found) => found?.caughtBy !== null)
  );
}

function textOf({ name, errorText, withAssertions, without, clients }) {
  if (errorText !== '') return `${name}: ${errorText}`;
  const part = (what, found) => {
    if (found === null) return '';
    const seeds = found.seeds === 0 ? '' : `, ${found.seeds} seeds`;
    return `; ${what}${found.caughtBy ?? 'not caught'}${seeds}`;
  };
  const parts = [part('', withAssertions), part('without assertions ', without)];
  return `${name}${[...parts, part('clients alone ', clients)].join('')}`;
}
