import assert from 'node:assert/strict';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { ROOT } from './sources.ts';

const freshness = await import(join(ROOT, 'scripts/install/freshness.mjs'));
const { buildParts } = await import(join(ROOT, 'scripts/build/parts.mjs'));

describe('what a start has to do first', () => {
  let root: string;

  const write = (path: string, content: string) => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), content);
  };
  const read = (path: string) => readFileSync(join(root, path), 'utf8');
  const build = (onStart?: () => void): Promise<string[]> =>
    buildParts(root, ['modules', 'program'], onStart);

  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), 'dkvs-fresh-'));
    write('package-lock.json', '{"lock": 1}');
    write('src/cli/program.ts', 'export const first: number = 1;');
    write('test/cli/main.test.ts', "import '../../src/cli/program.ts';");
  });
  afterEach(() => rmSync(root, { recursive: true }));

  it('is to install, unless npm has installed every package of the lockfile', () => {
    const typescript = { version: '7.0.2', integrity: 'sha512-a' };
    const otherPlatform = { version: '1.0.0', integrity: 'sha512-b', optional: true };
    const lockfile = (path: string, packages: object) => write(path, JSON.stringify({ packages }));
    const installed = 'node_modules/.package-lock.json';
    const wanted = {
      '': {},
      'node_modules/typescript': typescript,
      'node_modules/x': otherPlatform,
    };
    lockfile('package-lock.json', wanted);
    assert.ok(freshness.needsInstall(root), 'a fresh clone');
    mkdirSync(join(root, 'node_modules'));
    assert.ok(freshness.needsInstall(root), 'an interrupted install');
    lockfile(installed, {});
    assert.ok(freshness.needsInstall(root), 'an install without the development dependencies');
    lockfile(installed, { 'node_modules/typescript': typescript });
    assert.ok(!freshness.needsInstall(root), 'a plain `npm ci`');
    lockfile('package-lock.json', {
      ...wanted,
      'node_modules/typescript': { version: '7.1.0', integrity: 'sha512-c' },
    });
    assert.ok(freshness.needsInstall(root), 'the lockfile names another version');
  });

  it('is to install the bundler into the existing node_modules, which may be a mount point', async () => {
    const { installBundler } = await import(join(ROOT, 'scripts/install/bundler.mjs'));
    const packages = { 'node_modules/esbuild': { version: '1.0.0' } };
    write('package-lock.json', JSON.stringify({ packages }));
    write('node_modules/old/index.js', '');
    const inode = () => statSync(join(root, 'node_modules')).ino;
    const before = inode();
    await installBundler(root, async (folder: string) => {
      for (const file of ['esbuild/index.js', '.package-lock.json'])
        write(join(relative(root, folder), 'node_modules', file), '');
    });
    const names = readdirSync(join(root, 'node_modules')).sort();
    assert.deepEqual([names, inode()], [['.package-lock.json', 'esbuild'], before]);
  });

  it('is to build the parts whose sources or tools have changed, and no others', async () => {
    assert.deepEqual(await build(), ['modules', 'program']);
    assert.match(read('build/tests/cli/main.test.js'), /program\.js"/);
    utimesSync(join(root, 'src/cli/program.ts'), new Date(), new Date());
    assert.deepEqual(await build(), []);
    for (const [path, parts] of [
      ['test/cli/main.test.ts', ['modules']],
      ['src/new.ts', ['modules', 'program']],
      ['scripts/build/bundle.mjs', ['modules', 'program']],
      ['package-lock.json', ['modules', 'program']],
      ['README.md', []],
    ] as const) {
      write(path, 'changed');
      assert.deepEqual(await build(), parts, path);
    }
  });

  it('is to compile only the file that has changed', async () => {
    await build();
    write('build/src/cli/program.js', 'untouched');
    write('test/cli/main.test.ts', 'changed');
    await build();
    assert.match(read('build/tests/cli/main.test.js'), /^changed/);
    assert.equal(read('build/src/cli/program.js'), 'untouched');
  });

  it('is to build a part whose output is gone, or whose stamp is corrupt', async () => {
    await build();
    rmSync(join(root, 'build/bundles/dkvs.cjs'));
    assert.deepEqual(await build(), ['program']);
    write('build/stamps/modules.json', '');
    assert.deepEqual(await build(), ['modules']);
  });

  it('is to build again when a source changed while the build ran', async () => {
    await build(() => write('test/cli/main.test.ts', 'edited'));
    assert.deepEqual(await build(), ['modules']);
  });

  it('is to name a syntax error, each time', async () => {
    await build();
    write('test/cli/main.test.ts', 'const = 1');
    for (let i = 0; i < 2; i++) await assert.rejects(build(), /test\/cli\/main.test.ts:1/);
  });

  it('is to remove what has no source, because a deleted test would still run', async () => {
    write('build/tests/unknown.test.js', '');
    await build();
    rmSync(join(root, 'test/cli/main.test.ts'));
    assert.deepEqual(await build(), ['modules']);
    for (const file of ['unknown.test.js', 'cli/main.test.js', 'cli/main.test.js.map']) {
      assert.ok(!existsSync(join(root, 'build/tests', file)), file);
    }
    assert.ok(existsSync(join(root, 'build/src/cli/program.js')));
  });
});
