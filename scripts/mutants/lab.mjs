// Makes copies of the source with planted bugs, in a temporary folder that is removed when the
// process ends, even by a signal.

import { spawn } from 'node:child_process';
import {
  cpSync,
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
import { pathToFileURL } from 'node:url';
import { modules } from '../build/modules.mjs';
import { buildParts, MODULES, PRODUCT } from '../build/parts.mjs';
import { checkout } from '../checkout.mjs';
import { hasFailure, verdictOfSuite } from './hunt.mjs';
import { patched, readPatch } from './patch.mjs';

const TREE = ['src', 'bench', 'test', 'bin', 'docs', 'scripts'];
const FILES = /^(package.*|tsconfig.*)\.json$|\.md$/;
const NO_ASSERTIONS = 'no-assertions';
const SOUND_SUITE_MAX_MS = 900_000;
/** A suite hangs, and so has failed, after this many times its time without the bug, plus slack. */
const HANG_FACTOR = 5;
const SLACK_MS = 90_000;
const SIGNALS = { SIGINT: 130, SIGTERM: 143, SIGHUP: 129 };

export class Lab {
  root = mkdtempSync(join(tmpdir(), 'dkvs-mutants-'));
  /** Aborted when the lab closes, so that hunts stop. */
  abort = new AbortController();
  /** How many seeds of `clusters` and of `cores` CI runs. Set by `prepare`. */
  ciSeeds = null;
  #children = new Set();
  #soundSuites = new Map();
  #onSignal = (signal) => {
    this.close();
    process.exit(SIGNALS[signal]);
  };
  #onExit = () => this.close();

  constructor() {
    for (const signal of Object.keys(SIGNALS)) process.on(signal, this.#onSignal);
    process.on('exit', this.#onExit);
  }

  /** Copies and builds the source, so that later edits change nothing. */
  async prepare() {
    const { sound } = this;
    mkdirSync(sound);
    for (const part of TREE) cpSync(join(checkout, part), join(sound, part), { recursive: true });
    for (const part of readdirSync(checkout).filter((part) => FILES.test(part))) {
      cpSync(join(checkout, part), join(sound, part));
    }
    symlinkSync(join(checkout, 'node_modules'), join(sound, 'node_modules'));
    await buildParts(sound, [...MODULES, ...PRODUCT]);
    const seeds = pathToFileURL(join(sound, 'build', 'tests', 'sim', 'ci-seeds.js'));
    this.ciSeeds = (await import(seeds.href)).CI_SEEDS;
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

  /** @returns {Promise<import('./hunt.mjs').Catch>} */
  async runSuite(copy, suite) {
    if (!this.#soundSuites.has(suite)) this.#soundSuites.set(suite, this.#timeSoundSuite(suite));
    const soundMs = await this.#soundSuites.get(suite);
    return await this.#suite(copy, suite, Math.round(HANG_FACTOR * soundMs + SLACK_MS));
  }

  /** Ends all child processes and removes all files. */
  close() {
    this.abort.abort();
    for (const child of this.#children) killGroup(child);
    rmSync(this.root, { recursive: true, force: true, maxRetries: 10, retryDelay: 100 });
    // Last: without a handler, a second signal would end the process before the files are gone.
    for (const signal of Object.keys(SIGNALS)) process.off(signal, this.#onSignal);
    process.off('exit', this.#onExit);
  }

  async #timeSoundSuite(suite) {
    const startedMs = performance.now();
    const { caughtBy } = await this.#suite(this.sound, suite, SOUND_SUITE_MAX_MS);
    if (caughtBy !== null) throw new Error(`test/${suite} also fails without the bug`);
    return performance.now() - startedMs;
  }

  async #suite(copy, suite, mostMs) {
    const args = ['--test', '--test-reporter=tap', `--test-timeout=${mostMs}`, suite];
    const cwd = join(copy, 'build', 'tests');
    const { output } = await this.#spawn(args, cwd, mostMs + SLACK_MS);
    return verdictOfSuite(suite, output);
  }

  async #patch(copy, file) {
    for (const { path, hunks } of readPatch(
      readFileSync(join(copy, 'test', 'mutants', file), 'utf8'),
    )) {
      replace(join(copy, path), patched(readFileSync(join(copy, path), 'utf8'), hunks));
      for (const output of await modules(copy, [path])) replace(output.path, output.text);
    }
  }

  /** Runs tests at CI's size until one fails. They get a process group, so that their children end too. */
  #spawn(args, cwd, mostMs) {
    return new Promise((resolve, reject) => {
      const child = spawn(process.execPath, args, {
        env: { ...process.env, DKVS_TEST_SIZE: 'all', DKVS_SKIP_SLOW: '' },
        cwd,
        detached: true,
        stdio: ['ignore', 'pipe', 'pipe'],
      });
      this.#children.add(child);
      let output = '';
      const add = (chunk) => {
        output += chunk;
        if (hasFailure(output)) killGroup(child);
      };
      child.stdout.on('data', add);
      child.stderr.on('data', add);
      const timer = setTimeout(() => {
        killGroup(child);
        reject(new Error(`${args.at(-1)} takes longer than ${mostMs} ms`));
      }, mostMs);
      const ended = () => {
        clearTimeout(timer);
        this.#children.delete(child);
      };
      child.on('error', (error) => {
        ended();
        reject(error);
      });
      child.on('close', (code) => {
        ended();
        resolve({ code, output });
      });
    });
  }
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
