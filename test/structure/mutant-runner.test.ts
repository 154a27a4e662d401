import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { slow } from '../amount.ts';
import { ROOT } from './sources.ts';

interface Catch {
  readonly seeds: number;
  readonly caughtBy: string | null;
}

const script = (name: string) => pathToFileURL(join(ROOT, 'scripts', name)).href;
const { failedTestIn, hasPassed, huntSeeds, verdictOfSuite } = await import(
  script('mutants/hunt.mjs')
);
const { sampleOf } = await import(script('mutants/main.mjs'));
const { patched } = await import(script('mutants/patch.mjs'));
const { withRow } = await import(script('mutants/table.mjs'));

let folder = '';
before(() => {
  folder = mkdtempSync(join(tmpdir(), 'dkvs-runner-'));
});
after(() => rmSync(folder, { recursive: true, force: true }));

/** A build whose `runSeed` is this. */
function build(name: string, runSeed: string): string {
  const files = {
    'nodejs/native.js': 'export const installNodeNative = () => {};',
    'sim/plan.js': 'export const defaultSettings = {};',
    'sim/draw-plan.js': `
      export const drawPlan = ({ seed }) => ({ faults: [{ kind: seed % 3 ? 'kill' : 'figure-8' }] });`,
    'sim/run.js': `export const runSeed = ({ seed }) => ({ failure: (${runSeed})(seed) });`,
    'sim/core/run.js': `export const runCores = ({ seed }) => ({ failure: (${runSeed})(seed) });`,
  };
  for (const [path, text] of Object.entries(files)) {
    const file = join(folder, name, 'src', path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, text);
  }
  writeFileSync(join(folder, name, 'package.json'), '{"type":"module"}');
  return join(folder, name);
}

const failure = (kind: string, invariant: string, stack = '') =>
  `({ kind: '${kind}', invariant: '${invariant}', text: 'x', stack: ${JSON.stringify(stack)} })`;

let builds = 0;
interface HuntOptions {
  readonly sound?: string;
  readonly isCore?: boolean;
  readonly scenario?: string;
}

function hunt(mutant: string, options: HuntOptions = {}) {
  const { sound = '() => null', isCore = false, scenario = null } = options;
  builds++;
  const what = {
    mutant: build(`mutant-${builds}`, mutant),
    sound: build(`sound-${builds}`, sound),
    seedsMax: 20,
    checkers: 'all',
    isCore,
    scenario,
  };
  const { signal } = new AbortController();
  return huntSeeds(what, { onSeed: () => {}, signal, memoryMaxMb: 32 }) as Promise<Catch>;
}

