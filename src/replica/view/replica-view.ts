import { assert } from '../../base/assert.ts';
import { hex } from '../../base/bytes/bytes.ts';
import {
  type FeatureLevel,
  type LevelHistory,
  OLDEST_LIVE_LEVEL,
} from '../../base/log/feature-level.ts';
import {
  INDEX_ZERO,
  type Index,
  NOBODY,
  type NodeId,
  nodeId,
  type Term,
} from '../../base/log/ids.ts';
import type { StateView } from '../../kv/state-view.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Address } from '../../platform/network.ts';
import { type Announced, NOTHING_ANNOUNCED } from '../../protocol/announced.ts';
import type { Member, NodeAddress } from '../../raft/configuration.ts';
import { whole } from '../../raft/configuration-change.ts';
import { isVoter } from '../../raft/membership.ts';
import type { Raft } from '../../raft/raft.ts';
import type { Role } from '../../raft/trace.ts';
import type { Storage } from '../../storage/storage.ts';
import { SILENT_AFTER_MS } from '../member-readings.ts';
import type { FollowerView, LevelBlocker, NodeView, Phase } from '../node-view.ts';
import { featureLevelOf } from '../options.ts';
import { firstMembersOf } from '../peers/identity-store.ts';
import type { Peers } from '../peers/peers.ts';
import { startConfiguration } from '../peers/start-configuration.ts';
import { Latencies } from '../reports/latencies.ts';
import { type LogStats, NodeStats, type StatsSources } from '../reports/node-stats.ts';
import type { ElectionCounts } from '../reports/operator-log.ts';
import type { ReplicaLog, Service } from '../service.ts';
import { recoveredLevel } from '../start/recovered-level.ts';
import type { CurrentState } from './current-state.ts';

/** A follower is behind if committed entries take this long to reach it. */
const BEHIND_MS = 1000;

type Log = ReplicaLog & LogStats & { readonly currentState: CurrentState };

/** The parts of a replica that need its view. They exist once the replica is constructed. */
type LaterParts = Readonly<{ peers: Peers; service: Service }>;

/** Implements `NodeView` by reading each value on request from the component that has it. Unlike the
 *  interface, it also exposes the log, for the few parts that append to it. */
export class ReplicaView implements NodeView {
  /** The replica's log; null until this node may vote. It stays readable when the node halts. */
  log: Log | null = null;
  raft: Raft | null = null;
  phase: Phase = 'joining';
  missingFile: string | null = null;
  readonly parts: LaterParts;
  readonly latencies: Latencies;
  readonly featureLevel: FeatureLevel;
  readonly elections: ElectionCounts;
  readonly stats: NodeStats;
  /** What this node announces in its handshakes. */
  readonly announced: Announced | undefined;
  /** The cluster's feature level that this start found on the disk. */
  private readonly recoveredLevel: LevelHistory;
  /** This node and the initial members, which apply until the log has a configuration. */
  private readonly firstSelf: Member;
  private readonly firstMembers: readonly Member[];
  private readonly givenPlace: NodeAddress | null;
  private readonly storage: Storage;
  private readonly machine: StateView;
  private readonly clock: Clock;

  constructor(sources: StatsSources, elections: ElectionCounts, parts: LaterParts) {
    const { machine, options, storage } = sources;
    const { clock } = options;
    const { members } = startConfiguration(storage);
    const self = [...members, ...firstMembersOf(storage)].find(
      ({ id }) => id === storage.state.nodeId,
    );
    assert(self !== undefined, () => `${options.name} is not a member`);
    this.parts = parts;
    this.featureLevel = featureLevelOf(options);
    this.announced = options.announced;
    this.givenPlace = options.place ?? null;
    this.recoveredLevel = recoveredLevel(storage, machine);
    this.firstSelf = self;
    this.firstMembers = members;
    this.elections = elections;
    this.stats = new NodeStats(sources, this);
    this.storage = storage;
    this.machine = machine;
    this.clock = clock;
    this.latencies = new Latencies(clock);
  }

