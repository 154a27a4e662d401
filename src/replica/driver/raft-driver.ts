import { assert } from '../../base/assert.ts';
import { hex } from '../../base/bytes/bytes.ts';
import { type Entry, EntryType } from '../../base/log/entry.ts';
import { FEATURE_LEVEL, type FeatureLevel } from '../../base/log/feature-level.ts';
import {
  type Index,
  NOBODY,
  type NodeId,
  TERM_ZERO,
  type WalSequence,
} from '../../base/log/ids.ts';
import type { SnapshotInfo } from '../../base/log/snapshot.ts';
import type { Reply } from '../../base/replies/reply.ts';
import { ARRANGE_WORK_PER_TURN, BUSY_HEARTBEAT_MS, WORK_PER_TURN } from '../../base/shares.ts';
import { levelOf, stampTime } from '../../kv/commands/command.ts';
import type { Clock } from '../../platform/clock.ts';
import { DiskError } from '../../platform/disk.ts';
import {
  carriesReport,
  type MemberReport,
  NO_REPORT,
  type ReceivedMessage,
} from '../../protocol/peer/member-report.ts';
import { type Configuration, decodeConfiguration } from '../../raft/configuration.ts';
import type { Effects, ReadEntries } from '../../raft/effects.ts';
import type { Message } from '../../raft/messages.ts';
import type { Raft } from '../../raft/raft.ts';
import { slowMsOf } from '../../raft/timing.ts';
import { Applier, type CommittedLog } from '../applying/applier.ts';
import { DiskCheck } from '../checks/disk-check.ts';
import { StateChecks } from '../checks/state-checks.ts';
import { unreadable } from '../failure.ts';
import { CommitWatch } from '../lateness/commit-watch.ts';
import { DeadlinePause, LONG_WORK_MS } from '../lateness/deadline-pause.ts';
import { Yielding } from '../lateness/yielding.ts';
import { ConnectedMembers } from '../peers/connected-members.ts';
import type { Peers } from '../peers/peers.ts';
import type { Probe } from '../probe.ts';
import type { ReplicaContext } from '../replica-context.ts';
import { diskSpeedOf } from '../reports/disk-speed.ts';
import type { DiskSpeed } from '../reports/node-stats.ts';
import type { ReplicaLog, Service } from '../service.ts';
import { SnapshotSchedule } from '../snapshots/snapshot-schedule.ts';
import { GrowthLimit } from '../space/growth-limit.ts';
import { MemoryLimit } from '../space/memory-limit.ts';
import { workBytesOf } from '../space/work-allowance.ts';
import { WorkGarbage } from '../space/work-garbage.ts';
import { recoveredLevel } from '../start/recovered-level.ts';
import { recoveredRaft } from '../start/recovered-raft.ts';
import { ExpiryTicks } from '../time/expiry-ticks.ts';
import { LogTime } from '../time/log-time.ts';
import { CurrentState } from '../view/current-state.ts';
import { PreferredLeader } from './preferred-leader.ts';
import { PromisedMessages } from './promised-messages.ts';
import { TickDelay } from './tick-delay.ts';

/** How often a member checks which voters it reaches. Each acknowledgement would be too often. */
const REACH_EVERY_MS = 100;

/** The longest duration that a follower reports to the leader for EXPLAIN. In µs, it still fits into 32
 *  bits. */
const REPORTED_MS_MAX = 4_000_000;

/**
 * Drives the consensus core of a node that may vote. What the core asks for (raft/effects.ts) goes
 * to the disk, the peers and the state machine; their results go back to the core.
 */
