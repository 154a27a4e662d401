// Decides whether to install the development tools before a command runs.

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** Written by npm after each complete install. */
const INSTALLED = 'node_modules/.package-lock.json';

/**
 * Whether a package of the lockfile is missing from node_modules or has another version. Packages
 * for other platforms may be missing.
 * @param {string} root
 * @param {ReturnType<typeof packagesIn>} [part] the only packages that matter
 */
export function needsInstall(root, part) {
  if (!existsSync(join(root, INSTALLED))) return true;
  const wanted = part ?? packagesIn(join(root, 'package-lock.json'));
  const installed = packagesIn(join(root, INSTALLED));
  return Object.entries(wanted).some(([path, { version, integrity, optional }]) => {
    if (path === '') return false;
    const found = installed[path];
    if (found === undefined) return optional !== true;
    return found.version !== version || found.integrity !== integrity;
  });
}

/**
 * @param {string} lockfile
 * @returns {Record<string, { version?: string, integrity?: string, optional?: boolean }>} by path
 */
function packagesIn(lockfile) {
  return JSON.parse(readFileSync(lockfile, 'utf8')).packages;
}
