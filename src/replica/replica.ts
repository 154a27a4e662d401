import { assert } from '../base/assert.ts';
import { checkLimits } from '../base/limits.ts';
import type { Loading } from '../base/loading.ts';
import { type Index, indexPlus, NOBODY, type NodeId } from '../base/log/ids.ts';
import { PeriodicPass } from '../base/periodic.ts';
import { StateMachine } from '../kv/state-machine.ts';
import type { Clock } from '../platform/clock.ts';
import type { Address } from '../platform/network.ts';
import type { Member } from '../raft/configuration.ts';
import { contradictedBy } from '../raft/contradiction.ts';
import type { Message } from '../raft/messages.ts';
import { slowMsOf } from '../raft/timing.ts';
import { contradicted } from '../storage/recovery/refusal.ts';
import { ApplyNoteFile } from '../storage/state/apply-note.ts';
import type { IdentityChange } from '../storage/state/hard-state.ts';
import { Storage } from '../storage/storage.ts';
import { FatalEntries } from './applying/fatal-entries.ts';
import { saveWrongState } from './checks/save-wrong-state.ts';
import { RaftDriver } from './driver/raft-driver.ts';
import {
  diskFailed,
  disowned,
  emptied,
  type Failure,
  failureOf,
  removed,
  secondCluster,
} from './failure.ts';
import { LONG_WORK_MS } from './lateness/deadline-pause.ts';
import { featureLevelOf, type ReplicaOptions } from './options.ts';
import { Admission } from './peers/admission.ts';
import { connectMsOf } from './peers/connect-time.ts';
import { Joining } from './peers/first-start.ts';
import { DurableIdentityStore } from './peers/identity-store.ts';
import { DIALED_WITHIN_MS } from './peers/peer-dialer.ts';
import { Peers } from './peers/peers.ts';
import { tlsRefusal } from './peers/tls-refusal.ts';
import type { ReplicaContext } from './replica-context.ts';
import { OperatorLog } from './reports/operator-log.ts';
import { SyncWatch } from './reports/sync-watch.ts';
import { DiskMaintenance } from './running/disk-maintenance.ts';
import { Drain } from './running/drain.ts';
import { FileWatch } from './running/file-watch.ts';
import { isActive, isOpen, legalEdges, type NodeState, phaseOf } from './running/lifecycle.ts';
import { periodicWork } from './running/periodic-work.ts';
import type { Service } from './service.ts';
import { LoadingState } from './snapshots/loading-state.ts';
import { DiskHeadroom } from './space/disk-headroom.ts';
import { MemoryBudget } from './space/memory-budget.ts';
import { ResidentWatch } from './space/resident-watch.ts';
import { checkHeap } from './start/heap-size.ts';
import { openStorage } from './start/open-storage.ts';
import { buildTooOld, recoveredLevel } from './start/recovered-level.ts';
import { Turns } from './turns.ts';
import { ReplicaView } from './view/replica-view.ts';

/** The kind of connections that an address of a node accepts. */
export type Audience = 'clients' | 'members';

/**
 * One replica: the consensus core, the log on disk and the state machine, driven by one loop.
 *
 * Input (messages, commands, finished writes, time) only changes the state of the core and asks for
 * a `turn`. So everything that arrived together takes one write to disk and one message to each follower.
 */
export class Replica {
  readonly view: ReplicaView;
  readonly service: Service;
  readonly peers: Peers;
  private readonly context: ReplicaContext;
  private readonly options: ReplicaOptions;
  private readonly clock: Clock;
  private readonly storage: Storage;
  private readonly operatorLog: OperatorLog;
  private readonly turns: Turns;
  private readonly joining: Joining;
  private readonly maintenance: DiskMaintenance;
  private readonly files: FileWatch;
  private state: NodeState = { kind: 'joining', driver: null };
  private readonly turnPass = new PeriodicPass(true);
  private readonly planningPass = new PeriodicPass(false);
  /** A member of the cluster to which this node belonged before it lost its directory. */
  private acquaintance: Member | null = null;
  private whenStopped: (() => void) | null = null;

