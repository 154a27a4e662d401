#!/usr/bin/env node
// Runs the npm scripts. Each works in a fresh checkout, because it first installs the tools and builds
// the parts that it needs. npm runs `prepare` after an install in a checkout, during an install from a git
// URL, and before the first `npx dkvs` in a checkout. It runs `prepack` and `postpack` around packing.

import { spawn } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { join, resolve as resolvePath } from 'node:path';
import process from 'node:process';
import { buildParts, MODULES, PACKAGE, PRODUCT } from './build/parts.mjs';
import { checkout } from './checkout.mjs';
import { BUNDLER, bundlerPackages, installBundler } from './install/bundler.mjs';
import { needsInstall } from './install/freshness.mjs';
import { hidePrepare, restorePrepare } from './package/packed-manifest.mjs';

const [task = '', ...extra] = process.argv.slice(2);
// JavaScript files instead of node_modules/.bin, which has shell scripts on Windows.
const compiler = join(checkout, 'node_modules', 'typescript', 'bin', 'tsc');
const bundler = join(checkout, 'node_modules', BUNDLER);
const linter = join(checkout, 'node_modules', '@biomejs', 'biome', 'bin', 'biome');

/** The parts that each task needs, and what it then does. */
const tasks = {
  start: [PRODUCT, () => dkvs(['cluster', ...livePage(), ...extra])],
  demo: [PRODUCT, () => dkvs(['demo', ...extra])],
  playground: [['playground'], playground],
  site: [[], site],
  test: [MODULES, test],
  check: [[], check],
  format: [[], () => tool(linter, 'check', '--write', '.')],
  bench: [[...MODULES, ...PRODUCT], bench],
  build: [[...MODULES, ...PACKAGE], () => {}],
  docs: [MODULES, docs],
  mutants: [MODULES, mutants],
  search: [MODULES, search],
  fixtures: [MODULES, fixtures],
  package: [PACKAGE, packageFiles],
  packages: [[...MODULES, ...PRODUCT], packages],
  branch: [PACKAGE, branch],
};

/** The tasks that need no development tool but the bundler. */
const BUNDLER_SUFFICES = ['start', 'demo', 'playground'];
/** The tasks that run real nodes. */
const RUN_NODES = ['start', 'demo', 'test', 'bench', 'mutants', 'packages', 'fixtures'];

/** `npm start` serves the live page, unless it is told otherwise. */
function livePage() {
  return extra.some((word) => word.startsWith('--http')) ? [] : ['--http'];
}

function checkArguments() {
  if (extra.length === 0) return;
  if (['build', 'check', 'format', 'docs'].includes(task))
    fail(2, [`npm run ${task} takes no arguments`]);
  // Of `npm start --nodes 5`, npm passes on only the number.
  if (task === 'start' && !extra[0].startsWith('-'))
    fail(2, ['options follow two dashes: npm start -- --nodes 5']);
}

/** Says before the installation what the first node would say after it. */
function checkPlatform() {
  if (process.platform !== 'win32' || !RUN_NODES.includes(task)) return;
  fail(1, [
    "a node can't run on Windows, where Node.js can't sync a directory",
    'use WSL (wsl --install), and install Node.js and clone DKVS there. `npm run playground` works without it',
  ]);
}

/** Installs the packages of a folder's lockfile, unless they are there. */
async function install(folder, tools) {
  if (!needsInstall(folder)) return;
  say(`installing ${tools} (npm ci)`);
  await npmCi(folder, folder);
}

const installTools = () => install(checkout, 'the development tools');

/** Installs only the bundler, unless that would remove the other tools. */
async function installForBuild() {
  if (!needsInstall(checkout, bundlerPackages(checkout))) return;
  if (existsSync(compiler)) return await installTools();
  say(`installing ${BUNDLER} (npm ci)`);
  await installBundler(checkout, (folder) => npmCi(folder, checkout));
}

/** @param {string} origin the folder from which the lockfile comes */
async function npmCi(folder, origin) {
  const npm = process.platform === 'win32' ? 'npm.cmd' : 'npm';
  // Without scripts, because `prepare` would build more than the task needs. With NODE_ENV=production, npm
  // would omit the tools.
  const flags = [
    '--ignore-scripts',
    '--include=dev',
    '--no-audit',
    '--no-fund',
    '--loglevel=error',
    // `npm pack --dry-run` and `npm install --global` pass their flags on in the environment.
    '--dry-run=false',
    '--global=false',
  ];
  const code = await run(npm, ['ci', ...flags], {
    cwd: folder,
    shell: process.platform === 'win32',
    // Standard output is the task's: scripts read the name of the file that `npm pack` prints.
    stdio: ['inherit', 2, 2],
  });
  if (code === 0) return;
  fail(code, [
    'npm ci failed (see above). The development tools come from the npm registry: check that it is',
    `reachable. If the lockfile is the problem, run \`npm install\` in ${origin}.`,
  ]);
}

/** @param {string[]} parts */
async function build(parts) {
  const announce = (names) => say(`building ${names.join(', ')}`);
  const built = await buildParts(checkout, parts, announce).catch((error) =>
    fail(1, [error.message]),
  );
  if (!built.includes('program')) return;
  // The first run of each bundle keeps V8's compiled code (bin/program.mjs). These load every command.
  const compile = (args) =>
    run(process.execPath, [join('bin', 'dkvs.mjs'), ...args], { stdio: 'ignore' });
  await Promise.all([['--help'], ['serve', '--help']].map(compile));
}

