// Stands in for `node:test`, which can run a test only once in a process. It collects the tests
// of a file as functions. A file that imports more than this from `node:test` fails to load.

import { mock } from 'node:test';

let tests = [];
/** The `beforeEach` hooks of each enclosing suite. */
let suites = [];

/** @returns {Promise<{ name: string, run(): Promise<void> }[]>} without the skipped tests */
export async function collectTests(url) {
  tests = [];
  suites = [[]];
  await import(url);
  return tests;
}

export function describe(_name, ...rest) {
  if (rest[0].skip) return;
  const outer = suites;
  suites = [...outer, []];
  rest.at(-1)();
  suites = outer;
}

export function beforeEach(hook) {
  suites.at(-1).push(hook);
}

export function test(name, ...rest) {
  if (rest[0].skip) return;
  const enclosing = suites;
  const run = async () => {
    const cleanups = [() => mock.reset()];
    const context = { name, mock, diagnostic() {}, after: (hook) => cleanups.push(hook) };
    try {
      for (const step of [...enclosing.flat(), rest.at(-1)]) await step(context);
    } finally {
      for (const cleanup of cleanups) await cleanup();
    }
  };
  tests.push({ name, run });
}

export { test as it };
