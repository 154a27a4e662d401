import { assert } from '../base/assert.ts';
import type { LevelHistory } from '../base/feature-level.ts';
import { type Index, indexPlus, NOBODY, type NodeId } from '../base/ids.ts';
import { checkLimits } from '../base/limits.ts';
import type { Loading } from '../base/loading.ts';
import type { HashKey } from '../kv/memory/half-sip-hash.ts';
import { StateMachine } from '../kv/state-machine.ts';
import type { Clock } from '../platform/clock.ts';
import type { DiskError } from '../platform/disk.ts';
import type { Address } from '../platform/network.ts';
import type { Member, Place } from '../raft/configuration.ts';
import { contradictedBy } from '../raft/contradiction.ts';
import type { Message } from '../raft/messages.ts';
import { slowMsOf } from '../raft/timing.ts';
import { contradicted } from '../storage/recovery/refusal.ts';
import { ApplyNoteFile } from '../storage/state/apply-note.ts';
import type { IdentityChange } from '../storage/state/hard-state.ts';
import { Storage } from '../storage/storage.ts';
import { saveWrongState } from './checks/save-wrong-state.ts';
import { LONG_WORK_MS } from './deadline-pause.ts';
import { DiskUpkeep } from './disk-upkeep.ts';
import { Drain } from './drain.ts';
import {
  diskFailed,
  disowned,
  emptied,
  type Failure,
  failureOf,
  removed,
  secondCluster,
} from './failure.ts';
import { FatalEntries } from './fatal-entries.ts';
import { FileWatch } from './file-watch.ts';
import { featureLevelOf, type ReplicaOptions } from './options.ts';
import { Admission } from './peers/admission.ts';
import { connectMsOf } from './peers/connect-time.ts';
import { Joining } from './peers/first-start.ts';
import { DurableIdentityStore, firstMembersOf } from './peers/identity-store.ts';
import { DIALED_WITHIN_MS } from './peers/peer-dialer.ts';
import { Peers } from './peers/peers.ts';
import { tlsRefusal } from './peers/tls-refusal.ts';
import { RaftDriver } from './raft-driver.ts';
import type { ReplicaContext } from './replica-context.ts';
import { OperatorLog } from './reports/operator-log.ts';
import { ReplicaView } from './reports/replica-view.ts';
import { SyncWatch } from './reports/sync-watch.ts';
import type { Service } from './service.ts';
import { LoadingState } from './snapshots/loading-state.ts';
import { DiskRoom } from './space/disk-room.ts';
import { MemoryBudget } from './space/memory-budget.ts';
import { ResidentWatch } from './space/resident-watch.ts';
import { checkHeap } from './start/heap-size.ts';
import { openStorage } from './start/open-storage.ts';
import { buildTooOld, recoveredLevel } from './start/recovered-level.ts';
import { startConfiguration } from './start/start-configuration.ts';
import { Turns } from './turns.ts';

/** The kind of connections that an address of a node accepts. */
export type Audience = 'clients' | 'members';

