import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { nodeNative } from '../../../src/nodejs/native.ts';

/** What the generator needs of a build. It may be a released one, or a copy with counters. */
export type Build = typeof import('../../../src/kv/state-machine.ts') &
  typeof import('../../../src/kv/commands/command.ts') &
  typeof import('../../../src/kv/commands/definitions.ts');

export const MODULES = [
  'kv/state-machine.js',
  'kv/commands/command.js',
  'kv/commands/definitions.js',
];

/** The module with `installNative`, in this build and in older ones. */
export const NATIVE = 'base/bytes/native.js';
export const NATIVE_TO_LEVEL_14 = 'base/native.js';

/** The compiled source of this build. */
export const THIS_BUILD = fileURLToPath(new URL('../../../src/', import.meta.url));

export async function loadBuild(folder: string): Promise<Build> {
  const load = (path: string) => import(pathToFileURL(join(folder, path)).href);
  const native = [NATIVE, NATIVE_TO_LEVEL_14].find((path) => existsSync(join(folder, path)))!;
  (await load(native)).installNative(nodeNative);
  return Object.assign({}, ...(await Promise.all(MODULES.map(load))));
}

/** What a copy with counters has really done. Unlike time and heap, it is the same in every run. */
export interface Counters {
  /** Rounds of all loops, and what `countCopies` adds. */
  rounds: number;
  /** The rounds of the longest single copy, which nothing can interrupt. */
  longestCopy: number;
  /** Beyond this many, a loop counts as endless. */
  roundsMax: number;
  /** The most elements that an array, a set or a map of src/kv had when it grew. */
  elementsMax: number;
}

/** Copying this many bytes takes about as long as a round of a loop. */
const BYTES_PER_ROUND = 16;

/** Counts the bytes that the engine's own loops copy. @returns a function that ends this */
export function countCopies(counters: Counters): () => void {
  const { prototype } = Uint8Array;
  const { copyWithin, set, slice } = prototype;
  const count = (bytes: number) => {
    const rounds = Math.floor(bytes / BYTES_PER_ROUND);
    counters.rounds += rounds;
    counters.longestCopy = Math.max(counters.longestCopy, rounds);
  };
  const counting = {
    set(this: Uint8Array, source: ArrayLike<number>, at?: number) {
      count(source.length);
      set.call(this, source, at);
    },
    slice(this: Uint8Array, from?: number, to?: number) {
      const copy = slice.call(this, from, to);
      count(copy.length);
      return copy;
    },
    copyWithin(this: Uint8Array, at: number, from: number, to: number = this.length) {
      count(to - from);
      return copyWithin.call(this, at, from, to);
    },
  };
  // The originals are inherited, so these only hide them.
  for (const [name, value] of Object.entries(counting))
    Object.defineProperty(prototype, name, { value, configurable: true, writable: true });
  return () => {
    for (const name of Object.keys(counting)) Reflect.deleteProperty(prototype, name);
  };
}

const COUNTERS = `
export const counters = { rounds: 0, longestCopy: 0, roundsMax: Infinity, elementsMax: 0 };
export function endless() {
  counters.rounds = 0;
  throw new Error('a loop seems to have no end');
}
export function grows(container) {
  const isList = Array.isArray(container);
  const isKeyed = container instanceof Set || container instanceof Map;
  const size = isList ? container.length : isKeyed ? container.size : 0;
  if (size > counters.elementsMax) counters.elementsMax = size;
  return container;
}`;

/** Matches parentheses, with others nested in them up to this depth. */
const parentheses = (depth: number): string =>
  `\\((?:[^()]${depth === 0 ? '' : `|${parentheses(depth - 1)}`})*\\)`;
const LOOP_START = /\b(?:for|while) \(/g;
/** A semicolon follows directly only at the end of `do … while`. */
const LOOP_HEAD = new RegExp(`\\b(for|while) (${parentheses(6)})(;?)`, 'g');
const ROUND = '++counters$.rounds > counters$.roundsMax';
const GROWTH = /(?<![\w.)\]?])([\w.]+)\.(push|add|set)\(/g;

/** Copies the state machine of this build into a folder, adds counters, and loads it. */
export async function loadCountingBuild(folder: string): Promise<[Build, Counters]> {
  const counters = pathToFileURL(join(folder, 'counters.js')).href;
  writeFileSync(new URL(counters), COUNTERS);
  writeFileSync(join(folder, 'package.json'), '{ "type": "module" }');
  for (const path of readdirSync(THIS_BUILD, { recursive: true, encoding: 'utf8' })) {
    if (!/^(base|lua|kv)\b.*\.js$/.test(path)) continue;
    let source = readFileSync(join(THIS_BUILD, path), 'utf8').replace(/^\/\/# source.*/m, '');
    source = withCountedLoops(source, path);
    if (path.startsWith('kv')) source = source.replace(GROWTH, 'grows$$($1).$2(');
    const header = `import { counters as counters$, endless as endless$, grows as grows$ } from '${counters}';`;
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), header + source);
  }
  return [await loadBuild(folder), (await import(counters)).counters];
}

function withCountedLoops(source: string, path: string): string {
  let loops = 0;
  const counted = source.replace(LOOP_HEAD, (head, keyword, condition, semicolon) => {
    loops++;
    if (semicolon === '') return `${head} if (${ROUND}) endless$(); else`;
    return `${keyword} (${ROUND} ? endless$() : ${condition});`;
  });
  assert.equal(loops, source.match(LOOP_START)?.length ?? 0, `a loop in ${path} has no counter`);
  return counted;
}
