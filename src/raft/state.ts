import { assert } from '../base/assert.ts';
import type { Limits } from '../base/limits.ts';
import type { FeatureLevel, LevelRise } from '../base/log/feature-level.ts';
import {
  INDEX_ZERO,
  type Incarnation,
  type Index,
  NOBODY,
  type NodeId,
  type Term,
} from '../base/log/ids.ts';
import type { HardState } from '../base/log/persist.ts';
import type { ConfigurationPoint, LogPoint, SnapshotInfo } from '../base/log/snapshot.ts';
import type { TermRun } from '../base/log/term-runs.ts';
import type { Prng } from '../base/prng.ts';
import { type Configuration, VOTERS_MAX } from './configuration.ts';
import { Durability } from './durability.ts';
import type { FreeMessage, PromiseMessage, ReadSnapshot } from './effects.ts';
import { ElectionTimer } from './election/election-timer.ts';
import type { Leader } from './leader.ts';
import { Loading } from './loading.ts';
import { RaftLog } from './log.ts';
import { ConfigurationHistory, isVoter, type Membership } from './membership.ts';
import { Outbox, PendingRead } from './outbox.ts';
import { Peer } from './peer.ts';
import type { Progress } from './progress.ts';
import { Quorum } from './quorum.ts';
import { ReadRounds } from './reads.ts';
import { ReceivingState } from './replication/receiving-state.ts';
import { Follower, legalEdges, type RoleState } from './roles.ts';
import { checkTiming, type RaftTiming } from './timing.ts';
import type { Role, Trace } from './trace.ts';

export interface RaftOptions {
  readonly id: NodeId;
  /** The voters while the log has no configuration: 1 to 7. */
  readonly voters: readonly NodeId[];
  readonly hardState: HardState;
  /** How often the data directory has been opened: it identifies this process. */
  readonly incarnation: Incarnation;
  /** The recovered log, which starts after `base`. All of it is durable, and none of it in memory. */
  readonly log: {
    readonly base: LogPoint;
    readonly lastIndex: Index;
    readonly termRuns: readonly TermRun[];
    /** The entries at which the cluster's feature level rose, in the snapshot or in the log. */
    readonly levelRises: readonly LevelRise[];
    /** The configuration of the snapshot, and those in the log. */
    readonly configurations: readonly ConfigurationPoint[];
  };
  /** The highest level that this node's build supports: at least the level in its log. */
  readonly featureLevel: FeatureLevel;
  /** The lowest level that the host accepts from a peer. */
  readonly oldestLevel: FeatureLevel;
  /** The levels that a leader appends to raise the cluster's level to `level`, which is the last. */
  readonly levelSteps: (level: FeatureLevel, log: RaftLog, termStart: Index) => FeatureLevel[];
  /** The newest good snapshot, which the host has restored; null if there is none. */
  readonly snapshot: SnapshotInfo | null;
  /** How far the log was known to be committed; 0 if unknown. */
  readonly commitIndex: Index;
  /** The encoded configuration that the cluster's first leader appends as entry 1. */
  readonly firstConfiguration: Uint8Array | null;
  readonly timing: RaftTiming;
  /** How long a node that is the only voter waits before it leads. */
  readonly onlyVoterDelayMs: number;
  readonly limits: Limits;
  /** Randomizes the election timeout. */
  readonly random: Prng;
  readonly trace: Trace | null;
  readonly nowMs: number;
}

/**
 * Everything one node knows. What only one role needs is in `roleState`, and the rest outlives a change
 * of role. The rules are in the other files of this folder, one file for each part of the paper.
 */
export class RaftState {
  readonly id: NodeId;
  readonly incarnation: Incarnation;
  readonly timing: RaftTiming;
  readonly limits: Limits;
  readonly random: Prng;
  readonly trace: Trace | null;
  readonly firstConfiguration: Uint8Array | null;
  /** The highest feature level that this node's build supports. The cluster's level is in the log. */
  readonly featureLevel: FeatureLevel;
  readonly oldestLevel: FeatureLevel;
  readonly levelSteps: RaftOptions['levelSteps'];