/** Builds the files of the package. */
async function prepare() {
  const command = process.env['npm_command'];
  if (command === 'exec' && existsSync(bundler)) {
    // npx would hide the error, and leave its cache in a state in which every later `npx dkvs` fails.
    return await buildParts(checkout, PRODUCT).catch((error) => say(error.message));
  }
  // After `npm start`, a project may install this folder, and the package's types need the compiler.
  const hasOnlyBundler = existsSync(bundler) && !existsSync(compiler);
  // Otherwise an install of this folder is running, which has chosen the tools.
  if (command === 'pack' || hasOnlyBundler) await installTools();
  if (existsSync(compiler)) await build(PACKAGE);
  else withoutCompiler();
}

/** The compiler is missing after `npm ci --omit=dev`, and if npm installs globally from git. */
function withoutCompiler() {
  if (existsSync(join(checkout, 'build', 'bundles', 'dkvs.cjs'))) return;
  if (process.env['npm_config_global'] === 'true') {
    // npm would continue and install a link to a temporary directory.
    fail(1, [
      "npm can't build DKVS during a global install from git. Instead, clone the repository and run",
      '`npm install --global "$(npm pack --silent)"`',
    ]);
  }
  say('not built, because the compiler is a development dependency and was omitted');
}

/** In this process, so that Ctrl-C reaches it directly. */
async function dkvs(args) {
  const { loadProgram } = await import('../bin/program.mjs');
  await loadProgram(args).runProcess(args);
}

async function playground() {
  const { runPlayground } = await import('./playground/main.mjs');
  await runPlayground(extra).catch((error) => fail(2, [error.message]));
}

/** The site has a package of its own, so that no other task waits for its tools. */
async function site() {
  const { runSite } = await import('../site/main.mjs');
  const prepare = async () => {
    await install(join(checkout, 'site'), "the site's tools");
    await build(['playground', 'types']);
  };
  await runSite(extra, prepare).catch((error) => fail(2, [error.message]));
}

async function bench() {
  const { runBenchmark } = await import('../build/bench/main.js');
  process.exitCode = await runBenchmark(extra);
}

/** Writes the pages and lists that are generated from the source. */
async function docs() {
  const { clientLists } = await import('./docs/command-docs.mjs');
  const { commands } = await import('../build/src/protocol/commands/command-table.js');
  writeFileSync(
    join(checkout, 'src', 'client', 'requests', 'command-lists.ts'),
    clientLists(commands),
  );
  const { referencePages } = await import('./docs/reference-docs.mjs');
  for (const [path, text] of await referencePages()) writeFileSync(join(checkout, path), text);
  const { writePackageTable } = await import('./ecosystem/table.mjs');
  writePackageTable();
  const { replicationFiles } = await import('./docs/replication-page.mjs');
  for (const [path, text] of replicationFiles()) writeFileSync(join(checkout, path), text);
}

/** Plants bugs in copies of the source and checks that tests find them. */
async function mutants() {
  const { runMutants } = await import('./mutants/main.mjs');
  process.exitCode = await runMutants(extra);
}

/** Searches for bugs with new seeds. */
async function search() {
  const { runSearch } = await import('./search/main.mjs');
  process.exitCode = await runSearch(extra);
}

/** Lets releases store data, which the tests of all later builds must open. */
async function fixtures() {
  const { makeFixtures } = await import('../build/tests/stored/making/main.js');
  process.exitCode = await makeFixtures(extra);
}

/** Writes the files of a release: the npm package and the Debian package. */
async function packageFiles() {
  const { runPackage } = await import('./package/main.mjs');
  process.exitCode = await runPackage(extra);
}

/** Runs the quick starts of popular npm packages, and documents which of them work. */
async function packages() {
  const { runPackages } = await import('./ecosystem/main.mjs');
  process.exitCode = await runPackages(extra);
}

/** Commits the built package to a branch, from which npm installs it within seconds. */
async function branch() {
  const { commitPackage } = await import('./branch/main.mjs');
  const [name = 'built'] = extra;
  const commit = commitPackage(checkout, checkout, name);
  say(`the branch ${name} has this build: ${commit.slice(0, 8)}`);
}

/** `npm test -- --help` lists the options. */
async function test() {
  const { runTests } = await import('../build/tests/runner/main.js');
  const parts = { product: PRODUCT, package: PACKAGE };
  process.exitCode = await runTests(extra, (need) => build(parts[need])).catch((error) => {
    if (!error.code?.startsWith('ERR_PARSE_ARGS')) throw error;
    fail(2, [error.message.split('. ')[0], '`npm test -- --help` lists the options']);
  });
}

/** Checks the style and the types of all code. */
async function check() {
  await tool(linter, 'check', '--error-on-warnings', '.');
  await tool(compiler, '-b');
}

/** Runs a development tool. If it fails, so does this process in the end. */
async function tool(script, ...args) {
  const code = await run(process.execPath, [script, ...args]);
  if (code !== 0) process.exitCode = code;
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

if (Number.parseInt(process.versions.node, 10) < 26) {
  fail(1, [`Node ${process.versions.node} is too old: DKVS needs 26 or newer`]);
}
if (task === 'prepare') {
  await prepare();
} else if (task === 'prepack') {
  await prepare();
  // Without its destination, npm fails before it runs `postpack`.
  const destination = process.env['npm_config_pack_destination'] ?? '.';
  if (existsSync(resolvePath(process.env['INIT_CWD'] ?? '.', destination))) hidePrepare(checkout);
} else if (task === 'postpack') {
  restorePrepare(checkout);
} else if (Object.hasOwn(tasks, task)) {
  const [parts, perform] = tasks[task];
  checkArguments();
  checkPlatform();
  await (BUNDLER_SUFFICES.includes(task) ? installForBuild() : installTools());
  await build(parts);
  await perform();
} else {
  fail(2, [`usage: node scripts/run.mjs ${Object.keys(tasks).join('|')} [ARGUMENTS]`]);
}
