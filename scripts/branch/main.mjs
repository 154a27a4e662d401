// Commits the files of the package to a branch of their own. From there npm installs it within seconds:
// nothing is left to build, so npm doesn't install the development tools first.

import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';

/**
 * @param {string} root a built checkout
 * @param {string} repository where the branch belongs
 * @param {string} branch
 * @returns {string} the id of the commit
 */
export function commitPackage(root, repository, branch) {
  const scratch = mkdtempSync(join(tmpdir(), 'dkvs-branch-'));
  const env = { ...process.env, GIT_INDEX_FILE: join(scratch, 'index') };
  const git = (args, input = '') =>
    execFileSync('git', ['-C', repository, ...args], { env, input, encoding: 'utf8' }).trim();
  const store = (text) => git(['hash-object', '-w', '--stdin'], text);
  try {
    const files = filesOf(root).filter((file) => file !== 'package.json');
    const ids = git(['hash-object', '-w', '--no-filters', '--stdin-paths'], pathsIn(root, files));
    const entries = ids.split('\n').map((id, i) => `${modeOf(files[i])} ${id}\t${files[i]}`);
    entries.push(`100644 ${store(manifestOf(root))}\tpackage.json`);
    git(['update-index', '--add', '--index-info'], `${entries.join('\n')}\n`);
    const ref = `refs/heads/${branch}`;
    const last = git(['for-each-ref', '--format=%(objectname)', ref]);
    const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
    const parent = last === '' ? [] : ['-p', last];
    const message = `Build DKVS ${version}`;
    const commit = git(['commit-tree', git(['write-tree']), ...parent, '-m', message]);
    git(['update-ref', ref, commit]);
    return commit;
  } finally {
    rmSync(scratch, { recursive: true });
  }
}

const pathsIn = (root, files) => files.map((file) => join(root, file)).join('\n');

const modeOf = (file) => (file === 'bin/dkvs.mjs' ? '100755' : '100644');

/** What `npm pack` would pack. */
function filesOf(root) {
  const npm = process.platform === 'win32' ? 'npm.cmd' : 'npm';
  const args = ['pack', '--dry-run', '--json', '--ignore-scripts'];
  const options = { cwd: root, encoding: 'utf8', shell: process.platform === 'win32' };
  // npm 12 prints an object with the package's name as its key, and earlier versions print an array.
  const [{ files }] = Object.values(JSON.parse(execFileSync(npm, args, options)));
  return files.map(({ path }) => path);
}

/** With a script such as `prepare`, npm would install the development tools. */
function manifestOf(root) {
  const manifest = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const { devDependencies, scripts, ...rest } = manifest;
  return `${JSON.stringify(rest, null, 2)}\n`;
}
