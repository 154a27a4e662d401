// Installs npm packages that only one command needs, so that they don't slow down `npm ci`.

import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { checkout } from '../checkout.mjs';
import { needsInstall } from './freshness.mjs';

/** A current copy stays, because a different stage of `.ci/run` may be reading it. */
const mustCopy = (source, copy) =>
  !existsSync(copy) ||
  statSync(source).isDirectory() ||
  !readFileSync(source).equals(readFileSync(copy));

/**
 * Copies test/NAME, which has a lockfile of its own, to build/NAME, and installs its packages there.
 * @param {string} name
 */
export function installExtraTools(name) {
  const folder = join(checkout, 'build', name);
  cpSync(join(checkout, 'test', name), folder, { recursive: true, filter: mustCopy });
  if (!needsInstall(folder)) return;
  const flags = ['ci', '--ignore-scripts', '--no-audit', '--no-fund', '--loglevel=error'];
  const isWindows = process.platform === 'win32';
  const npm = spawnSync(isWindows ? 'npm.cmd' : 'npm', flags, {
    cwd: folder,
    stdio: 'inherit',
    shell: isWindows,
  });
  if (npm.status !== 0) throw new Error(`npm ci failed in ${folder}`);
}
