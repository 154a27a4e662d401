// `node scripts/sim-coverage.mjs [--seeds A..B] [FOLDER…]`: the branches of the program that the
// simulator never executes. Only unit tests can find a bug in one of them.

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { Session } from 'node:inspector/promises';
import { SourceMap } from 'node:module';
import { availableParallelism } from 'node:os';
import { join, relative } from 'node:path';
import process from 'node:process';
import { setImmediate as pause } from 'node:timers/promises';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads';
import { checkout } from './freshness.mjs';

const FOLDERS = ['raft', 'storage', 'kv', 'replica', 'service'];
const SEEDS = '1..100';
const EXCERPT_MAX = 90;
const HELP = `node scripts/sim-coverage.mjs [OPTIONS] [FOLDER…]

Runs seeds of the simulator on all cores, and lists the branches of src/FOLDER that none of them
executed (${FOLDERS.join(', ')}). Messages of assertions are left out. Build first.
Ctrl-C ends it early, with a report on the seeds so far.

  --seeds A..B    these seeds (${SEEDS})
  --seconds S     simulated time with faults in each run, as for "dkvs sim"
  --core          the consensus cores alone, as "dkvs sim --core" runs them
  --sum FILE      adds the seeds to those of earlier runs of the same build, which FILE keeps`;

/**
 * The parts of a file that never ran, without those inside another one, in the order of the text.
 * @typedef {{startOffset: number, endOffset: number}} Range
 * @param {{ranges: {startOffset: number, endOffset: number, count: number}[]}[]} functions as V8's
 *   profiler reports them: the first range of each is the whole function.
 * @returns {Range[]}
 */
export function unreachedRanges(functions) {
  const idle = functions
    .flatMap(({ ranges }) => ranges.filter(({ count }) => count === 0))
    .sort((a, b) => a.startOffset - b.startOffset || b.endOffset - a.endOffset);
  const outermost = [];
  for (const { startOffset, endOffset } of idle) {
    if (endOffset > (outermost.at(-1)?.endOffset ?? 0)) outermost.push({ startOffset, endOffset });
  }
  return outermost;
}

/**
 * What neither of two threads has executed.
 * @param {Range[]} some
 * @param {Range[]} others
 * @returns {Range[]}
 */
export function unreachedByBoth(some, others) {
  return some.flatMap((one) =>
    others.flatMap((other) => {
      const startOffset = Math.max(one.startOffset, other.startOffset);
      const endOffset = Math.min(one.endOffset, other.endOffset);
      return startOffset < endOffset ? [{ startOffset, endOffset }] : [];
    }),
  );
}

/**
 * The unreached ranges that are worth a look, from their first statement on.
 * @param {Range[]} ranges
 * @param {string} source what the offsets refer to.
 * @returns {{from: number, text: string}[]}
 */