  /** Opens the data directory, or creates it if it is empty. Nothing is served before `start`.
   *  @param serve makes what serves the clients */
  static *open(
    options: ReplicaOptions,
    serve: (context: ReplicaContext) => Service,
  ): Loading<Replica | Failure> {
    checkLimits(options.limits);
    const hashKey = { low: options.random.u32() | 0, high: options.random.u32() | 0 };
    const state = new LoadingState(hashKey);
    const syncs = new SyncWatch(options.disk, options.clock);
    const opening = openStorage({ ...options, disk: syncs }, state);
    const watch = options.memory ? new ResidentWatch(options.memory) : null;
    const storage = yield* watch?.during(opening, options.clock) ?? opening;
    if (!(storage instanceof Storage)) return storage;
    const machine = new StateMachine(hashKey, options.limits);
    machine.postponeOrder();
    const failure = state.restore(storage.recovered.snapshot, machine);
    if (failure !== null) return failure;
    const tooOld = buildTooOld(featureLevelOf(options), recoveredLevel(storage, machine));
    if (tooOld !== null) return tooOld;
    return new Replica(options, { storage, syncs, machine, hashKey }, serve);
  }

  private constructor(
    options: ReplicaOptions,
    opened: Pick<ReplicaContext, 'storage' | 'syncs' | 'machine' | 'hashKey'>,
    serve: (context: ReplicaContext) => Service,
  ) {
    const { machine, storage } = opened;
    const { clock } = options;
    this.options = options;
    this.clock = clock;
    this.storage = storage;
    const log: ReplicaOptions['log'] = (line) => {
      this.view.stats.events.note(line, options.name);
      options.log(line);
    };
    this.operatorLog = new OperatorLog(log, () => this.view.members);
    this.turns = new Turns(clock, () => this.turn());
    const headroom = new DiskHeadroom(storage, machine, this.turns, options.limits);
    const memory = new MemoryBudget(options.memory ?? null, machine, clock.now());
    const { operatorLog, turns } = this;
    const parts = { ...opened, options, operatorLog, turns, headroom, memory };
    const view = new ReplicaView(parts, operatorLog.elections, this);
    this.view = view;
    const fail = (failure: Failure) => this.fail(failure);
    const distrust = (proven: Index, failure: Failure) => this.distrustState(proven, failure);
    const notes = new ApplyNoteFile(options.disk);
    const fatalEntries =
      options.host === undefined
        ? null
        : new FatalEntries(notes, clock, operatorLog, storage.recovered.lastIndex);
    this.context = { ...parts, view, fatalEntries, fail, distrust };
    this.service = serve(this.context);
    const others = view.members.filter(({ id }) => id !== view.self.id);
    this.joining = this.makeJoining(
      new Admission(others, storage.state.admitted, options.isListEditable),
    );
    this.maintenance = new DiskMaintenance(storage, operatorLog, headroom);
    this.files = new FileWatch(
      storage,
      (name) => options.disk.isGone?.(name) === true,
      (info) => this.state.driver?.snapshots.replaceMissing(info),
    );
    this.peers = this.makePeers(others);
    storage.onPersisted = (sequence) => {
      if (this.state.kind === 'halted') return;
      this.state.driver?.persisted(sequence);
      this.maintenance.wrote(clock.now());
      this.heardSomething();
    };
    storage.onFatal = ({ code, message }) => {
      const failure = diskFailed(`the disk failed: ${message}`, code);
      if (this.state.kind === 'closed') this.state.onDiskError(failure);
      else this.fail(failure);
    };
    options.probe?.opened(storage, machine);
  }

  /** Listens for peers and clients. `done` gets null, or the error code of the operating system,
   *  with the address that the node can't listen on. */
  start(done: (error: string | null, audience: Audience, address: Address) => void): void {
    this.operatorLog.recovered(this.storage);
    checkHeap(this.options.host, this.operatorLog);
    this.context.fatalEntries?.report(this.context.machine.lastApplied);
    // The consensus core must exist before the first peer connection opens, because it must be told of
    // each one.
    if (this.storage.state.established) this.startCore();
    const { host, port, peerPort } = this.view.self;
    const listenClients = this.options.listenClients ?? { host, port };
    const listenPeers = this.options.listenPeers ?? { host, port: peerPort };
    this.peers.start(listenPeers, (peerError) => {
      if (peerError !== null) {
        done(peerError, 'members', listenPeers);
        return;
      }
      this.service.listen(listenClients, (error, address) => {
        if (error === null) this.beginJoining();
        done(error, 'clients', address);
      });
    });
  }

  /** Sends heartbeats out of turn, while the host is too busy for a turn. */
  sendHeartbeats(): void {
    if (isActive(this.state)) this.state.driver?.sendHeartbeats();
  }

