// The bundler is the only development tool that building DKVS needs. A first `npm start` installs it alone.
// npm can't install a part of a lockfile, so it gets a project that has only that part.

import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';

export const BUNDLER = 'esbuild';
const INSTALLED_LIST = '.package-lock.json';

/**
 * The entries of a lockfile that the bundler needs: its own, and those of its programs for all platforms.
 * @param {string} root the checkout
 * @returns {Record<string, { version: string }>} by path
 */
export function bundlerPackages(root) {
  const { packages } = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8'));
  const paths = new Set([`node_modules/${BUNDLER}`]);
  for (const path of paths) {
    const { dependencies, optionalDependencies } = packages[path];
    for (const name of Object.keys({ ...dependencies, ...optionalDependencies }))
      paths.add(`node_modules/${name}`);
  }
  return Object.fromEntries([...paths].map((path) => [path, packages[path]]));
}

/**
 * Replaces the checkout's node_modules by one with only the bundler, in the version and with the checksums
 * of the lockfile.
 * @param {string} root the checkout
 * @param {(folder: string) => Promise<void>} npmCi
 */
export async function installBundler(root, npmCi) {
  const folder = join(root, 'build', 'bundler');
  const packages = bundlerPackages(root);
  const manifest = { devDependencies: { [BUNDLER]: packages[`node_modules/${BUNDLER}`].version } };
  const lockfile = { lockfileVersion: 3, packages: { '': manifest, ...packages } };
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, 'package.json'), JSON.stringify(manifest));
  writeFileSync(join(folder, 'package-lock.json'), JSON.stringify(lockfile));
  // It may name the user's registry.
  if (existsSync(join(root, '.npmrc'))) cpSync(join(root, '.npmrc'), join(folder, '.npmrc'));
  await npmCi(folder);
  replaceContents(join(root, 'node_modules'), join(folder, 'node_modules'));
  rmSync(folder, { recursive: true });
}

/** Copies, and keeps the folder itself, because in a container it may be a mount point. */
function replaceContents(target, source) {
  mkdirSync(target, { recursive: true });
  for (const name of readdirSync(target).sort()) rmSync(join(target, name), { recursive: true });
  // npm's list of installed packages comes last, so that an interrupted copy doesn't count.
  const names = readdirSync(source).filter((name) => name !== INSTALLED_LIST);
  for (const name of [...names, INSTALLED_LIST])
    cpSync(join(source, name), join(target, name), { recursive: true, verbatimSymlinks: true });
}
