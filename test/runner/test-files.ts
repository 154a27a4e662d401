import { readdirSync } from 'node:fs';
import { sep } from 'node:path';

/** What needs real processes, browsers, other programs, large packages, or a gigabyte of memory. */
const ONLY_WITH_ALL = [
  'real/',
  'page/browser/',
  'kv/commands/long-replies',
  'kv/memory/small-heap',
  'client/schemas/',
];
/** Of those, a few that show the whole. */
const BASIC = 'real/basic/';

/** Whether plain `npm test` runs this file. */
export function isForEverybody(file: string): boolean {
  return file.startsWith(BASIC) || !ONLY_WITH_ALL.some((folder) => file.startsWith(folder));
}

/** The bundles that run in a checkout, or also the types of the package. */
export type Need = 'product' | 'package';

/** The tests of the portable layers only import modules. */
const NEEDS_NO_BUNDLE = /^(base|raft|storage|lua|kv|protocol|replica|service)\//;

/** What must be built for these files, besides the modules. */
export function needOf(files: readonly string[]): Need | null {
  if (files.some((file) => /^real\/(?!basic\/|kernel\/)/.test(file))) return 'package';
  return files.every((file) => NEEDS_NO_BUNDLE.test(file)) ? null : 'product';
}

/** What takes longest. It runs first, so that no core idles at the end. */
const LONGEST = ['sim/seeds', 'sim/', 'real/', 'storage/'];

/**
 * @param folder of the compiled tests
 * @returns the paths of all test files in it, in the order in which they should run
 */
export function testFilesIn(folder: string): readonly string[] {
  const rank = (file: string) => {
    const at = LONGEST.findIndex((start) => file.startsWith(start));
    return at < 0 ? LONGEST.length : at;
  };
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.test.js'))
    .map((file) => file.replaceAll(sep, '/'))
    .sort((a, b) => rank(a) - rank(b) || (a < b ? -1 : 1));
}

/** The files that a word such as `raft`, `raft/reads` or `test/raft/reads.test.ts` names. */
export function filesNamed(word: string, files: readonly string[]): readonly string[] {
  const path = word.replace(/^(\.\/)?test\//, '').replace(/\.ts$/, '.js');
  const fromStart = files.filter((file) => file.startsWith(path));
  return fromStart.length > 0 ? fromStart : files.filter((file) => file.includes(`/${path}`));
}
