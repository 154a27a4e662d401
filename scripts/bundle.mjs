// Makes the bundles in build/bundles: what `dkvs` runs, and what other programs import. One file
// loads several times as fast as the hundreds of modules that it is made of.

import { createHash } from 'node:crypto';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';
import { withConstants } from './constants.mjs';

/** What programs import, by `exports` in package.json. */
export const LIBRARY = {
  client: 'src/api/client.ts',
  index: 'src/api/index.ts',
  server: 'src/api/server.ts',
  testing: 'src/api/testing.ts',
};
/** The scripts of threads and child processes. Their common code, and that of the library, is in files of
 *  its own. */
const THREADS = {
  'node-main': 'src/api/embedded/node-main.ts',
  worker: 'src/cli/sim/worker.ts',
  'core-worker': 'src/cli/sim/core-worker.ts',
};

/** The program is a function, which bin/program.mjs calls with these arguments. */
const HEAD = '(function (require, exports, module, BUNDLE_URL, BUILD_ID) {';
const NO_ID = '/*000000000000*/';
/** The file's URL, which CommonJS lacks. */
const URL_OF_FILE = "const BUNDLE_URL = require('node:url').pathToFileURL(__filename).href;";

const COMMON_JS = {
  format: 'cjs',
  outExtension: { '.js': '.cjs' },
  define: { 'import.meta.url': 'BUNDLE_URL' },
};

/** @param {string} root */
export async function program(root) {
  const files = await bundle(root, {
    ...COMMON_JS,
    entryPoints: { dkvs: 'src/cli/program.ts' },
    banner: { js: `${NO_ID}${HEAD}` },
    footer: { js: '})' },
    supported: { 'dynamic-import': false },
  });
  // V8's code for the previous program (bin/program.mjs).
  rmSync(join(root, 'build', 'bundles', 'compiled'), { recursive: true, force: true });
  return files.map(({ path, text }) => ({
    path,
    text: path.endsWith('.cjs') ? identified(withConstants(text)) : text,
  }));
}

/** @param {string} root */
export function library(root) {
  return bundle(root, {
    entryPoints: { ...LIBRARY, ...THREADS },
    format: 'esm',
    splitting: true,
    chunkNames: 'shared-[hash]',
  });
}

/** @param {string} root */
export function commonJs(root) {
  return bundle(root, {
    ...COMMON_JS,
    entryPoints: LIBRARY,
    banner: { js: URL_OF_FILE },
  });
}

/** @returns {Promise<import('./stamps.mjs').Output[]>} */
async function bundle(root, options) {
  const { outputFiles } = await build({
    absWorkingDir: root,
    outdir: join(root, 'build', 'bundles'),
    bundle: true,
    platform: 'node',
    target: 'node20.19',
    sourcemap: 'linked',
    sourcesContent: false,
    write: false,
    logLevel: 'silent',
    ...options,
  });
  return outputFiles;
}

/**
 * Gives the program its build id, which depends only on the source. All its characters become
 * ASCII, because Node reads that fastest.
 * @param {string} text
 */
function identified(text) {
  const ascii = text.replace(
    /[^\0-\x7f]/g,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
  const id = createHash('sha256').update(ascii).digest('hex').slice(0, 12);
  return ascii.replace(NO_ID, `/*${id}*/`);
}
