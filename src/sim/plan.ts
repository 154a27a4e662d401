import type { Limits } from '../base/limits.ts';
import type { RaftTiming } from '../raft/timing.ts';
import type { FollowerMode, RequestTiming } from '../service/options.ts';
import type { WorkloadPlan } from './clients/operations.ts';
import type { ReadPlan } from './clients/read-plan.ts';
import type { DiskDelay } from './environment.ts';
import type { PipeOptions } from './platform/pipe.ts';
import type { Turns } from './platform/process.ts';

/** The options of a run. Everything else is drawn from the seed. */
export interface RunSettings {
  readonly seed: number;
  /** Simulated time with faults and load. The cluster's recovery comes on top. */
  readonly seconds: number;
  /** The number of nodes; 0: drawn from the seed. */
  readonly nodes: number;
  /** The average rate of all clients together. */
  readonly operationsPerSecond: number;
  /** The numbers of the planned faults that happen; null: all of them. */
  readonly onlyFaults: readonly number[] | null;
  /** `LIN`: only the clients' histories are judged; any other violation just ends the run. */
  readonly judges: 'all' | 'LIN';
}

export const defaultSettings: Omit<RunSettings, 'seed'> = {
  seconds: 60,
  nodes: 0,
  operationsPerSecond: 20,
  onlyFaults: null,
  judges: 'all',
};

/** Everything about a run that is decided before it begins. */
export interface Plan {
  readonly seed: number;
  readonly nodes: number;
  readonly limits: Limits;
  readonly raftTiming: RaftTiming;
  readonly requestTiming: RequestTiming;
  readonly pipe: PipeOptions;
  readonly diskDelay: DiskDelay;
  readonly turns: Turns;
  /** By node: how fast its clock runs. */
  readonly clockRates: readonly number[];
  readonly workload: WorkloadPlan;
  /** How reads without log entries are used; null if all reads go through the log. */
  readonly reads: ReadPlan | null;
  /**
   * With `proxy`, every second client is an ordinary Redis client, whose commands are forwarded.
   */
  readonly follower: FollowerMode;
  /**
   * Whether clients use features added after the first release. Most builds then have them (builds.ts).
   */
  readonly hasFeatures: boolean;
  /** Machines join, leave and are replaced (members/). */
  readonly changesMembers: boolean;
  readonly faults: readonly PlannedFault[];
  /** The faults may destroy more than a cluster can survive. Then only safety is judged. */
  readonly anythingGoes: boolean;
  /** When the faults stop. */
  readonly healAtMs: number;
}

/** A fault and its time. It draws its details from its own seed, so that it stays the same when
 *  other faults are left out. */
export interface PlannedFault {
  readonly number: number;
  readonly atMs: number;
  /** A key of the tables in faults/kinds.ts. */
  readonly kind: string;
  readonly seed: number;
}
