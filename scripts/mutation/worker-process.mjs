// Runs tests of the instrumented build in its working directory, with one mutant switched on or none.

import process from 'node:process';
import { pathToFileURL } from 'node:url';
import { collectTests } from './test-registry.mjs';

const NONE = -1;
/** A mutant loops endlessly if it runs this many times as often as the original code, plus slack. */
const HITS_FACTOR = 100;
const HITS_SLACK = 100_000;

let hitsLeft = Number.POSITIVE_INFINITY;
const mutation = {
  active: NONE,
  /** How often the original code of each mutant has run. */
  hits: new Uint32Array(Number(process.argv[2])),
  hit() {
    if (--hitsLeft < 0) throw new Error('the mutant loops endlessly');
    return true;
  },
};
globalThis.mutation = mutation;

const loaded = new Map();

async function testsOf(file) {
  if (!loaded.has(file)) loaded.set(file, await collectTests(pathToFileURL(`build/tests/${file}`)));
  return loaded.get(file);
}

function cpuMs() {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

async function measure(work) {
  mutation.hits.fill(0);
  const startMs = cpuMs();
  await work();
  const cost = { cpuMs: cpuMs() - startMs, hits: new Map() };
  mutation.hits.forEach((count, id) => {
    if (count > 0) cost.hits.set(id, count);
  });
  return cost;
}

const requests = {
  /** Loads source files. Mutants of their constants have an effect only now. */
  load({ files, id = NONE }) {
    mutation.active = id;
    return measure(async () => {
      for (const file of files) await import(pathToFileURL(`build/${file.replace(/ts$/, 'js')}`));
    });
  },

  /** Runs the tests of a file without a mutant, and returns what each costs and covers. */
  async cover({ file }) {
    const tests = [];
    for (const [index, { name, run }] of (await testsOf(file)).entries()) {
      const cost = await measure(run).catch((error) => {
        throw new Error(`"${name}" fails without a mutant: ${error.message}`);
      });
      tests.push({ file, index, name, ...cost });
    }
    return tests;
  },

  /** Returns the position of the first test that fails, or -1. */
  async run({ tests, id = NONE }) {
    for (const [position, { file, index, hits = 0 }] of tests.entries()) {
      mutation.active = NONE;
      const { run } = (await testsOf(file))[index];
      mutation.active = id;
      hitsLeft = HITS_FACTOR * hits + HITS_SLACK;
      try {
        await run();
      } catch {
        return position;
      }
    }
    return -1;
  },
};

process.on('message', (request) =>
  requests[request.kind](request).then(
    (result) => process.send({ result }),
    (error) => process.send({ problem: error.message }),
  ),
);