  /** Called regularly while a long loop blocks the thread. */
  stillBusy(busyMs: number): void {
    if (!isActive(this.state)) return;
    const { driver } = this.state;
    const nowMs = this.clock.now();
    driver?.stillBusy(busyMs);
    if (busyMs > slowMsOf(this.options.raftTiming)) driver?.tickDelay.blockedSince(nowMs - busyMs);
    if (busyMs > LONG_WORK_MS) this.service.stalled(nowMs);
  }

  /** Hands over the leadership, answers what is pending, and closes everything. Calls back once. */
  stop(done: () => void): void {
    // A node that was removed from the cluster may be stopping already. Then `done` is called when that
    // shutdown ends.
    this.whenStopped = done;
    const { kind, driver } = this.state;
    if (kind === 'halted') {
      // Nothing is left to hand over, and files that are gone need no closing.
      this.close();
      done();
    } else if (kind === 'joining' || kind === 'running') {
      this.enter({ kind: 'draining', driver, drain: new Drain(this.clock.now()) });
      this.service.stopListening();
      driver?.raft.transferLeadership(this.clock.now(), null);
      this.turns.soon();
    }
  }

  private enter(next: NodeState): void {
    const { kind } = this.state;
    assert(legalEdges[kind].includes(next.kind), () => `a ${kind} node can't become ${next.kind}`);
    this.state = next;
    this.view.follow(phaseOf(next), next.driver, next.kind === 'halted' ? next.missingFile : null);
  }

  /** All members that this node knows, by its log or because they have introduced themselves. */
  get knownMembers(): readonly Member[] {
    const { acquaintance, view } = this;
    return acquaintance === null ? view.members : [...view.members, acquaintance];
  }

  /** The members that a first start still waits for, by name; empty once this node may vote. */
  get waitingFor(): readonly string[] {
    return this.joining.waitingFor;
  }

  // Startup.

  /** Starts the consensus core. From then on this node may vote, acknowledge entries and append to its
   *  log. */
  private startCore(): void {
    if (!isActive(this.state)) return;
    const { options, state } = this;
    assert(state.driver === null, () => 'the core is started twice');
    assert(this.storage.state.established, () => 'the core is started before the node may vote');
    const driver = new RaftDriver(this.context, this.peers, this.service);
    this.enter(state.kind === 'draining' ? { ...state, driver } : { kind: 'running', driver });
    this.service.started();
    options.probe?.coreStarted(driver.raft.state);
    options.onEstablished?.();
    this.turns.soon();
  }

  /**
   * Begins the admission of a new data directory to the cluster. A node that is listed as the only member
   * first waits for others to dial it: it may have lost its directory after its cluster grew, and must
   * not start a second, empty cluster.
   */
  private beginJoining(): void {
    const isAlone = this.view.members.length === 1 && !this.storage.state.established;
    const begin = () => isActive(this.state) && this.joining.begin();
    if (isAlone) this.clock.timer(this.clock.now() + DIALED_WITHIN_MS, begin);
    else begin();
  }

  private makeJoining(admission: Admission): Joining {
    return new Joining(this.storage, admission, {
      waiting: (names) => this.operatorLog.joining(names),
      identityChanged: () => this.peers.identityChanged(),
      established: () => {
        // The core starts first, so that it is notified of every connection that opens.
        this.startCore();
        this.peers.identityChanged();
      },
      emptied: (by) => this.fail(emptied(this.view.self.name, this.nameOf(by))),
    });
  }