export class RaftDriver implements CommittedLog, ReplicaLog {
  readonly raft: Raft;
  readonly snapshots: SnapshotSchedule;
  readonly growth: GrowthLimit;
  readonly currentState: CurrentState;
  readonly deadlinePause: DeadlinePause;
  readonly tickDelay: TickDelay = new TickDelay();
  readonly commits: CommitWatch;
  readonly yielding: Yielding;
  /** The latest `MemberReport.unreachedVoters`. */
  private reach = { bits: 0, atMs: Number.NEGATIVE_INFINITY };
  private readonly context: ReplicaContext;
  private readonly clock: Clock;
  private readonly probe: Probe | null;
  private readonly peers: Peers;
  readonly service: Service;
  private readonly applier: Applier;
  private readonly promises: PromisedMessages;
  readonly logTime: LogTime;
  readonly expiryTicks: ExpiryTicks;
  private readonly preferred: PreferredLeader;
  private readonly memoryLimit: MemoryLimit;
  private readonly garbage: WorkGarbage;
  readonly checks: StateChecks;
  readonly diskCheck: DiskCheck;
  private knownLeader: NodeId = NOBODY;
  private knownLevel: FeatureLevel;
  private readonly connectedMembers = new ConnectedMembers();
  private knownConfiguration: Configuration | null;
  /** When the last entries arrived from a leader. */
  private entriesHeardMs = 0;
  /** When the last heartbeat was sent during a script. */
  private busyHeartbeatMs = Number.NEGATIVE_INFINITY;
  /** When the last turn began to apply entries. */
  private workingSinceMs = 0;
  /** For how long that turn's commands have blocked the node, as far as they have reported it. */
  private blockedMs = 0;
  private termSavedAhead = TERM_ZERO;
  private closed = false;

  constructor(context: ReplicaContext, peers: Peers, service: Service) {
    const { machine, operatorLog, options, storage, turns, view } = context;
    this.context = context;
    this.clock = options.clock;
    this.probe = options.probe;
    this.peers = peers;
    this.service = service;
    const trace = operatorLog.following(options.trace);
    const levelRises = recoveredLevel(storage, machine).copy();
    this.raft = recoveredRaft(options, view.self, storage, levelRises, trace);
    context.syncs.onSynced = (isInOrder) => this.synced(isInOrder);
    this.currentState = new CurrentState(this.raft);
    this.deadlinePause = new DeadlinePause(this.raft.status, peers);
    this.yielding = new Yielding(context, this.raft, peers);
    this.commits = new CommitWatch(context, this.raft, this.yielding);
    this.knownLevel = this.raft.status.log.clusterLevel;
    this.knownConfiguration = this.raft.status.configuration;
    this.promises = new PromisedMessages((message, sinceMs) => {
      const heldMs = Math.min(this.clock.now() - sinceMs, REPORTED_MS_MAX);
      this.send(message, Math.max(1, Math.round(heldMs * 1000)));
    });
    const { applyBytesPerTurnMax } = options.limits;
    this.applier = new Applier(machine, this, turns, applyBytesPerTurnMax, context.fatalEntries);
    this.snapshots = new SnapshotSchedule(context, this);
    this.logTime = new LogTime(context, this.raft, this.append.bind(this));
    this.expiryTicks = new ExpiryTicks(machine, this, this.logTime);
    this.preferred = new PreferredLeader(context, this.raft, service);
    this.checks = new StateChecks(context, this);
    this.diskCheck = new DiskCheck(context, this.snapshots);
    this.garbage = new WorkGarbage(options.memory ?? null, machine);
    machine.readBytesMax = () =>
      workBytesOf(context.memory.workBytes, context.memory.workHeadroomBytes);
    machine.onGarbage = (bytes) => context.memory.allocated(bytes, this.clock.now());
    this.growth = new GrowthLimit(this.raft, context.headroom, machine);
    this.memoryLimit = new MemoryLimit(this.raft, context.memory);
    machine.whileBusy = () => {
      context.fatalEntries?.busy();
      this.blockedMs = this.clock.now() - this.workingSinceMs;
      this.stillBusy(this.blockedMs);
    };
  }

  /** Stops the driver permanently. */
  close(): void {
    this.closed = true;
    this.snapshots.close();
    this.diskCheck.close();
  }

  // Inputs to the core.

  propose(
    record: Uint8Array,
    nowMs: number = this.clock.now(),
  ): ReturnType<Raft['propose']> | 'outdated' {
    const { raft } = this;
    if (raft.status.role !== 'leader') return 'not-leader';
    // A record can be too new only while the cluster's feature level is below this build's, so it is
    // checked only then.
    const isMixed = raft.status.log.clusterLevel < FEATURE_LEVEL;
    if (isMixed && levelOf(record) > raft.status.log.clusterLevel) return 'outdated';
    return this.logTime.appendTimed(record, nowMs);
  }

