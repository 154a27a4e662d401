import { defaultLimits } from '../../base/limits.ts';
import { majorityOf } from '../../base/log/majority.ts';
import { defaultTiming } from '../../raft/timing.ts';
import { YIELD_PAUSE_MS } from '../../replica/lateness/yielding.ts';
import { drawOperatorTiming } from '../environment.ts';
import type { Plan } from '../plan.ts';
import type { GatewayPlan } from '../programs/gateway-plan.ts';
import { randomStream } from '../random-stream.ts';
import { SHORT_SESSION_MS } from './gateway-scenarios.ts';
import { HEALTH_SCENARIO_MAX_MS } from './health-scenarios.ts';
import {
  CLOCK_SCENARIO_KINDS,
  DISK_SCENARIO_KINDS,
  ELECTION_SCENARIO_KINDS,
  GATEWAY_SCENARIO_KINDS,
  LOADING_SCENARIO_KINDS,
  OUTAGE_SCENARIO_KINDS,
  READ_SCENARIO_KINDS,
  type ScenarioKind,
  SLOW_SCENARIO_KINDS,
  SNAPSHOT_SCENARIO_KINDS,
  SNAPSHOT_SOURCE_SCENARIO_KINDS,
  SPACE_SCENARIO_KINDS,
} from './kinds.ts';
import { LARGE_VALUE_BYTES, LINK_SCENARIO_MAX_MS } from './link-scenarios.ts';
import { LONG_RUNNING_SCENARIO_MAX_MS } from './long-running-scenarios.ts';
import { OUTAGE_MAX_MS } from './outage-scenarios.ts';
import { SLOW_SCENARIO_MAX_MS } from './slow-scenarios.ts';

/** A series of fault scenarios of one kind, which some runs have instead of single faults. It also
 *  adjusts the run's environment so that the scenarios reach the situations they aim at. */
export interface ScenarioSeries {
  /** How many seeds of each round have this series (themes.ts). */
  readonly runs: number;
  /** Whether further runs may combine it with upgrades and changes of the members. */
  readonly allowsOperators?: true;
  /** The sizes of cluster to draw from, if the scenarios need certain ones. */
  readonly sizes?: readonly number[];
  /** The time from one scenario to the next. */
  readonly everyMs: number;
  /** No scenario begins after this time. By default they continue as long as the load. */
  readonly untilMs?: number;
  /** The scenarios, which take turns. Those that least often reach their intended situation are listed
   *  twice. */
  readonly kinds: readonly ScenarioKind[];
  readonly environment: (plan: Plan) => Partial<Plan>;
}

const KIB = 1024;
const GATEWAY_DELAY_MAX_MS = 3000;
/** In a calm run, the faults of nodes begin before the first time, and are forgotten by the second. */
const LAST_FAULT_MS = 10_000;
const CALM_FROM_MS = 25_000;

