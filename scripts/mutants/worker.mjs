// One thread of `npm run mutants`: runs seeds on a copy with a planted bug until a checker reports
// it. A seed that also fails without the bug doesn't count.

import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { parentPort, workerData } from 'node:worker_threads';

const { mutant, sound, seedsMax, checkers, isCore, scenario } = workerData;

/**
 * @returns what runs a seed of this build, and what sorts seeds, the most promising first.
 */
async function load(build) {
  const module = (path) => import(pathToFileURL(join(build, 'src', path)).href);
  const { installNodeNative } = await module('nodejs/native.js');
  installNodeNative();
  if (isCore) {
    const { runCores } = await module('sim/core/run.js');
    return { run: (seed) => runCores({ seed }).failure, sort: (seeds) => seeds };
  }
  const { runSeed } = await module('sim/run.js');
  const { defaultSettings } = await module('sim/plan.js');
  const { drawPlan } = await module('sim/draw-plan.js');
  const run = async (seed) => (await runSeed({ ...defaultSettings, seed, checkers })).failure;
  const rate = (seed) => {
    const plan = drawPlan({ ...defaultSettings, seed });
    const drawn = { ...plan, ...plan.workload };
    const strikes = drawn[scenario]
      ? 1
      : plan.faults.filter(({ kind }) => kind === scenario).length;
    // Many applications make a run several times slower.
    return { seed, strikes, isSlow: drawn.applications > 10 };
  };
  const sort = (seeds) =>
    seeds
      .map(rate)
      .sort((a, b) => b.strikes - a.strikes || a.isSlow - b.isSlow)
      .map(({ seed }) => seed);
  return { run, sort };
}

const withBug = await load(mutant);
let withoutBug = null;
let caughtBy = null;
/** The first crash, which isn't enough to count as caught. */
let crash = null;
let seeds = 0;
for (const seed of withBug.sort(Array.from({ length: seedsMax }, (_, i) => i + 1))) {
  parentPort.postMessage({ seeds });
  seeds++;
  const failure = await withBug.run(seed);
  if (failure === null) continue;
  withoutBug ??= await load(sound);
  if ((await withoutBug.run(seed))?.invariant === failure.invariant) continue;
  caughtBy = checkerOf(failure);
  if (caughtBy !== null) break;
  crash ??= `${failure.invariant}: ${failure.text}`;
}
parentPort.postMessage({ seeds, caughtBy, crash });

/**
 * "S6", "assertion S8" or "assertion". Null for any other crash: that shows only that the copy
 * doesn't run, not that a test would have found the bug.
 */
function checkerOf({ kind, invariant, stack }) {
  if (kind !== 'crash') return invariant;
  const [, said] = /AssertionError: ([^\n]*)/.exec(stack) ?? [];
  if (said === undefined) return null;
  const [, rule] = /\b([SDLR]\d{1,2})\b/.exec(said) ?? [];
  return rule === undefined ? 'assertion' : `assertion ${rule}`;
}