  private makePeers(others: readonly Member[]): Peers {
    const { options, clock, operatorLog } = this;
    return new Peers({
      network: options.network,
      clock,
      random: options.random.fork(),
      limits: options.limits,
      connectMs: connectMsOf(options.raftTiming),
      identity: new DurableIdentityStore(this.storage, this.view),
      auth: options.peerAuth,
      members: others,
      given: options.members,
      events: {
        onMessage: (message) => {
          if (this.stopsIfContradicted(message)) return;
          this.state.driver?.step(message);
          this.answerPeer();
        },
        onPartialMessage: (partial) => {
          this.state.driver?.raft.receiving(clock.now(), partial);
          this.answerPeer();
        },
        onBusy: (peer) => {
          this.peers.excuseSilence(peer);
          this.state.driver?.heardBusy(peer);
          this.answerPeer();
        },
        onConnected: (peer, incarnation, featureLevel) => {
          operatorLog.peerConnected(peer);
          this.view.stats.peerRefusals.delete(peer);
          this.state.driver?.raft.peerSupports(peer, featureLevel);
          this.state.driver?.raft.peerConnected(clock.now(), peer, incarnation);
          this.turns.soon();
        },
        onDisconnected: (peer) => {
          operatorLog.peerLost(peer);
          this.state.driver?.raft.peerSupports(peer, 0);
        },
        onUnreached: (peer, at, errorCode) => {
          operatorLog.peerUnreached(peer, at, errorCode);
          const text = tlsRefusal(this.view.self.name, at, errorCode);
          if (text !== null) this.view.stats.peerRefusals.set(peer, text);
        },
        onProcessGone: (peer, incarnation) => {
          this.state.driver?.raft.peerProcessGone(clock.now(), peer, incarnation);
          this.turns.soon();
        },
        onAdmission: (peer, known) => {
          if (isActive(this.state)) this.joining.heard(peer, known);
        },
        onDisowned: (peer, text) => this.onDisowned(peer, text),
        onKnownElsewhere: (name, place) => {
          if (place !== null) this.acquaintance = { id: NOBODY, name, ...place };
          const hasBegun = this.storage.state.established;
          this.fail((hasBegun ? secondCluster : emptied)(this.view.self.name, name));
        },
        onRemoved: () => this.leave(),
        onRefused: (peer, code, text) => {
          operatorLog.peer('peer-refused', peer, text, code);
          this.view.stats.peerRefusals.set(peer, text);
        },
        onNotice: (peer, text) => operatorLog.peer('peer-notice', peer, text, ''),
      },
    });
  }

  // The main loop.

  private answerPeer(): void {
    const { driver } = this.state;
    if (driver !== null && !this.ownsDirectory()) return;
    driver?.answer();
    this.heardSomething();
  }

  /** Whether this process still holds its data directory; if not, stops the node. Must be checked before
   *  the node appends or answers anything. */
  private ownsDirectory(): boolean {
    const lost = this.options.claim?.check() ?? null;
    if (lost !== null) this.fail(lost);
    return lost === null;
  }

  /**
   * Asks for a turn after input, if one is needed. Most input, such as a heartbeat, gives a turn nothing
   * to do. But while a client waits, any input may be what it waits for: WAIT counts acknowledgements,
   * and a command may wait for space in the log.
   */
  private heardSomething(): void {
    const { service, state } = this;
    const isIdle = state.kind === 'running' && !service.wantsTurn && !state.driver.wantsTurn;
    if (isIdle) this.planTurn();
    else this.turns.soon();
  }

  private turn(): void {
    // 1. Check that the data directory is still this node's, and still there.
    if (isActive(this.state) && !this.ownsDirectory()) return;
    const nowMs = this.clock.now();
    if (isOpen(this.state)) this.haltFor(this.files.run(nowMs));
    const { driver } = this.state;
    const { service } = this;
    // 2. Run the commands that were deferred, and the periodic work.
    service.beginTurn();
    this.passOver(this.turnPass, nowMs);
    if (driver !== null) {
      // 3. Replicate: send and write what the core asks for.
      driver.noticeLeader();
      driver.carryOut();
      // The disk may just have failed, and then this node must do nothing more (D5).
      if (!isActive(this.state)) return;
      // 4. Apply committed entries. That frees space in the log for commands that wait.
      driver.work(nowMs);
      service.wakeWaiters();
      driver.carryOut();
    } else {
      // If the node is halted, stale reads may be the last way to its data.
      if (this.view.log !== null) service.work(nowMs);
      // Blocking commands time out even before the node has a log.
      service.wakeWaiters();
    }
    // 5. Reply.
    service.endTurn();
    if (this.state.kind === 'draining') this.continueDraining(nowMs, this.state.drain);
    this.planTurn();
  }

  private planTurn(): void {
    if (this.turns.isSoon) return;
    this.passOver(this.planningPass, 0);
    this.turns.at(this.planningPass.nextDeadlineMs);
  }

  private passOver(pass: PeriodicPass, nowMs: number): void {
    pass.begin(nowMs);
    periodicWork(pass, this.state, this.service, this.maintenance, this.context.memory);
  }

  // Halting and shutdown.