export function blocksOf(ranges, source) {
  return ranges.flatMap(({ startOffset, endOffset }) => {
    const text = source.slice(startOffset, endOffset);
    // The message of an assertion, and what follows the last statement of a function.
    if (/^\(\) => [`'(]/.test(text) || /^[\s})\];]*$/.test(text)) return [];
    const from = startOffset + text.search(/[^\s{]/);
    return [{ from, text: source.slice(from, endOffset) }];
  });
}

/** How many lines have code, and how many of them begin in a part that never ran. */
function countLines(ranges, source) {
  let lines = 0;
  let unreached = 0;
  let at = 0;
  for (const line of source.split('\n')) {
    const first = at + line.search(/\S|$/);
    at += line.length + 1;
    if (/^\s*($|\/\/|\/?\*|[})\];,]+$)/.test(line)) continue;
    lines++;
    if (ranges.some((range) => range.startOffset <= first && first < range.endOffset)) unreached++;
  }
  return { lines, unreached };
}

/** A thread: runs every so-many-th seed while V8 counts, until it is told to stop. */
async function runSeeds({ first, last, step, isCore, seconds }) {
  const module = (path) => import(pathToFileURL(join(checkout, 'build', 'src', path)).href);
  let isStopped = false;
  parentPort.once('message', () => {
    isStopped = true;
  });
  const session = new Session();
  session.connect();
  await session.post('Profiler.enable');
  // Before the program is loaded: what runs only once, at its start, counts too.
  await session.post('Profiler.startPreciseCoverage', { callCount: false, detailed: true });
  const { installNodeNative } = await module('host/native.js');
  installNodeNative();
  const { runCores } = await module('sim/core/run.js');
  const { runSeed } = await module('sim/run.js');
  const { defaultSettings } = await module('sim/plan.js');
  for (let seed = first; seed <= last && !isStopped; seed += step) {
    const settings = { ...defaultSettings, seed, seconds: seconds ?? defaultSettings.seconds };
    const { failure } = isCore ? runCores({ seed }) : runSeed(settings);
    const trouble = failure === null ? null : `${failure.invariant}, ${failure.text}`;
    parentPort.postMessage({ seed, trouble });
    // The message to stop is read between two seeds.
    await pause();
  }
  const { result } = await session.post('Profiler.takePreciseCoverage');
  session.disconnect();
  const scripts = result.filter(({ url }) => url.includes('/build/src/'));
  const unreached = scripts.map(({ url, functions }) => [url, unreachedRanges(functions)]);
  parentPort.postMessage({ unreached: new Map(unreached) });
  parentPort.close();
}

/**
 * What the threads or runs have not executed together.
 * @param {Map<string, Range[]>[]} all by file.
 * @returns {Map<string, Range[]>}
 */
export function unreachedByAll([first, ...others]) {
  const merged = new Map(first);
  for (const other of others) {
    for (const [url, ranges] of other) {
      // A file that only one of them has loaded: the others have run nothing of it.
      const ours = merged.get(url);
      merged.set(url, ours === undefined ? ranges : unreachedByBoth(ours, ranges));
    }
  }
  return merged;
}

/** "file:line  text" of each block, by the TypeScript that it was compiled from. */
function reportOf(path, source, ranges) {
  const map = new SourceMap(JSON.parse(readFileSync(`${path}.map`, 'utf8')));
  const file = relative(join(checkout, 'build'), path).replace(/\.js$/, '.ts');
  return blocksOf(ranges, source).map(({ from, text }) => {
    const before = source.slice(0, from);
    const line = before.split('\n').length - 1;
    const column = from - before.lastIndexOf('\n') - 1;
    const { originalLine = line } = map.findEntry(line, column);
    const excerpt = text.replace(/\s+/g, ' ').slice(0, EXCERPT_MAX);
    return `${file}:${originalLine + 1}  ${excerpt}`;
  });
}

/** Runs the seeds on all cores. @returns what no thread has executed, by file. */
async function runThreads(first, last, how, onSeed) {
  const threads = Math.min(availableParallelism(), last - first + 1);
  const workers = Array.from({ length: threads }, (_, i) => {
    const what = { first: first + i, last, step: threads, ...how };
    return new Worker(new URL(import.meta.url), { workerData: what });
  });
  const stop = () => {
    for (const worker of workers) worker.postMessage('stop');
  };
  process.once('SIGINT', stop);
  process.once('SIGTERM', stop);
  const results = workers.map(
    (worker) =>
      new Promise((resolve, reject) => {
        worker.on('error', reject);
        worker.on('message', (message) => {
          if (message.unreached === undefined) onSeed(message);
          else resolve(message.unreached);
        });
      }),
  );
  return unreachedByAll(await Promise.all(results));
}

async function main() {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      seeds: { type: 'string', default: SEEDS },
      seconds: { type: 'string' },
      core: { type: 'boolean', default: false },
      sum: { type: 'string' },
      help: { type: 'boolean', short: 'h', default: false },
    },
  });
  const range = /^(\d+)\.\.(\d+)$/.exec(values.seeds);
  const seconds = values.seconds === undefined ? null : Number(values.seconds);
  if (values.help || range === null || !(seconds === null || seconds > 0)) {
    console.log(HELP);
    return values.help ? 0 : 2;
  }
  const folders = positionals.length === 0 ? FOLDERS : positionals;
  let seeds = 0;
  const onSeed = ({ seed, trouble }) => {
    seeds++;
    if (trouble !== null) console.error(`seed ${seed}: ${trouble}`);
    if (seeds % 50 === 0) console.error(`${seeds} seeds`);
  };
  const how = { isCore: values.core, seconds };
  let all = await runThreads(Number(range[1]), Number(range[2]), how, onSeed);
  if (values.sum !== undefined) {
    if (existsSync(values.sum)) {
      const earlier = JSON.parse(readFileSync(values.sum, 'utf8'));
      seeds += earlier.seeds;
      all = unreachedByAll([new Map(earlier.unreached), all]);
    }
    writeFileSync(values.sum, JSON.stringify({ seeds, unreached: [...all] }));
  }
  let branches = 0;
  const shares = [];
  for (const folder of folders) {
    const isInside = ([url]) => url.includes(`/build/src/${folder}/`);
    let lines = 0;
    let unreached = 0;
    for (const [url, ranges] of [...all].filter(isInside).sort(([a], [b]) => (a < b ? -1 : 1))) {
      const path = fileURLToPath(url);
      const source = readFileSync(path, 'utf8');
      const report = reportOf(path, source, ranges);
      for (const line of report) console.log(line);
      branches += report.length;
      const count = countLines(ranges, source);
      lines += count.lines;
      unreached += count.unreached;
    }
    shares.push(
      `${folder}: ${(100 * (1 - unreached / lines)).toFixed(1)} % of ${lines} lines executed`,
    );
  }
  for (const share of shares) console.log(share);
  console.log(`${branches} branches never executed by ${seeds} seeds`);
  return 0;
}

if (!isMainThread) await runSeeds(workerData);
else if (process.argv[1] === fileURLToPath(import.meta.url)) process.exitCode = await main();