  /** Takes the values that are derived from the node's state, whenever that changes. */
  follow(phase: Phase, log: Log | null, missingFile: string | null): void {
    this.phase = phase;
    this.missingFile ??= missingFile;
    this.log ??= log;
    this.raft = this.log?.raft ?? null;
  }

  get members(): readonly Member[] {
    return this.raft?.status.configuration?.members ?? this.firstMembers;
  }

  get voters(): readonly Member[] {
    const membership = this.raft?.status.membership;
    if (membership === undefined) return this.members;
    return this.members.filter(({ id }) => isVoter(membership, id));
  }

  get self(): Member {
    return this.memberOf(this.firstSelf.id) ?? this.firstSelf;
  }

  get place(): NodeAddress {
    return this.givenPlace ?? this.self;
  }

  /** The highest id that a member ever had, by the latest committed configuration; 0 if unknown. */
  get lastMemberId(): NodeId {
    const { raft } = this;
    const configuration = raft?.status.configuration ?? null;
    const isCommitted =
      raft !== null && raft.status.log.configurations.since <= raft.status.commitIndex;
    return isCommitted ? (configuration?.lastId ?? NOBODY) : NOBODY;
  }

  /** The highest member id in the latest configuration, committed or not. */
  get newestMemberId(): NodeId {
    const configuration = this.raft?.status.configuration ?? null;
    if (configuration !== null) return whole(configuration).lastId;
    return nodeId(Math.max(...this.firstMembers.map(({ id }) => id)));
  }

  memberOf(id: NodeId): Member | null {
    for (const member of this.members) if (member.id === id) return member;
    return null;
  }

  get leaderId(): NodeId {
    return this.raft?.status.leaderId ?? NOBODY;
  }

  get leader(): Member | null {
    const { leaderId } = this;
    if (leaderId === NOBODY) return null;
    const peer = leaderId === this.firstSelf.id ? null : this.parts.peers.located(leaderId);
    return peer ?? this.memberOf(leaderId);
  }

  announcedBy(member: NodeId): Announced | null {
    if (member === this.firstSelf.id) return this.announced ?? NOTHING_ANNOUNCED;
    return this.parts.peers.announcedBy(member);
  }

  isConnectedTo(member: NodeId): boolean {
    return member === this.firstSelf.id || this.parts.peers.isOpen(member);
  }

  reachedAt(member: NodeId): Address | null {
    return this.parts.peers.reachedAt(member);
  }

  get unreachedVoters(): readonly Member[] {
    const isReached = (id: NodeId) =>
      this.isConnectedTo(id) && this.parts.peers.located(id) !== null;
    return this.voters.filter(({ id }) => id !== this.firstSelf.id && !isReached(id));
  }

  dialErrorOf(member: NodeId): string | null {
    return this.parts.peers.dialErrorOf(member);
  }

  get hopefulUntilMs(): number {
    return this.raft?.search.hopefulUntilMs ?? Number.POSITIVE_INFINITY;
  }

  get progressAtMs(): number {
    return this.log?.deadlinePause.progressAtMs ?? Number.NEGATIVE_INFINITY;
  }

  get ownWorkAtMs(): number {
    return this.log?.deadlinePause.ownWorkAtMs ?? Number.NEGATIVE_INFINITY;
  }

  get deposedAtMs(): number {
    return this.raft?.search.deposedAtMs ?? Number.POSITIVE_INFINITY;
  }

  get leaderFoundAtMs(): number {
    return this.raft?.search.leaderFoundAtMs ?? Number.NEGATIVE_INFINITY;
  }

  get reachableMembers(): number | null {
    return this.raft?.search.reachableVoters ?? null;
  }

  get role(): Role {
    return this.raft?.status.role ?? 'follower';
  }

  get term(): Term {
    return this.raft?.status.currentTerm ?? this.storage.state.currentTerm;
  }

