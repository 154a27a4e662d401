import { type Entry, EntryType } from '../base/log/entry.ts';
import type { FeatureLevel } from '../base/log/feature-level.ts';
import {
  INDEX_ZERO,
  type Incarnation,
  type Index,
  NO_SEQUENCE,
  type NodeId,
  type Term,
  type WalSequence,
} from '../base/log/ids.ts';
import type { LogPoint, SnapshotInfo } from '../base/log/snapshot.ts';
import { advanceCommit } from './commit.ts';
import type { Configuration } from './configuration.ts';
import { peerConnected, peerProcessGone } from './connections.ts';
import type { Effects, FreeMessage, ReadEntries, ReadSnapshot, ReceivedChunk } from './effects.ts';
import { countOwnVote } from './election/election.ts';
import { LeaderSearch } from './election/leader-search.ts';
import { startTransfer, yieldLeadership } from './election/leadership-transfer.ts';
import { type LevelBlocker, levelBlockers } from './feature-level.ts';
import { checkState } from './invariants.ts';
import { type ChangeRefusal, changeMembers, changeRefusal } from './membership-change.ts';
import type { Message, PartialMessage } from './messages.ts';
import { mayRunReadRounds, runReadRounds } from './reads.ts';
import { stillFollowing } from './replication/append-entries.ts';
import { handleBusyLeader, handlePartialMessage } from './replication/receiving.ts';
import { entriesRead, heartbeats, mayReplicate, replicate } from './replication/replicate.ts';
import { becomeFollower } from './roles.ts';
import {
  chunkTaken,
  compacted,
  snapshotReceived,
  snapshotTaken,
} from './snapshots/install-snapshot.ts';
import { snapshotPins, snapshotRead } from './snapshots/send-snapshot.ts';
import { type RaftOptions, RaftState } from './state.ts';
import type { RaftStatus } from './status.ts';
import { step } from './step.ts';
import { tick } from './tick.ts';

export type { RaftOptions } from './state.ts';

const NO_MESSAGES: readonly FreeMessage[] = [];

/**
 * One node's consensus module (Figure 1). Messages, ticks, proposals and completed disk writes are
 * its inputs. After each turn of inputs, the host (the replica that drives it) calls `takeEffects`
 * and carries them out. The module is synchronous, has no clock or randomness of its own, and
 * throws only AssertionErrors. All times are milliseconds of one monotonic clock.
 */
export class Raft {
  /** For the simulator's invariant checkers and tests only. The host reads `status`. */
  readonly state: RaftState;
  /** A read-only view of the state: role, term, log, members and the progress of followers. */
  readonly status: RaftStatus;
  /** Whether clients should wait for a leader. */
  readonly search: LeaderSearch;
  /** The commitIndex that was last reported to the host in an `Effects`. */
  private toldCommitIndex: Index = INDEX_ZERO;
  /** Something has happened since the last `takeEffects`. Set by `changing`. */
  private hasInput = true;

  constructor(options: RaftOptions) {
    this.state = new RaftState(options);
    this.status = this.state;
    this.search = new LeaderSearch(this.state, options.nowMs);
  }

  /** Gives an input access to the state in order to change it. The access is recorded, so that the next
   *  `takeEffects` looks for new effects. */
  private get changing(): RaftState {
    this.hasInput = true;
    return this.state;
  }

  /** When to call `tick` next. Calling it earlier does no harm. */
  get nextTickMs(): number {
    const { asLeader: leader, electionTimer, reads } = this.state;
    if (leader === null) return Math.min(electionTimer.dueMs, reads.dueMs);
    const { announcements, catchUp, heartbeatTimer } = leader;
    return Math.min(heartbeatTimer.dueMs, announcements.dueMs(leader), catchUp.dueMs, reads.dueMs);
  }

  /** The host was blocked for this long. It couldn't continue a write, so the disk isn't to blame. */
  hostWasBlocked(nowMs: number, blockedMs: number): void {
    this.changing.durability.excuse(nowMs, blockedMs);
  }

