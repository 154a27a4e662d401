import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { slow } from '../amount.ts';
import { missingTool } from '../tools.ts';
import { page } from './documents.ts';
import { ROOT } from './sources.ts';

// An operator may follow the manual in any folder of a clone, and then build the packages or the image.

const SECRETS = [
  ...['ca-key.pem', 'node-key.pem', 'client-key.pem', 'peer-secret', 'admin-password'],
  ...['app-password', 'app-url', 'monday.backup'],
].flatMap((name) => ['.', 'examples', 'examples/secrets', 'docs'].map((at) => `${at}/${name}`));
const OWN_FILES = ['examples/my-secret.yml', 'examples/shop/.env', 'bin/env', 'bench/results/env'];

const listed: readonly string[] = JSON.parse(page('package.json').text).files;
const isExample = (path: string) => path.startsWith('examples/');

function emptyFolder(t: TestContext): string {
  const folder = mkdtempSync(join(tmpdir(), 'dkvs-shipped-'));
  t.after(() => rmSync(folder, { recursive: true }));
  return folder;
}

test('the packages take only listed files from a tree without git', {
  skip: slow || missingTool('tar', 'dpkg-deb', 'sha256sum'),
}, async (t) => {
  const root = emptyFolder(t);
  for (const path of ['package.json', 'LICENSE', 'bin', 'examples'])
    cpSync(join(ROOT, path), join(root, path), { recursive: true });
  for (const path of [...SECRETS, ...OWN_FILES]) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), 'hunter2');
  }
  // Some versions of npm run "prepare" despite --ignore-scripts.
  const { scripts: _, ...manifest } = JSON.parse(page('package.json').text);
  writeFileSync(join(root, 'package.json'), JSON.stringify(manifest));
  const { writePackages } = await import(join(ROOT, 'scripts/package/main.mjs'));
  const folder = join(root, 'build/package');
  const { tarball, deb } = writePackages(root, folder);

  const output = (program: string, ...args: string[]) =>
    execFileSync(program, args, { cwd: folder, encoding: 'latin1', maxBuffer: Infinity });
  const contents = [output('tar', '-xzOf', tarball), output('dpkg-deb', '--fsys-tarfile', deb)];
  for (const content of contents) {
    assert.ok(content.includes('Description=DKVS gateway'));
    assert.ok(!content.includes('hunter2'), 'a package has a secret');
  }
  assert.match(output('sha256sum', '--check', 'SHA256SUMS'), /\.tgz: OK\n.*\.deb: OK\n$/);
});

test("the image's build gets only listed files", () => {
  const [first, ...rules] = page('.dockerignore').text.match(/^[^#\n].*/gm)!;
  assert.equal(first, '*');
  const allowed = rules.filter((rule) => rule.startsWith('!')).map((rule) => rule.slice(1));
  assert.deepEqual(
    allowed.filter((path) => path.startsWith('examples')),
    listed.filter(isExample),
  );
});

test('git ignores the secrets, and every example that it takes is listed', {
  skip: missingTool('git'),
}, (t) => {
  const root = emptyFolder(t);
  const git = (...args: string[]) => execFileSync('git', args, { cwd: root, encoding: 'utf8' });
  git('init', '--quiet');
  for (const path of ['.gitignore', 'examples'])
    cpSync(join(ROOT, path), join(root, path), { recursive: true });
  assert.deepEqual(git('check-ignore', ...SECRETS).match(/.+/g), SECRETS);
  assert.deepEqual(
    git('ls-files', '--others', '--exclude-standard', '--exclude=.gitignore').match(/.+/g),
    listed.filter(isExample),
    'list each example in package.json and .dockerignore',
  );
});

test('package.json has the script prepare, which an interrupted npm pack leaves renamed', () => {
  assert.ok('prepare' in JSON.parse(page('package.json').text).scripts, 'run npm pack again');
});
