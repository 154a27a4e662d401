import { hex } from '../../base/bytes.ts';
import type { FeatureLevel, LevelHistory } from '../../base/feature-level.ts';
import {
  INDEX_ZERO,
  type Index,
  indexPlus,
  NOBODY,
  type NodeId,
  nodeId,
  type Term,
} from '../../base/ids.ts';
import type { SnapshotInfo } from '../../base/snapshot.ts';
import type { Item } from '../../kv/memory/item.ts';
import type { ExpiryFigures, StateMachine } from '../../kv/state-machine.ts';
import type { Clock } from '../../platform/clock.ts';
import type { HostFigures } from '../../platform/process-figures.ts';
import type { Member, Place } from '../../raft/configuration.ts';
import { whole } from '../../raft/configuration-change.ts';
import { isVoter } from '../../raft/membership.ts';
import type { Raft } from '../../raft/raft.ts';
import type { Role } from '../../raft/trace.ts';
import type { Storage, StorageStats } from '../../storage/storage.ts';
import type { CheckFigures } from '../checks/figures.ts';
import { featureLevelOf, type ReplicaOptions } from '../options.ts';
import type { Peers } from '../peers/peers.ts';
import type { ReplicaLog, Service } from '../service.ts';
import type { DiskRoom } from '../space/disk-room.ts';
import {
  type DiskSpeed,
  type ElectionCounts,
  type FollowerView,
  type LevelBlocker,
  type NodeView,
  type Phase,
  SILENT_AFTER_MS,
} from '../status.ts';
import type { CurrentState } from '../time/current-state.ts';
import { Latencies } from './latencies.ts';

/**
 * What one replica knows of itself and of the cluster. Each value is read from its owner when
 * needed.
 */
export class ReplicaView implements NodeView {
  /** Null until this node may vote. */
  log:
    | (ReplicaLog & {
        readonly checks: CheckFigures;
        readonly diskCheck: { readonly finishedAtMs: number | null };
        readonly currentState: CurrentState;
        readonly diskSpeed: DiskSpeed;
        readonly slowVotesMs: number | null;
      })
    | null = null;
  /** The parts of the replica that need this view themselves. */
  parts: { readonly peers: Peers; readonly service: Service } | null = null;
  readonly latencies: Latencies;
  phase: Phase = 'joining';
  readonly featureLevel: FeatureLevel;
  readonly elections: ElectionCounts;
  readonly host: HostFigures | null;
  /** Of the cluster, as this start found it. */
  private readonly recoveredLevel: LevelHistory;
  /** While there is no configuration in the log. */
  private readonly firstSelf: Member;
  private readonly firstMembers: readonly Member[];
  private readonly givenPlace: Place | null;
  private readonly isGivenAlone: boolean;
  private readonly storage: Storage;
  private readonly room: DiskRoom;
  private readonly machine: StateMachine;
  private readonly clock: Clock;
  private readonly startedMs: number;

  constructor(
    options: ReplicaOptions,
    self: Member,
    members: readonly Member[],
    storage: Storage,
    machine: StateMachine,
    room: DiskRoom,
    recoveredLevel: LevelHistory,
    elections: ElectionCounts,
  ) {
    const { clock, host } = options;
    this.featureLevel = featureLevelOf(options);
    this.givenPlace = options.place ?? null;
    this.isGivenAlone = options.members.length === 1;
    this.recoveredLevel = recoveredLevel;
    this.firstSelf = self;
    this.firstMembers = members;
    this.elections = elections;
    this.host = host ?? null;
    this.storage = storage;
    this.room = room;
    this.machine = machine;
    this.clock = clock;
    this.startedMs = clock.now();
    this.latencies = new Latencies(clock);
  }

  get raft(): Raft | null {
    return this.log === null ? null : this.log.raft;
  }

  get members(): readonly Member[] {
    return this.raft?.configuration?.members ?? this.firstMembers;
  }

  get voters(): readonly Member[] {
    const membership = this.raft?.membership;
    if (membership === undefined) return this.members;
    return this.members.filter(({ id }) => isVoter(membership, id));
  }

  get self(): Member {
    return this.memberOf(this.firstSelf.id) ?? this.firstSelf;
  }

  get startsAlone(): boolean {
    return this.isGivenAlone && this.members.length > 1;
  }

  get place(): Place {
    return this.givenPlace ?? this.self;
  }

  get lastMemberId(): NodeId {
    const { raft } = this;
    const configuration = raft?.configuration ?? null;
    const isCommitted = raft !== null && raft.state.log.configurations.since <= raft.commitIndex;
    return isCommitted ? (configuration?.lastId ?? NOBODY) : NOBODY;
  }

  get newestMemberId(): NodeId {
    const configuration = this.raft?.configuration ?? null;
    if (configuration !== null) return whole(configuration).lastId;
    return nodeId(Math.max(...this.firstMembers.map(({ id }) => id)));
  }

  memberOf(id: NodeId): Member | null {
    for (const member of this.members) if (member.id === id) return member;
    return null;
  }

  get leader(): Member | null {
    const leaderId = this.raft?.leaderId ?? NOBODY;
    return leaderId === NOBODY
      ? null
      : (this.parts?.peers.located(leaderId) ?? this.memberOf(leaderId));
  }

