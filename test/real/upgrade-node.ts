import { pathToFileURL } from 'node:url';
import type { Limits } from '../../src/base/limits.ts';

/**
 * Runs the `dkvs` that the first argument names, which may be a released one. Its nodes take snapshots
 * and compare their data so often that both happen while builds are mixed.
 */

const [dkvs, ...args] = process.argv.slice(2);
const { loadProgram } = await import(new URL('program.mjs', pathToFileURL(dkvs!)).href);
const { runProcess, defaultLimits } = loadProgram(args);
const KIB = 1024;
const often: Partial<Limits> = {
  segmentBytes: 5 * KIB * KIB,
  snapshotLogBytesMin: 64 * KIB,
  stateCheckMs: 500,
};
Object.assign(defaultLimits, often);
await runProcess(args);
