#!/usr/bin/env node
// Runs the npm scripts: start, test, demo, playground, bench, build, docs, mutants, packages and branch. Each
// works in a fresh checkout, because it first installs and builds what is missing or out of date. npm runs
// `prepare` after an install in a checkout, before packing, and during an install from a git URL.

import { spawn } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import {
  checkout,
  isBuilt,
  needsBuild,
  needsInstall,
  removeOrphans,
  sourceHash,
  stampBuild,
} from './freshness.mjs';

const [task = '', ...extra] = process.argv.slice(2);
// JavaScript files instead of node_modules/.bin, which has shell scripts on Windows.
const compiler = join(checkout, 'node_modules', 'typescript', 'bin', 'tsc');
const linter = join(checkout, 'node_modules', '@biomejs', 'biome', 'bin', 'biome');

const tasks = {
  start: () => dkvs(['cluster', ...livePage(), ...extra]),
  demo: () => dkvs(['demo', ...extra]),
  playground,
  test,
  bench,
  async build() {},
  docs,
  mutants,
  packages,
  branch,
  prepare,
};

/** `npm start` serves the live page, unless it is told otherwise. */
function livePage() {
  return extra.some((word) => word.startsWith('--http')) ? [] : ['--http'];
}

async function installAndBuild() {
  if (needsInstall(checkout)) {
    say('installing the development tools (npm ci)');
    const npm = process.platform === 'win32' ? 'npm.cmd' : 'npm';
    // Without scripts, because `prepare` would build the same files. No other package has any.
    const flags = ['ci', '--ignore-scripts', '--no-audit', '--no-fund', '--loglevel=error'];
    const code = await run(npm, flags, { shell: process.platform === 'win32' });
    if (code !== 0) {
      fail(code, [
        'npm ci failed (see above). The compiler and other development tools come from the npm',
        'registry: check that it is reachable. If the lockfile is the problem, run `npm install`.',
      ]);
    }
  }
  if (needsBuild(checkout)) {
    say('building');
    const hash = sourceHash(checkout);
    removeOrphans(checkout);
    await compileAndBundle();
    stampBuild(checkout, hash);
  }
}

/** @param {string[]} args for the compiler: the folders to compile, all by default, and options */
async function compileAndBundle(...args) {
  const code = await run(process.execPath, [compiler, '-b', ...args]);
  if (code !== 0) fail(code, ['the build failed (see above)']);
  const { bundle } = await import('./bundle.mjs');
  const { bundlePlayground } = await import('./playground.mjs');
  const { shrinkPage } = await import('./page.mjs');
  for (const make of [shrinkPage, bundle, bundlePlayground]) {
    await make(checkout).catch((error) => fail(1, [`bundling failed: ${error.message}`]));
  }
  // The first run keeps V8's compiled code (bin/program.mjs). This one loads every command.
  await run(process.execPath, [join('bin', 'dkvs.mjs'), '--help'], { stdio: 'ignore' });
}

/**
 * Builds the files of the package, but not the tests. It installs nothing, because npm runs it
 * during an install.
 */
async function prepare() {
  if (!existsSync(compiler)) return withoutCompiler();
  if (!needsBuild(checkout)) return;
  removeOrphans(checkout);
  // The command line imports every other part of `src`. Checking the types would take as long as the rest,
  // and tells a user nothing.
  await compileAndBundle(join('src', 'cli'), join('src', 'playground-page'), '--noCheck');
}

/** The compiler is missing after `npm ci --omit=dev`, and if npm installs globally from git. */
function withoutCompiler() {
  if (isBuilt(checkout)) return;
  if (process.env['npm_config_global'] === 'true') {
    // npm would continue and install a link to a temporary directory.
    fail(1, [
      "npm can't build DKVS during a global install from git. Instead, clone the repository and run",
      '`npm ci`, then `npm install --global "$(npm pack --silent)"`',
    ]);
  }
  say('not built, because the compiler is a development dependency and was omitted');
}

/** In this process, so that Ctrl-C reaches it directly. */
async function dkvs(args) {
  const { loadProgram } = await import('../bin/program.mjs');
  await loadProgram().runProcess(args);
}

