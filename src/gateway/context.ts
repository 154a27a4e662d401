import type { Clock } from '../platform/clock.ts';
import type { SessionPool } from './batches/sessions.ts';
import type { LeaderTracker } from './cluster/leader-tracker.ts';
import type { Departures } from './connections/departures.ts';
import type { GatewayLedger } from './connections/gateway-ledger.ts';
import type { PinnedSubscribers } from './connections/pinned-subscribers.ts';
import type { Reports } from './connections/reports.ts';
import type { UsualWait } from './connections/usual-wait.ts';
import type { Scheduler, Semaphore } from './tasks.ts';

export type Phase =
  | 'serving'
  /** Clients are dismissed, except inside a transaction. */
  | 'stopping'
  /** All clients are dismissed. */
  | 'closing';

/** The parts of a gateway that all its clients share. */
export interface Context {
  readonly clock: Clock;
  readonly onBug: (error: Error) => void;
  readonly tracker: LeaderTracker;
  readonly scheduler: Scheduler;
  readonly sessions: SessionPool;
  readonly departures: Departures;
  readonly usualWait: UsualWait;
  readonly buffers: GatewayLedger;
  readonly pinned: PinnedSubscribers;
  readonly reports: Reports;
  /** A link needs a permit while it opens. */
  readonly openings: Semaphore;
  /** An idle client needs one of these permits before it moves to a new link. */
  readonly idleMoves: Semaphore;
  readonly counts: Counts;
  /** When a failure last held up a command of any client. */
  failedAtMs: number;
  /** Only `Gateway` changes it. */
  phase: Phase;
}

export interface Counts {
  /** The number of running batches, except those that wait for a key; and of their unanswered
   *  commands. */
  batches: number;
  waitingCommands: number;
  // Since the start:
  accepted: number;
  commands: number;
  retries: number;
  /** The commands that got an error because the cluster couldn't serve them. */
  refusals: number;
  /** The subscribers that were closed, because no node could continue their messages. */
  lostSubscribers: number;
}
