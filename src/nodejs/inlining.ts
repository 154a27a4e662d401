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

/** With these flags, a busy node keeps up to 25 MiB more. A smaller node needs that for data. */
const MEMORY_BYTES_MIN = 2 ** 30;

/**
 * Makes a node's hot code faster, and its compilers smaller. It affects the whole process, which must have
 * no other job.
 * @param memoryBytes how much memory the node may use
 */
export function inlineMore(memoryBytes: number): void {
  // The threads of this intermediate compiler would keep over 10 MiB, which a full node lacks.
  setFlagsFromString('--no-maglev');
  if (memoryBytes < MEMORY_BYTES_MIN) return;
  for (const flag of INLINING_FLAGS) setFlagsFromString(flag);
}
