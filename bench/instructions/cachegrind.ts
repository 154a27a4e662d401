// Counts the instructions of a Node.js program up to each mark that the program sets (mark.ts).

import { execFile } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { promisify } from 'node:util';
import { CliError, ExitCode } from '../../src/nodejs/exit.ts';
import type { BenchContext } from '../runner/benchmark.ts';
import { ended } from '../servers/redis.ts';

const NODE_FLAGS = [
  // One thread, and no decisions by the time.
  '--predictable',
  '--single-threaded',
  // The young generation of a busy node.
  '--min-semi-space-size=16',
  // One full collection would add a third to a case. So the program chooses when they happen.
  '--expose-gc',
  '--no-incremental-marking',
  '--initial-old-space-size=1024',
];

/** Valgrind counts `rep movsb` once for each byte, so the C library must copy and fill with loops. */
const GLIBC_TUNABLES = ['movsb', 'stosb']
  .map((name) => `glibc.cpu.x86_rep_${name}_threshold=${2 ** 30}`)
  .join(':');

/** V8's optimizing compiler. A real node runs it on other threads, and hardly at all once it is warm. */
const COMPILER = /v8::internal::compiler::/;

/** The costliest functions that it calls outside its namespace, according to callgrind. */
const COMPILER_HELPERS = new RegExp(
  [
    '^fn=std::(_Rb_tree_|__detail::_Prime_rehash_policy)',
    'v8::internal::(TranslationArrayBuilder|IdentityMapBase|RootIndexMap|Assembler)::',
  ].join('|'),
);

/** The sweep after the program's full collection. V8 defers it, and does a varying part of it during the
 *  measurement: up to 1 % of a GET, for the same code in a different order. */
const SWEEPER = /v8::internal::(Sweeper::RawSweep|HeapObject::SizeFromMap)\(/;

const UNCOUNTED = [COMPILER, COMPILER_HELPERS, SWEEPER];

/** Counts can only be compared if this is the same. */
export const METHOD: string = [NODE_FLAGS, GLIBC_TUNABLES, ...UNCOUNTED].join(' ');

/** The instructions in an output file of cachegrind, without those of the compiler and the sweep. */
export function instructionsIn(output: string): number {
  let isCounted = true;
  let sum = 0;
  for (const line of output.split('\n')) {
    if (line.startsWith('fn=')) isCounted = !UNCOUNTED.some((pattern) => pattern.test(line));
    else if (isCounted) sum += Number(/^\d+ (\d+)/.exec(line)?.[1] ?? 0);
  }
  return sum;
}

/**
 * Runs a program under cachegrind.
 * @param directory a new one, for cachegrind's files
 * @returns what the program has printed, and the count at each mark
 * @throws CliError if Valgrind is missing, or the program fails
 */
export async function countAtMarks(
  { onEnd }: Pick<BenchContext, 'onEnd'>,
  directory: string,
  argv: readonly string[],
): Promise<{ readonly printed: string; readonly marks: readonly number[] }> {
  mkdirSync(directory);
  const flags = [
    ...['--quiet', '--tool=cachegrind', '--cache-sim=no', '--smc-check=all-non-file'],
    `--cachegrind-out-file=${join(directory, '%p')}`,
  ];
  const run = promisify(execFile)(
    'valgrind',
    [...flags, process.execPath, ...NODE_FLAGS, ...argv],
    {
      env: { PATH: process.env['PATH'], GLIBC_TUNABLES },
      maxBuffer: 2 ** 26,
    },
  );
  onEnd(() => (run.child.pid === undefined ? Promise.resolve() : ended(run.child)));
  const { stdout } = await run.catch((error) => {
    const message =
      error.code === 'ENOENT'
        ? 'valgrind is not installed; on Debian: apt-get install valgrind'
        : `the measured program has failed: ${error.stderr.slice(-2000)}`;
    throw new CliError(ExitCode.Other, message);
  });
  const marks = readdirSync(directory)
    .filter((name) => name !== String(run.child.pid))
    .map((name) => instructionsIn(readFileSync(join(directory, name), 'latin1')));
  return { printed: stdout, marks: marks.sort((a, b) => a - b) };
}