export const SERIES: Readonly<Record<string, ScenarioSeries>> = {
  elections: {
    runs: 2,
    allowsOperators: true,
    everyMs: 5000,
    kinds: ELECTION_SCENARIO_KINDS,
    environment: fast,
  },
  disks: {
    runs: 4,
    allowsOperators: true,
    everyMs: 5000,
    kinds: [...DISK_SCENARIO_KINDS, 'torn-batch', 'suspect-needed', 'corrupt-source'],
    environment: withLargeBatches,
  },
  lostLogEnds: {
    runs: 1,
    sizes: [3, 5],
    everyMs: 8000,
    kinds: ['lost-log-end'],
    environment: withLastingSegments,
  },
  snapshots: {
    runs: 4,
    allowsOperators: true,
    // The interval is long enough for a follower to need two snapshots.
    everyMs: 8000,
    kinds: [...SNAPSHOT_SCENARIO_KINDS, 'install-cut-short', 'transfer-cut-short'],
    environment: withShortLogs,
  },
  snapshotSources: {
    runs: 1,
    allowsOperators: true,
    everyMs: 5000,
    kinds: SNAPSHOT_SOURCE_SCENARIO_KINDS,
    environment: withShortLogs,
  },
  loading: {
    runs: 1,
    allowsOperators: true,
    everyMs: 8000,
    kinds: LOADING_SCENARIO_KINDS,
    environment: withShortLogs,
  },
  space: {
    runs: 1,
    allowsOperators: true,
    everyMs: 6000,
    kinds: SPACE_SCENARIO_KINDS,
    environment: withShortLogs,
  },
  reads: {
    runs: 2,
    allowsOperators: true,
    everyMs: 5000,
    kinds: READ_SCENARIO_KINDS,
    environment: withManyReads,
  },
  clocks: {
    runs: 1,
    // With fewer nodes, the wrong clocks are not a majority of those that elect a leader.
    sizes: [5],
    everyMs: 5000,
    kinds: CLOCK_SCENARIO_KINDS,
    environment: withWrongClocks,
  },
  flippedMemory: {
    runs: 1,
    everyMs: 10_000,
    kinds: ['flip-memory'],
    environment: withFrequentChecks,
  },
  corruptOldFiles: {
    runs: 1,
    everyMs: 10_000,
    kinds: ['corrupt-at-rest'],
    environment: withFrequentChecks,
  },
  largeWrites: {
    runs: 1,
    everyMs: LINK_SCENARIO_MAX_MS,
    kinds: ['large-write', 'large-write-cut-short'],
    environment: withLargeValues,
  },
  slowFailovers: {
    runs: 1,
    // The extra time lets the lost leader return before the next scenario.
    everyMs: SLOW_SCENARIO_MAX_MS + 2000,
    kinds: SLOW_SCENARIO_KINDS,
    environment: withUsualWrites,
  },
  slowLinks: {
    runs: 2,
    // The pause after a yield has to end before the next scenario needs one.
    everyMs: YIELD_PAUSE_MS + 10_000,
    kinds: ['slow-uplink', 'equal-links'],
    environment: (plan) => withElectionTimeout(plan, 200, 1000),
  },
  halfWorking: {
    runs: 2,
    everyMs: LONG_RUNNING_SCENARIO_MAX_MS,
    kinds: ['lasting-fault', 'preferred-without-link'],
    environment: (plan) => withElectionTimeout(plan, 200, 1000),
  },
  longTimeouts: {
    runs: 1,
    everyMs: LINK_SCENARIO_MAX_MS,
    kinds: ['slowest-write'],
    // These are longer than the deadlines of requests.
    environment: (plan) => withElectionTimeout(plan, 2000, 5000),
  },
  endlessSnapshots: {
    runs: 1,
    sizes: [3],
    everyMs: 9500,
    kinds: ['endless-snapshot', 'slow-transfer', 'reset-transfer'],
    environment: withLongChunks,
  },
  health: {
    runs: 1,
    everyMs: HEALTH_SCENARIO_MAX_MS,
    kinds: ['full-memory', 'vanished-files'],
    environment: withShortLogs,
  },
};

/** The series in which ordinary programs take the cluster for one Redis (../programs/). */
export const PROGRAM_SERIES: readonly ScenarioSeries[] = [
  outagesWith('standalone', 4),
  outagesWith('sentinel', 2),
];

export const PAUSED_MACHINES: ScenarioSeries = {
  ...outagesWith('standalone', 1),
  // The retransmissions can take as long as the pause.
  everyMs: 2 * OUTAGE_MAX_MS,
  kinds: ['paused-machine'],
};

function outagesWith(follower: Plan['follower'], runs: number): ScenarioSeries {
  const { clientPipelineMax, pendingRequestsMax } = defaultLimits;
  return {
    runs,
    everyMs: OUTAGE_MAX_MS + 1500,
    kinds: OUTAGE_SCENARIO_KINDS,
    environment: (plan) => ({
      ...fast(plan),
      follower,
      raftTiming: defaultTiming,
      limits: { ...plan.limits, clientPipelineMax, pendingRequestsMax },
    }),
  };
}

