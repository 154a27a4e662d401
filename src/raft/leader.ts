import { assert } from '../base/assert.ts';
import { EMPTY_BYTES } from '../base/bytes/bytes.ts';
import { EntryType, sealEntry, unsealedRecord } from '../base/log/entry.ts';
import { INDEX_ZERO, type Index, indexPlus, NOBODY, type NodeId } from '../base/log/ids.ts';
import { Deadline } from './deadline.ts';
import type { Message } from './messages.ts';
import { Progress } from './progress.ts';
import type { Quorum } from './quorum.ts';
import { Announcements } from './replication/announcements.ts';
import { CatchUp } from './replication/catch-up.ts';
import { LateCommits } from './replication/receiving-state.ts';
import type { RaftState } from './state.ts';

/** A leadership transfer that is in progress (dissertation §3.10). */
export interface Transfer {
  readonly to: NodeId;
  /** If the transfer isn't finished by this time, it fails (see `expireTransfer`). */
  readonly deadlineMs: number;
  /** Whether the leader has sent TimeoutNow to the target. */
  readonly asked: boolean;
  /** How long the leader has waited for the target to catch up, in whole heartbeats. */
  waitedMs: number;
}

/** "Volatile state on leaders" (Figure 2). It is made when a node wins, and gone when it steps down. */
export class Leader {
  readonly kind = 'leader';
  readonly state: RaftState;
  /** One for each of `state.peers`, in the same order. */
  followers: readonly Progress[] = [];
  /** The voters among them. The host asks `reached` after a step-down, when the node's may be others. */
  private quorum!: Quorum;
  /** The index of the first entry of this term. */
  readonly termStart: Index;
  readonly heartbeatTimer = new Deadline();
  /** Whether this turn must send heartbeats. */
  heartbeatDue = false;
  /** Size of the entries that this leader has appended and not yet committed. */
  uncommittedBytes = 0;
  /** How long the votes of the others took to arrive. */
  readonly votesTookMs: number;
  /** Until this time, the leader doesn't step down for lack of answers. */
  readonly firstAnswersDueMs: number;
  transfer: Transfer | null = null;
  readonly announcements = new Announcements();
  readonly catchUp = new CatchUp();
  readonly lateCommits = new LateCommits();
  /** The follower for which a chunk of a snapshot was read last. The others come first next time. */
  lastSnapshotReader: NodeId = NOBODY;

  constructor(state: RaftState, nowMs: number) {
    const { electionTimeoutMaxMs, electionTimeoutMinMs, heartbeatMs } = state.timing;
    this.state = state;
    this.termStart = indexPlus(state.log.lastIndex, 1);
    this.heartbeatTimer.set(nowMs + heartbeatMs);
    this.votesTookMs = nowMs - state.electionTimer.voteSavedMs;
    // Distant members answer heartbeats as slowly as they voted. The wait is limited, because the votes
    // may have been slow because of disks, which don't delay those answers.
    const limitMs = electionTimeoutMinMs + electionTimeoutMaxMs;
    this.firstAnswersDueMs = nowMs + Math.min(2 * this.votesTookMs, limitMs);
    this.followMembers(nowMs);
  }

  /** §8: a leader starts its term with a no-op entry, and commits all earlier entries with it. The
   *  cluster's first leader appends the first configuration before that. */
  startTerm(): void {
    const { firstConfiguration, log } = this.state;
    if (log.lastIndex === INDEX_ZERO && firstConfiguration !== null) {
      this.appendEntry(EntryType.Configuration, unsealedRecord(firstConfiguration));
    }
    this.appendEntry(EntryType.Noop, unsealedRecord(EMPTY_BYTES));
  }

  /** §5.3: a leader only appends to its log. It never overwrites or deletes entries (S4). */
  appendEntry(type: EntryType, record: Uint8Array): Index {
    const { state } = this;
    const index = indexPlus(state.log.lastIndex, 1);
    const entry = sealEntry(record, type, state.currentTerm, index);
    state.log.append(entry);
    this.uncommittedBytes += record.length;
    this.catchUp.appended(entry);
    state.appended(index);
    return index;
  }