/**
 * One replica: the consensus core, the log on disk and the state machine, driven by one loop.
 *
 * Input (messages, commands, finished writes, time) only changes the state of the core and asks for
 * a turn. A turn carries out the core's effects, applies what is committed, and sends the replies.
 * So everything that arrived together takes one write to disk and one message to each follower.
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
  private readonly upkeep: DiskUpkeep;
  private readonly files: FileWatch;
  /** Drives the consensus core; null until this node may vote. */
  private driver: RaftDriver | null = null;
  /** Whether the replica was closed, by `stop` or by a failure. All later input is ignored. */
  private closed = false;
  /** A member of the cluster to which this node belonged before it lost its directory. */
  private acquaintance: Member | null = null;
  private whenStopped: (() => void) | null = null;
  /** Tracks the graceful shutdown; null until `stop` is called. */
  private drain: Drain | null = null;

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
    const watch = options.memory ? new ResidentWatch(options.memory, options.clock) : null;
    const storage = yield* watch?.during(opening) ?? opening;
    if (!(storage instanceof Storage)) return storage;
    const machine = new StateMachine(hashKey, options.limits);
    machine.postponeOrder();
    const failure = state.restore(storage.recovered.snapshot, machine);
    if (failure !== null) return failure;
    const level = recoveredLevel(storage, machine);
    const tooOld = buildTooOld(featureLevelOf(options), level);
    if (tooOld !== null) return tooOld;
    const { members } = startConfiguration(storage);
    const isSelf = ({ id }: Member) => id === storage.state.nodeId;
    const self = members.find(isSelf) ?? firstMembersOf(storage).find(isSelf);
    assert(self !== undefined, () => `${options.name} is not a member`);
    return new Replica(options, self, members, storage, syncs, machine, hashKey, level, serve);
  }

  private constructor(
    options: ReplicaOptions,
    self: Member,
    members: readonly Member[],
    storage: Storage,
    syncs: SyncWatch,
    machine: StateMachine,
    hashKey: HashKey,
    recoveredLevel: LevelHistory,
    serve: (context: ReplicaContext) => Service,
  ) {
    const { clock } = options;
    this.options = options;
    this.clock = clock;
    this.storage = storage;
    const log: ReplicaOptions['log'] = (line) => {
      this.view.figures.events.note(line, self.name);
      options.log(line);
    };
    this.operatorLog = new OperatorLog(log, () => this.view.members);
    this.turns = new Turns(clock, () => this.turn());
    const room = new DiskRoom(storage, machine, this.turns, options.limits);
    const memory = new MemoryBudget(options.memory ?? null, machine, clock);
    this.view = new ReplicaView(
      options,
      self,
      members,
      storage,
      machine,
      room,
      recoveredLevel,
      this.operatorLog.elections,
    );
    const { operatorLog, turns, view } = this;
    view.figures.memoryBudget = memory;
    const fail = (failure: Failure) => this.fail(failure);
    const distrust = (proven: Index, failure: Failure) => this.distrustState(proven, failure);
    const parts = { storage, syncs, machine, hashKey, operatorLog, turns, room, memory };
    const notes = new ApplyNoteFile(options.disk);
    const fatalEntries =
      options.host === undefined
        ? null
        : new FatalEntries(notes, clock, operatorLog, storage.recovered.lastIndex);
    this.context = { options, view, ...parts, fatalEntries, fail, distrust };
    this.service = serve(this.context);
    const others = members.filter(({ id }) => id !== self.id);
    this.joining = this.makeJoining(
      new Admission(others, storage.state.admitted, options.isListEditable),
    );
    this.upkeep = new DiskUpkeep(storage, operatorLog, room);
    this.files = new FileWatch(
      storage,
      (name) => options.disk.isGone?.(name) === true,
      (info) => this.driver?.snapshots.replaceMissing(info),
    );
    this.peers = this.makePeers(others);
    view.parts = this;
    storage.onPersisted = (sequence) => {
      this.driver?.persisted(sequence);
      this.upkeep.wrote(clock.now());
      this.heardSomething();
    };
    storage.onFatal = (error) => this.fail(brokenDisk(error));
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

  /** Sends heartbeats out of turn, from which followers learn the commit index. */
  sendHeartbeats(): void {
    if (!this.closed) this.driver?.sendHeartbeats();
  }

  /** Called regularly while a long loop blocks the thread. */
  stillBusy(busyMs: number): void {
    if (this.closed || this.isHalted) return;
    const nowMs = this.clock.now();
    this.driver?.stillBusy(busyMs);
    if (busyMs > slowMsOf(this.options.raftTiming))
      this.driver?.tickDelay.blockedSince(nowMs - busyMs);
    if (busyMs > LONG_WORK_MS) this.service.stalled(nowMs);
  }

  /** Hands over the leadership, answers what is pending, and closes everything. Calls back once. */
  stop(done: () => void): void {
    // A node that was removed from the cluster may be stopping already. Then `done` is called when that
    // shutdown ends.
    this.whenStopped = done;
    if (this.drain !== null) return;
    if (this.isHalted) {
      // Nothing is left to hand over, and files that are gone need no closing.
      this.close();
      done();
      return;
    }
    this.view.phase = 'stopping';
    this.drain = new Drain(this.clock.now());
    this.service.stopListening();
    this.driver?.raft.transferLeadership(this.clock.now(), null);
    this.turns.soon();
  }

  get clientAddress(): Address {
    return this.service.address;
  }

  /** All members that this node knows, by its log or because they have introduced themselves. */
  get knownMembers(): readonly Member[] {
    const { acquaintance, view } = this;
    return acquaintance === null ? view.members : [...view.members, acquaintance];
  }

  /** Tells this node a member's current address, which may differ from the one in the log. */
  locate(member: NodeId, place: Place): void {
    this.peers.locate(member, place);
  }

  /** The members that a first start still waits for, by name; empty once this node may vote. */
  get waitingFor(): readonly string[] {
    return this.joining.waitingFor;
  }

  // Startup.

  /** Starts the consensus core. From then on this node may vote, acknowledge entries and append to its
   *  log. */
  private startCore(): void {
    if (this.closed || this.isHalted) return;
    const { options, view } = this;
    assert(this.driver === null, () => 'the core is started twice');
    assert(this.storage.state.established, () => 'the core is started before the node may vote');
    const driver = new RaftDriver(this.context, this.peers, this.service);
    this.driver = driver;
    view.log = driver;
    this.service.started(driver);
    options.probe?.coreStarted(driver.raft.state);
    if (view.phase === 'joining') view.phase = 'running';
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
    if (!isAlone) {
      this.joining.begin();
      return;
    }
    this.clock.timer(this.clock.now() + DIALED_WITHIN_MS, () => {
      if (!this.closed) this.joining.begin();
    });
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
          this.driver?.step(message);
          this.answerPeer();
        },
        onPartialMessage: (partial) => {
          this.driver?.raft.receiving(clock.now(), partial);
          this.answerPeer();
        },
        onBusy: (peer) => this.driver?.deadlinePause.heardBusy(peer, clock.now()),
        onConnected: (peer, incarnation, featureLevel) => {
          operatorLog.peerConnected(peer);
          this.view.figures.peerRefusals.delete(peer);
          this.driver?.raft.peerSupports(peer, featureLevel);
          this.driver?.raft.peerConnected(clock.now(), peer, incarnation);
          this.turns.soon();
        },
        onDisconnected: (peer) => {
          operatorLog.peerLost(peer);
          this.driver?.raft.peerSupports(peer, 0);
        },
        onUnreached: (peer, at, trouble) => {
          operatorLog.peerUnreached(peer, at, trouble);
          const text = tlsRefusal(this.view.self.name, at, trouble);
          if (text !== null) this.view.figures.peerRefusals.set(peer, text);
        },
        onProcessGone: (peer, incarnation) => {
          this.driver?.raft.peerProcessGone(clock.now(), peer, incarnation);
          this.turns.soon();
        },
        onAdmission: (peer, known) => {
          if (!this.closed) this.joining.heard(peer, known);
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
          this.view.figures.peerRefusals.set(peer, text);
        },
        onNotice: (peer, text) => operatorLog.peer('peer-notice', peer, text, ''),
      },
    });
  }

  // The main loop.

  private answerPeer(): void {
    if (this.driver !== null) {
      if (!this.ownsDirectory()) return;
      this.driver.answer();
    }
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
   * and a command may wait for room in the log.
   */
  private heardSomething(): void {
    const isIdle =
      this.driver !== null &&
      this.drain === null &&
      !this.service.wantsTurn &&
      !this.driver.wantsTurn;
    if (isIdle) this.turns.at(this.nextDeadlineMs);
    else this.turns.soon();
  }

  private turn(): void {
    if (!this.isHalted && !this.ownsDirectory()) return;
    const nowMs = this.clock.now();
    if (!this.isHalted && this.drain === null) this.haltFor(this.files.run(nowMs));
    const { driver, service } = this;
    service.beginTurn();
    driver?.tick(nowMs);
    service.expire(nowMs);
    if (!this.isHalted) this.upkeep.run(nowMs, this.driver?.raft.status ?? null);
    this.context.memory.run(nowMs);
    if (driver !== null) {
      driver.noticeLeader();
      driver.carryOut();
      // The disk may just have failed, and then this node must do nothing more (D5).
      if (this.closed || this.isHalted) return;
      driver.work(nowMs);
      // Entries that were committed, written and applied have made room in the log for waiting commands.
      service.wakeWaiters();
      driver.carryOut();
    } else if (this.view.log !== null) {
      // The node is halted. Stale reads may be the last way to its data.
      service.work(nowMs);
      service.wakeWaiters();
    }
    service.endTurn();
    if (this.drain !== null) this.continueStopping(nowMs, this.drain);
    this.turns.at(this.nextDeadlineMs);
  }

  private get nextDeadlineMs(): number {
    return Math.min(
      this.driver?.nextDeadlineMs ?? Number.POSITIVE_INFINITY,
      this.service.nextDeadlineMs,
      this.isHalted ? Number.POSITIVE_INFINITY : this.upkeep.nextDeadlineMs,
      this.drain?.wakeAtMs ?? Number.POSITIVE_INFINITY,
    );
  }

  private get isHalted(): boolean {
    return this.view.figures.missingFile !== null;
  }

  /**
   * Leaves the cluster for good if a file is missing, and from then on only tells clients why. The
   * process must not end: restarted with emptied directories, the nodes would form a new, empty cluster.
   */
  private haltFor(missingFile: string | null): void {
    if (missingFile === null) return;
    const { driver, storage } = this;
    this.view.figures.missingFile = missingFile;
    this.driver = null;
    storage.onPersisted = () => {};
    storage.onFatal = () => {};
    driver?.raft.resign(this.clock.now());
    driver?.close();
    this.peers.close();
    this.service.leaderMayHaveChanged();
    this.turns.soon();
  }

  // Shutdown.

  /** Stops this node after the cluster has removed it. Its clients still get their pending replies. */
  private leave(): void {
    if (this.closed || this.drain !== null) return;
    this.stop(() => this.options.onFatal(removed(this.view.self.name)));
  }

  private continueStopping(nowMs: number, drain: Drain): void {
    // Retry the leadership transfer, because an earlier one may have failed on a slow disk. The call does
    // nothing while a transfer is in progress.
    this.driver?.raft.transferLeadership(nowMs, null);
    if (!drain.isOver(nowMs, this.view, this.service)) return;
    this.close();
    // The last writes may fail, and then the storage's `close` never calls back. So report such a failure
    // directly.
    this.storage.onFatal = (error) => this.options.onFatal(brokenDisk(error));
    this.storage.close(() => this.whenStopped!());
  }

  private close(): void {
    this.closed = true;
    this.view.phase = 'closed';
    this.turns.close();
    this.driver?.close();
    this.service.close();
    if (!this.isHalted) this.peers.close();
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
    if (this.closed) return;
    const lost = this.options.claim?.verify() ?? null;
    if (lost !== null) {
      this.fail(lost);
      return;
    }
    this.endAfter({ disowned: true }, disowned(this.nameOf(from), text));
  }

  /** Stops this node because its state is wrong. The state is saved, so that it can be compared with the
   *  right one. */
  private distrustState(proven: Index, failure: Failure): void {
    const { context, driver, storage } = this;
    if (this.closed || driver === null) return;
    const { machine } = context;
    const { configuration } = driver.snapshots;
    const term = driver.raft.status.log.termAt(machine.lastApplied);
    this.endAfter({ distrustedFrom: indexPlus(proven, 1) }, failure, (done) => {
      saveWrongState(storage, machine, term, configuration, done);
    });
  }

  /** Stops this node for good if the message shows that its leader lacks a committed entry. A later start
   *  could get a snapshot instead, which would replace the only copy of that entry. */
  private stopsIfContradicted(message: Message): boolean {
    if (this.driver === null || this.closed) return false;
    const contradictedAt = contradictedBy(this.driver.raft.status, message);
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
    this.close();
    const end = () => {
      this.storage.onFatal = () => {};
      this.options.onFatal(failure);
    };
    this.storage.onFatal = end;
    this.storage.saveIdentity(change, () => last(end));
  }

  /** Stops this node at once. After a failure, it may send no vote or acknowledgement until it has
   *  restarted successfully (D5). */
  private fail(reason: Failure): void {
    if (this.closed || this.isHalted) return;
    // An operation on a path may fail before the regular look has noticed why.
    if (reason.code === 'disk' && this.drain === null) this.haltFor(this.files.look());
    if (this.isHalted) return;
    this.close();
    this.options.onFatal(reason);
  }

  private nameOf(id: NodeId): string {
    return this.view.memberOf(id)?.name ?? `member ${id}`;
  }
}

function brokenDisk(error: DiskError): Failure {
  return diskFailed(`the disk failed: ${error.message}`, error.code);
}