  /**
   * Leaves the cluster for good if a file is missing, and from then on only tells clients why. The
   * process must not end: restarted with emptied directories, the nodes would form a new, empty cluster.
   */
  private haltFor(missingFile: string | null): void {
    if (missingFile === null) return;
    const { driver } = this.state;
    this.enter({ kind: 'halted', driver: null, missingFile, lastPhase: this.view.phase });
    driver?.raft.resign(this.clock.now());
    driver?.close();
    this.peers.close();
    this.service.leaderMayHaveChanged();
    this.turns.soon();
  }

  /** Stops this node after the cluster has removed it. Its clients still get their pending replies. */
  private leave(): void {
    if (isOpen(this.state)) this.stop(() => this.options.onFatal(removed(this.view.self.name)));
  }

  private continueDraining(nowMs: number, drain: Drain): void {
    // Retry the leadership transfer, because an earlier one may have failed on a slow disk. The call does
    // nothing while a transfer is in progress.
    this.state.driver?.raft.transferLeadership(nowMs, null);
    if (!drain.isOver(nowMs, this.view, this.service)) return;
    // The last writes may fail, and then the storage's `close` never calls back.
    this.close(this.options.onFatal);
    this.storage.close(() => this.whenStopped!());
  }

  private close(onDiskError: (failure: Failure) => void = () => {}): void {
    const { kind, driver } = this.state;
    this.enter({ kind: 'closed', driver, onDiskError });
    this.turns.close();
    driver?.close();
    this.service.close();
    if (kind !== 'halted') this.peers.close();
  }

  /**
   * Stops this node because a peer says that its directory is an old copy, and marks the directory. But
   * if another process has taken the directory over, the peer has only noticed that newer start, and the
   * directory must not be marked.
   *
   * The mark is durable before the process ends, so that the next start is refused at once. Otherwise a
   * supervisor that starts the old copy again and again would use up the history of starts by which the
   * other members recognize it. While the mark is being written, this node is already closed, and a disk
   * error doesn't change the reported failure.
   */
  private onDisowned(from: NodeId, text: string): void {
    if (!isActive(this.state)) return;
    const lost = this.options.claim?.verify() ?? null;
    if (lost !== null) this.fail(lost);
    else this.endAfter({ disowned: true }, disowned(this.nameOf(from), text));
  }

  /** Stops this node because its state is wrong. The state is saved, so that it can be compared with the
   *  right one. */
  private distrustState(proven: Index, failure: Failure): void {
    const { driver } = this.state;
    if (!isActive(this.state) || driver === null) return;
    const { machine, storage } = this.context;
    const { configuration } = driver.snapshots;
    const term = driver.raft.status.log.termAt(machine.lastApplied);
    this.endAfter({ distrustedFrom: indexPlus(proven, 1) }, failure, (done) => {
      saveWrongState(storage, machine, term, configuration, done);
    });
  }

  /** Stops this node for good if the message shows that its leader lacks a committed entry. A later start
   *  could get a snapshot instead, which would replace the only copy of that entry. */
  private stopsIfContradicted(message: Message): boolean {
    if (this.state.driver === null || !isActive(this.state)) return false;
    const contradictedAt = contradictedBy(this.state.driver.raft.status, message);
    if (contradictedAt === 0) return false;
    this.endAfter({ contradictedAt }, failureOf(contradicted(this.view.self.name, contradictedAt)));
    return true;
  }

  /**
   * Closes this node, and makes the change durable before the process ends.
   * @param last a final step, which runs once the change is durable
   */
  private endAfter(
    change: IdentityChange,
    failure: Failure,
    last: (done: () => void) => void = (done) => done(),
  ): void {
    let hasEnded = false;
    const end = () => {
      if (!hasEnded) this.options.onFatal(failure);
      hasEnded = true;
    };
    this.close(end);
    this.storage.saveIdentity(change, () => last(end));
  }

  /** Stops this node at once. After a failure, it may send no vote or acknowledgement until it has
   *  restarted successfully (D5). */
  private fail(reason: Failure): void {
    // An operation on a path may fail before the regular look has noticed why.
    if (reason.code === 'disk' && isOpen(this.state)) this.haltFor(this.files.look());
    if (!isActive(this.state)) return;
    this.close();
    this.options.onFatal(reason);
  }

  private nameOf(id: NodeId): string {
    return this.view.memberOf(id)?.name ?? `member ${id}`;
  }
}
