// Makes copies of the source with planted bugs, in a temporary folder that is removed when the
// process ends.

import { spawn } from 'node:child_process';
import { setMaxListeners } from 'node:events';
import {
  cpSync,
  existsSync,
  linkSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { flagsFor, testEnvironment } from '../../build/tests/runner/invocation.js';
import { modules } from '../build/modules.mjs';
import { buildParts, MODULES, PRODUCT } from '../build/parts.mjs';
import { checkout } from '../checkout.mjs';
import { caughtBySuite, failedTestIn, hasFailure, hasPassed, verdictOfSuite } from './hunt.mjs';
import { patched, readPatch } from './patch.mjs';

const TREE = ['src', 'bench', 'test', 'bin', 'docs', 'scripts'];
const FILES = /^(package.*|tsconfig.*)\.json$|\.md$/;
const NO_ASSERTIONS = 'no-assertions';
/** The parts of the checkout's build that the copy can reuse. */
const BUILT = ['stamps', 'src', 'bench', 'tests', 'bundles', 'playground'];
const SOUND_SUITE_MAX_MS = 900_000;
/** A suite hangs, and so has failed, after this many times its time without the bug, plus slack. */
const HANG_FACTOR = 5;
const SLACK_MS = 90_000;
const hangsAfter = (soundMs) => Math.round(HANG_FACTOR * soundMs + SLACK_MS);

export class Lab {
  root = mkdtempSync(join(tmpdir(), 'dkvs-mutants-'));
  /** @type {AbortSignal} ends all hunts */
  signal;
  #prepared = null;
  #children = new Set();
  #soundSuites = new Map();
  #killAll = () => {
    for (const child of this.#children) killGroup(child);
  };
  #removeAll = () => {
    this.#killAll();
    rmSync(this.root, { recursive: true, force: true, maxRetries: 10, retryDelay: 100 });
  };

  /** @param {AbortSignal} signal */
  constructor(signal) {
    this.signal = signal;
    setMaxListeners(0, signal);
    signal.addEventListener('abort', this.#killAll);
    process.on('exit', this.#removeAll);
  }

  /** Copies and builds the source, so that later edits change nothing. */
  async #prepare() {
    const { sound } = this;
    const built = BUILT.map((part) => join('build', part));
    const parts = [...TREE, ...built, ...readdirSync(checkout).filter((part) => FILES.test(part))];
    for (const part of parts.filter((one) => existsSync(join(checkout, one)))) {
      cpSync(join(checkout, part), join(sound, part), { recursive: true });
    }
    symlinkSync(join(checkout, 'node_modules'), join(sound, 'node_modules'));
    await buildParts(sound, [...MODULES, ...PRODUCT]);
  }

  get sound() {
    return join(this.root, 'sound');
  }

  /**
   * Copies the sound source and its build, and compiles the files that the patch changes. The bundles stay
   * sound, so a test that starts `dkvs` can't catch the bug.
   * @returns {Promise<string>} the folder
   */
  async plant({ name, file }) {
    this.#prepared ??= this.#prepare();
    await this.#prepared;
    const copy = join(this.root, name);
    linkTree(this.sound, copy);
    await this.#patch(copy, file);
    return copy;
  }

  /** Turns off the assertions of a copy. */
  disarm(copy) {
    return this.#patch(copy, `${NO_ASSERTIONS}.patch`);
  }

  remove(copy) {
    rmSync(copy, { recursive: true, force: true });
  }

  /**
   * Runs a test file on a copy. Only a failure has to be compared with the sound source, and usually the one
   * test that has failed is enough for that.
   * @returns {Promise<import('./hunt.mjs').Catch>} rejects if the file also fails without the bug
   */
  async runSuite(copy, suite) {
    const mostMs = hangsAfter(recordedMsOf(suite));
    const output = await this.#spawn(copy, suite, mostMs);
    const verdict = output === null ? null : verdictOfSuite(suite, output);
    if (verdict?.caughtBy === null) return verdict;
    if (verdict !== null && (await this.#passesAlone(suite, failedTestIn(output)))) return verdict;
    if (!this.#soundSuites.has(suite)) this.#soundSuites.set(suite, this.#timeSoundSuite(suite));
    const patientMs = hangsAfter(await this.#soundSuites.get(suite));
    if (verdict !== null) return verdict;
    // This machine may be slower than the one of the recorded times.
    const again = patientMs > mostMs ? await this.#spawn(copy, suite, patientMs) : null;
    return again === null ? caughtBySuite(suite) : verdictOfSuite(suite, again);
  }

  /** Ends all child processes and removes all files. */
  async close() {
    await this.#prepared?.catch(() => {});
    this.#removeAll();
    process.off('exit', this.#removeAll);
  }

  /** A test that needs earlier ones doesn't, and neither does a subtest, which no name selects. */
  async #passesAlone(suite, name) {
    const output = await this.#spawn(this.sound, suite, SOUND_SUITE_MAX_MS, name);
    return output !== null && !hasFailure(output) && hasPassed(output, name);
  }

  async #timeSoundSuite(suite) {
    const startedMs = performance.now();
    const output = await this.#spawn(this.sound, suite, SOUND_SUITE_MAX_MS);
    if (output === null || verdictOfSuite(suite, output).caughtBy !== null)
      throw new Error(`test/${suite} also fails without the bug`);
    return performance.now() - startedMs;
  }

  async #patch(copy, file) {
    for (const { path, hunks } of readPatch(
      readFileSync(join(copy, 'test', 'mutants', file), 'utf8'),
    )) {
      replace(join(copy, path), patched(readFileSync(join(copy, path), 'utf8'), hunks));
      for (const output of await modules(copy, [path])) replace(output.path, output.text);
    }
  }

  /**
   * Runs tests as the gate does, until one fails. They get a process group, so that their children end too.
   * @param {string | null} name of the only test to run
   * @returns {Promise<string | null>} their TAP; null if they take longer than `mostMs`
   */
  #spawn(copy, suite, mostMs, name = null) {
    return new Promise((resolve, reject) => {
      this.signal.throwIfAborted();
      const args = ['--test', '--test-reporter=tap', ...flagsFor(name), suite];
      const child = spawn(process.execPath, args, {
        env: testEnvironment({ size: 'all', seed: null, isPlain: false, checksTimes: false }),
        cwd: join(copy, 'build', 'tests'),
        detached: true,
        stdio: ['ignore', 'pipe', 'pipe'],
      });
      this.#children.add(child);
      let output = '';
      let hangs = false;
      const add = (chunk) => {
        output += chunk;
        // The failed test's name must be complete.
        if (hasFailure(output.slice(0, output.lastIndexOf('\n') + 1))) killGroup(child);
      };
      child.stdout.setEncoding('utf8').on('data', add);
      child.stderr.setEncoding('utf8').on('data', add);
      const timer = setTimeout(() => {
        hangs = true;
        killGroup(child);
      }, mostMs);
      const ended = (error) => {
        clearTimeout(timer);
        this.#children.delete(child);
        if (error === undefined) resolve(hangs ? null : output);
        else reject(error);
      };
      child.on('error', ended);
      child.on('close', () => ended(this.signal.reason));
    });
  }
}

/** The wall time of a test file in test/times.tsv, which leaves out the quickest. */
function recordedMsOf(suite) {
  const rows = readFileSync(join(checkout, 'test', 'times.tsv'), 'utf8').split('\n');
  const row = rows.find((line) => line.endsWith(`\ttest/${suite.replace(/\.js$/, '.ts')}`));
  return 1000 * Number(row?.split('\t')[2] ?? 1);
}

/** The file is a link to the sound one, which must not change. */
function replace(path, text) {
  rmSync(path);
  writeFileSync(path, text);
}

/** A copy of hard links takes a fraction of the time. */
function linkTree(from, to) {
  mkdirSync(to);
  for (const entry of readdirSync(from, { withFileTypes: true })) {
    const [source, target] = [join(from, entry.name), join(to, entry.name)];
    if (entry.isDirectory()) linkTree(source, target);
    else if (entry.isSymbolicLink()) symlinkSync(source, target);
    else linkSync(source, target);
  }
}

function killGroup({ pid }) {
  try {
    process.kill(-pid, 'SIGKILL');
  } catch {
    // It has already ended.
  }
}
