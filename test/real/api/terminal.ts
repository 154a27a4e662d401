import { cpSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename, delimiter, join } from 'node:path';
import { ROOT } from '../../structure/sources.ts';

/**
 * The environment of a new terminal, without what `npm test` added to it.
 * @param folders come first in its PATH
 */
export function terminalEnv(...folders: readonly string[]): NodeJS.ProcessEnv {
  // Behind a proxy, npm needs NODE_EXTRA_CA_CERTS to reach the registry.
  const added = /^(npm_|INIT_CWD$|DKVS_|NODE_(?!EXTRA_CA_CERTS$))/i;
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !added.test(name)));
  const path = (env['PATH'] ?? '').split(delimiter).filter((one) => !one.includes('node_modules'));
  return { ...env, PATH: [...folders, ...path].join(delimiter) };
}

/** Copies the current files, committed or not, without anything that was installed or built. */
export function copySources(to: string): void {
  const isMade = (path: string) =>
    ['.git', 'build', 'site/build', 'dkvs-data'].some((name) => path === join(ROOT, name)) ||
    /^(node_modules|package\.json\.\d+)$/.test(basename(path));
  cpSync(ROOT, to, { recursive: true, filter: (path) => !isMade(path) });
  // Another test may be packing the checkout at this moment.
  createRequire(import.meta.url)(join(ROOT, 'scripts/package/packed-manifest.mjs')).restorePrepare(
    to,
  );
}