  /** Whether another command fits in memory. Entries that the followers have committed also stay there
   *  until this node's own disk has them, so a leader whose disk hangs stops accepting commands (L8). */
  hasRoomFor(record: Uint8Array): boolean {
    const { limits, log } = this.state;
    const { logWindowBytesMax, uncommittedBytesMax } = limits;
    return (
      this.uncommittedBytes + record.length <= uncommittedBytesMax &&
      log.bytesInMemory + record.length <= logWindowBytesMax + uncommittedBytesMax
    );
  }

  /** Commits up to `commitIndex`, which makes room for more proposals (L8). */
  commitTo(commitIndex: Index): void {
    const { state } = this;
    // A leader keeps the entries of its own term in memory until they are committed.
    let index = Math.max(state.commitIndex + 1, this.termStart) as Index;
    for (; index <= commitIndex; index = indexPlus(index, 1)) {
      this.uncommittedBytes -= state.log.entryAt(index).record.length;
    }
    assert(this.uncommittedBytes >= 0, () => `uncommitted: ${this.uncommittedBytes} bytes`);
    state.commitTo(commitIndex);
  }

  /** §8: a leader knows what its predecessors have committed only once it has committed an entry. */
  get hasCommittedInTerm(): boolean {
    const { commitIndex, currentTerm, log } = this.state;
    return log.termAt(commitIndex) === currentTerm;
  }

  /** Null if `peer` is not a member. */
  progressOf(peer: NodeId): Progress | null {
    for (const progress of this.followers) if (progress.peer === peer) return progress;
    return null;
  }

  /** The progress of a message's sender; null if that is not a member, or one of its earlier
   *  processes. */
  senderOf({ from, incarnation }: Extract<Message, { incarnation: number }>): Progress | null {
    const progress = this.progressOf(from);
    return progress?.isOfThisIncarnation(incarnation, this.state.log.lastIndex) ? progress : null;
  }

  /** The largest value that a quorum has reached. @param own the value of this node */
  reached(own: number, read: (progress: Progress) => number): number {
    return this.quorum.reached(own, (peer) => read(this.progressOf(peer)!));
  }

  /** Must be called when the members change. A new one counts as heard at `heardMs`, so it has a full
   *  election timeout to answer. */
  followMembers(heardMs = this.heartbeatTimer.dueMs): void {
    const { limits, log, peers, quorum } = this.state;
    this.quorum = quorum;
    this.followers = peers.map(
      (peer) => this.progressOf(peer.id) ?? new Progress(peer, log.lastIndex, heardMs, limits),
    );
    if (this.transfer !== null && this.progressOf(this.transfer.to) === null) this.transfer = null;
  }

  /** Makes this turn send heartbeats, and restarts their timer. */
  sendHeartbeats(nowMs: number): void {
    const { commitIndex, log, timing } = this.state;
    this.lateCommits.lag.sample(nowMs, commitIndex, log.lastIndex);
    for (const progress of this.followers) progress.heartbeat(nowMs, commitIndex);
    this.heartbeatDue = true;
    this.heartbeatTimer.set(nowMs + timing.heartbeatMs);
  }

  heartbeatsSent(): void {
    this.heartbeatDue = false;
  }

  setTransfer(transfer: Transfer | null): void {
    this.transfer = transfer;
  }

  /**
   * L9: ends a transfer that has failed, so that the leader accepts proposals again. Called with each
   * heartbeat. A distant target needs one round trip to catch up, and another to ask for votes. An entry
   * that is appended during the second would cost it the election, so the first doesn't count against it.
   */
  expireTransfer(nowMs: number): void {
    const { transfer } = this;
    if (transfer === null) return;
    const { electionTimeoutMaxMs, electionTimeoutMinMs, heartbeatMs } = this.state.timing;
    if (!transfer.asked) transfer.waitedMs += heartbeatMs;
    const extraMs = Math.min(transfer.waitedMs, electionTimeoutMaxMs - electionTimeoutMinMs);
    if (nowMs >= transfer.deadlineMs + (transfer.asked ? extraMs : 0)) this.transfer = null;
  }

  snapshotReadFor(follower: NodeId): void {
    this.lastSnapshotReader = follower;
  }
}