  private append(record: Uint8Array, timeMs: number, nowMs: number): ReturnType<Raft['propose']> {
    const { raft } = this;
    const uncommittedBytes = raft.status.asLeader?.uncommittedBytes ?? 0;
    if (this.context.headroom.mustWait(record.length + uncommittedBytes, nowMs))
      return 'overloaded';
    stampTime(record, timeMs);
    const { growth, memoryLimit } = this;
    const memoryBytes = memoryLimit.at(nowMs);
    growth.stampCeiling(record, nowMs, memoryBytes);
    const workBytes = memoryLimit.workAt(nowMs);
    growth.stampAllowance(record, memoryBytes, workBytes, memoryLimit.headroomAt(nowMs));
    const outcome = raft.propose(EntryType.Command, record);
    if (outcome === 'overloaded') this.probe?.logFull();
    return outcome;
  }

  now(): number {
    return this.clock.now();
  }

  timeMs(nowMs: number): number {
    return this.logTime.current(nowMs);
  }

  leaderTimeMs(nowMs: number): number {
    return this.logTime.ofLeader(nowMs);
  }

  hurryExpiry(): void {
    this.expiryTicks.endPause();
  }

  /** A peer's message has arrived. */
  step(message: ReceivedMessage): void {
    const nowMs = this.clock.now();
    if (carriesReport(message)) this.logTime.heard(message.from, message.report.clockMs, nowMs);
    if (message.kind === 'ReadIndexResponse') this.logTime.told(message.term, message.timeMs ?? 0);
    this.raft.step(nowMs, message);
    this.service.heard(message, nowMs);
    this.probe?.heard(message);
    this.commits.heard(message, nowMs);
    if (message.kind === 'AppendEntriesResponse') {
      this.growth.heard(message.from, message.report.diskBytes, nowMs);
      this.memoryLimit.heard(message.from, message.report, nowMs);
      this.preferred.heard(message, message.report, nowMs);
      this.checks.heard(message.from, message.report, nowMs);
    }
    if (message.kind === 'ReceiveProgress' && this.raft.status.asLeader !== null) {
      this.deadlinePause.worked(this.raft.status.asLeader.lateCommits.majorityMs);
    }
    if (message.kind !== 'AppendEntries') return;
    if (message.entries.length > 0) this.entriesHeardMs = nowMs;
    this.currentState.heard(message.term, message.leaderCommit, nowMs);
    this.service.committed(message.term, message.leaderCommit);
  }

  /** A peer's `Busy` frame has arrived. */
  heardBusy(peer: NodeId): void {
    const nowMs = this.clock.now();
    this.raft.leaderIsBusy(nowMs, peer);
    this.deadlinePause.heardBusy(peer, nowMs);
    // Clients that wait for forwarded commands are told in a turn.
    if (this.service.unanswered > 0) this.context.turns.soon();
  }

  /** Sends the messages that don't have to wait for a turn, such as the answer to a heartbeat. */
  answer(): void {
    for (const message of this.raft.takeAnswers()) this.send(message);
  }

  /** All writes up to this sequence are durable. */
  persisted(sequence: WalSequence): void {
    this.promises.persisted(sequence);
    const nowMs = this.clock.now();
    this.raft.persisted(nowMs, sequence);
    this.service.stored(nowMs);
    if (this.currentState.awaitsDisk) this.context.turns.soon();
  }

  /**
   * A log that waits for space may need the leader's snapshot to get any. But this node can't ask for it
   * until the leader's term is durable, so that term must not wait behind the log.
   */
  private saveLeaderTerm(): void {
    const { currentTerm, durability, leaderId } = this.raft.status;
    if (leaderId === NOBODY || durability.isTermDurable(currentTerm)) return;
    if (this.termSavedAhead === currentTerm) return;
    this.termSavedAhead = currentTerm;
    this.context.storage.saveTerm(currentTerm, () => {
      if (this.closed || durability.isTermDurable(currentTerm)) return;
      // S3: no message of an earlier term may follow one of this term.
      this.promises.dropAll();
      this.raft.termSaved(currentTerm);
    });
  }

