import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { before, describe, it } from 'node:test';
import { slow } from '../amount.ts';
import { STAGES, stageOf } from '../runner/stages.ts';
import { isForEverybody, testFilesIn } from '../runner/test-files.ts';
import { missingTool } from '../tools.ts';
import { PATIENCE_MS } from '../until.ts';
import { importsOf, ROOT, type SourceFile, sourcesBelow } from './sources.ts';

const { readMutants }: { readMutants(): { suite: string | null }[] } = await import(
  join(ROOT, 'scripts/mutants/main.mjs')
);
const files = testFilesIn(join(ROOT, 'build', 'tests'));
const isInGate = (file: string) => stageOf(file).isInGate;
const sourceOf = (file: string) => `test/${file.replace(/\.js$/, '.ts')}`;
const read = (path: string) => readFileSync(join(ROOT, path), 'utf8');

it('each path of a stage names a test file', () => {
  const paths = Object.values(STAGES).flatMap(({ paths, repeats }) => [...paths, ...repeats]);
  assert.deepEqual(
    paths.filter((path) => !files.some((file) => file.startsWith(path))),
    [],
  );
});

describe('the gate', () => {
  it('has the files of npm test, and the tests and seeds that catch the planted bugs', () => {
    const suites = readMutants().flatMap(({ suite }) => suite ?? []);
    const needed = [
      ...files.filter(isForEverybody),
      ...suites,
      'sim/seeds.test.js',
      'raft/torture.test.js',
    ];
    assert.deepEqual(
      needed.filter((file) => !files.includes(file) || !isInGate(file)),
      [],
    );
  });

  it('names the exact version of each package from conda-forge', () => {
    const [tools] = /^use_gate_tools.*?^}/ms.exec(read('.ci/tools').replaceAll('\\\n', ''))!;
    const packages = [...tools.matchAll(/from_conda \w+ (.*)/g)].flatMap(([, words]) =>
      words!.split(/ +/),
    );
    assert.ok(packages.length > 0);
    for (const name of packages) assert.match(name, /==[\d.]+$/);
  });
});

