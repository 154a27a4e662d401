import { INDEX_ZERO, type Index } from '../../base/log/ids.ts';
import type { Leader } from '../leader.ts';
import type { Progress } from '../progress.ts';
import { Lag } from './lag.ts';

// What nodes remember about messages that are still in transit (receiving.ts). The deadlines of requests
// don't grow with the election timeout, so these two limits don't either.

/** The longest time between two reports while bytes arrive. */
const REPORT_EVERY_MAX_MS = 50;
/** Deadlines begin to pause when a commit has taken this long. The shortest of them is 800 ms. */
const PAUSE_AFTER_MS = 300;

/** The receiver's side. */
export class ReceivingState {
  private reportedMs = Number.NEGATIVE_INFINITY;
  /** The furthest offset that any incomplete snapshot has reached on this node in this term. */
  private snapshotMark = 0;

  /** @returns whether a report is due, which then counts as sent */
  takeReport(nowMs: number, heartbeatMs: number): boolean {
    if (nowMs < this.reportedMs + Math.min(heartbeatMs / 2, REPORT_EVERY_MAX_MS)) return false;
    this.reportedMs = nowMs;
    return true;
  }

  /** Whether bytes keep arriving, so that the leader gets reports of them. */
  isReporting(nowMs: number): boolean {
    return nowMs < this.reportedMs + 4 * REPORT_EVERY_MAX_MS;
  }

  /** A snapshot has arrived up to this offset. @returns whether no earlier attempt got as far */
  advanceSnapshotMark(offset: number): boolean {
    if (offset <= this.snapshotMark) return false;
    this.snapshotMark = offset;
    return true;
  }

  resetSnapshotMark(): void {
    this.snapshotMark = 0;
  }
}

/** The leader's side: whether its commits are late only because their entries are still in transit. */
export class LateCommits {
  /** How long entries wait for their commit. */
  readonly lag = new Lag();
  /** The last time at which commits were late, but a majority was receiving what they wait for. */
  majorityMs = Number.NEGATIVE_INFINITY;
  /** The commitIndex at the last report. */
  private commitIndex: Index = INDEX_ZERO;

  /** A follower is receiving entries after `prevLogIndex`. */
  reported(leader: Leader, nowMs: number, progress: Progress, prevLogIndex: Index): void {
    const { commitIndex, log } = leader.state;
    // Bytes after the entry that commits next don't explain why it is late: it waits for a disk.
    const awaited = Math.max(commitIndex + 1, leader.termStart);
    const hasCommitted = commitIndex > this.commitIndex;
    this.commitIndex = commitIndex;
    progress.receives(nowMs, prevLogIndex < awaited);
    this.lag.sample(nowMs, commitIndex, log.lastIndex);
    if (this.lag.ms < PAUSE_AFTER_MS) return;
    const majorityMs = hasCommitted
      ? nowMs
      : leader.reached(nowMs, (one) => (one.countedIndex >= awaited ? nowMs : one.receivingMs));
    this.majorityMs = Math.max(this.majorityMs, majorityMs);
  }
}