  /** Called when the disk has completed a sync. The core treats that as proof of a working disk, except
   *  while an older sync hangs or the log waits for space (L10). */
  private synced(isInOrder: boolean): void {
    if (this.closed) return;
    const { operatorLog, storage } = this.context;
    if (isInOrder && storage.space === 'ok' && !storage.isBlocked) {
      this.raft.diskProgressed(this.clock.now());
    }
    operatorLog.diskSpeed(this.diskSpeed);
  }

  get diskSpeed(): DiskSpeed {
    return diskSpeedOf(this.context.syncs, this.raft.status, this.clock.now());
  }

  /** How long this leader had to wait for its votes; null if that was quick, or it doesn't lead. */
  get slowVotesMs(): number | null {
    const { asLeader: leader, timing } = this.raft.status;
    const isSlow = leader !== null && leader.votesTookMs > slowMsOf(timing);
    return isSlow ? Math.round(leader.votesTookMs) : null;
  }

  tick(nowMs: number): void {
    if (!this.tickDelay.allowsTick(this.raft, nowMs) || nowMs < this.raft.nextTickMs) return;
    this.raft.tick(nowMs);
    if (this.raft.status.role === 'leader') this.logTime.tick(nowMs);
    else this.context.operatorLog.diskSpeed(this.diskSpeed);
  }

  /** Whether the driver has work for a turn of the main loop. */
  get wantsTurn(): boolean {
    const { raft } = this;
    return raft.status.leaderId !== this.knownLeader || this.snapshots.isAtWork || raft.wantsTurn;
  }

  // Carrying out the effects of the consensus core.

  /** Notices a change of the leader, because requests may be waiting for one. */
  noticeLeader(): void {
    const { leaderId } = this.raft.status;
    if (leaderId === this.knownLeader) return;
    this.currentState.leaderChanged(this.clock.now());
    if (this.knownLeader === this.context.view.self.id) this.peers.dropBacklogs();
    this.knownLeader = leaderId;
    this.preferred.leaderChanged(leaderId, this.clock.now());
    this.commits.leaderChanged(this.clock.now());
    this.memoryLimit.leaderChanged();
    const { slowVotesMs } = this;
    if (slowVotesMs !== null) this.context.operatorLog.slowVotes(slowVotesMs);
    this.service.leaderMayHaveChanged();
  }

  /** Carries out the effects of the core until there are no more. */
  carryOut(): void {
    for (
      let effects = this.raft.takeEffects(this.clock.now());
      effects !== null;
      effects = this.raft.takeEffects(this.clock.now())
    ) {
      this.carryOutOne(effects);
      this.noticeLeader();
    }
  }

  private carryOutOne(effects: Effects): void {
    const { storage } = this.context;
    this.noticeLevel();
    this.noticeMembers();
    this.service.sending(effects);
    for (const message of effects.messages) this.send(message);
    if (effects.persist !== null) {
      // Send the entries before writing them, so that the followers and this node write at the same time
      // (dissertation §10.2.1).
      if (effects.messages.length > 0) this.peers.flush();
      storage.persist(effects.persist);
    }
    this.promises.hold(effects.promisesAfter, effects.promises, this.entriesHeardMs);
    if (effects.promises.length > 0 && storage.isBlocked) this.saveLeaderTerm();
    this.applier.committed(effects.commitIndex);
    if (this.raft.status.role === 'leader') {
      this.service.committed(this.raft.status.currentTerm, effects.commitIndex);
    }
    for (const read of effects.reads) this.readForFollower(read);
    this.snapshots.carryOut(effects);
  }

  /** Notices a change of the feature level in the log. Members whose build is below that level are
   *  refused before this node sends anything that depends on it. */
  private noticeLevel(): void {
    const { clusterLevel } = this.raft.status.log;
    if (clusterLevel === this.knownLevel) return;
    this.knownLevel = clusterLevel;
    this.peers.identityChanged();
  }

  private noticeMembers(): void {
    const connected = this.connectedMembers.update(this.raft);
    if (connected === null) return;
    const { operatorLog, view } = this.context;
    this.peers.setMembers(connected.filter(({ id }) => id !== view.self.id));
    const { configuration } = this.raft.status;
    if (configuration === null || configuration === this.knownConfiguration) return;
    const isFirst = this.knownConfiguration === null;
    this.knownConfiguration = configuration;
    const { outgoing, voters } = this.raft.status.membership;
    // Log only configurations that list this node. A node that joins also receives all earlier ones.
    const isMember = configuration.members.some(({ id }) => id === view.self.id);
    if (!isFirst && isMember && outgoing.length === 0) {
      operatorLog.membersChanged(configuration.members, voters);
    }
  }