describe('a hunt', () => {
  it('ends with the first violation', { skip: slow }, async () => {
    const caught = await hunt(`(seed) => seed < 3 ? null : ${failure('correctness', 'S7')}`);
    assert.deepEqual(caught, { seeds: 3, caughtBy: 'S7' });
    assert.deepEqual(await hunt(`() => ${failure('liveness', 'L2')}`, { isCore: true }), {
      seeds: 1,
      caughtBy: 'L2',
    });
  });

  it('begins with the seeds that have the scenario that the patch names', async () => {
    const caught = await hunt(`(seed) => seed < 9 ? null : ${failure('correctness', 'S7')}`, {
      scenario: 'figure-8',
    });
    assert.deepEqual(caught, { seeds: 3, caughtBy: 'S7' });
  });

  it('reports a failed assertion with the invariant that it names', async () => {
    const said = 'ReplicaCrash: n1\nAssertionError: node 1, leader: D3: a suspect counts\n at S4';
    const caught = await hunt(`() => ${failure('crash', 'ReplicaCrash', said)}`);
    assert.deepEqual(caught, { seeds: 1, caughtBy: 'assertion D3' });
  });

  it('ignores a seed that fails in the same way without the bug', async () => {
    const both = `(seed) => seed < 14 ? ${failure('liveness', 'L1')} : null`;
    assert.deepEqual(await hunt(both, { sound: both }), { seeds: 20, caughtBy: null });
  });

  it('doesn’t count a crash as caught, and continues until a checker reports a violation', async () => {
    const crash = failure('crash', 'TypeError', 'TypeError: x is not a function');
    const speaks = await hunt(`(seed) => seed < 6 ? ${crash} : ${failure('correctness', 'S1')}`);
    assert.deepEqual(speaks, { seeds: 6, caughtBy: 'S1' });
    await assert.rejects(
      hunt(`() => ${crash}`),
      /the copy crashes, and no checker reports a violation: TypeError: x/,
    );
  });

  it('fails if its thread dies', { skip: slow }, async () => {
    await assert.rejects(hunt('(seed) => {'), /its thread died: SyntaxError/);
    await assert.rejects(hunt('() => { process.exit(3); }'), /its thread ended with 3/);
    const devours = '() => { const all = []; for (;;) all.push(new Array(1e5).fill({})); }';
    await assert.rejects(hunt(devours), /its thread died: ERR_WORKER_OUT_OF_MEMORY/);
  });

  it('tries all of its seeds, and no others', async () => {
    const only = (seed: number) =>
      hunt(`(seed) => seed === ${seed} ? ${failure('correctness', 'S7')} : null`, {
        scenario: 'figure-8',
      });
    assert.deepEqual(await only(20), { seeds: 20, caughtBy: 'S7' });
    assert.deepEqual(await only(21), { seeds: 20, caughtBy: null });
  });

  it('counts a failed test as caught, and fails if no test has run', () => {
    const said = (tests: number, fail: number) =>
      `${'not ok 1 - a\n'.repeat(fail)}# tests ${tests}\n# fail ${fail}\n`;
    assert.equal(verdictOfSuite('a/b.test.js', '    not ok 2 - a').caughtBy, 'test/a/b.test.ts');
    assert.equal(verdictOfSuite('a/b.test.js', said(4, 1)).caughtBy, 'test/a/b.test.ts');
    assert.equal(verdictOfSuite('a/b.test.js', said(4, 0)).caughtBy, null);
    assert.throws(() => verdictOfSuite('a/b.test.js', said(0, 0)), /runs no test/);
    assert.throws(() => verdictOfSuite('a/b.test.js', 'SyntaxError'), /runs no test/);
  });

  it('names the failed test, which must then pass without the bug, and not be skipped', () => {
    const name = failedTestIn('ok 1 - a\n    not ok 2 - b \\#1\nnot ok 3 - c\n');
    assert.equal(name, 'b #1');
    assert.equal(hasPassed('    ok 2 - b \\#1\n', name), true);
    assert.equal(hasPassed('ok 1 - a\n    ok 2 - b \\#1 # SKIP\n', name), false);
  });
});

it('a sample of planted bugs depends only on its draw', () => {
  const all = Array.from({ length: 40 }, (_, i) => ({ name: `m${i}` }));
  assert.equal(new Set(sampleOf(all, 10, 1)).size, 10);
  assert.deepEqual(sampleOf(all.toReversed(), 10, 1), sampleOf(all, 10, 1));
  assert.notDeepEqual(sampleOf(all, 10, 2), sampleOf(all, 10, 1));
});

describe('a patch', () => {
  const hunks = [
    { before: ' * old\n */\na();\n// old\n*b() {', after: ' * old\n */\na();\n*c() {' },
  ];

  it('fits whatever the comments and blank lines are', () => {
    const source = '/** new */\na(); // new\n\n/**\n * new\n */\n*b() {\n}';
    assert.equal(patched(source, hunks), '/** new */\na();\n*c() {\n}');
  });

  it('fits neither other code, nor code that is there twice', () => {
    assert.throws(() => patched('a();\n/* x */ d();\n*b() {', hunks), /in 0 places/);
    assert.throws(() => patched('a();\n*b() {\n'.repeat(2), hunks), /in 2 places/);
  });
});

