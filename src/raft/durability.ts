import { assert } from '../base/assert.ts';
import {
  INDEX_ZERO,
  type Index,
  indexPlus,
  NO_SEQUENCE,
  type Term,
  type WalSequence,
  walSequence,
} from '../base/log/ids.ts';
import { type HardState, inTermAtLeast, type Persist } from '../base/log/persist.ts';
import type { SnapshotInfo } from '../base/log/snapshot.ts';
import { Queue } from '../base/queue.ts';
import type { RaftLog } from './log.ts';

/** A request to the disk that is in progress. */
interface Pending {
  readonly sequence: WalSequence;
  /** The hard state (term and vote) that will be on disk when this request completes. */
  readonly hardState: HardState;
  /** The last log index that will be on disk when this request completes. A truncation or a reset lowers
   *  it. */
  lastIndex: Index;
  readonly sinceMs: number;
}

/**
 * How much of the persistent state (Figure 2) has been handed to the disk, and how much of it is
 * durable.
 *
 * Each request has a sequence number that is never used again. Indexes and terms can't identify a
 * request: an entry may be truncated, and then sent again by a later leader. The completion of the
 * first write must not count for the second one.
 */
export class Durability {
  /** The hard state that is known to be on disk. A crash now would leave this one or a newer one. */
  durable: HardState;
  /** Entries up to here are durable, exactly as the log in memory has them. */
  stableIndex: Index;
  /** The sequence number of the latest request. Once that request is durable, all earlier ones are. */
  lastSequence: WalSequence = NO_SEQUENCE;
  private readonly pending = new Queue<Pending>();
  /** When the disk last completed a request, or a part of one. */
  private answeredMs = 0;
  private handed: HardState;
  /** Entries up to here have been handed to the disk. Invariant: stableIndex <= handedIndex. */
  private handedIndex: Index;
  /** The index from which the next disk request must first truncate the log; 0 if no truncation is
   *  pending. */
  private truncateFrom: Index = INDEX_ZERO;
  /** The snapshot with which the next disk request must first replace the log; null if none is
   *  pending. */
  private resetTo: SnapshotInfo | null = null;
  /** The sequence number of the latest request that replaced the log with a snapshot. */
  private resetSequence: WalSequence = NO_SEQUENCE;

  constructor(recovered: HardState, lastIndex: Index) {
    this.durable = recovered;
    this.handed = recovered;
    this.stableIndex = lastIndex;
    this.handedIndex = lastIndex;
  }

  /** Whether this term is on disk, so that a message with it may be sent (S3). */
  isTermDurable(term: Term): boolean {
    return this.durable.currentTerm >= term;
  }

  /** Whether this term and this vote are durable. */
  isVoteDurable(vote: HardState): boolean {
    return this.durable.currentTerm === vote.currentTerm && this.durable.votedFor === vote.votedFor;
  }

  /** Whether a snapshot has replaced the log, and that isn't durable yet. */
  get isResetting(): boolean {
    return this.resetTo !== null || this.oldestSequence <= this.resetSequence;
  }

  private get oldestSequence(): number {
    return this.pending.peek()?.sequence ?? Number.POSITIVE_INFINITY;
  }

  /** How long the disk has completed nothing although it has work to do; 0 if it has none. A disk
   *  that completes syncs is slow, not broken, however many of them a request needs. */
  silentMs(nowMs: number): number {
    const oldest = this.pending.peek();
    return oldest === undefined ? 0 : nowMs - Math.max(oldest.sinceMs, this.answeredMs);
  }

  /** Takes this much time off the disk's silence. */
  excuse(nowMs: number, excusedMs: number): void {
    this.answeredMs = nowMs - Math.max(0, this.silentMs(nowMs) - excusedMs);
  }

  progressed(nowMs: number): void {
    this.answeredMs = nowMs;
  }

  /** The log was truncated. Entries from `from` on are no longer stable, even if the disk is still
   *  writing them. */
  truncated(from: Index): void {
    const kept = indexPlus(from, -1);
    this.forget(kept);
    // Entries that were never handed to the disk need no truncation there.
    if (this.handedIndex <= kept) return;
    this.handedIndex = kept;
    if (this.truncateFrom === INDEX_ZERO || from < this.truncateFrom) this.truncateFrom = from;
  }

  /**
   * A snapshot has replaced the log in memory (§7). Until that is durable, a crash leaves the old log on
   * disk. Only its committed entries are sure to agree with the snapshot, so only they stay stable.
   */
  wasReset(snapshot: SnapshotInfo, committed: Index): void {
    this.forget(committed);
    this.handedIndex = snapshot.index;
    this.truncateFrom = INDEX_ZERO;
    this.resetTo = snapshot;
  }

  /** Entries after `kept` are no longer stable, even if the disk is still writing them. */
  private forget(kept: Index): void {
    if (this.stableIndex > kept) this.stableIndex = kept;
    for (let i = 0; i < this.pending.length; i++) {
      const pending = this.pending.at(i);
      if (pending.lastIndex > kept) pending.lastIndex = kept;
    }
  }

  /** Whether there are changes to the hard state or the log that have not been handed to the disk yet. */
  isDue(hardState: HardState, log: RaftLog): boolean {
    return (
      this.handedIndex < log.lastIndex ||
      this.truncateFrom !== INDEX_ZERO ||
      this.resetTo !== null ||
      this.differs(hardState)
    );
  }

  /** The next request to the disk; null if everything has been handed out. */
  take(nowMs: number, hardState: HardState, log: RaftLog, commitIndex: Index): Persist | null {
    if (!this.isDue(hardState, log)) return null;
    const changed = this.differs(hardState);
    const from = indexPlus(this.handedIndex, 1);
    const to = log.lastIndex;
    const { truncateFrom, resetTo: reset } = this;

    this.truncateFrom = INDEX_ZERO;
    this.resetTo = null;
    this.handedIndex = to;
    if (changed) this.handed = hardState;
    this.lastSequence = walSequence(this.lastSequence + 1);
    if (reset !== null) this.resetSequence = this.lastSequence;
    this.pending.push({
      sequence: this.lastSequence,
      hardState: this.handed,
      lastIndex: to,
      sinceMs: nowMs,
    });
    return {
      sequence: this.lastSequence,
      hardState: changed ? hardState : null,
      reset,
      truncateFrom,
      entries: log.slice(from, to, Number.POSITIVE_INFINITY),
      commitIndex,
    };
  }

  private differs({ currentTerm, votedFor, suspect }: HardState): boolean {
    const { handed } = this;
    return (
      currentTerm !== handed.currentTerm ||
      votedFor !== handed.votedFor ||
      suspect !== handed.suspect
    );
  }

  /** This term is on disk, perhaps ahead of pending requests. */
  termSaved(term: Term): void {
    this.durable = inTermAtLeast(this.durable, term);
  }

  /** All requests up to this sequence number are durable. */
  complete(nowMs: number, sequence: WalSequence): void {
    assert(
      sequence <= this.lastSequence,
      () => `sequence ${sequence} completed, but only ${this.lastSequence} were handed out`,
    );
    this.answeredMs = nowMs;
    while (this.pending.length > 0 && this.pending.peek()!.sequence <= sequence) {
      const done = this.pending.shift()!;
      this.durable = inTermAtLeast(done.hardState, this.durable.currentTerm);
      if (done.lastIndex > this.stableIndex) this.stableIndex = done.lastIndex;
    }
  }
}