  /** @param heldUs how long the message has waited for the disk */
  private send(message: Message, heldUs = 0): void {
    this.probe?.sent(message);
    if (message.kind === 'ReadIndexResponse')
      this.peers.send(message, { ...NO_REPORT, clockMs: this.leaderTimeMs(this.clock.now()) });
    else this.peers.send(message, carriesReport(message) ? this.report(heldUs) : NO_REPORT);
  }

  private report(heldUs: number): MemberReport {
    const { headroom, storage } = this.context;
    const { yielding } = this;
    const nowMs = this.clock.now();
    const asksToLead = this.preferred.asksToLead && yielding.allowsPreference(nowMs);
    if (nowMs >= this.reach.atMs + REACH_EVERY_MS)
      this.reach = { bits: this.preferred.unreachedVoters, atMs: nowMs };
    return {
      clockMs: Math.floor(this.clock.wallMs()),
      diskBytes: headroom.usableBytes,
      dataBytesMax: this.context.memory.dataBytesMax,
      headroomBytes: this.context.memory.workHeadroomBytes,
      workBytes: this.context.memory.workBytes,
      heldUs,
      syncUs: Math.min(Math.round(storage.lastSyncMs * 1000), heldUs),
      checkIndex: this.checks.reportedIndex,
      checkHash: this.checks.reportedHash,
      asksToLead,
      unreachedVoters: this.reach.bits,
      hasYielded: yielding.hasYielded(nowMs),
    };
  }

  /** Does this turn's share of the work that may take many turns: snapshots, and applying committed
   *  entries. */
  work(nowMs: number): void {
    const { machine, memory, turns } = this.context;
    this.workingSinceMs = nowMs;
    this.blockedMs = 0;
    this.snapshots.run(nowMs);
    const { lastApplied, work } = machine;
    const pause = this.service.applying();
    const { commitIndex, stableIndex } = this.raft.status;
    const awaitsDisk = stableIndex < commitIndex && this.context.headroom.mayWaitForSnapshot;
    this.currentState.awaitsDisk = awaitsDisk;
    const last = awaitsDisk ? stableIndex : commitIndex;
    this.applier.run(pause !== null && pause < last ? pause : last);
    this.service.work(nowMs);
    const hasEntriesLeft = lastApplied < machine.lastApplied && machine.lastApplied < last;
    this.ranCommands(nowMs, hasEntriesLeft, machine.work - work);
    this.logTime.follow(nowMs);
    this.garbage.commandsEnded();
    this.checks.limitMemory();
    // Committed entries that wait for a snapshot will be applied, so their requests must not time out.
    if (this.mustWait && machine.lastApplied < commitIndex) this.deadlinePause.worked(nowMs);
    // The keys of a restored state are sorted once the node has replayed its own log, however busy it is.
    const hasReplayed = commitIndex > 0 && !this.context.view.isLoading;
    if (hasReplayed && machine.arrange(ARRANGE_WORK_PER_TURN)) turns.soon();
    else if (memory.spareBytes === 0 && machine.closeGaps(ARRANGE_WORK_PER_TURN)) turns.soon();
  }

  /** Keeps the time of a turn's commands from counting as a fault of the cluster or of the disk. */
  private ranCommands(beganMs: number, hasEntriesLeft: boolean, work: number): void {
    const { blockedMs, clock, deadlinePause, raft } = this;
    // A node that has never been current since its start isn't overloaded. Its clients should go elsewhere.
    const isFull = hasEntriesLeft || work > WORK_PER_TURN;
    if (isFull && this.currentState.ageMs(beganMs) !== null)
      deadlinePause.turnWasFull(beganMs, clock.now(), hasEntriesLeft);
    else deadlinePause.turnHadRoom();
    // A write continues only between turns. A part of each turn counts, so a hung disk is still noticed.
    const excusedMs = blockedMs - slowMsOf(raft.status.timing);
    if (excusedMs > 0) raft.hostWasBlocked(clock.now(), excusedMs);
  }

