import type { Limits } from '../../src/base/limits.ts';
import { packageRoot } from '../../src/nodejs/package-root.ts';

/**
 * Runs `dkvs` with small log files, and with a snapshot after 16 instead of 64 MiB. Otherwise, the
 * tests with real processes would spend much of their time writing zeros and waiting for snapshots.
 */

const { loadProgram } = await import(new URL('bin/program.mjs', packageRoot).href);
const { runProcess, defaultLimits } = loadProgram();
const MIB = 1024 * 1024;
const small: Partial<Limits> = {
  segmentBytes: 5 * MIB,
  // A file of the log must hold the longest entry.
  batchBytesMax: 4 * MIB,
  entryBytesMax: 3 * MIB,
  valueBytesMax: MIB,
  snapshotLogBytesMin: 16 * MIB,
};
Object.assign(defaultLimits, small);
await runProcess(process.argv.slice(2));
