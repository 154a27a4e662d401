import { execFileSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { build, type Plugin } from 'esbuild';
import type { Limits } from '../../src/base/limits.ts';
import { RELEASE_TABLE, type ReleaseRow } from '../releases.ts';
import { ROOT } from '../structure/sources.ts';
import { mayMiss, missingTool } from '../tools.ts';
import type { Command } from './program.ts';

/** The commit of a release. */
export type Release = ReleaseRow['commit'];
/** Oldest first. */
export const RELEASES: readonly Release[] = RELEASE_TABLE.map(({ commit }) => commit);

/** The releases with `dkvs backup --follow`, and the format of their archives. */
export const ARCHIVING_RELEASES = RELEASE_TABLE.flatMap(({ commit, version, level, archive }) =>
  archive === null ? [] : [{ release: commit, version, level, format: archive }],
);

const folder = join(ROOT, 'build', 'released');
/** The module that `bin/dkvs.mjs` of the first two builds loads, without its extension. */
const MAIN = join('src', 'cli', 'main');

/** Why a released build can't be made here, for the options of a test; false if it can. */
export function missingRelease(release: Release): string | false {
  if (existsSync(join(folder, release))) return false;
  const missing = missingTool('git') || missingTool('tar');
  if (missing !== false) return missing;
  try {
    git('cat-file', '-e', `${release}^{commit}`);
    return false;
  } catch {
    return mayMiss('git', `commit ${release} is not here: this needs a clone with its history`);
  }
}

/** Builds a released build, unless an earlier run has. @returns how to run its `dkvs`. */
export async function buildRelease(release: Release): Promise<Command> {
  const checkout = join(folder, release);
  if (!existsSync(checkout)) {
    mkdirSync(folder, { recursive: true });
    // It gets its name when it is complete, so an interrupted build is never used.
    const unfinished = mkdtempSync(join(folder, 'unfinished-'));
    try {
      const input = git('archive', '--format=tar', release);
      execFileSync('tar', ['-xf', '-'], { cwd: unfinished, input });
      const hasBundle = existsSync(join(unfinished, 'bin', 'program.mjs'));
      await (hasBundle ? bundleAsFunction(unfinished, release) : bundle(unfinished));
      renameSync(unfinished, checkout);
    } catch (error) {
      // Another test file may have finished the same build first.
      if (!existsSync(checkout)) throw error;
    } finally {
      rmSync(unfinished, { recursive: true, force: true });
    }
  }
  return [process.execPath, join(checkout, 'bin', 'dkvs.mjs')];
}

/** A `dkvs` of any build, whose nodes have other limits. */
export const withLimits = ([node, dkvs]: Command, limits: Partial<Limits>): Command => [
  node,
  fileURLToPath(new URL('upgrade-node.js', import.meta.url)),
  JSON.stringify(limits),
  dkvs!,
];

/** Bundles some modules of a released build. @param paths below src/ @returns all that they export */
export async function importFromRelease<T>(release: Release, paths: readonly string[]): Promise<T> {
  await buildRelease(release);
  const contents = paths.map((path) => `export * from './${path}';`).join('\n');
  const outfile = join(mkdtempSync(join(tmpdir(), 'dkvs-released-')), 'modules.mjs');
  const stdin = { contents, resolveDir: join(folder, release, 'src') };
  await build({
    stdin,
    outfile,
    bundle: true,
    platform: 'node',
    format: 'esm',
    target: 'node26',
    logLevel: 'error',
  });
  return import(pathToFileURL(outfile).href);
}

/**
 * Bundles the program where its own build has the main module. The compiler would need ten times as long
 * for its hundreds of files.
 */
async function bundle(checkout: string): Promise<void> {
  const contents = `export * from './${MAIN}.ts'; export { defaultLimits } from './src/base/limits.ts';`;
  await build({
    absWorkingDir: checkout,
    stdin: { contents, resolveDir: checkout },
    outfile: join(checkout, 'build', `${MAIN}.js`),
    bundle: true,
    platform: 'node',
    format: 'esm',
    target: 'node26',
    logLevel: 'error',
    plugins: [ownUrls(checkout)],
  });
}

/** Later builds load one function, which their own build makes together with much else. */
async function bundleAsFunction(checkout: string, release: Release): Promise<void> {
  const head = '(function (require, exports, module, BUNDLE_URL, BUILD_ID) {';
  const { outputFiles } = await build({
    absWorkingDir: checkout,
    entryPoints: [join('src', 'cli', 'program.ts')],
    bundle: true,
    platform: 'node',
    format: 'cjs',
    target: 'node26',
    logLevel: 'error',
    banner: { js: `/*${release.padEnd(12, '0')}*/${head}` },
    footer: { js: '})' },
    define: { 'import.meta.url': 'BUNDLE_URL' },
    supported: { 'dynamic-import': false },
    write: false,
  });
  // It is read as Latin-1.
  const escaped = (unit: string) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
  const bundles = join(checkout, 'build', 'bundles');
  mkdirSync(bundles, { recursive: true });
  const text = outputFiles[0]!.text.replace(/[\u0080-\uffff]/g, escaped);
  // From 0.10 on, nodes load the second one.
  for (const name of ['dkvs.cjs', 'dkvs-eager.cjs']) writeFileSync(join(bundles, name), text);
}

/** Modules find files of the package by their own URL, which has to be the one before bundling. */
function ownUrls(checkout: string): Plugin {
  const setup: Plugin['setup'] = ({ onLoad }) => {
    onLoad({ filter: /\.ts$/ }, ({ path }) => {
      const place = relative(join(checkout, dirname(MAIN)), path).replace(/\.ts$/, '.js');
      const url = `new URL(${JSON.stringify(place)}, import.meta.url).href`;
      const source = readFileSync(path, 'utf8').replaceAll('import.meta.url', url);
      return { contents: source, loader: 'ts' };
    });
  };
  return { name: 'own-urls', setup };
}

function git(...args: string[]): Buffer {
  return execFileSync('git', args, { cwd: ROOT, stdio: 'pipe', maxBuffer: 1024 ** 3 });
}
