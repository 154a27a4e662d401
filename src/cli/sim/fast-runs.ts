import { setFlagsFromString } from 'node:v8';
import { installNodeNative } from '../../host/native.ts';

/**
 * Limits inlining by V8. A run executes most of the program, and no part of it for long, so
 * compiling inlined code costs more than the calls that it saves (bench/results/experiments.md).
 * Another version of V8 may ignore these flags.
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