  /** Time has passed. */
  tick(nowMs: number): void {
    const before = this.state.roleState;
    tick(this.changing, nowMs);
    this.search.ticked(nowMs, before);
  }

  /** The messages that show that this node is alive while its host is too busy to read any. A busy node
   *  can't tell whether the others are silent, so the next `tick` stays due as before. */
  heartbeatsWhileBusy(): readonly Message[] {
    const leader = this.state.asLeader;
    return leader === null ? stillFollowing(this.state) : heartbeats(leader);
  }

  /** A peer's message has arrived. It may be late, repeated or out of order. */
  step(nowMs: number, message: Message): void {
    this.search.hear(message);
    step(this.changing, nowMs, message);
    this.search.update(nowMs);
  }

  /** More bytes of a peer's long message have arrived. `step` follows once it is complete. */
  receiving(nowMs: number, partial: PartialMessage): void {
    handlePartialMessage(this.changing, nowMs, partial);
    this.search.update(nowMs);
  }

  /** A peer has said, apart from its messages, that it leads and is busy. */
  leaderIsBusy(nowMs: number, peer: NodeId): void {
    handleBusyLeader(this.changing, nowMs, peer);
  }

  /**
   * Appends an entry if this node leads. The entry is not committed yet.
   * @param record an unsealed record (base/log/entry.ts), which belongs to the core from now on.
   * @returns the index of the entry, which has the current term, or why nothing was appended.
   */
  propose(
    type: EntryType,
    record: Uint8Array,
  ): Index | 'not-leader' | 'too-long' | 'overloaded' | 'transferring' {
    const { appliedIndex, asLeader: leader, durability, limits, log } = this.state;
    if (leader === null) return 'not-leader';
    // Storage and peers would reject an entry above the size limit. This is the one place that checks it
    // for all proposals.
    if (record.length > limits.entryBytesMax) return 'too-long';
    if (leader.transfer !== null) return 'transferring';
    // An entry stays in memory until it is committed, synced and applied, so commands are refused when
    // too many are pending. If no entry is pending, one of any size is accepted. A configuration is never
    // refused.
    const isWaiting = appliedIndex < log.lastIndex || durability.stableIndex < log.lastIndex;
    if (type === EntryType.Command && isWaiting && !leader.hasRoomFor(record)) return 'overloaded';
    this.hasInput = true;
    return leader.appendEntry(type, record);
  }

  /**
   * Begins a linearizable read that needs no log entry (reads.ts).
   * @returns its round: once `status.reads.confirmed` has reached it, the read can be answered
   *   when `status.reads.index` is applied. Null: this node can't answer it without an entry.
   */
  beginRead(): number | null {
    if (this.state.isSuspect) return null;
    return this.changing.reads.want();
  }

  /**
   * Appends the first configuration of a change (configuration-change.ts). The core appends the later
   * ones by itself.
   * @returns the index of the entry, or why the members can't change now.
   */
  changeMembers(next: Configuration): Index | ChangeRefusal {
    const leader = this.changing.asLeader;
    return leader === null ? 'not-leader' : changeMembers(leader, next);
  }

  /** All write requests up to this sequence number are durable. */
  persisted(nowMs: number, sequence: WalSequence): void {
    const state = this.changing;
    const wasSuspect = state.isSuspect;
    state.durability.complete(nowMs, sequence);
    if (wasSuspect && !state.isSuspect) {
      state.trace?.({ kind: 'reinstated', node: state.id, term: state.currentTerm });
    }
    state.electionTimer.persisted(nowMs);
    countOwnVote(state, nowMs);
    if (state.asLeader !== null) advanceCommit(state.asLeader);
    state.trimWindow();
    this.search.update(nowMs);
  }

  /** The host has saved this term ahead of requests that wait for space, and has dropped the messages
   *  that it held for them. */
  termSaved(term: Term): void {
    this.changing.durability.termSaved(term);
  }

