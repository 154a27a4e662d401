// Catches one planted bug with seeds of the simulator or with a test. It is caught if a checker
// reports a violation, an assertion fails, or a test fails. Any other error means that the hunt
// itself has failed.

import { Worker } from 'node:worker_threads';

const WORKER = new URL('./worker.mjs', import.meta.url);
/** A seed takes seconds, or minutes on a busy machine. */
const HANGS_AFTER_MS = 600_000;
/** A bug that uses up all memory ends only its thread. */
const MEMORY_MAX_MB = 1024;

/**
 * @typedef {object} Catch
 * @property {number} seeds how many were run; 0: a test was run instead.
 * @property {string | null} caughtBy the first checker, assertion or test that failed; null: not caught.
 */

/**
 * Runs the seeds from 1 to `seedsMax`, until a checker reports the bug.
 * @param {{mutant: string, sound: string, seedsMax: number, checkers: string, isCore:
 *   boolean, scenario?: string | null}} what the builds with and without the bug, and the seeds. With a
 *   `scenario`, the seeds that have it run first.
 * @param {{onSeed: (seeds: number) => void, signal: AbortSignal, memoryMaxMb?:
 *   number}} how
 * @returns {Promise<Catch>} rejects if the hunt itself fails: its thread dies (of a syntax error or
 *   without memory) or hangs.
 */
export function huntSeeds(what, { onSeed, signal, memoryMaxMb = MEMORY_MAX_MB }) {
  return new Promise((resolve, reject) => {
    signal.throwIfAborted();
    const resourceLimits = { maxYoungGenerationSizeMb: 64, maxOldGenerationSizeMb: memoryMaxMb };
    const worker = new Worker(WORKER, { workerData: what, resourceLimits });
    let timer;
    let isOver = false;
    // Only the first call counts: a terminated thread reports its end too.
    const end = (settle, value) => {
      if (isOver) return;
      isOver = true;
      clearTimeout(timer);
      signal.removeEventListener('abort', abort);
      worker.terminate().then(() => settle(value), reject);
    };
    const fail = (text) => end(reject, new Error(text));
    const abort = () => fail('interrupted');
    const wait = () => {
      clearTimeout(timer);
      timer = setTimeout(
        () => fail(`a seed takes longer than ${HANGS_AFTER_MS} ms`),
        HANGS_AFTER_MS,
      );
    };
    wait();
    signal.addEventListener('abort', abort);
    worker.on('message', ({ seeds, caughtBy, crash }) => {
      onSeed(seeds);
      if (caughtBy === undefined) wait();
      else if (caughtBy === null && crash !== null)
        fail(`the copy crashes, and no checker reports a violation: ${crash}`);
      else end(resolve, { seeds, caughtBy });
    });
    worker.on('error', (error) =>
      fail(`its thread died: ${error.code ?? error.name}, ${error.message}`),
    );
    worker.on('exit', (code) => fail(`its thread ended with ${code}`));
  });
}

/** Whether this TAP, which may be incomplete, reports a failed or cancelled test. */
export const hasFailure = (said) => /^ *not ok \d+ /m.test(said);

const unescaped = (name) => name.replaceAll(/\\([#\\])/g, '$1');

/** The name of the first test that has failed in this TAP. */
export const failedTestIn = (said) => unescaped(/^ *not ok \d+ (?:- )?(.*)/m.exec(said)[1]);

/** Whether a test with this name has passed, and wasn't skipped. */
export const hasPassed = (said, name) =>
  [...said.matchAll(/^ *ok \d+ - (.*)/gm)].some(([, one]) => unescaped(one) === name);

/** @returns {Catch} */
export const caughtBySuite = (suite) => ({
  seeds: 0,
  caughtBy: `test/${suite.replace(/\.js$/, '.ts')}`,
});

/**
 * @param {string} suite a file of the compiled tests.
 * @param {string} said what `node --test` has printed, as TAP.
 * @returns {Catch} throws if no test has run, as when the file can't be loaded.
 */
export function verdictOfSuite(suite, said) {
  const failed = hasFailure(said);
  if (!failed && !/^# tests [1-9]/m.test(said))
    throw new Error(`test/${suite} runs no test:\n${said.slice(-2000)}`);
  return failed ? caughtBySuite(suite) : { seeds: 0, caughtBy: null };
}