/** The series in which the programs use gateways. */
export const GATEWAY_SERIES: ScenarioSeries = {
  runs: 2,
  everyMs: OUTAGE_MAX_MS + 1500,
  kinds: [...GATEWAY_SCENARIO_KINDS, 'long-freeze', 'long-cut-off'],
  environment: (plan) => withGateways(plan),
};

/** Each program logs in, and one of them keeps trying a wrong password. */
export const GATEWAY_PASSWORD_SERIES: ScenarioSeries = {
  ...GATEWAY_SERIES,
  runs: 1,
  environment: (plan) => withGateways(plan, { hasPasswords: true, hasWrongPassword: true }),
};

/** Sessions expire while the gateway has writes in doubt. */
export const GATEWAY_EXPIRY_SERIES: ScenarioSeries = {
  runs: 1,
  everyMs: 4000,
  kinds: ['gateway-isolated'],
  environment: (plan) => {
    const usual = { ...plan, ...withGateways(plan, { delayMaxMs: null, forgetsSessions: true }) };
    const sessions = {
      ...plan.limits.sessions,
      freshSeconds: 1,
      freshEntries: 10,
      idleMs: SHORT_SESSION_MS,
    };
    return { ...usual, limits: { ...usual.limits, sessions } };
  },
};

/** After the first faults, only the second gateway fails. The nodes are distant, so that each needless
 *  round trip shows. */
export const GATEWAY_CALM_SERIES: ScenarioSeries = {
  ...GATEWAY_SERIES,
  runs: 1,
  untilMs: LAST_FAULT_MS,
  environment: (plan) => {
    const calm = { fromMs: CALM_FROM_MS, untilMs: plan.healAtMs };
    const hasPasswords = randomStream(plan.seed, 'passwords').chance(0.5);
    const usual = { ...plan, ...withGateways(plan, { calm, hasPasswords, roundTripMs: 20 }) };
    return { ...usual, ...withUsualWrites(usual) };
  },
};

function withGateways(plan: Plan, changes: Partial<GatewayPlan> = {}): Partial<Plan> {
  // An upgrade may restart a second node during a fault.
  const delayMaxMs = plan.builds.from === plan.builds.to ? GATEWAY_DELAY_MAX_MS : null;
  return {
    ...outagesWith(plan.follower, 1).environment(plan),
    gateway: { ...plan.gateway!, delayMaxMs, ...changes },
  };
}

/**
 * Makes the cluster fast, so that a scenario ends while clients still wait for replies. Messages have one
 * entry each, so that the next step can come between two entries.
 */
function fast({ limits, pipe }: Plan): Partial<Plan> {
  return {
    limits: { ...limits, appendEntriesBytesMax: 1 },
    pipe: { ...pipe, delayMinMs: 0.05, delayMaxMs: 0.5, longChance: 0 },
    diskDelay: { minMs: 0.1, maxMs: 0.5, longChance: 0, longMs: 0 },
    raftTiming: {
      ...defaultTiming,
      heartbeatMs: 30,
      electionTimeoutMinMs: 90,
      electionTimeoutMaxMs: 180,
    },
  };
}

/**
 * Adjusts a plan so that only the scenario delays anything. As on real nodes, one batch takes everything
 * that waits and segments last long, so a vote doesn't queue behind many writes.
 */
function withUsualWrites(plan: Plan): Partial<Plan> {
  return {
    ...fast(plan),
    raftTiming: defaultTiming,
    limits: {
      ...plan.limits,
      appendEntriesBytesMax: 16 * KIB,
      inflightBytesMax: 64 * KIB,
      inflightMessagesMax: 64,
      batchBytesMax: 128 * KIB,
      segmentBytes: 1024 * KIB,
    },
  };
}

/** Adjusts a plan so that a segment lasts for many seconds: each new one moves the durable mark too. */
function withLastingSegments(plan: Plan): Partial<Plan> {
  const usual = { ...plan, ...withUsualWrites(plan) };
  return { ...usual, limits: { ...usual.limits, segmentBytes: 4096 * KIB } };
}

