import type { Clock } from '../platform/clock.ts';
import type { Cluster } from './cluster/cluster.ts';
import type { Audiences } from './connections/audiences.ts';
import type { Memory } from './connections/memory.ts';
import type { Departures } from './rounds/departures.ts';
import type { SessionPool } from './rounds/sessions.ts';
import type { Places, Scheduler } from './tasks.ts';

/** The parts of a gateway that all its clients share. */
export interface Context {
  readonly clock: Clock;
  readonly onBug: (error: Error) => void;
  readonly cluster: Cluster;
  readonly scheduler: Scheduler;
  readonly sessions: SessionPool;
  readonly departures: Departures;
  readonly memory: Memory;
  readonly audiences: Audiences;
  /** A link needs a place while it opens. */
  readonly openings: Places;
  readonly counts: Counts;
}

export interface Counts {
  /** The running rounds, without those that wait for a key, and their unanswered commands. */
  rounds: number;
  waitingCommands: number;
  // Since the start:
  accepted: number;
  commands: number;
  retries: number;
  /** The commands that got an error because the cluster couldn't serve them. */
  refusals: number;
}
