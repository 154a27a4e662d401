import { defaultLimits, type Limits } from '../base/limits.ts';
import { Prng } from '../base/prng.ts';
import type { RaftTiming } from '../raft/timing.ts';
import { defaultRequestTiming, type RequestTiming } from '../service/options.ts';
import { NEWEST_BUILD } from '../sim/builds.ts';
import { drawWorkload } from '../sim/clients/operations.ts';
import type { Plan } from '../sim/plan.ts';
import { defaultPipeOptions } from '../sim/platform/network.ts';

/** The settings of a scene's cluster. */
export interface ClusterSettings {
  readonly nodes: number;
  readonly seed: number;
  /** How long a message takes from one node to another. */
  readonly networkMs: number;
  /** How long a disk takes for one operation. A sync needs two: write and fsync. */
  readonly diskMs: number;
  /** The limits that differ from those of the other scenes. */
  readonly limits: Partial<Limits>;
  /** How long a node keeps a client waiting. */
  readonly requestTiming: RequestTiming;
}

export const usualCluster: ClusterSettings = {
  nodes: 3,
  seed: 2,
  networkMs: 12,
  diskMs: 6,
  limits: {},
  requestTiming: defaultRequestTiming,
};

const KIB = 1024;

/** The limits of a scene's nodes. Files are small, because each simulated cluster keeps them in memory.
 *  Nodes also keep their whole log in memory. */
const limits: Limits = {
  ...defaultLimits,
  batchBytesMax: 16 * KIB,
  entryBytesMax: 9 * KIB,
  valueBytesMax: 4 * KIB,
  keyBytesMax: 256,
  segmentBytes: 64 * KIB,
  logWindowBytesMax: 512 * KIB,
  snapshotLogBytesMin: 1024 * KIB,
};

/** The timeouts are longer than the defaults, because messages are slow enough to watch. */
const timing: RaftTiming = {
  heartbeatMs: 100,
  electionTimeoutMinMs: 500,
  electionTimeoutMaxMs: 1000,
  processGoneDelayMaxMs: 20,
  lateTickMs: 25,
  storageStallMs: 1500,
};

/** Plans a simulation without load or faults. Only a scene or the visitor makes things happen in it. */
export function planOf(settings: ClusterSettings): Plan {
  const { diskMs, networkMs, nodes, requestTiming, seed } = settings;
  const random = new Prng(seed);
  return {
    seed,
    nodes,
    limits: { ...limits, ...settings.limits },
    raftTiming: timing,
    requestTiming,
    pipe: {
      ...defaultPipeOptions,
      delayMinMs: networkMs,
      delayMaxMs: networkMs * 1.2,
      splitChance: 0,
    },
    diskDelay: { minMs: diskMs, maxMs: diskMs * 1.2, longChance: 0, longMs: 0 },
    turns: 'immediate',
    wrongClocks: 0,
    clockRates: Array.from({ length: nodes }, () => 1),
    workload: {
      ...drawWorkload(random, 1),
      applications: 0,
      listeners: 0,
      collectors: 0,
      waiters: 0,
    },
    // Reads skip the log, but a majority confirms them.
    reads: { readers: 0, nodeLevel: 'index', staleChance: 0 },
    follower: 'redirect',
    gateway: null,
    builds: NEWEST_BUILD,
    changesMembers: false,
    faults: [],
    anythingGoes: false,
    healAtMs: Number.POSITIVE_INFINITY,
  };
}
