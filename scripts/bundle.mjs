// Makes the bundles in build/bundles: what `dkvs` runs, and what other programs import. One file
// loads several times as fast as the hundreds of modules that it is made of.

import { createHash } from 'node:crypto';
import { mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import process from 'node:process';
import { build } from 'esbuild';
import { commonJs } from './commonjs.mjs';
import { typesOf } from './types.mjs';

/** What programs import, by `exports` in package.json. */
const LIBRARY = {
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

const shared = {
  bundle: true,
  platform: 'node',
  target: 'node20.19',
  sourcemap: 'linked',
  sourcesContent: false,
  write: false,
  logLevel: 'warning',
};

/** @param {string} root */
export async function bundle(root) {
  const folder = join(root, 'build', 'bundles');
  const [program, modules, commonJsFiles] = await Promise.all([
    build({
      ...shared,
      absWorkingDir: root,
      entryPoints: ['src/cli/program.ts'],
      outfile: join(folder, 'dkvs.cjs'),
      format: 'cjs',
      banner: { js: `${NO_ID}${HEAD}` },
      footer: { js: '})' },
      define: { 'import.meta.url': 'BUNDLE_URL' },
      supported: { 'dynamic-import': false },
    }),
    build({
      ...shared,
      absWorkingDir: root,
      entryPoints: { ...LIBRARY, ...THREADS },
      outdir: folder,
      format: 'esm',
      splitting: true,
      chunkNames: 'shared-[hash]',
    }),
    commonJs(root, folder, LIBRARY, shared),
  ]);
  const types = typesOf(join(root, 'build', 'src'), join(folder, 'types'), Object.values(LIBRARY));
  const files = [...program.outputFiles, ...modules.outputFiles, ...commonJsFiles, ...types];
  rmSync(join(folder, 'types'), { recursive: true, force: true });
  for (const { path, text } of files) {
    mkdirSync(dirname(path), { recursive: true });
    replace(path, path.endsWith('.cjs') ? identified(text) : text);
  }
  const names = new Set(files.map(({ path }) => relative(folder, path).split(sep)[0]));
  for (const name of readdirSync(folder)) {
    if (!names.has(name)) rmSync(join(folder, name), { recursive: true });
  }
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

/** Replaces a file at once, because other processes may be starting from it. */
function replace(path, text) {
  const unfinished = join(dirname(path), `unfinished-${process.pid}`);
  writeFileSync(unfinished, text);
  renameSync(unfinished, path);
}
