import type { Clock } from '../platform/clock.ts';
import {
  HOPELESS_MS,
  LONG_WAIT_MS,
  RETRY_BUDGET_MS,
  RETRY_PAUSE_MAX_MS,
  RETRY_PAUSE_MS,
} from './constants.ts';

/*
 * How long the gateway tries. Whether a node has failed is decided in cluster/. All other rules are here:
 *
 *     after                                        the gateway
 *     ───────────────────────────────────────────  ─────────────────────────────────────────────
 *     `graceMs` of an outage                       abandons a client that has closed its side
 *     HOPELESS_MS without a leader or a majority   makes a last attempt for every command
 *     HOPELESS_MS of TRYAGAIN from a working node  makes a last attempt for this client's commands
 *     RETRY_BUDGET_MS of any other trouble             does the same
 *     RETRY_BUDGET_MS of failed moves                  closes a subscriber
 *
 * If the last attempt fails, commands that certainly weren't applied get an error. A write in doubt never
 * does: it waits for its result. So does a change of subscriptions (commands/subscribing.ts).
 */

/** How an attempt has ended. */
export type Outcome =
  | 'done'
  /** A part of the work is done. */
  | 'progress'
  /** Nothing has failed, and the next attempt does something else, as after a link was opened. */
  | 'prepared'
  /** Other clients come first. They wake the connection when they are done. That is no failure. */
  | 'queued'
  /** The same, while the commands of some clients fail. */
  | 'heldUp'
  /** The cluster has no room for the reply yet. That is no failure. */
  | 'crowded'
  /** The cluster has no destination. */
  | 'leaderless'
  /** The node works, but has answered TRYAGAIN, as it does when its disk is full. */
  | 'declined'
  | 'failed';

const NEVER = Number.POSITIVE_INFINITY;

/** Whether the cluster has had no leader for so long that no command waits for one.
 *  @param isHopeless whether no election can succeed */
export const isOutOfRetries = (leaderlessMs: number, isHopeless: boolean): boolean =>
  leaderlessMs >= (isHopeless ? HOPELESS_MS : RETRY_BUDGET_MS);

/** Decides when to give up on one client's current work. Any progress restarts its timeouts. */
export class RetryBudget {
  private readonly clock: Clock;
  /** When the work began or last made progress. */
  private renewedAtMs: number;
  /** The time of the first fruitless attempt since `renewedAtMs`; and of the first in a row of declined
   *  attempts. */
  private stalledAtMs = NEVER;
  private declinedAtMs = NEVER;
  private failures = 0;
  /** Whether the current attempt is the last. */
  private isLast = false;
  /** When the current attempt began to wait for a key. */
  private blockedAtMs = NEVER;

  constructor(clock: Clock) {
    this.clock = clock;
    this.renewedAtMs = clock.now();
  }

  /** Whether a failure of the current attempt may become the client's error. */
  get hasRunOut(): boolean {
    return this.isLast && !this.hasWaitedLong;
  }

  /** Whether the attempt has long waited for a key. The node worked meanwhile, so a failure begins a new
   *  outage. */
  private get hasWaitedLong(): boolean {
    return this.blockedAtMs !== NEVER && this.clock.now() - this.blockedAtMs > LONG_WAIT_MS;
  }

  /** Whether a failure has held the work up, and it has made no progress for `graceMs`.
   *  @param failedAtMs when the client last met a failure */
  isOutage(failedAtMs: number, graceMs: number): boolean {
    return failedAtMs >= this.renewedAtMs && this.clock.now() - this.renewedAtMs >= graceMs;
  }

  /** @param isRefusing whether the cluster as a whole `isOutOfRetries` */
  beginAttempt(isRefusing: boolean): void {
    this.blockedAtMs = NEVER;
    this.isLast = isRefusing;
    if (this.stalledAtMs === NEVER) return;
    const nowMs = this.clock.now();
    this.isLast ||=
      nowMs - this.stalledAtMs > RETRY_BUDGET_MS || nowMs - this.declinedAtMs > HOPELESS_MS;
  }

  /** Called when the current attempt may wait for a key. */
  block(): void {
    this.blockedAtMs = this.clock.now();
  }

  /** Records an attempt that hasn't finished the work. @returns the pause after a failure */
  endAttempt(outcome: Exclude<Outcome, 'done' | 'prepared'>): number {
    const nowMs = this.clock.now();
    this.declinedAtMs = outcome === 'declined' ? Math.min(this.declinedAtMs, nowMs) : NEVER;
    if (outcome === 'progress' || this.hasWaitedLong) {
      this.renewedAtMs = nowMs;
      this.stalledAtMs = NEVER;
      this.failures = 0;
      return 0;
    }
    if (outcome === 'crowded' || outcome === 'queued') this.stalledAtMs = NEVER;
    // The cluster measures the time without a leader, for all clients together.
    else if (outcome !== 'leaderless') this.stalledAtMs = Math.min(this.stalledAtMs, nowMs);
    if (outcome === 'leaderless' || outcome === 'queued' || outcome === 'heldUp') return 0;
    return Math.min(RETRY_PAUSE_MS * ++this.failures, RETRY_PAUSE_MAX_MS);
  }
}