/** Adjusts a plan so that no limit refuses a large value, and any node accepts one. */
function withLargeValues(plan: Plan): Partial<Plan> {
  const entryBytesMax = 2 * LARGE_VALUE_BYTES + KIB;
  return {
    ...withUsualWrites(plan),
    follower: 'proxy',
    // With many applications, their retries would fill the narrow links.
    workload: { ...plan.workload, applications: Math.min(2, plan.workload.applications) },
    limits: {
      ...defaultLimits,
      allowFlushall: true,
      keyBytesMax: plan.limits.keyBytesMax,
      historyBytesMax: plan.limits.historyBytesMax,
      valueBytesMax: LARGE_VALUE_BYTES,
      entryBytesMax,
      batchBytesMax: entryBytesMax + KIB,
      segmentBytes: 512 * KIB,
      snapshotLogBytesMin: 512 * KIB,
    },
  };
}

function withElectionTimeout(plan: Plan, leastMs: number, mostMs: number): Partial<Plan> {
  const raftTiming = drawOperatorTiming(randomStream(plan.seed, 'timing'), leastMs, mostMs);
  return { ...withLargeValues(plan), raftTiming };
}

/** Adjusts a plan so that followers soon need a snapshot, whose chunks take several packets. */
function withLongChunks(plan: Plan): Partial<Plan> {
  const short = { ...plan, ...withShortLogs(plan) };
  // The deadline of a request begins only once the node has space for it.
  const { pendingRequestsMax } = defaultLimits;
  const limits = { ...short.limits, pendingRequestsMax, snapshotChunkBytesMax: 16 * KIB };
  return { ...short, limits, raftTiming: defaultTiming };
}

/** Adjusts a plan so that as many clocks as possible are wrong, and many keys have a TTL. */
function withWrongClocks(plan: Plan): Partial<Plan> {
  const { nodes, workload } = plan;
  return {
    ...fast(plan),
    changesMembers: false,
    wrongClocks: nodes - majorityOf(nodes),
    workload: {
      ...workload,
      applications: 2,
      weights: { ...workload.weights, setWithTtl: 20 },
    },
  };
}

function withManyReads(plan: Plan): Partial<Plan> {
  return {
    ...fast(plan),
    reads: { nodeLevel: 'index', staleChance: 0.3, ...plan.reads, readers: 16 },
  };
}

/** Adjusts a plan so that batches have many sectors, and memory holds only a small part of the log. */
function withLargeBatches(plan: Plan): Partial<Plan> {
  const { limits, workload } = plan;
  return {
    ...fast(plan),
    limits: { ...limits, appendEntriesBytesMax: 16 * KIB, logWindowBytesMax: 512 },
    // The disk is slow enough that the next batch grows while one is being written.
    diskDelay: { minMs: 1, maxMs: 4, longChance: 0, longMs: 0 },
    workload: { ...workload, burstMax: 24, longValueChance: 0.6 },
  };
}

/** Adjusts a plan so that nodes compare their data and verify their files often enough for a scenario to
 *  see the result. */
function withFrequentChecks(plan: Plan): Partial<Plan> {
  const { limits } = plan;
  return {
    ...fast(plan),
    // Reads without log entries are off, because a follower with wrong data would answer them.
    reads: null,
    limits: {
      ...limits,
      segmentBytes: limits.batchBytesMax + 30 * KIB,
      snapshotLogBytesMin: 192 * KIB,
      snapshotLogFactor: 0,
      stateCheckMs: 400,
      diskCheckMs: 1000,
    },
  };
}

/** Adjusts a plan so that logs are compacted often: after three seconds away, a follower needs a
 *  snapshot. */
function withShortLogs(plan: Plan): Partial<Plan> {
  const { limits } = plan;
  return {
    ...fast(plan),
    limits: {
      ...limits,
      segmentBytes: limits.batchBytesMax + 2 * KIB,
      snapshotLogBytesMin: 2 * KIB,
      snapshotLogFactor: 0,
    },
  };
}