  // Persistent state on all servers (Figure 2), and how much of it has become durable.
  hardState: HardState;
  readonly log: RaftLog;
  /** The members by the latest configuration in `log`. `followConfiguration` keeps it up to date. */
  membership: Membership;
  /** The voters whose majority decides elections and commits. */
  quorum!: Quorum;
  /** The other members, sorted by id. */
  peers: readonly Peer[] = [];
  readonly durability: Durability;

  // Volatile state on all servers (Figure 2).
  private currentRole: RoleState = new Follower();
  /** The kind of `roleState`. Each command asks for it often, and V8 would tie that code to the classes
   *  of past roles, and discard it when they are collected. */
  private roleKind: Role = 'follower';
  commitIndex: Index;
  /** The host's state machine has applied everything up to here. Invariant: <= commitIndex. */
  appliedIndex: Index;
  readonly loading: Loading;
  /** The newest snapshot of this node. Invariant: log.base.index <= its index <= commitIndex. Null
   *  only while the log starts at 1. */
  snapshot: SnapshotInfo | null;
  readonly outbox = new Outbox();

  // State that outlives a role, and why.
  /** The node that has led `currentTerm`. A term has one leader (§5.2, S1), even after it has stepped
   *  down, or this node has stopped following it. */
  leaderOfTerm: NodeId = NOBODY;
  /** An election, and so what is measured of it, takes a node through several roles. */
  readonly electionTimer: ElectionTimer;
  /** Clients' reads keep waiting, and a process must never use a round's number twice. */
  readonly reads = new ReadRounds();
  /** On a slow link, a follower may time out in the middle of a snapshot, and then follow again. */
  readonly receiving = new ReceivingState();
  /** The chunk of a snapshot that the host is reading. It answers even after a step-down. */
  readonly snapshotRead = new PendingRead<ReadSnapshot>();

  constructor(options: RaftOptions) {
    const { id, voters, log, snapshot } = options;
    // S8: a snapshot contains only committed entries.
    const snapshotIndex = snapshot?.index ?? INDEX_ZERO;
    const commitIndex = Math.max(options.commitIndex, snapshotIndex) as Index;
    checkTiming(options.timing);
    assert(
      voters.length >= 1 && voters.length <= VOTERS_MAX && new Set(voters).size === voters.length,
      () => `voters: 1 to ${VOTERS_MAX} distinct ones, not (${voters.join(',')})`,
    );
    assert(commitIndex <= log.lastIndex, () => `S10: commit ${commitIndex} > ${log.lastIndex}`);
    assert(
      log.base.index <= snapshotIndex,
      () => `S10: the log starts after ${log.base.index}, the snapshot ends at ${snapshotIndex}`,
    );
    this.id = id;
    this.incarnation = options.incarnation;
    this.timing = options.timing;
    this.limits = options.limits;
    this.random = options.random;
    this.trace = options.trace;
    this.firstConfiguration = options.firstConfiguration;
    this.hardState = options.hardState;
    this.featureLevel = options.featureLevel;
    this.oldestLevel = options.oldestLevel;
    this.levelSteps = options.levelSteps;
    const first = { voters, outgoing: [], learners: [] };
    const configurations = new ConfigurationHistory(first, log.configurations);
    this.log = new RaftLog(log.base, log.lastIndex, log.termRuns, log.levelRises, configurations);
    this.membership = configurations.membership;
    this.durability = new Durability(options.hardState, log.lastIndex);
    this.commitIndex = commitIndex;
    this.appliedIndex = snapshotIndex;
    this.loading = new Loading(this.appliedIndex, commitIndex, options.nowMs);
    this.snapshot = snapshot;
    this.takeMembership();
    this.electionTimer = new ElectionTimer(this, options.nowMs, options.onlyVoterDelayMs);
  }

  // Changes. The rules decide on them, and only these methods assign the fields.

