// Compiles source files one by one: src/ to build/src, bench/ to build/bench, and test/ to build/tests.

import { join } from 'node:path';
import { build } from 'esbuild';

const SPECIFIER = /((?:\bfrom ?|\bimport[ (]?)"\.[^"\n]*)\.ts"/g;

/** @param {string} root @param {string[]} files from the root */
export const modules = (root, files) =>
  compile(root, files, { sourcemap: 'linked', sourcesContent: false });

/** Browsers load these as they are, so they have no comments and no indentation. */
export const pageModules = (root, files) =>
  compile(root, files, { minifyWhitespace: true, minifySyntax: true });

/** @returns {Promise<import('./stamps.mjs').Output[]>} */
async function compile(root, files, options) {
  const stemOf = (file) => file.replace(/^test\//, 'tests/').replace(/\.ts$/, '');
  const sources = new Map(files.map((file) => [join(root, 'build', stemOf(file)), file]));
  const { outputFiles } = await build({
    absWorkingDir: root,
    entryPoints: files.map((file) => ({ in: file, out: stemOf(file) })),
    outdir: join(root, 'build'),
    target: 'es2025',
    charset: 'utf8',
    write: false,
    logLevel: 'silent',
    ...options,
  });
  return outputFiles.map(({ path, text }) => ({
    path,
    text: text.replace(SPECIFIER, '$1.js"'),
    unit: sources.get(path.replace(/\.js(\.map)?$/, '')),
  }));
}