describe('the tests of the gate, with their helpers,', { skip: slow }, () => {
  const used = new Set<SourceFile>();
  const pathsWith = (pattern: RegExp) =>
    [...used]
      .filter(({ text }) => pattern.test(text))
      .map(({ path }) => path)
      .sort();

  before(() => {
    const sources = new Map(sourcesBelow('test').map((file) => [file.path, file]));
    const use = (path: string) => sources.has(path) && used.add(sources.get(path)!);
    for (const file of files.filter(isInGate)) use(sourceOf(file));
    for (const file of used) for (const { target } of importsOf(file)) use(target);
  });

  it('draw no unseeded numbers, except to look for free ports', () => {
    const unseeded = /Math\.random[()]|\b(random(Bytes|Int|UUID|Fill|FillSync)|getRandomValues)\(/;
    assert.deepEqual(pathsWith(unseeded), ['test/real/ports.ts']);
  });

  it('leave limits on wall time to the stage `timing`', () => {
    const repeated = STAGES['timing']!.repeats.map(sourceOf);
    assert.deepEqual(
      pathsWith(/\b(stopWithin|assertInTime)\(|skip:\stimed\b/),
      [...repeated, 'test/stopwatch.ts'].sort(),
    );
    const direct = /assert\.ok\(\s*(performance|Date)\.now\(\)[^,;>]* </;
    assert.deepEqual(pathsWith(direct), ['test/until.ts']);
  });
});

describe('.ci/run', {
  skip: missingTool('bash', 'cat', 'dirname', 'mkdir', 'rm', 'sleep', 'tail', 'tee'),
}, () => {
  /**
   * Runs a copy of the script whose commands only print themselves, and fail if they match `failing`.
   * @param cases further patterns for such a command, each with the shell code that it then runs
   */
  function run(args: readonly string[], failing = 'nothing', cases = '') {
    const root = mkdtempSync(join(tmpdir(), 'dkvs ci-'));
    const folder = join(root, '.ci');
    mkdirSync(folder);
    copyFileSync(join(ROOT, '.ci', 'run'), join(folder, 'run'));
    writeFileSync(join(folder, 'tools'), '');
    for (const name of [
      'npm',
      'node',
      'quick',
      'use_gate_tools',
      'use_all_tools',
      'use_kernel_tools',
      'use_production_tools',
      'use_programs',
    ]) {
      const script = `#!/bin/sh
        echo ${name} "$@" | tee -a commands
        case "${name} $*" in *${failing}*) exit 1;; ${cases} esac`;
      writeFileSync(join(folder, name), script, { mode: 0o755 });
    }
    const env = { PATH: folder + delimiter + process.env['PATH'] };
    writeFileSync(join(root, 'commands'), '');
    const options = { env, encoding: 'utf8', timeout: PATIENCE_MS } as const;
    const { stdout, status } = spawnSync('bash', [join(folder, 'run'), ...args], options);
    return { stdout, status, commands: readFileSync(join(root, 'commands'), 'utf8') };
  }
  const testStagesIn = (output: string) => output.match(/(?<=--stage )\w+/g) ?? [];
  const all = Object.keys(STAGES);

  it('runs the stages of the gate, and all with --release', {
    skip: slow,
  }, () => {
    const { stdout, status } = run([]);
    assert.equal(status, 0);
    assert.match(stdout, /^quick$.*^npm run check$/ms);
    assert.deepEqual(
      testStagesIn(stdout),
      all.filter((name) => STAGES[name]!.isInGate),
    );
    for (const option of ['--release', '--full'])
      assert.deepEqual(testStagesIn(run([option]).commands).sort(), [...all].sort());
  });

  it('runs `instructions` beside the gate, after the stages that need an idle machine', {
    skip: slow,
  }, () => {
    const meets = (own: string, other: string) =>
      `*' ${own} '*) : > ${own}; until [ -e ${other} ]; do sleep 0.01; done;;`;
    const cases = meets('instructions', 'modules') + meets('modules', 'instructions');
    const { commands, status } = run(['--release'], 'nothing', cases);
    assert.equal(status, 0);
    assert.deepEqual(testStagesIn(commands).slice(0, 3), ['timing', 'matrix', 'production']);
  });

  it('runs one stage at a time if the tools for a second one are not installed', {
    skip: slow,
  }, () => {
    const { stdout } = run(['instructions', 'modules'], 'use_programs');
    assert.deepEqual(stdout.match(/^== \w+$/gm), ['== modules', '== instructions']);
  });

  it('fails with a stage that has run beside the others, and shows its log', { skip: slow }, () => {
    const { stdout, status } = run(['--release'], 'bench*instructions');
    assert.equal(status, 1);
    assert.match(stdout, /bench -- instructions.*✖ instructions .*: \.ci\/run instructions\n$/s);
  });

  it('goes on after a failed stage, and prints the command that repeats only that stage', () => {
    const { stdout, status } = run(['--release'], 'seeds');
    assert.equal(status, 1);
    assert.match(stdout, /✖ seeds .*✔ instructions .*: \.ci\/run seeds\n$/s);
    assert.deepEqual(run(['--release', 'seeds']).stdout.match(/^npm .*/gm), [
      'npm test -- --stage seeds --strict --times',
    ]);
  });

  it('fails a stage whose tools are not installed, and refuses an unknown one', () => {
    const { stdout, status } = run(['redis'], 'use_all_tools');
    assert.deepEqual([status, testStagesIn(stdout)], [1, []]);
    assert.equal(run(['seed']).status, 2);
  });

  it('has the stages that test/README.md describes', () => {
    const [table] = /^\| stage \|.*?\n\n/ms.exec(read('test/README.md'))!;
    assert.deepEqual(
      table.match(/(?<=^\| `)\w+/gm),
      run(['--release', '--list']).stdout.trim().split('\n'),
    );
  });
});