describe('the table of planted bugs', () => {
  const mutants = Array.from({ length: 40 }, (_, i) => ({
    name: `m${i}`,
    id: 'own',
    text: `t${i}`,
  }));
  const empty = 'above\n<!-- mutants -->\n<!-- /mutants -->\nbelow\n';
  const rowOf = (i: number) => {
    const withAssertions = { seeds: 1, caughtBy: `S${i}` };
    return {
      ...mutants[i]!,
      errorText: '',
      withAssertions,
      without: withAssertions,
      clients: null,
    };
  };

  it('has a row for every bug, and keeps the results of the others', () => {
    const first = withRow(empty, mutants, rowOf(3));
    const second = withRow(first, mutants, rowOf(7));
    assert.match(second, /^\| m3 \| own \| t3 \| S3 \| S3 \| {2}\|$/m);
    assert.match(second, /^\| m7 \| own \| t7 \| S7 \| S7 \| {2}\|$/m);
    assert.match(second, /^\| m8 \| own \| t8 \| not measured \| \| \|$/m);
    assert.ok(second.startsWith('above\n') && second.endsWith('below\n'));
    // With another description, it is another bug.
    const changed = mutants.map((each) => (each.name === 'm3' ? { ...each, text: 'new' } : each));
    assert.match(withRow(second, changed, rowOf(7)), /^\| m3 \| own \| new \| not measured/m);
  });

  it('shows that a bug wasn’t caught, and keeps the hunts that didn’t run', () => {
    const missed = { ...rowOf(3), withAssertions: { seeds: 50, caughtBy: null }, without: null };
    const table = withRow(withRow(empty, mutants, rowOf(3)), mutants, missed);
    assert.match(table, /^\| m3 \| own \| t3 \| \*\*not caught\*\* \| S3 \| {2}\|$/m);
  });

  it('keeps the rows of several runs that write at the same time', { skip: slow }, async () => {
    const path = join(folder, 'table.md');
    writeFileSync(path, empty);
    const writer = (from: number) => `
      const { writeRow } = await import(${JSON.stringify(script('mutants/table.mjs'))});
      const mutants = ${JSON.stringify(mutants)};
      for (let i = ${from}; i < ${from} + 10; i++) {
        const catches = { seeds: 1, caughtBy: 'S' + i };
        const row = { errorText: '', withAssertions: catches, without: catches, clients: null };
        await writeRow(${JSON.stringify(path)}, mutants, { ...mutants[i], ...row });
      }`;
    const run = promisify(execFile);
    const args = (from: number) => ['--input-type=module', '-e', writer(from)];
    await Promise.all([0, 10, 20, 30].map((from) => run(process.execPath, args(from))));
    const text = readFileSync(path, 'utf8');
    for (let i = 0; i < 40; i++) assert.match(text, new RegExp(`^\\| m${i} \\|.*S${i} `, 'm'));
  });
});

describe('npm run mutants, interrupted', () => {
  for (const signal of ['SIGINT', 'SIGTERM'] as const) {
    it(`leaves nothing behind (${signal})`, { skip: slow }, async () => {
      const temporary = mkdtempSync(join(folder, 'tmp-'));
      const run = `
        const { runMutants } = await import(${JSON.stringify(script('mutants/main.mjs'))});
        process.exitCode = await runMutants([]);`;
      const env = { ...process.env, TMPDIR: temporary };
      const child = spawn(process.execPath, ['--input-type=module', '-e', run], { env });
      const ended = new Promise((resolve) => child.on('exit', (code) => resolve(code)));
      while (readdirSync(temporary).length === 0) await sleep(20);
      // It may be copying, building or hunting by now.
      await sleep(300);
      child.kill(signal);
      assert.equal(await ended, signal === 'SIGINT' ? 130 : 143);
      assert.deepEqual(readdirSync(temporary), []);
    });
  }
});
