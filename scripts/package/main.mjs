// `npm run package` writes the npm package, a Debian package with the same content, and their checksums.

import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import process from 'node:process';
import { checkout } from '../checkout.mjs';
import { debianPackage } from './debian.mjs';
import { hidePrepare, restorePrepare } from './packed-manifest.mjs';

/**
 * @param {string[]} args
 * @returns {number} the exit code
 */
export function runPackage(args) {
  if (args.length > 0) {
    console.error('dkvs: npm run package takes no arguments. It writes to build/package.');
    return 2;
  }
  const folder = join(checkout, 'build', 'package');
  // A pattern such as dkvs_*.deb must not also match an earlier version.
  rmSync(folder, { recursive: true, force: true });
  const { tarball, deb } = writePackages(checkout, folder);
  for (const file of [tarball, deb]) console.log(relative(checkout, file));
  return 0;
}

/**
 * @param {string} root a built checkout
 * @param {string} folder where the packages belong
 * @returns {{ tarball: string, deb: string }} their paths
 */
export function writePackages(root, folder) {
  mkdirSync(folder, { recursive: true });
  const { filename, files } = packWithoutPrepare(root, folder);
  const { name, bytes } = debianPackage(
    new Map(files.map(({ path }) => [path, readFileSync(join(root, path))])),
    releaseTime(root),
  );
  writeFileSync(join(folder, name), bytes);
  const checksums = [filename, name].map((file) => {
    const hash = createHash('sha256').update(readFileSync(join(folder, file)));
    return `${hash.digest('hex')}  ${file}\n`;
  });
  writeFileSync(join(folder, 'SHA256SUMS'), checksums.join(''));
  return { tarball: join(folder, filename), deb: join(folder, name) };
}

/** @type {typeof pack} */
function packWithoutPrepare(root, folder) {
  hidePrepare(root);
  try {
    return pack(root, folder);
  } finally {
    restorePrepare(root);
  }
}

/**
 * @param {string} root
 * @param {string} folder
 * @returns {{ filename: string, files: { path: string }[] }}
 */
function pack(root, folder) {
  const isWindows = process.platform === 'win32';
  const output = execFileSync(
    isWindows ? 'npm.cmd' : 'npm',
    ['pack', '--json', '--ignore-scripts'],
    {
      cwd: root,
      // Not an argument, which the shell of Windows would split at spaces.
      env: { ...process.env, npm_config_pack_destination: folder },
      encoding: 'utf8',
      shell: isWindows,
    },
  );
  // npm 12 prints an object with the package's name as its key, and earlier versions print an array.
  return Object.values(JSON.parse(output))[0];
}

/**
 * The time of the last commit, so that a commit always gives the same package. Without git, the present.
 * @param {string} root
 * @returns {Date}
 */
function releaseTime(root) {
  try {
    const options = { cwd: root, encoding: 'utf8', stdio: 'pipe' };
    return new Date(execFileSync('git', ['log', '-1', '--format=%cI'], options).trim());
  } catch {
    return new Date();
  }
}
