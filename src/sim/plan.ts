import type { Limits } from '../base/limits.ts';
import type { RaftTiming } from '../raft/timing.ts';
import type { FollowerMode, RequestTiming } from '../service/options.ts';
import type { Builds } from './builds.ts';
import type { WorkloadPlan } from './clients/operations.ts';
import type { ReadPlan } from './clients/read-plan.ts';
import type { DiskDelay } from './environment.ts';
import type { PipeOptions } from './platform/pipe.ts';
import type { Turns } from './platform/process.ts';
import type { GatewayPlan } from './programs/gateway-plan.ts';

/** The options of a run. Everything else is drawn from the seed. */
export interface RunSettings {
  readonly seed: number;
  /** How long the run has faults and load, in simulated seconds. The cluster's recovery takes extra
   *  time. */
  readonly seconds: number;
  /** The number of nodes; 0: drawn from the seed. */
  readonly nodes: number;
  /** The average rate of all clients together. */
  readonly operationsPerSecond: number;
  /** The numbers of the planned faults that really happen; null for all of them. */
  readonly onlyFaults: readonly number[] | null;
  /** Which checkers run. With `LIN`, only linearizability counts, and any other violation just ends the
   *  run. */
  readonly checkers: 'all' | 'LIN';
}

export const defaultSettings: Omit<RunSettings, 'seed'> = {
  seconds: 60,
  nodes: 0,
  operationsPerSecond: 20,
  onlyFaults: null,
  checkers: 'all',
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
  /** How fast the clock of each node runs. */
  readonly clockRates: readonly number[];
  /** How many nodes have a wrong time of day. They are the first ones, and a minority. */
  readonly wrongClocks: number;
  readonly workload: WorkloadPlan;
  /** How reads without log entries are used; null if all reads go through the log. */
  readonly reads: ReadPlan | null;
  /** What followers do with commands. With `proxy` they forward them, and every second client is an
   *  ordinary Redis client. With `standalone` and `sentinel`, the Redis clients are programs (programs/). */
  readonly follower: FollowerMode;
  /** With gateways, the Redis clients are programs that use them, whatever the followers do. */
  readonly gateway: GatewayPlan | null;
  readonly builds: Builds;
  /** Whether machines join, leave and are replaced (members/). */
  readonly changesMembers: boolean;
  readonly faults: readonly PlannedFault[];
  /** Whether the faults may destroy more than a cluster can survive. Then only safety is checked. */
  readonly anythingGoes: boolean;
  /** When the faults stop. */
  readonly healAtMs: number;
}

/** A fault and its time. It draws its details from its own seed, so that it stays the same when
 *  other faults are left out. */
export interface PlannedFault {
  readonly number: number;
  readonly atMs: number;
  /** The kind of fault: a key of the tables in faults/kinds.ts. */
  readonly kind: string;
  readonly seed: number;
}
