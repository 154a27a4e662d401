import { setFlagsFromString } from 'node:v8';
import { installNodeNative } from '../../host/native.ts';

/**
 * These flags limit inlining by V8. A simulated run executes most of the program, but no part for long,
 * so inlining costs more compile time than it saves (bench/results/experiments.md). Another version of V8
 * may ignore the flags.
 */
const COMPILER_FLAGS = [
  '--max-inlined-bytecode-size=100',
  '--max-inlined-bytecode-size-cumulative=200',
];

/**
 * Makes simulated runs faster, with the same results: in this thread and in those that it starts.
 * Call it once, before the first run.
 */
export function prepareForRuns(): void {
  installNodeNative();
  for (const flag of COMPILER_FLAGS) setFlagsFromString(flag);
}