  /** Called regularly while a command blocks this node, so that it doesn't count as a fault. */
  stillBusy(busyMs: number): void {
    this.sendHeartbeats();
    this.garbage.busy(this.clock.now());
    this.service.stillBusy(this.clock.now());
    if (busyMs <= LONG_WORK_MS) return;
    this.deadlinePause.commandIsLong(this.clock.now());
    this.commits.commandIsLong();
  }

  /**
   * Sends heartbeats while a slow command runs. The leader's first heartbeat also tells the followers
   * that its entry is committed, so that they run it at the same time. They may need longer, so they send
   * heartbeats too.
   */
  sendHeartbeats(): void {
    const nowMs = this.clock.now();
    if (nowMs < this.busyHeartbeatMs + BUSY_HEARTBEAT_MS) return;
    this.busyHeartbeatMs = nowMs;
    for (const message of this.raft.heartbeatsWhileBusy()) this.send(message);
    this.peers.sendHeartbeats(this.raft.status.role === 'leader');
  }

  // Reading and applying committed entries.

  entriesInMemory(from: Index, bytesMax: number, to: Index): readonly Entry[] | null {
    return this.raft.status.log.entriesInMemory(from, bytesMax, to);
  }

  private readForFollower(read: ReadEntries): void {
    this.readFromDisk(read.from, read.to, read.bytesMax, (entries) => {
      this.raft.entriesRead(read, entries);
      this.context.turns.soon();
    });
  }

  readFromDisk(
    from: Index,
    to: Index,
    bytesMax: number,
    done: (entries: readonly Entry[]) => void,
  ): void {
    const { raft } = this;
    this.context.storage.readEntries(
      from,
      to,
      bytesMax,
      // Return term 0 for entries that were compacted during the read. No stored entry has that term, so
      // they are skipped.
      (at) => (at < raft.status.log.base.index ? TERM_ZERO : raft.status.log.termAt(at)),
      (result) => {
        if (this.closed) return;
        if (result instanceof DiskError) this.context.fail(unreadable(from, result.message));
        else done(result);
      },
    );
  }

  get mustWait(): boolean {
    return this.snapshots.delaysEntries;
  }

  awaits(entry: Entry): boolean {
    return this.service.awaits(entry);
  }

  applied(entry: Entry, reply: Reply): void {
    this.garbage.commandsEnded();
    this.probe?.applied(entry, reply);
    if (entry.type === EntryType.Configuration) this.onConfiguration(entry.index, entry.payload);
    this.service.applied(entry, reply);
    if (entry.type === EntryType.Command) {
      this.checks.applied(entry);
      this.growth.applied(entry.record, reply);
    }
    this.snapshots.applied(entry);
    this.raft.applied(entry.index);
  }

  /** The log was reset to a received snapshot: nothing is applied until its state is installed. */
  installing(info: SnapshotInfo): void {
    this.context.operatorLog.snapshotReceived(info);
    this.applier.hold();
  }

  /** Frees the memory of the old state, before a received snapshot is loaded. */
  dropKeys(): void {
    this.context.machine.dropKeys(this.context.hashKey);
    this.checks.keysDropped();
    this.context.memory.stateDropped();
  }

  /** The state machine has finished restoring the snapshot. */
  installed(info: SnapshotInfo): void {
    this.context.operatorLog.snapshotInstalled(info);
    this.probe?.snapshotInstalled(info);
    this.onConfiguration(info.index, this.context.storage.snapshots.newest!.configuration);
    this.checks.installed(info.index);
    this.service.installed(info);
    this.raft.snapshotRestored(info.index, this.context.machine.featureLevel);
    this.noticeLevel();
    this.applier.release();
  }

  /** Handles a committed configuration entry. The first one gives the cluster its id. */
  private onConfiguration(at: Index, payload: Uint8Array): void {
    const { storage, view } = this.context;
    const configuration = decodeConfiguration(payload);
    assert(configuration !== null, () => `entry ${at} is not a configuration`);
    this.snapshots.configuration = payload;
    if (view.clusterId === hex(configuration.clusterId)) return;
    storage.saveIdentity({ clusterId: configuration.clusterId }, () =>
      this.peers.identityChanged(),
    );
  }
}
