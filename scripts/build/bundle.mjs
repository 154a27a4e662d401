// Makes the bundles in build/bundles: what `dkvs` runs, and what other programs import. One file
// loads several times as fast as the hundreds of modules that it is made of.

import { createHash } from 'node:crypto';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';
import { lineMap } from './line-map.mjs';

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

/**
 * Turns each `import()` into a static import. esbuild wraps a module that may be loaded on demand in a
 * function, which assigns its constants and classes to variables. V8 can't fold those into compiled code:
 * it loads and checks them at each use. All code stays on its line, so the source map still fits.
 */
const ALL_AT_START = {
  name: 'all-at-start',
  setup({ onLoad }) {
    onLoad({ filter: /\.ts$/ }, ({ path }) => {
      const imports = [];
      const source = readFileSync(path, 'utf8').replace(/\bimport\(('[^']+')\)/g, (_call, file) => {
        const name = `imported${imports.length}`;
        imports.push(`import * as ${name} from ${file};`);
        return `Promise.resolve(${name})`;
      });
      return { contents: source + imports.join('\n'), loader: 'ts' };
    });
  },
};

/**
 * The program is bundled twice, and bin/program.mjs chooses: `dkvs` starts quickly, because it loads only
 * the modules of its command, and `dkvs-eager` runs quickly.
 * @param {string} root
 */
export async function program(root) {
  const programAs = (name, plugins) =>
    bundle(root, {
      ...COMMON_JS,
      entryPoints: { [name]: 'src/cli/program.ts' },
      banner: { js: `${NO_ID}${HEAD}` },
      footer: { js: '})' },
      supported: { 'dynamic-import': false },
      plugins,
      // A node's code stays as written, because V8 decides by its size what to inline.
      minifySyntax: plugins.length === 0,
    });
  const files = (
    await Promise.all([programAs('dkvs', []), programAs('dkvs-eager', [ALL_AT_START])])
  ).flat();
  // V8's code for the previous program (bin/program.mjs).
  rmSync(join(root, 'build', 'bundles', 'compiled'), { recursive: true, force: true });
  const isProgram = ({ path }) => path.endsWith('.cjs');
  const id = idOf(files.filter(isProgram));
  return files.map((file) => ({
    path: file.path,
    text: isProgram(file) ? asAscii(file.text).replace(NO_ID, `/*${id}*/`) : file.text,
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
    target: 'node26',
    // Names stay, for stack traces. Lines are short, because Node.js prints the one that has thrown.
    minifyWhitespace: true,
    minifySyntax: true,
    lineLimit: 400,
    sourcemap: 'linked',
    sourcesContent: false,
    write: false,
    logLevel: 'silent',
    ...options,
  });
  return outputFiles.map(({ path, text }) => ({
    path,
    text: path.endsWith('.map') ? lineMap(text) : text,
  }));
}

/** The build id, which depends only on the source. */
function idOf(programs) {
  const hash = createHash('sha256');
  for (const { text } of programs) hash.update(text);
  return hash.digest('hex').slice(0, 12);
}

/** Node reads ASCII fastest. @param {string} text */
function asAscii(text) {
  return text.replace(
    /[^\0-\x7f]/g,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}