  /** §5.1, §5.2: a later term starts without a vote and without a leader. */
  enterTerm(term: Term): void {
    assert(term > this.currentTerm, () => `S3: term ${this.currentTerm} -> ${term}`);
    this.hardState = { ...this.hardState, currentTerm: term, votedFor: NOBODY };
    this.leaderOfTerm = NOBODY;
    if (this.role === 'follower') this.roleState = new Follower();
    this.electionTimer.termBegan();
    this.receiving.resetSnapshotMark();
    this.trace?.({ kind: 'term', node: this.id, term });
  }

  get roleState(): RoleState {
    return this.currentRole;
  }

  set roleState(next: RoleState) {
    this.currentRole = next;
    this.roleKind = next.kind;
  }

  /** Only the `become*` functions in roles.ts call this. */
  enterRole<Next extends RoleState>(next: Next, reason: string): Next {
    const role = next.kind;
    assert(legalEdges[this.role][role], () => `illegal edge: ${this.role} -> ${role} (${reason})`);
    this.roleState = next;
    this.reads.restart();
    this.trace?.({ kind: 'role', node: this.id, term: this.currentTerm, role, reason });
    return next;
  }

  vote(nowMs: number, candidate: NodeId): void {
    this.hardState = { ...this.hardState, votedFor: candidate };
    this.electionTimer.voted(nowMs);
    this.trace?.({ kind: 'vote', node: this.id, term: this.currentTerm, candidate });
  }

  /** Records the leader of this term. This node may hear it many times, but wins only once. */
  recognizeLeader(leader: NodeId): void {
    assert(
      this.leaderOfTerm === NOBODY || (this.leaderOfTerm === leader && leader !== this.id),
      () => `S1: two leaders in term ${this.currentTerm}: ${this.leaderOfTerm} and ${leader}`,
    );
    this.leaderOfTerm = leader;
  }

  /** Sends a response that promises nothing but the current term, once that is on disk (S3). */
  respond(response: FreeMessage & PromiseMessage): void {
    if (this.durability.isTermDurable(this.currentTerm)) this.outbox.send(response);
    else this.outbox.promise(response);
  }

  /** Must be called when the log has grown by the entries from `from` on. */
  appended(from: Index): void {
    this.followConfiguration();
    const { id: node, log } = this;
    this.trace?.({ kind: 'append', node, term: this.currentTerm, from, to: log.lastIndex });
  }

  commitTo(index: Index): void {
    assert(
      index > this.commitIndex && index <= this.log.lastIndex,
      () => `S8, S10: commit ${this.commitIndex} -> ${index}, last ${this.log.lastIndex}`,
    );
    this.commitIndex = index;
    this.trace?.({ kind: 'commit', node: this.id, term: this.currentTerm, commitIndex: index });
  }

  appliedTo(index: Index): void {
    assert(index <= this.commitIndex, () => `S10: applied ${index} > ${this.commitIndex}`);
    this.appliedIndex = index;
    this.trimWindow();
  }

  setSnapshot(snapshot: SnapshotInfo): void {
    this.snapshot = snapshot;
  }

  /** The node remains a suspect until the changed hard state is on disk. */
  reinstate(): void {
    this.hardState = { ...this.hardState, suspect: false };
  }

  /** Must be called after each change of the log, which may have changed the configuration in force. */
  followConfiguration(): void {
    const { membership } = this.log.configurations;
    if (membership === this.membership) return;
    this.membership = membership;
    this.takeMembership();
  }

  private takeMembership(): void {
    const { voters, outgoing, learners } = this.membership;
    this.peers = [...new Set([...voters, ...outgoing, ...learners])]
      .filter((id) => id !== this.id)
      .sort((a, b) => a - b)
      .map((id) => this.peer(id) ?? new Peer(id));
    this.quorum = new Quorum(this.membership, this.id);
    this.asLeader?.followMembers();
  }