  get commitIndex(): Index {
    return this.raft?.status.commitIndex ?? INDEX_ZERO;
  }

  get lastApplied(): Index {
    return this.machine.lastApplied;
  }

  get lastIndex(): Index {
    return this.raft?.status.log.lastIndex ?? this.storage.recovered.lastIndex;
  }

  get clusterId(): string {
    return hex(this.storage.state.clusterId);
  }

  /** A hash of the state machine's data. It is equal on all replicas that have applied the same
   *  entries. */
  get stateHash(): number {
    return this.machine.hash();
  }

  get storageSpace(): 'ok' | 'full' {
    return this.storage.space;
  }

  get suspect(): boolean {
    return this.raft?.status.isSuspect ?? this.storage.state.suspect;
  }

  get suspects(): readonly Member[] {
    return this.members.filter((member) =>
      member.id === this.firstSelf.id ? this.suspect : this.raft?.status.isPeerSuspect(member.id),
    );
  }

  get followers(): readonly FollowerView[] {
    const raft = this.raft;
    if (raft === null || raft.status.role !== 'leader') return [];
    const nowMs = this.clock.now();
    // Entries leave the memory when they are `logWindowBytesMax` from the end of the log.
    const oldIndex = Math.min(raft.status.commitIndex, raft.status.log.firstIndexInMemory - 1);
    return this.members
      .filter((member) => member.id !== this.firstSelf.id)
      .map((member) => {
        const progress = raft.status.progressOf(member.id);
        const heard = progress !== null && progress.lastHeardMs > Number.NEGATIVE_INFINITY;
        const sending = progress?.state === 'snapshot' ? progress.sending : null;
        return {
          id: member.id,
          matchIndex: progress?.matchIndex ?? INDEX_ZERO,
          lastHeardMs: heard ? Math.round(nowMs - progress.lastHeardMs) : null,
          state: progress?.state ?? 'probe',
          isBehind:
            heard &&
            progress.standing !== 'unheard' &&
            (progress.lag.ms >= BEHIND_MS || progress.matchIndex < oldIndex),
          snapshot: sending && { bytes: sending.snapshot.bytes, sentBytes: sending.offset },
          standing: progress?.standing ?? 'unheard',
          errorCode: this.dialErrorOf(member.id),
        };
      });
  }

  get clusterLevel(): FeatureLevel {
    return Math.max(this.levelInLog, OLDEST_LIVE_LEVEL);
  }

  get levelInLog(): FeatureLevel {
    return this.raft?.status.log.clusterLevel ?? this.recoveredLevel.current;
  }

  levelBlockers(level: FeatureLevel): readonly LevelBlocker[] {
    const blockers = this.raft?.levelBlockers(level) ?? [];
    return blockers.flatMap(({ id, featureLevel }) => {
      const member = this.memberOf(id);
      return member === null ? [] : [{ member, featureLevel }];
    });
  }

  get isLoading(): boolean {
    if (this.phase === 'joining' || this.machine.hasDroppedKeys) return true;
    return this.lastApplied < this.storage.recovered.commitIndex;
  }

  get isSettled(): boolean {
    return this.log?.currentState.isSettled ?? true;
  }

  get isCurrent(): boolean {
    const { leader, stateAgeMs } = this;
    return leader !== null && stateAgeMs !== null && stateAgeMs < SILENT_AFTER_MS;
  }

  get stateAgeMs(): number | null {
    return this.log?.currentState.ageMs(this.clock.now()) ?? null;
  }

  hasAppliedUntil(timeMs: number): boolean {
    return this.log?.currentState.includes(timeMs) ?? false;
  }

  get wallMs(): number {
    return this.clock.wallMs();
  }

  othersHolding(index: Index): number {
    const raft = this.raft;
    if (raft === null || raft.status.role !== 'leader') return 0;
    let holders = 0;
    for (const { id } of this.members) {
      const progress = raft.status.progressOf(id);
      if (progress !== null && progress.matchIndex >= index) holders++;
    }
    return holders;
  }
}
