// The parts of the build, and what each is made from. A command asks for the parts that it needs, and only
// those whose inputs have changed are made again (stamps.mjs). Types are checked by `npm run check`.

import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { Inputs, STAMPS, Stamp } from './stamps.mjs';

/** What decides how sources become outputs. */
const TOOLS =
  /^(package-lock|tsconfig\.base)\.json$|^scripts\/(build\/.*|playground\/.*|mutants\/patch)\.mjs$/;

/**
 * The functions are loaded on demand, because loading esbuild takes longer than finding nothing to do.
 * With `isByFile`, each input has outputs of its own, and `make` gets only the changed inputs.
 */
const PARTS = {
  /** What tests, benchmarks and scripts import. */
  modules: {
    inputs: /^(?!src\/page\/)(src|bench|test)\/.*(?<!\.d)\.ts$/,
    isByFile: true,
    make: async (root, files) => (await import('./modules.mjs')).modules(root, files),
  },
  /** What browsers load for the live page. */
  page: {
    inputs: /^src\/page\/.*\.ts$/,
    isByFile: true,
    make: async (root, files) => (await import('./modules.mjs')).pageModules(root, files),
  },
  /** What `dkvs` runs. */
  program: {
    inputs: /^src\/.*\.ts$/,
    make: async (root) => (await import('./bundle.mjs')).program(root),
  },
  /** What `import 'dkvs'` and the threads of `dkvs sim` load. */
  library: {
    inputs: /^src\/.*\.ts$/,
    make: async (root) => (await import('./bundle.mjs')).library(root),
  },
  playground: {
    inputs: /^src\/|^test\/mutants\/.*\.patch$/,
    make: async (root) => (await import('../playground/main.mjs')).bundlePlayground(root),
  },
  /** What `require('dkvs')` loads. */
  commonjs: {
    inputs: /^src\/.*\.ts$/,
    make: async (root) => (await import('./bundle.mjs')).commonJs(root),
  },
  types: {
    inputs: /^src\/.*\.(ts|json)$/,
    make: async (root) => (await import('./types.mjs')).types(root),
  },
};

/** One JavaScript file for each source file. */
export const MODULES = ['modules', 'page'];
/** What DKVS needs to run in a checkout. */
export const PRODUCT = ['program', 'library', 'commonjs', 'page', 'playground'];
/** What `npm pack` packs. */
export const PACKAGE = [...PRODUCT, 'types'];

/**
 * Brings parts up to date.
 * @param {string} root the checkout
 * @param {string[]} names of the parts
 * @param {(names: string[]) => void} onStart called if there is something to do
 * @returns {Promise<string[]>} the parts that were out of date
 */
export async function buildParts(root, names, onStart = () => {}) {
  if (!existsSync(join(root, STAMPS))) removeUnstamped(root);
  const inputs = new Inputs(root, ['src', 'bench', 'test', 'scripts']);
  const tools = inputs.hashOf(inputs.matching(TOOLS));
  const stamps = [...new Set(names)].map((name) => {
    const files = inputs.matching(PARTS[name].inputs);
    const units = PARTS[name].isByFile ? files.map((file) => [file, [file]]) : [[name, files]];
    const hashes = units.map(([unit, sources]) => [unit, tools + inputs.hashOf(sources)]);
    return new Stamp(root, name, new Map(hashes));
  });
  const outdated = stamps.filter((stamp) => !stamp.isCurrent);
  const outdatedNames = outdated.map(({ name }) => name);
  if (outdated.length > 0) onStart(outdatedNames);
  await Promise.all(
    outdated.map(async (stamp) => stamp.renew(await PARTS[stamp.name].make(root, stamp.stale))),
  );
  return outdatedNames;
}

/** Without stamps, nothing says which outputs still have a source. */
function removeUnstamped(root) {
  for (const folder of ['src', 'bench', 'tests', 'bundles', 'playground']) {
    rmSync(join(root, 'build', folder), { recursive: true, force: true });
  }
}
