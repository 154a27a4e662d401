import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import {
  chmodSync,
  chownSync,
  cpSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { packageRoot } from '../../src/nodejs/package-root.ts';
import { slow } from '../amount.ts';

const ROOT = fileURLToPath(packageRoot);
const hasOwners = process.getuid !== undefined;

describe('the installed program', () => {
  let root: string;
  let compiled: string;

  const version = () => {
    return execFileSync(process.execPath, [join(root, 'bin', 'dkvs.mjs'), '--version'], {
      encoding: 'utf8',
    });
  };
  const compiledFile = () => join(compiled, readdirSync(compiled)[0]!);

  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), 'dkvs-program-'));
    compiled = join(root, 'build', 'bundles', 'compiled');
    // The programs of other tests create and rename files there.
    const filter = (path: string) => path !== join(ROOT, 'build', 'bundles', 'compiled');
    for (const part of ['bin', 'package.json', join('build', 'bundles')]) {
      cpSync(join(ROOT, part), join(root, part), { recursive: true, filter });
    }
  });
  afterEach(() => rmSync(root, { recursive: true }));

  /** Runs statements in which `program` is the loaded bundle. */
  const withProgram = (statements: string, args: readonly string[] = []) => {
    const url = JSON.stringify(pathToFileURL(join(root, 'bin', 'program.mjs')));
    const script = `const program = (await import(${url})).loadProgram(${JSON.stringify(args)});\n${statements}`;
    return spawnSync(process.execPath, ['--input-type=module', '-e', script], { encoding: 'utf8' });
  };

  it('reads no source map for the stack of an error that is handled, which would hold up a node', {
    skip: slow,
  }, () => {
    const { stdout } = withProgram(
      'await program.runProcess(null).catch((e) => console.log(e.stack));',
    );
    assert.match(stdout, /^TypeError: .*\n +at .*dkvs\.cjs:\d+:\d+/);
  });

  it('names the lines of the source when it reports a bug', { skip: slow }, () => {
    const { stderr } = withProgram('await program.runProcess(null);');
    const [, name, file, line] =
      /^TypeError: .*\n +at (?:async )?(\w+) \((src\/[\w/-]+\.ts):(\d+):\d+\)/m.exec(stderr)!;
    assert.deepEqual([name, file], ['runTyped', 'src/cli/main.ts']);
    const source = readFileSync(join(ROOT, file!), 'utf8').split('\n')[Number(line) - 1]!;
    assert.match(source, /argv\.includes/);
  });

  it('names them also after it was moved with its compiled code', { skip: slow }, () => {
    version();
    renameSync(root, `${root} (moved)`);
    root += ' (moved)';
    const { stderr } = withProgram('await program.runProcess(null);');
    assert.match(stderr, /runTyped \(src\/cli\/main\.ts:/);
  });

  it('runs a node from the eager bundle, and a short command from the other', {
    skip: slow,
  }, () => {
    const bundleOf = (...args: string[]) => {
      const failing = 'await program.runProcess(null).catch((e) => console.log(e.stack));';
      return /([\w-]+)\.cjs:/.exec(withProgram(failing, args).stdout)?.[1];
    };
    assert.equal(bundleOf('serve', '--name', 'n1'), 'dkvs-eager');
    assert.equal(bundleOf('gateway'), 'dkvs-eager');
    assert.equal(bundleOf('cluster', '--http'), 'dkvs-eager');
    assert.equal(bundleOf('--config', 'dkvs.json', 'SERVE'), 'dkvs-eager');
    assert.equal(bundleOf('get', 'history'), 'dkvs');
    assert.equal(bundleOf(), 'dkvs');
  });

  it('has the same build id in both bundles', { skip: slow }, () => {
    const [lazy, eager] = ['dkvs', 'dkvs-eager'].map((name) =>
      readFileSync(join(root, 'build', 'bundles', `${name}.cjs`), 'latin1').slice(0, 16),
    );
    assert.match(lazy!, /^\/\*(?!0{12})[\da-f]{12}\*\/$/);
    assert.equal(eager, lazy);
  });

  it('keeps its compiled code for the next start', { skip: slow || !hasOwners }, () => {
    const text = version();
    const { ino } = statSync(compiledFile());
    assert.equal(version(), text);
    assert.equal(readdirSync(compiled).length, 1);
    assert.equal(statSync(compiledFile()).ino, ino, 'it was accepted');
  });

  it('replaces compiled code that another user could have written', {
    skip: slow || !hasOwners,
  }, () => {
    const text = version();
    const doubts = [(file: string) => chmodSync(file, 0o666)];
    if (process.getuid!() === 0) doubts.push((file) => chownSync(file, 1, 1));
    for (const raise of doubts) {
      const file = compiledFile();
      const { ino } = statSync(file);
      raise(file);
      assert.equal(version(), text);
      const now = statSync(file);
      assert.notEqual(now.ino, ino);
      assert.deepEqual([now.uid, now.mode & 0o777], [process.getuid!(), 0o644]);
    }
  });

  it('runs without compiled code if that can’t be written', { skip: slow }, () => {
    writeFileSync(compiled, 'not a folder');
    assert.match(version(), /^dkvs /);
    assert.match(version(), /^dkvs /);
  });
});
