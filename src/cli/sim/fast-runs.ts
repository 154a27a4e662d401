import { setFlagsFromString } from 'node:v8';
import { installNodeNative } from '../../nodejs/native.ts';

/**
 * This flag limits inlining by V8. A simulated run executes most of the program, but no part for long,
 * so inlining costs more compile time than it saves (bench/results/experiments.md). Another version of V8
 * may ignore the flag.
 *
 * The limit for a single function must stay as it is. V8's compiler thread reads that one twice, and
 * aborts the process if it has shrunk in between.
 */
const COMPILER_FLAG = '--max-inlined-bytecode-size-cumulative=200';

/**
 * Makes simulated runs faster, with the same results: in this thread and in those that it starts.
 * Call it once, before the first run.
 */
export function prepareForRuns(): void {
  installNodeNative();
  setFlagsFromString(COMPILER_FLAG);
}