  /** Called when the disk has completed a sync, which shows that it isn't stalled. One write request may
   *  need several syncs. */
  diskProgressed(nowMs: number): void {
    this.state.durability.progressed(nowMs);
  }

  /**
   * The answer to a `ReadEntries`, which the host always gives.
   * @param request the same object that the effect contained.
   * @param entries contiguous from `request.from`. There may be fewer than requested, and none if
   * reading failed.
   */
  entriesRead(request: ReadEntries, entries: readonly Entry[]): void {
    entriesRead(this.changing, request, entries);
  }

  /**
   * The host has written a snapshot of the state that it has applied. The snapshot is durable, and so is
   * the log up to its index. It is ignored if a later one was installed while it was being written.
   */
  snapshotTaken(snapshot: SnapshotInfo): void {
    snapshotTaken(this.changing, snapshot);
  }

  /** The host has removed the log up to `base`, durably. It must keep everything after the newest
   *  snapshot, and after those in `snapshotPins`. */
  compacted(base: LogPoint): void {
    compacted(this.changing, base);
  }

  /**
   * The snapshots that are being sent to reachable followers. The host must keep these files and
   * the log after them. Otherwise a follower that needs longer than the time between two snapshots
   * would never catch up.
   */
  snapshotPins(nowMs: number): readonly SnapshotInfo[] {
    const { asLeader: leader, timing } = this.state;
    return leader === null ? [] : snapshotPins(leader, nowMs - timing.electionTimeoutMaxMs);
  }

  /**
   * The answer to a `ReadSnapshot`, which the host always gives.
   * @param request the same object that the effect contained.
   * @param bytes verified, from `request.offset` on. They belong to the core from now on. Null if
   * the snapshot is gone or corrupt.
   */
  snapshotRead(request: ReadSnapshot, bytes: Uint8Array | null): void {
    snapshotRead(this.changing, request, bytes);
  }

  /**
   * The answer to a `ReceivedChunk` that doesn't complete its snapshot.
   * @param offset the host has every byte of that snapshot before this one; 0 if what it had was
   * corrupt.
   */
  chunkTaken(chunk: ReceivedChunk, offset: number): void {
    chunkTaken(this.changing, chunk, offset);
  }

  /**
   * A snapshot that was sent to this node is complete, verified and durable.
   * @param configuration the one in the snapshot.
   * @returns 'installed' if it replaces the log, as the next effects say; 'dropped' if this node's
   * log already has all of it, so the file can be removed.
   */
  snapshotReceived(
    nowMs: number,
    snapshot: SnapshotInfo,
    configuration: Uint8Array,
  ): 'installed' | 'dropped' {
    return snapshotReceived(this.changing, nowMs, snapshot, configuration);
  }

  /** Called when the connection to a peer has opened, and the peer has reported its incarnation (how
   *  often it has been started). */
  peerConnected(nowMs: number, peer: NodeId, incarnation: Incarnation): void {
    peerConnected(this.changing, nowMs, peer, incarnation);
    this.search.update(nowMs);
  }

  /** The feature level that the peer's build has announced on the connection that is open now; 0 if
   *  the connection is lost. */
  peerSupports(peer: NodeId, featureLevel: FeatureLevel): void {
    this.state.peer(peer)?.supports(featureLevel);
  }

  /** Why the members can't change now; null: they can. */
  get changeRefusal(): ChangeRefusal | null {
    const leader = this.state.asLeader;
    return leader === null ? 'not-leader' : changeRefusal(leader);
  }

  /** The members that keep the cluster from having this feature level. */
  levelBlockers(level: FeatureLevel): readonly LevelBlocker[] {
    return levelBlockers(this.state, level);
  }

  /**
   * The connection to the peer was lost, and its host refuses a new one. So its process has ended,
   * which is better evidence than silence. If the peer was the leader, this node doesn't wait for
   * the election timeout.
   */
  peerProcessGone(nowMs: number, peer: NodeId, incarnation: Incarnation): void {
    peerProcessGone(this.changing, nowMs, peer, incarnation);
    this.search.update(nowMs);
  }