async function playground() {
  const { runPlayground } = await import('./playground.mjs');
  await runPlayground(extra).catch((error) => fail(2, [error.message]));
}

async function bench() {
  const { runBenchmark } = await import('../build/bench/main.js');
  process.exitCode = await runBenchmark(extra);
}

/** Writes the pages and lists that are generated from the source. */
async function docs() {
  const { clientLists, commandDocs } = await import('./command-docs.mjs');
  const { commands } = await import('../build/src/protocol/commands/command-table.js');
  const page = join(checkout, 'docs', 'reference', 'commands.md');
  writeFileSync(page, commandDocs(commands));
  writeFileSync(
    join(checkout, 'src', 'client', 'requests', 'command-lists.ts'),
    clientLists(commands),
  );
  const { measure } = await import('../build/tests/service/rights/measure.js');
  const { rightsPage } = await import('../build/tests/service/rights/page.js');
  writeFileSync(join(checkout, 'docs', 'reference', 'permissions.md'), rightsPage(measure()));
  const { referencePages } = await import('./reference-docs.mjs');
  for (const [path, text] of await referencePages()) writeFileSync(join(checkout, path), text);
  const { writePackageTable } = await import('./package-table.mjs');
  writePackageTable();
}

/** Plants bugs in copies of the source and checks that tests find them. */
async function mutants() {
  const { runMutants } = await import('./mutants.mjs');
  process.exitCode = await runMutants(extra);
}

/** Runs the quick starts of popular npm packages, and documents which of them work. */
async function packages() {
  const { runPackages } = await import('./packages.mjs');
  process.exitCode = await runPackages(extra);
}

/** Commits the built package to a branch, from which npm installs it within seconds. */
async function branch() {
  const { commitPackage } = await import('./built-branch.mjs');
  const [name = 'built'] = extra;
  const commit = commitPackage(checkout, checkout, name);
  say(`the branch ${name} has this build: ${commit.slice(0, 8)}`);
}

/** Checks the style of the source, and runs the tests. `npm test -- --help` lists the options. */
async function test() {
  const isWhole = extra.every((word) => word === '--all' || word === '--times');
  const check = [linter, 'check', '--error-on-warnings', '.'];
  const lint = isWhole ? await run(process.execPath, check) : 0;
  const { runTests } = await import('../build/tests/runner/main.js');
  const tests = await runTests(extra);
  if (lint !== 0) fail(lint, ['`biome check .` found problems (see the top of the output)']);
  process.exitCode = tests;
}

/**
 * Runs a program on this terminal and waits for it. It passes on signals, which may reach only this
 * process.
 * @returns {Promise<number>} its exit code. If a signal ended it, this process ends in the same
 * way.
 */
function run(program, args, options = {}) {
  return new Promise((resolve) => {
    const child = spawn(program, args, { cwd: checkout, stdio: 'inherit', ...options });
    const pass = (signal) => child.kill(signal);
    process.on('SIGINT', pass).on('SIGTERM', pass);
    const done = () => process.off('SIGINT', pass).off('SIGTERM', pass);
    child.on('error', (error) => {
      done();
      fail(1, [`can't run ${program}: ${error.message}`]);
    });
    child.on('exit', (code, signal) => {
      done();
      if (signal === null) resolve(code ?? 1);
      else process.kill(process.pid, signal);
    });
  });
}

function say(text) {
  process.stderr.write(`dkvs: ${text}\n`);
}

function fail(code, lines) {
  for (const line of lines) say(line);
  process.exit(code);
}

const [major, minor] = process.versions.node.split('.').map(Number);
if (!(major > 22 || (major === 22 && minor >= 3) || (major === 20 && minor >= 19))) {
  fail(1, [`Node ${process.versions.node} is too old: DKVS needs 20.19, or 22.3 or newer`]);
}
if (!Object.hasOwn(tasks, task)) {
  fail(2, [`usage: node scripts/run.mjs ${Object.keys(tasks).join('|')} [ARGUMENTS]`]);
}
if (task !== 'prepare') await installAndBuild();
await tasks[task]();
