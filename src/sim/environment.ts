import { defaultLimits, type Limits } from '../base/limits.ts';
import type { Prng } from '../base/prng.ts';
import { defaultTiming, type RaftTiming, timingFor } from '../raft/timing.ts';
import { pick } from './pick.ts';
import { defaultPipeOptions } from './platform/network.ts';
import type { PipeOptions } from './platform/pipe.ts';

// What a cluster runs in: its limits and timeouts, and the delays of its network and disks.

const KIB = 1024;

/** How long a disk takes for an operation. */
export interface DiskDelay {
  readonly minMs: number;
  readonly maxMs: number;
  /** The probability that an operation takes up to `longMs` instead. */
  readonly longChance: number;
  readonly longMs: number;
}

/** Draws small limits, so that segments roll, windows fill and entries leave memory within a run. */
export function drawLimits(random: Prng, needsSnapshots: boolean): Limits {
  const batchBytesMax = pick(random, [2 * KIB, 4 * KIB, 16 * KIB]);
  return {
    ...defaultLimits,
    keyBytesMax: 64,
    valueBytesMax: 256,
    entryBytesMax: KIB,
    allowFlushall: true,
    batchBytesMax,
    segmentBytes: batchBytesMax + pick(random, [2 * KIB, 14 * KIB, 62 * KIB, 126 * KIB]),
    appendEntriesBytesMax: pick(random, [100, KIB, 16 * KIB]),
    inflightMessagesMax: pick(random, [1, 2, 8, 64]),
    inflightBytesMax: pick(random, [KIB, 64 * KIB]),
    uncommittedBytesMax: pick(random, [2 * KIB, 64 * KIB, 64 * KIB]),
    logWindowBytesMax: pick(random, [0, 512, 8 * KIB, 64 * KIB]),
    pendingRequestsMax: pick(random, [4, 64, 65_536, 65_536]),
    clientPipelineMax: pick(random, [1, 4, 1024]),
    // A node takes a snapshot after 5 to about 100 entries (a batch takes at least a sector), or never.
    snapshotLogBytesMin: pick(random, [
      2 * KIB,
      6 * KIB,
      16 * KIB,
      48 * KIB,
      (needsSnapshots ? 16 : 1024) * KIB,
    ]),
    historyBytesMax: 4 * KIB,
    snapshotLogFactor: pick(random, [0, 1]),
    snapshotChunkBytesMax: pick(random, [KIB, 16 * KIB]),
    peerFrameBytesMax: 64 * KIB,
    peerOutputBytesMax: 256 * KIB,
    // Even a state of a few kilobytes is written in many slices, so that it changes during a snapshot.
    snapshotSliceBytes: pick(random, [128, 512, 64 * KIB]),
    // The catch-up rate ranges from some tens of entries per second to all entries at once.
    catchUpBytesPerSecond: pick(random, [16 * KIB, 256 * KIB, 32 * KIB * KIB]),
    // With these sizes, reads of the log end anywhere: in a header, in a body, between two batches.
    readAheadBytes: pick(random, [0, 100, 700, 128 * KIB]),
    readBackBytesMax: pick(random, [KIB, 64 * KIB]),
    // Nodes compare their data at various intervals. Equal data must never be reported as different.
    stateCheckMs: pick(random, [500, 5000, 60_000]),
  };
}

/** Draws a limit that ordinary replies exceed, so that nodes postpone reads. */
export const drawReplyLimits = (random: Prng): Pick<Limits, 'clientPauseOutputBytes'> => ({
  clientPauseOutputBytes: pick(random, [4, 32, 1024]),
});

/**
 * Draws limits that allow few sessions and expire them soon. No run is long enough for the real limits.
 */
export function drawSessionLimits(random: Prng): Pick<Limits, 'sessions'> {
  const sessions = {
    ...defaultLimits.sessions,
    freshSeconds: 1,
    freshEntries: pick(random, [10, 100]),
    idleMs: pick(random, [500, 4000]),
    sessionsMax: pick(random, [15, 40, 1000]),
  };
  return { sessions };
}

export function drawTurnLimits(random: Prng): Partial<Limits> {
  return {
    commandsPerTurnMax: pick(random, [1, 3, 4096]),
    applyBytesPerTurnMax: pick(random, [1, 200, KIB * KIB]),
  };
}

/**
 * Draws the Raft timeouts.
 * @param isFast whether network and disks answer far within the shortest election timeout. If not, the
 *   timeouts stay long, because a stable leader needs that margin (§5.6).
 */
export function drawTiming(random: Prng, isFast: boolean): RaftTiming {
  if (!isFast || random.chance(0.6)) return defaultTiming;
  const heartbeatMs = pick(random, [30, 50, 100]);
  const electionTimeoutMinMs = heartbeatMs * pick(random, [3, 6, 10]);
  return {
    ...defaultTiming,
    heartbeatMs,
    electionTimeoutMinMs,
    electionTimeoutMaxMs: electionTimeoutMinMs * pick(random, [1.25, 2]),
    storageStallMs: pick(random, [2000, 3000]),
  };
}

/** Draws `--election-timeout` from a range, and any `--heartbeat` from 30 ms up that is legal with it. */
export function drawOperatorTiming(random: Prng, leastMs: number, mostMs: number): RaftTiming {
  const between = (least: number, most: number) =>
    Math.floor(least * (most / least) ** random.float());
  const electionTimeoutMs = between(leastMs, mostMs);
  return timingFor(between(30, electionTimeoutMs / 3), electionTimeoutMs);
}

export function drawPipe(random: Prng): PipeOptions {
  const [delayMinMs, delayMaxMs] = pick(random, [
    [0.05, 0.5],
    [0.05, 0.5],
    [0.5, 5],
    [1, 20],
    [10, 40],
  ] as const);
  return {
    ...defaultPipeOptions,
    delayMinMs,
    delayMaxMs,
    splitChance: pick(random, [0, 0, 0.02, 0.3]),
    longChance: pick(random, [0, 0, 0.002, 0.02]),
    delayLongMs: 250,
  };
}

export function drawDiskDelay(random: Prng): DiskDelay {
  const [minMs, maxMs] = pick(random, [
    [0.1, 0.5],
    [0.1, 0.5],
    [0.5, 5],
    [1, 20],
  ] as const);
  return { minMs, maxMs, longChance: pick(random, [0, 0, 0.01]), longMs: 300 };
}
