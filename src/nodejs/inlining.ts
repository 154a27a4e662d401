import { setFlagsFromString } from 'node:v8';

/**
 * Limits on inlining, in bytes of bytecode. A command passes through hundreds of getters and short
 * methods. With V8's defaults of 27 and 920, most of them stay calls, which take a tenth of its
 * instructions. Higher limits make a node compile for longer at first (bench/results/experiments.md).
 */
export const INLINING_FLAGS: readonly string[] = [
  // A function up to this size is inlined first, and even above the next limit.
  '--max-inlined-bytecode-size-small=250',
  // All that is inlined into one function.
  '--max-inlined-bytecode-size-cumulative=2500',
];

/** The threads of this intermediate compiler keep over 10 MiB. Without it, a node warms up slowly. */
const SPARING_FLAGS: readonly string[] = ['--no-maglev'];

/** With the inlining flags, a busy node keeps up to 25 MiB more. A smaller node needs that for data. */
const MEMORY_BYTES_MIN = 2 ** 30;

/**
 * Makes a node's hot code faster, or a small node's compilers smaller. It affects the whole
 * process, which must have no other job.
 * @param memoryBytes how much memory the node may use
 */
export function inlineMore(memoryBytes: number): void {
  const flags = memoryBytes < MEMORY_BYTES_MIN ? SPARING_FLAGS : INLINING_FLAGS;
  for (const flag of flags) setFlagsFromString(flag);
}
