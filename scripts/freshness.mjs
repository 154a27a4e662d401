// Decides whether to install and build before a command runs. It compares contents instead of
// times, because a checkout or a branch switch changes times.

import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** Written by npm after each complete install. */
const INSTALLED = 'node_modules/.package-lock.json';
const BUILD_STAMP = 'build/.dkvs-source-hash';
/** The last files that a build makes of its two kinds: modules and bundles. */
const OUTPUTS = ['build/src/cli/main.js', 'build/bundles/dkvs.cjs'];
/** Decide what is in the bundles. */
const BUNDLERS = ['bundle', 'commonjs', 'page', 'patch', 'playground', 'types'].map(
  (name) => `scripts/${name}.mjs`,
);

/**
 * Whether a package of the lockfile is missing from node_modules or has another version. Packages
 * for other platforms may be missing.
 * @param {string} root
 */
export function needsInstall(root) {
  if (!existsSync(join(root, INSTALLED))) return true;
  const wanted = packagesIn(join(root, 'package-lock.json'));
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

/** @param {string} root */
export function needsBuild(root) {
  return readStamp(join(root, BUILD_STAMP)) !== sourceHash(root) || !isBuilt(root);
}

/** Whether there is a complete build, even if it is out of date. @param {string} root */
export function isBuilt(root) {
  return OUTPUTS.every((file) => existsSync(join(root, file)));
}

/**
 * Records the source of the current build.
 * @param {string} root
 * @param {string} hash the `sourceHash` from before the build, so that edits during it cause
 * another one
 */
export function stampBuild(root, hash) {
  mkdirSync(join(root, 'build'), { recursive: true });
  writeFileSync(join(root, BUILD_STAMP), hash);
}

/** The hash of everything that a build reads, and of its tools. @param {string} root */
export function sourceHash(root) {
  const hash = createHash('sha256').update(readFileSync(join(root, 'package-lock.json')));
  const configs = readdirSync(root).filter((name) => /^tsconfig.*\.json$/.test(name));
  const bundlers = BUNDLERS.filter((file) => existsSync(join(root, file)));
  const files = ['src', 'bench', 'test'].flatMap((folder) => filesBelow(root, folder));
  for (const file of [...configs, ...files, ...bundlers].sort()) {
    const bytes = readFileSync(join(root, file));
    hash.update(`${file}\0${bytes.length}\0`).update(bytes);
  }
  return hash.digest('hex');
}

/**
 * Removes compiled files without a source, because a deleted test would still run.
 * @param {string} root
 * @returns {string[]} the removed files
 */
export function removeOrphans(root) {
  const removed = [];
  for (const [output, source] of [
    ['build/src', 'src'],
    ['build/bench', 'bench'],
    ['build/tests', 'test'],
  ]) {
    for (const file of filesBelow(root, output)) {
      const stem = file.slice(output.length).replace(/(\.d)?\.[jt]s(\.map)?$/, '');
      const isCompiled = stem.length < file.length - output.length;
      if (!isCompiled || existsSync(join(root, `${source}${stem}.ts`))) continue;
      rmSync(join(root, file));
      removed.push(file);
    }
  }
  return removed;
}

/**
 * @param {string} root
 * @param {string} folder
 * @returns {string[]} paths from the root
 */
function filesBelow(root, folder) {
  if (!existsSync(join(root, folder))) return [];
  return readdirSync(join(root, folder), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) =>
      join(entry.parentPath, entry.name)
        .slice(root.length)
        .replace(/^[\\/]/, ''),
    );
}

/** @param {string} file */
function readStamp(file) {
  return existsSync(file) ? readFileSync(file, 'utf8') : '';
}

/** The root of this checkout. */
export const checkout = dirname(dirname(fileURLToPath(import.meta.url)));
