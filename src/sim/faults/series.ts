import type { Prng } from '../../base/prng.ts';
import { defaultTiming } from '../../raft/timing.ts';
import { pick } from '../pick.ts';
import type { Plan, PlannedFault } from '../plan.ts';
import {
  DISK_SCENARIO_KINDS,
  ELECTION_SCENARIO_KINDS,
  HIDDEN_SCENARIO_KINDS,
  LOADING_SCENARIO_KINDS,
  READ_SCENARIO_KINDS,
  type ScenarioKind,
  SLOW_SCENARIO_KINDS,
  SNAPSHOT_SCENARIO_KINDS,
  SNAPSHOT_SOURCE_SCENARIO_KINDS,
  SPACE_SCENARIO_KINDS,
} from './kinds.ts';
import { SLOW_SCENARIO_MAX_MS } from './slow-scenarios.ts';

/** A series of fault scenarios of one kind, which some runs have instead of single faults. It also
 *  adjusts the run's environment so that the scenarios reach the situations they aim at. */
export interface ScenarioSeries {
  /** The probability that a run is such a series. */
  readonly chance: number;
  /** The time from one scenario to the next. */
  readonly everyMs: number;
  /** The scenarios to draw from. Those that least often reach their intended situation are listed
   *  twice. */
  readonly kinds: readonly ScenarioKind[];
  readonly environment: (plan: Plan) => Partial<Plan>;
}

const KIB = 1024;
const ELECTION_SERIES: ScenarioSeries = {
  chance: 0.05,
  everyMs: 5000,
  kinds: ELECTION_SCENARIO_KINDS,
  environment: fast,
};
const DISK_SERIES: ScenarioSeries = {
  chance: 0.15,
  everyMs: 5000,
  kinds: [...DISK_SCENARIO_KINDS, 'torn-batch', 'suspect-needed', 'corrupt-source'],
  environment: withLargeBatches,
};
const SNAPSHOT_SERIES: ScenarioSeries = {
  chance: 0.08,
  // The interval is long enough for a follower to need two snapshots.
  everyMs: 8000,
  kinds: [...SNAPSHOT_SCENARIO_KINDS, 'install-cut-short', 'transfer-cut-short'],
  environment: withShortLogs,
};

const SNAPSHOT_SOURCE_SERIES: ScenarioSeries = {
  chance: 0.05,
  everyMs: 5000,
  kinds: SNAPSHOT_SOURCE_SCENARIO_KINDS,
  environment: withShortLogs,
};

const LOADING_SERIES: ScenarioSeries = {
  chance: 0.05,
  everyMs: 8000,
  kinds: LOADING_SCENARIO_KINDS,
  environment: withShortLogs,
};

/** Scenarios with full disks. Whether a run has them is drawn from a separate random generator. */
export const SPACE_SERIES: ScenarioSeries = {
  chance: 0.05,
  everyMs: 6000,
  kinds: SPACE_SCENARIO_KINDS,
  environment: withShortLogs,
};

/** Scenarios with hidden damage, only for runs whose builds compare their data between nodes. */
export const HIDDEN_SERIES: ScenarioSeries = {
  chance: 0.05,
  everyMs: 10_000,
  kinds: HIDDEN_SCENARIO_KINDS,
  environment: withFrequentChecks,
};

/** Scenarios for reads without a log entry, only for runs that have such reads. */
export const READ_SERIES: ScenarioSeries = {
  chance: 0.15,
  everyMs: 5000,
  kinds: READ_SCENARIO_KINDS,
  environment: withManyReads,
};

/**
 * Scenarios with slow disks and links. Whether a run has them is drawn from a separate random generator.
 */
export const SLOW_SERIES: ScenarioSeries = {
  chance: 0.06,
  // The extra time lets the lost leader return before the next scenario.
  everyMs: SLOW_SCENARIO_MAX_MS + 2000,
  kinds: SLOW_SCENARIO_KINDS,
  environment: withUsualWrites,
};

// The series that are drawn from the run's main random generator, in this order. New series belong in
// `ADDED_SERIES`, which has its own generator, so adding one changes only the runs that draw it.
export const EARLY_SERIES: readonly ScenarioSeries[] = [ELECTION_SERIES, DISK_SERIES];
export const LATE_SERIES: readonly ScenarioSeries[] = [SNAPSHOT_SERIES];
export const ADDED_SERIES: readonly ScenarioSeries[] = [SNAPSHOT_SOURCE_SERIES, LOADING_SERIES];

/** Draws one of these series for a run; null if the run gets none of them. */
export function drawSeries(random: Prng, from: readonly ScenarioSeries[]): ScenarioSeries | null {
  return from.find(({ chance }) => random.chance(chance)) ?? null;
}

export function drawScenarios(
  random: Prng,
  { kinds, everyMs }: ScenarioSeries,
  untilMs: number,
): readonly PlannedFault[] {
  const faults: PlannedFault[] = [];
  for (let atMs = 2000; atMs < untilMs; atMs += everyMs) {
    const kind = pick(random, kinds);
    const earlierMs = 500 * random.float();
    faults.push({ number: faults.length, atMs: atMs - earlierMs, kind, seed: random.u32() });
  }
  return faults;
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
    changesMembers: false,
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

function withManyReads(plan: Plan): Partial<Plan> {
  return { ...fast(plan), reads: plan.reads && { ...plan.reads, readers: 16 } };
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
    changesMembers: false,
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