  /**
   * Hands leadership over (dissertation §3.10). Proposals are refused until another node leads, or
   * for at most one election timeout.
   * @param to null for the most up-to-date follower that responds.
   * @param isUnfit whether the host knows a reason why a follower can't lead.
   * @returns whether a transfer has begun.
   */
  transferLeadership(
    nowMs: number,
    to: NodeId | null,
    isUnfit: (follower: NodeId) => boolean = () => false,
  ): boolean {
    const leader = this.changing.asLeader;
    return leader !== null && startTransfer(leader, nowMs, to, isUnfit);
  }

  /** Makes this node a follower without a leader, before its host stops giving it any input. */
  resign(nowMs: number): void {
    const state = this.changing;
    becomeFollower(state, nowMs, state.currentTerm, 'its files are missing').forgetLeader();
  }

  /** Makes this leader step down, and lets the others campaign first. */
  yieldLeadership(nowMs: number): void {
    yieldLeadership(this.changing, nowMs);
    this.search.update(nowMs);
  }

  /** The host's state machine has applied all entries up to `index`, so they may be evicted from
   *  memory. */
  applied(index: Index): void {
    if (index > this.state.appliedIndex) this.changing.appliedTo(index);
  }

  /** The host's state machine has restored the snapshot that replaced the log, and found this
   *  feature level in it. */
  snapshotRestored(index: Index, clusterLevel: FeatureLevel): void {
    this.state.log.restoreClusterLevel(index, clusterLevel);
    this.applied(index);
  }

  /** Whether `takeEffects` may have something to return. If not, this getter checks the invariants
   *  itself, so the host can skip the turn. */
  get wantsTurn(): boolean {
    if (!this.hasInput) return false;
    const isIdle = this.state.outbox.isEmpty && this.isSettled;
    if (isIdle) checkState(this.state);
    return !isIdle;
  }

  /** Whether there is nothing to write, to apply or to replicate. */
  private get isSettled(): boolean {
    const { state } = this;
    const { asLeader: leader, commitIndex, durability, hardState, log } = state;
    return (
      commitIndex === this.toldCommitIndex &&
      !durability.isDue(hardState, log) &&
      !mayRunReadRounds(state) &&
      (leader === null || !mayReplicate(leader))
    );
  }

  /** Returns the pending messages if sending them is all that the host has to do, so that it can answer a
   *  heartbeat without a full turn. Otherwise returns none, and leaves them to `takeEffects`. */
  takeAnswers(): readonly FreeMessage[] {
    const { outbox } = this.state;
    const { messages } = outbox;
    if (messages.length === 0 || !outbox.hasOnlyMessages || !this.isSettled) return NO_MESSAGES;
    checkState(this.state);
    this.hasInput = false;
    outbox.clear();
    return messages;
  }

  /** What the host must do now; null if nothing. The effects of all inputs of a turn are combined:
   *  one write to the disk, and as few AppendEntries as possible. */
  takeEffects(nowMs: number): Effects | null {
    if (!this.hasInput) return null;
    this.hasInput = false;
    const { state } = this;
    checkState(state);
    runReadRounds(state, nowMs);
    if (state.asLeader !== null) replicate(state.asLeader, nowMs);
    const persist = state.durability.take(nowMs, state.hardState, state.log, state.commitIndex);
    const { outbox, commitIndex } = state;
    if (persist === null && outbox.isEmpty && commitIndex === this.toldCommitIndex) return null;

    this.toldCommitIndex = commitIndex;
    const { messages, promises, reads, snapshotReads, chunks, install } = outbox;
    outbox.clear();
    // The promises wait for the latest disk request, which includes everything that they depend on.
    const promisesAfter = promises.length === 0 ? NO_SEQUENCE : state.durability.lastSequence;
    return {
      messages,
      persist,
      promises,
      promisesAfter,
      commitIndex,
      reads,
      snapshotReads,
      chunks,
      install,
    };
  }
}
