import type { Limits } from '../base/limits.ts';
import {
  INDEX_ZERO,
  type Incarnation,
  type Index,
  indexPlus,
  NO_INCARNATION,
  type NodeId,
} from '../base/log/ids.ts';
import { Queue } from '../base/queue.ts';
import type { AppendEntries, AppendEntriesResponse } from './messages.ts';
import type { Peer } from './peer.ts';
import type { AskedIndex } from './reads.ts';
import { Pace } from './replication/catch-up.ts';
import { Inflights } from './replication/inflights.ts';
import { Lag } from './replication/lag.ts';
import type { SnapshotSending } from './snapshots/snapshot-sending.ts';

/**
 * `probe`: the leader doesn't know where the two logs agree. It sends one AppendEntries at a time,
 * and repeats it with each heartbeat.
 * `replicate`: the logs agree up to matchIndex. Entries are pipelined, and nextIndex is ahead of
 * what has been acknowledged.
 * `snapshot`: the follower needs entries that the log no longer has. It receives a snapshot, chunk
 * by chunk (§7).
 */
export type ProgressState = 'probe' | 'replicate' | 'snapshot';

/**
 * Whether the follower's log was corrupt (`suspect`) or not (`sound`), as far as its current process has
 * said. Corruption is found only at a start, so a suspect can become sound, but not the other way round
 * (docs/internals/suspect-mode.md).
 */
export type Standing = 'unheard' | 'suspect' | 'sound';

/** What a leader knows about one follower (Figure 2: nextIndex[] and matchIndex[]). */
export class Progress {
  readonly peer: NodeId;
  /** What every role knows about it. */
  readonly member: Peer;
  /** The highest index up to which the follower's durable log is known to equal the leader's. It
   *  never decreases within a term and an incarnation (S16). */
  matchIndex: Index = INDEX_ZERO;
  /** The next entry to send. Invariant: matchIndex < nextIndex <= lastIndex + 1. */
  nextIndex: Index;
  state: ProgressState = 'probe';
  /** The commitIndex that the follower learns from the last AppendEntries that was sent to it. */
  toldIndex: Index = INDEX_ZERO;
  /** Whether the follower's log is intact, so that its acknowledgements count. */
  standing: Standing = 'unheard';
  /** The follower has said that its data isn't loaded, so it can't lead yet, and a learner isn't
   *  promoted. Its acknowledgements still count, because they are about its log. */
  isLoading = false;
  /** A suspect is repaired once it has everything up to here: the leader's last index when it
   *  learned that the follower is a suspect. */
  wholeIndex: Index = INDEX_ZERO;
  /** When the follower last answered or reported progress in this term. A leader that doesn't hear a
   *  majority steps down. */
  lastHeardMs = 0;
  /** When the follower last answered a whole message. Only this shows that the leader still led then. */
  lastAnswerMs = 0;
  /** When the follower last reported bytes that the next commit needs (replication/receiving.ts). */
  receivingMs = Number.NEGATIVE_INFINITY;
  /** How long committed entries take to reach the follower. */
  readonly lag = new Lag();
  /** Whether the last AppendEntries is still unanswered. Used only in the state `probe`. */
  probeInFlight = false;
  /** The AppendEntries that the follower has not answered yet. Empty except in the state `replicate`. */
  readonly inflights: Inflights;
  /** Whether the follower lacks more entries than are in flight. It then receives entries at a limited
   *  rate, unless the cluster needs it for a majority (replication/catch-up.ts). */
  isCatchingUp = false;
  readonly pace = new Pace();
  /** The last read from disk returned nothing. The next heartbeat tries again. */
  readFailed = false;
  /** The snapshot that is being sent. It is kept when the connection is lost, so that the transfer
   *  can continue. */
  sending: SnapshotSending | null = null;

  /** The last round of reads that the follower has confirmed (reads.ts). */
  confirmedRound = 0;
  /** The last round of reads that the follower answered before a majority had. */
  quickRound = 0;
  /** The follower's pending requests for a read index, oldest first. */
  readonly asked = new Queue<AskedIndex>();

  /** Figure 2: nextIndex is "initialized to leader last log index + 1", and matchIndex to 0. */
  constructor(member: Peer, lastIndex: Index, heardMs: number, limits: Limits) {
    this.peer = member.id;
    this.member = member;
    this.nextIndex = indexPlus(lastIndex, 1);
    this.inflights = new Inflights(limits.inflightMessagesMax);
    this.answered(heardMs);
  }

  /** Identifies the follower's process that the other fields are about. */
  get incarnation(): Incarnation {
    return this.member.incarnation;
  }

  /** Whether a message is from the follower's current process. A newer one becomes the current one. */
  isOfThisIncarnation(incarnation: Incarnation, lastIndex: Index): boolean {
    const known = this.incarnation;
    if (incarnation < known) return false;
    if (incarnation > known && known !== NO_INCARNATION) this.startAnew(lastIndex);
    this.member.runsAs(incarnation);
    return true;
  }

