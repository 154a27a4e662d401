// `npm run search` looks for bugs until its time is over. Unlike a check, it gives no verdict on a commit:
// each search tries what the earlier ones haven't. turns.mjs divides the time, and state.mjs remembers.

import { availableParallelism, totalmem } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { seconds } from '../../build/tests/runner/seconds.js';
import { buildParts, PRODUCT } from '../build/parts.mjs';
import { Inputs } from '../build/stamps.mjs';
import { checkout } from '../checkout.mjs';
import { Interruption } from '../mutants/interruption.mjs';
import { Lab } from '../mutants/lab.mjs';
import { exhaustiveKind } from './exhaustive.mjs';
import { plantedKind } from './planted.mjs';
import { Report } from './report.mjs';
import { properties, seedsKind } from './seeds.mjs';
import { State } from './state.mjs';
import { COMMANDS, PARTS, SIMULATOR } from './subjects.mjs';
import { Turns } from './turns.mjs';

/** A deep exhaustive search needs about this much. */
const JOB_BYTES = 2 * 1024 ** 3;
/** Timers can't wait for more than 24 days. */
const MINUTES_MAX = 30_000;
const HELP = `npm run search [-- [NAMES] [OPTIONS]]

Looks for bugs, and continues where the last search has ended. These kinds get equal shares of the time:

  simulator    whole simulated clusters, with new seeds
  commands     generated commands, with new seeds
  parts        the other random tests, with new seeds
  exhaustive   the deep bounds of the exhaustive search
  planted      the planted bugs, first those whose patch, target or test has changed

NAMES limits it to these kinds, and to the tests, profiles and bugs whose names begin with one of them.

  --minutes M    how long it runs (default: 30)
  --jobs N       how many turns run concurrently (default: one for each core)
  --state DIR    where it keeps its state and its finds (default: build/search)

The exit code is 1 if it has found something. Don't build in this checkout while it runs.

  npm run search -- --minutes 30
  npm run search -- simulator gateway/ --minutes 5 --jobs 1`;

/** @param {string[]} args @returns {Promise<number>} the exit code */
export async function runSearch(args) {
  const startedMs = performance.now();
  let options;
  let state;
  try {
    options = optionsOf(args);
    if (options.wantsHelp) {
      console.log(HELP);
      return 0;
    }
    state = new State(options.folder);
  } catch (error) {
    console.error(`dkvs: ${error.message}; see npm run search -- --help`);
    return 2;
  }
  await buildParts(checkout, PRODUCT, (parts) =>
    console.error(`dkvs: building ${parts.join(', ')}`),
  );
  const interruption = new Interruption();
  const end = new AbortController();
  const { signal } = end;
  interruption.signal.addEventListener('abort', () => end.abort());
  const leftMs = options.minutes * 60_000 - (performance.now() - startedMs);
  const timer = setTimeout(() => end.abort(), Math.max(0, leftMs));
  const lab = new Lab(signal);
  try {
    const all = kindsOf(state, lab);
    const unknown = options.names.find((name) => chosen(all, [name]).length === 0);
    if (unknown !== undefined) {
      console.error(`dkvs: nothing has the name ${unknown}; see npm run search -- --help`);
      return 2;
    }
    const kinds = chosen(all, options.names);
    const begins =
      state.turns === 0
        ? `begins at seed ${state.firstSeed}`
        : `continues after ${state.turns} turns`;
    console.log(`The search ${begins}. Ctrl-C ends it, and the next one continues.`);
    const turns = new Turns(kinds, state);
    const report = new Report(join(options.folder, 'finds.txt'), console.log);
    const job = () => turns.work(signal, (turn) => report.add(turn));
    await Promise.all(Array.from({ length: options.jobs }, job));
    const how =
      interruption.exitCode !== null
        ? 'was interrupted'
        : signal.aborted
          ? 'has ended'
          : 'has nothing left';
    report.finish(
      kinds,
      state,
      `The search ${how} after ${seconds(performance.now() - startedMs)}`,
    );
    return report.hasFinds ? 1 : (interruption.exitCode ?? 0);
  } finally {
    clearTimeout(timer);
    end.abort();
    await lab.close();
    interruption.close();
  }
}

/** @throws if the arguments are invalid */
function optionsOf(args) {
  const jobsUsual = Math.max(
    1,
    Math.min(availableParallelism(), Math.floor(totalmem() / JOB_BYTES)),
  );
  const { values, positionals } = parseArgs({
    args,
    allowPositionals: true,
    options: {
      minutes: { type: 'string', default: '30' },
      jobs: { type: 'string', default: `${jobsUsual}` },
      state: { type: 'string', default: join(checkout, 'build', 'search') },
      help: { type: 'boolean', short: 'h', default: false },
    },
  });
  const [minutes, jobs] = [Number(values.minutes), Number(values.jobs)];
  if (!(minutes > 0 && minutes <= MINUTES_MAX))
    throw new Error(`--minutes must be above 0, and at most ${MINUTES_MAX}`);
  if (!(Number.isInteger(jobs) && jobs > 0))
    throw new Error('--jobs must be a whole number above 0');
  return {
    names: positionals,
    minutes,
    jobs,
    folder: resolve(values.state),
    wantsHelp: values.help,
  };
}

/** @returns {import('./turns.mjs').Kind[]} */
function kindsOf({ firstSeed }, lab) {
  const inputs = new Inputs(checkout, ['src', 'test']);
  return [
    seedsKind('simulator', SIMULATOR, firstSeed),
    seedsKind('commands', COMMANDS, firstSeed),
    plantedKind(inputs, lab),
    seedsKind('parts', [...PARTS, properties()], firstSeed),
    exhaustiveKind(inputs),
  ];
}

/** The kinds with only the subjects that the names choose. Without names, all. */
function chosen(kinds, names) {
  if (names.length === 0) return kinds;
  const isChosen = (kind, subject) =>
    names.some((name) => name === kind.name || subject.startsWith(name));
  return kinds
    .map((kind) => ({ ...kind, subjects: kind.subjects.filter((one) => isChosen(kind, one)) }))
    .filter(({ subjects }) => subjects.length > 0);
}
