// `npm run mutation`: measures how many mechanical changes of the source the quick tests notice.
// test/mutation/README.md describes the method.

import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { constants, tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { parseArgs } from 'node:util';
import { filesNamed, testFilesIn } from '../../build/tests/runner/test-files.js';
import { checkout } from '../checkout.mjs';
import { installExtraTools } from '../install/extra-tools.mjs';
import { freezeBuild, replaceSources } from './frozen-build.mjs';
import { Hunt } from './hunt.mjs';
import { layerOf, nameMutants, PARTS, readSources, SAMPLES, sampleOf } from './population.mjs';
import { Worker } from './worker.mjs';

/** The latest verdict on each mutant, by its name. */
const RESULTS = join(checkout, 'build', 'mutation', 'results.json');
const SHOWN_CODE_MAX = 90;
const HELP = `npm run mutation [-- PATHS] [OPTIONS]

Makes small mechanical changes (mutants), and prints those that no quick test of their layer notices.
It mutates ${PARTS.join(', ')}.
PATHS limits this to files whose paths contain one of them. Installs StrykerJS into build/mutation/.

  --sample N,...     which of ${SAMPLES} disjoint samples to run, or "all" (1; with PATHS, all)
  --seed N           divides the mutants into samples (1)
  --tests NAME,...   run these test files or folders instead, named as for \`npm test\`
  --survivors        skip the mutants that an earlier run has killed`;

const OPTIONS = {
  sample: { type: 'string' },
  seed: { type: 'string', default: '1' },
  tests: { type: 'string' },
  survivors: { type: 'boolean', default: false },
  help: { type: 'boolean', short: 'h', default: false },
};

export async function runMutation(args) {
  const { values, positionals } = parseArgs({ args, allowPositionals: true, options: OPTIONS });
  if (values.help) return console.log(HELP);
  if (!/^\d+$/.test(values.seed)) throw new Error('--seed must be a whole number');
  const samples = parseSamples(values.sample ?? (positionals.length > 0 ? 'all' : '1'));
  const sources = readSources(positionals);
  if (sources.length === 0) throw new Error(`no such file in ${PARTS.join(', ')}`);
  const testFilesOf = chooseTests(values.tests);
  const folder = temporaryFolder();
  freezeBuild(folder, new Set(sources.flatMap(({ name }) => testFilesOf({ file: name }))));

  installExtraTools('mutation');
  const { instrument, connectSwitches } = await import('../../build/mutation/instrument.mjs');
  const instrumented = await instrument(sources);
  const results = existsSync(RESULTS) ? JSON.parse(readFileSync(RESULTS, 'utf8')) : {};
  const mutants = nameMutants(instrumented.mutants, sources)
    .filter((mutant) => samples.includes(sampleOf(mutant, Number(values.seed))))
    .filter(({ name }) => !(values.survivors && results[name]?.killer));
  console.log(`Running ${mutants.length} of ${instrumented.mutants.length} mutants`);
  if (mutants.length === 0) return;
  const ids = new Set(mutants.map(({ id }) => id));
  const connect = ({ name, content }) => ({ name, content: connectSwitches(content, ids) });
  await replaceSources(folder, instrumented.files.map(connect));

  const worker = new Worker(folder, Math.max(...ids) + 1);
  process.prependListener('exit', () => {
    worker.stop();
    writeFileSync(RESULTS, JSON.stringify(results, null, 1));
  });
  const hunt = new Hunt(worker);
  const sourceFiles = sources.map(({ name }) => name);
  await hunt.measureCoverage(sourceFiles, new Set(mutants.flatMap(testFilesOf)));
  // Constants come last, so that the others share one warm process.
  for (const mutant of mutants.toSorted((a, b) => hunt.isConstant(a) - hunt.isConstant(b))) {
    const result = { ...mutant, ...(await hunt.check(mutant, testFilesOf(mutant))) };
    results[mutant.name] = result;
    if (result.killer === null) console.log(describeSurvivor(result));
  }
  worker.stop();
  printScores(mutants.map(({ name }) => results[name]));
}

function parseSamples(text) {
  const all = Array.from({ length: SAMPLES }, (_, i) => i + 1);
  const samples = text === 'all' ? all : text.split(',').map(Number);
  if (samples.every((sample) => all.includes(sample))) return samples;
  throw new Error(`--sample takes numbers from 1 to ${SAMPLES}, or "all"`);
}

/** @returns a function that gives the test files for a mutant */
function chooseTests(names) {
  const all = testFilesIn(join(checkout, 'build', 'tests'));
  const named = names?.split(',').flatMap((name) => {
    const files = filesNamed(name, all);
    if (files.length === 0) throw new Error(`no test file is named ${name}`);
    return files;
  });
  return (mutant) => named ?? filesNamed(layerOf(mutant), all);
}

/** It is removed when the process ends, even by a signal. */
function temporaryFolder() {
  const folder = mkdtempSync(join(tmpdir(), 'dkvs-mutation-'));
  process.on('exit', () => rmSync(folder, { recursive: true, force: true }));
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) {
    process.on(signal, () => process.exit(128 + constants.signals[signal]));
  }
  return folder;
}

function describeSurvivor({ file, line, original, replacement, isReached }) {
  const short = (code) =>
    code.length > SHOWN_CODE_MAX ? `${code.slice(0, SHOWN_CODE_MAX)}…` : code;
  const note = isReached ? '' : '  (not reached)';
  return `${file}:${line}  ${short(original)}  →  ${short(replacement)}${note}`;
}

function printScores(results) {
  console.log();
  for (const part of [...PARTS, '']) {
    const own = results.filter(({ file }) => file.startsWith(part));
    if (own.length === 0) continue;
    const killed = own.filter(({ killer }) => killer !== null).length;
    const percent = ((100 * killed) / own.length).toFixed(1);
    console.log(`${part || 'In all'}: ${killed} of ${own.length} killed (${percent} %)`);
  }
}