  isConnectedTo(member: NodeId): boolean {
    return member === this.firstSelf.id || this.parts?.peers.isOpen(member) === true;
  }

  troubleWith(member: NodeId): string | null {
    return this.parts?.peers.troubleWith(member) ?? null;
  }

  get checks(): CheckFigures {
    return this.log?.checks ?? { agreedIndex: INDEX_ZERO, differing: [] };
  }

  get diskCheckedAtMs(): number | null {
    return this.log?.diskCheck.finishedAtMs ?? null;
  }

  get hopefulUntilMs(): number {
    return this.raft?.search.hopefulUntilMs ?? Number.POSITIVE_INFINITY;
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
    return this.raft?.role ?? 'follower';
  }

  get term(): Term {
    return this.raft?.currentTerm ?? this.storage.state.currentTerm;
  }

  get commitIndex(): Index {
    return this.raft?.commitIndex ?? INDEX_ZERO;
  }

  get lastApplied(): Index {
    return this.machine.lastApplied;
  }

  get lastIndex(): Index {
    return this.raft?.lastIndex ?? this.storage.recovered.lastIndex;
  }

  get votedFor(): Member | null {
    const id = this.raft?.state.votedFor;
    return this.members.find((member) => member.id === id) ?? null;
  }

  get durableIndex(): Index {
    return this.raft?.stableIndex ?? this.storage.recovered.lastIndex;
  }

  get firstIndex(): Index {
    return indexPlus(this.storage.base.index, 1);
  }

  get snapshot(): SnapshotInfo | null {
    return this.storage.snapshots.newest;
  }

  get isTakingSnapshot(): boolean {
    return this.log?.snapshots.isTaking ?? false;
  }

  get clusterId(): string {
    return hex(this.storage.state.clusterId);
  }

  get revision(): number {
    return this.machine.revision;
  }

  get keys(): number {
    return this.machine.size;
  }

  get expiry(): ExpiryFigures {
    return this.machine.expiry;
  }

  get dataBytes(): number {
    return this.machine.dataBytes;
  }

  get dataBytesMax(): number {
    return this.machine.dataBytesMax;
  }

  /** Equal on all replicas that have applied the same entries. */
  get stateHash(): number {
    return this.machine.hash();
  }

  get clients(): number {
    return this.parts?.service.clients ?? 0;
  }

  get storageSpace(): 'ok' | 'full' {
    return this.storage.space;
  }

  get diskSpeed(): DiskSpeed {
    return this.log?.diskSpeed ?? { condition: 'ok', syncMs: 0 };
  }

  get slowVotesMs(): number | null {
    return this.log?.slowVotesMs ?? null;
  }

  get diskFreeBytes(): number {
    return this.room.freeBytes;
  }

  get growthBytes(): number {
    return this.room.growthBytes;
  }

  get suspect(): boolean {
    return this.raft?.isSuspect ?? this.storage.state.suspect;
  }

  get suspects(): readonly Member[] {
    return this.members.filter((member) =>
      member.id === this.firstSelf.id ? this.suspect : this.raft?.isPeerSuspect(member.id),
    );
  }

  get followers(): readonly FollowerView[] {
    const raft = this.raft;
    if (raft === null || raft.role !== 'leader') return [];
    const nowMs = this.clock.now();
    return this.members
      .filter((member) => member.id !== this.firstSelf.id)
      .map((member) => {
        const progress = raft.progressOf(member.id);
        const heard = progress !== null && progress.lastHeardMs > Number.NEGATIVE_INFINITY;
        return {
          id: member.id,
          matchIndex: progress?.matchIndex ?? INDEX_ZERO,
          lastHeardMs: heard ? Math.round(nowMs - progress.lastHeardMs) : null,
          state: progress?.state ?? 'probe',
          standing: progress?.standing ?? 'unheard',
          trouble: this.troubleWith(member.id),
        };
      });
  }

  get clusterLevel(): FeatureLevel {
    return this.raft?.clusterLevel ?? this.recoveredLevel.current;
  }

  levelBlockers(level: FeatureLevel): readonly LevelBlocker[] {
    const blockers = this.raft?.levelBlockers(level) ?? [];
    return blockers.flatMap(({ id, featureLevel }) => {
      const member = this.memberOf(id);
      return member === null ? [] : [{ member, featureLevel }];
    });
  }

  get isLoading(): boolean {
    return this.phase === 'joining' || this.lastApplied < this.storage.recovered.commitIndex;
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

  get uptimeMs(): number {
    return this.clock.now() - this.startedMs;
  }

  get wallMs(): number {
    return this.clock.wallMs();
  }

  get storageStats(): Readonly<StorageStats> {
    return this.storage.stats;
  }

  othersHolding(index: Index): number {
    const raft = this.raft;
    if (raft === null || raft.role !== 'leader') return 0;
    let holders = 0;
    for (const { id } of this.members) {
      const progress = raft.progressOf(id);
      if (progress !== null && progress.matchIndex >= index) holders++;
    }
    return holders;
  }

  keysBefore(serial: number): Iterable<Item> {
    return this.machine.keysBefore(serial);
  }
}
