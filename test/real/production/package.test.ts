import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { ROOT } from '../../structure/sources.ts';
import { missingTool } from '../../tools.ts';
import { missingMachines, runWithMachines } from './with-machines.ts';

const { writePackages } = await import(join(ROOT, 'scripts/package/main.mjs'));
const { debianPackage } = await import(join(ROOT, 'scripts/package/debian.mjs'));
const main = new URL('./package-check.js', import.meta.url);

describe('the Debian package on a machine with systemd', { skip: missingMachines() }, () => {
  let folder: string;
  let files: { tarball: string; deb: string };
  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'dkvs-package-'));
    files = writePackages(ROOT, folder);
  });
  after(() => rmSync(folder, { recursive: true }));

  it('starts nothing, restarts nothing in an upgrade, and keeps the data when it is purged', async () => {
    await runWithMachines(main, 'alone', files.deb);
  });

  it('refuses a Node.js that is too old', async () => {
    await runWithMachines(main, 'old-node', files.deb);
  });

  it('leaves an installation from npm alone, and says how to replace it', async () => {
    await runWithMachines(main, 'beside-npm', files.deb, files.tarball);
  });
});

it('a Debian package keeps long paths, and sorts a release candidate before its release', {
  skip: missingTool('dpkg', 'dpkg-deb'),
}, (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'dkvs-package-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const long = `docs/${'long/'.repeat(30)}page.md`;
  const manifest = { version: '1.0.0-rc.1', engines: { node: '>=26.0.0' } };
  const others = ['bin/dkvs.mjs', 'LICENSE', 'examples/dkvs.sysusers', 'examples/time-wait.conf'];
  const files = new Map([long, ...others].map((path) => [path, Buffer.from('odd')]));
  files.set('package.json', Buffer.from(JSON.stringify(manifest)));
  const { name, bytes } = debianPackage(files, new Date(0));
  writeFileSync(join(folder, name), bytes);
  const read = (...args: string[]) =>
    execFileSync('dpkg-deb', args, { cwd: folder, encoding: 'utf8' }).trim();
  assert.ok(read('--contents', name).includes(` ./usr/lib/dkvs/${long}\n`));
  execFileSync('dpkg', ['--compare-versions', read('--field', name, 'Version'), 'lt', '1.0.0']);
});