  /** The follower has restarted, so the leader can't rely on what it has said. */
  startAnew(lastIndex: Index): void {
    this.matchIndex = INDEX_ZERO;
    this.standing = 'unheard';
    this.isLoading = false;
    this.wholeIndex = INDEX_ZERO;
    this.sending = null;
    this.asked.clear();
    this.becomeProbe(indexPlus(lastIndex, 1));
  }

  answered(nowMs: number): void {
    this.lastHeardMs = nowMs;
    this.lastAnswerMs = nowMs;
  }

  /** The follower reports bytes of a long message. @param isAwaited whether the next commit needs them */
  receives(nowMs: number, isAwaited: boolean): void {
    this.lastHeardMs = nowMs;
    if (isAwaited) this.receivingMs = nowMs;
  }

  heartbeat(nowMs: number, commitIndex: Index): void {
    this.readFailed = false;
    this.lag.sample(nowMs, this.matchIndex, commitIndex);
  }

  readEnded(hasFailed: boolean): void {
    this.readFailed = hasFailed;
  }

  setSending(sending: SnapshotSending | null): void {
    this.sending = sending;
  }

  confirmed(round: number, isQuick: boolean): void {
    this.confirmedRound = round;
    if (isQuick) this.quickRound = round;
  }

  noteSuspect(wholeIndex: Index): void {
    this.standing = 'suspect';
    this.wholeIndex = wholeIndex;
  }

  /** No suspect sends this response. @returns whether the follower was one until now */
  noteNotSuspect({ isLoading }: AppendEntriesResponse): boolean {
    const wasSuspect = this.standing === 'suspect';
    this.standing = 'sound';
    this.isLoading = isLoading;
    return wasSuspect;
  }

  /** The follower's acknowledgements count towards a commit up to here. */
  get countedIndex(): Index {
    return this.standing === 'suspect' ? INDEX_ZERO : this.matchIndex;
  }

  becomeProbe(nextIndex: Index): void {
    this.state = 'probe';
    this.nextIndex = nextIndex;
    this.probeInFlight = false;
    this.inflights.clear();
    this.isCatchingUp = false;
    this.sending?.interrupted();
  }

  /** Switches to sending a snapshot, because the log no longer has the follower's next entry (§7).
   *  nextIndex stays where it is. */
  becomeSnapshot(): void {
    this.state = 'snapshot';
    this.startCatchingUp();
    this.probeInFlight = false;
    this.inflights.clear();
  }

  /** The follower's log agrees with the leader's up to matchIndex. */
  becomeReplicate(): void {
    this.state = 'replicate';
    // Assume that the follower is far behind, until the entries after matchIndex have been sent.
    this.startCatchingUp();
    this.sending = null;
  }

  startCatchingUp(): void {
    if (this.isCatchingUp) return;
    this.isCatchingUp = true;
    this.pace.begin();
  }

  caughtUp(): void {
    this.isCatchingUp = false;
  }

  /** An AppendEntries with entries up to `lastIndex` has been sent. */
  sent(lastIndex: Index, bytes: number): void {
    if (this.state === 'probe') {
      this.probeInFlight = true;
    } else {
      this.inflights.add(lastIndex, bytes);
      this.nextIndex = indexPlus(lastIndex, 1);
    }
  }

  told({ entries, leaderCommit, prevLogIndex }: AppendEntries): void {
    this.toldIndex = Math.min(leaderCommit, prevLogIndex + entries.length) as Index;
  }

  hasRoom(bytesMax: number): boolean {
    return !this.inflights.isFull && this.inflights.bytes < bytesMax;
  }

  /**
   * Records that the follower has everything up to `index` on disk.
   * @returns whether matchIndex has grown.
   */
  acknowledged(index: Index): boolean {
    this.inflights.freeTo(index);
    // The acknowledgement covers the entry that the leader was probing, so the logs agree at least up to
    // nextIndex - 1.
    if (this.state === 'probe' && index >= this.nextIndex - 1) {
      this.becomeReplicate();
      this.probeInFlight = false;
    }
    // Acknowledgements may be reordered or repeated. matchIndex never decreases (S16).
    const grew = index > this.matchIndex;
    if (grew) this.matchIndex = index;
    if (this.nextIndex <= this.matchIndex) this.nextIndex = indexPlus(this.matchIndex, 1);
    return grew;
  }

  /**
   * §5.3: the follower has no matching entry at `rejectedIndex`. The leader decrements nextIndex
   * and tries again, unless the refusal is out of date.
   * @param mayAgreeAt the largest index where the two logs may still agree.
   */
  refused(rejectedIndex: Index, mayAgreeAt: Index): void {
    if (rejectedIndex <= this.matchIndex || rejectedIndex >= this.nextIndex) return;
    if (this.state === 'snapshot') return;
    // Only one probe is in flight at a time, so a refusal of any other index answers an earlier probe.
    if (this.state === 'probe' && rejectedIndex !== this.nextIndex - 1) return;
    const next = Math.min(rejectedIndex, mayAgreeAt + 1);
    this.becomeProbe(Math.max(next, this.matchIndex + 1) as Index);
  }
}