  /**
   * Keeps the log's window within its bounds. Only durable entries may leave memory; the host reads them
   * back from disk when it needs them, as after a start.
   *
   * - Applied entries stay for followers that are slightly behind, up to `logWindowBytesMax`.
   * - Entries that are not applied stay up to `uncommittedBytesMax` more, which is what one leader may
   *   have uncommitted. Several leaders in a row can leave more than that on a node, and so can a state
   *   machine that falls behind.
   * - A leader keeps the entries of its own term until they are committed, because it counts their bytes.
   */
  trimWindow(): void {
    const { appliedIndex, commitIndex, asLeader: leader, limits, log, stableIndex } = this;
    const { logWindowBytesMax, uncommittedBytesMax } = limits;
    log.evict(Math.min(appliedIndex, stableIndex) as Index, logWindowBytesMax);
    if (log.bytesInMemory <= logWindowBytesMax) return;
    const mayGo = leader === null ? stableIndex : Math.max(leader.termStart - 1, commitIndex);
    log.evict(Math.min(mayGo, stableIndex) as Index, logWindowBytesMax + uncommittedBytesMax);
  }

  // Questions.

  get role(): Role {
    return this.roleKind;
  }

  get asLeader(): Leader | null {
    return this.roleKind === 'leader' ? (this.roleState as Leader) : null;
  }

  get asFollower(): Follower | null {
    return this.roleKind === 'follower' ? (this.roleState as Follower) : null;
  }

  /** The leader that this node follows, or the node itself while it leads. NOBODY while none is known. */
  get leaderId(): NodeId {
    return this.role === 'leader' ? this.id : (this.asFollower?.leaderId ?? NOBODY);
  }

  /**
   * Whether this node may lead: it is a voter, or was one before a configuration that isn't known to be
   * committed. In that case the cluster may still need it (dissertation §4.2.2).
   */
  get mayCampaign(): boolean {
    const { configurations } = this.log;
    const isLeaving = configurations.since > this.commitIndex;
    return (
      isVoter(this.membership, this.id) || (isLeaving && isVoter(configurations.previous, this.id))
    );
  }

  get currentTerm(): Term {
    return this.hardState.currentTerm;
  }

  get votedFor(): NodeId {
    return this.hardState.votedFor;
  }

  /** Entries up to here are durable on this node. */
  get stableIndex(): Index {
    return this.durability.stableIndex;
  }

  /** The latest configuration in the log; null before the first. */
  get configuration(): Configuration | null {
    return this.log.configurations.configuration;
  }

  /** Whether this node is a suspect: its log was corrupt, and no repair by a leader is on disk yet. A
   *  suspect has no vote. */
  get isSuspect(): boolean {
    return this.durability.durable.suspect;
  }

  /** What is known about another member; null if `id` is not one. */
  peer(id: NodeId): Peer | null {
    for (const peer of this.peers) if (peer.id === id) return peer;
    return null;
  }

  /** What this leader knows about a follower; null if this node doesn't lead or `peer` is not a
   *  follower. */
  progressOf(peer: NodeId): Progress | null {
    return this.asLeader?.progressOf(peer) ?? null;
  }

  /** Whether the peer has said that its log was corrupt. A follower learns this when it campaigns. */
  isPeerSuspect(peer: NodeId): boolean {
    if (this.role === 'leader') return this.progressOf(peer)?.standing === 'suspect';
    return this.peer(peer)?.isSuspect === true;
  }

  /** §6: whether this node leads or has just heard the leader. Then it refuses votes and pre-votes. */
  hasRecentLeader(nowMs: number): boolean {
    if (this.role === 'leader') return true;
    return this.leaderId !== NOBODY && this.electionTimer.isLeaderRecent(nowMs);
  }

  /** Whether this node is the only voter, so that no other node can lead. */
  get isOnlyVoter(): boolean {
    return this.quorum.isMajority(new Set([this.id]));
  }

  /** Whether the disk has stopped completing syncs. Then a leader steps down, and other nodes don't
   *  campaign (L10). */
  isStorageStalled(nowMs: number): boolean {
    return this.durability.silentMs(nowMs) > this.timing.storageStallMs;
  }

  /** @returns whether this node still loads its data, so that its clients would have to wait if it led */
  followLoading(nowMs: number): boolean {
    const { appliedIndex, commitIndex, loading, timing } = this;
    loading.follow(appliedIndex, commitIndex, nowMs, timing.electionTimeoutMinMs);
    return loading.isActive;
  }
}
