import { bytesOf } from '../base/bytes/bytes.ts';
import type { FeatureLevel } from '../base/log/feature-level.ts';
import type { Prng } from '../base/prng.ts';
import type { StateMachine } from '../kv/state-machine.ts';
import { decodeConfiguration, type Member } from '../raft/configuration.ts';
import type { RaftState } from '../raft/state.ts';
import { emptied, type Failure } from '../replica/failure.ts';
import { Replica } from '../replica/replica.ts';
import type { NodeProbe } from '../service/options.ts';
import { Storage } from '../storage/storage.ts';
import type { DiskDelay } from './environment.ts';
import { isEstablished } from './faults/durable-state.ts';
import {
  type Observer,
  type SimDamage,
  type SimNode,
  type StopKind,
  Violation,
} from './observer.ts';
import { openSimulatedNode } from './open-simulated-node.ts';
import type { Plan } from './plan.ts';
import { SimClock } from './platform/clock.ts';
import { PowerCut, SimDisk } from './platform/disk.ts';
import { SimMemory } from './platform/memory.ts';
import type { SimNetwork } from './platform/network.ts';
import { type ProcessHost, SimProcess } from './platform/process.ts';
import type { Scheduled, Scheduler } from './platform/scheduler.ts';
import { WallClock } from './platform/wall-clock.ts';
import { randomStream } from './random-stream.ts';

/** The parts of the simulated world that a server can use. */
export interface ServerWorld {
  readonly scheduler: Scheduler;
  readonly network: SimNetwork;
  readonly observer: Observer;
  readonly plan: Plan;
  readonly members: readonly Member[];
  /** All servers by id, to look up where a member is now. */
  readonly servers: readonly SimServer[];
}

/** With passwords, a follower needs it to forward the commands of users. */
const PEER_SECRET = bytesOf('the secret of the members');
const NONCE_BYTES = 32;

/** Wraps an error that a replica has thrown, which is always a bug. */
export class ReplicaCrash extends Error {
  override readonly name = 'ReplicaCrash';

  constructor(node: string, cause: unknown) {
    super(`${node}: ${cause instanceof Error ? cause.message : String(cause)}`, { cause });
  }
}

/** How long the kernel still sends buffered data after a process has closed its sockets. */
const LINGER_MS = 2;

/**
 * One member's machine: a disk, a clock, a host in the network, and a process with a replica, which
 * it sets up like server/open-server.ts. A restart is a new process on the same disk.
 */
export class SimServer implements SimNode, ProcessHost {
  member: Member;
  readonly disk: SimDisk;
  readonly memory: SimMemory = new SimMemory(() => this.machine?.dataBytes ?? 0);
  readonly damage: SimDamage = { log: false, hardState: false, lost: false, memory: false };
  run = 0;
  raftState: RaftState | null = null;
  machine: StateMachine | null = null;
  replica: Replica | null = null;
  process: SimProcess | null = null;
  clock: SimClock | null = null;
  /** Why the last process ended itself or refused to start. */
  failure: Failure | null = null;
  /** Whether the server is gone for good, and is never started again. */
  abandoned = false;
  /** Whether the node was removed from the cluster, and knows it. */
  hasLeft = false;
  /** The configuration with which the node joins a running cluster; null if it is one of the first
   *  members. */
  private joined: Uint8Array | null = null;
  readonly usualDiskDelay: DiskDelay;
  diskDelay: DiskDelay;
  /** Whether the disk has reported an error since the node's last start. */
  erred = false;
  /** The disk hangs: none of its operations ends before this time. */
  diskHangsUntilMs = 0;
  /** The disk's next operation doesn't end before this time; those after it may. */
  nextOperationUntilMs = 0;
  /** The time at which all disk operations that have begun will have ended. */
  diskBusyUntilMs = 0;
  clockRate: number;
  /** Whether the next process gets `--prefer-leader`. */
  prefersLeader = false;
  /** The level of the build that the latest process runs. */
  featureLevel: FeatureLevel;
  /** Lets a fault strike between two calls into the process; null if none waits for that. */
  afterCall: (() => void) | null = null;
  private readonly world: ServerWorld;
  private readonly random: Prng;
  /** The level of the build that the next process will run. */
  private installedLevel: FeatureLevel;
  readonly wallClock: WallClock;
  private restart: Scheduled | null = null;

  constructor(world: ServerWorld, member: Member) {
    this.world = world;
    this.member = member;
    this.random = world.scheduler.random.fork();
    const { scheduler, plan } = world;
    this.installedLevel = plan.builds.from;
    this.featureLevel = plan.builds.from;
    this.wallClock = new WallClock(
      scheduler,
      randomStream(plan.seed, `wall clock ${member.id}`),
      member.id <= plan.wrongClocks,
    );
    this.usualDiskDelay = world.plan.diskDelay;
    this.diskDelay = this.usualDiskDelay;
    this.clockRate = this.usualClockRate;
    this.disk = new SimDisk((callback) => this.diskLater(callback), {
      durable: (change) => world.observer.durable(this, change),
      directory: (names) => world.observer.directory(this, names),
    });
    this.disk.onPowerCut = () => {
      const { run } = this;
      world.scheduler.after(0, () => {
        if (this.run === run && this.isUp) this.powerOff();
      });
    };
  }

  get id() {
    return this.member.id;
  }

  get host(): string {
    return this.member.host;
  }

  get name(): string {
    return this.member.name;
  }

  get hasOldBuild(): boolean {
    return this.installedLevel < this.world.plan.builds.to;
  }

  get wallMs(): number {
    return this.wallClock.nowMs();
  }

  /** The rate of the clock without faults. Machines that join later have exact clocks. */
  private get usualClockRate(): number {
    return this.world.plan.clockRates[this.id - 1] ?? 1;
  }

  get isUp(): boolean {
    return this.process !== null;
  }

  get isAboutToStart(): boolean {
    return this.restart !== null && !this.abandoned;
  }

  get isServing(): boolean {
    return this.replica?.view.phase === 'running';
  }

  get isClosed(): boolean {
    return this.replica?.view.phase === 'closed';
  }

  get isPaused(): boolean {
    return this.process?.state === 'paused';
  }

  /** Starts a process. The replica may refuse to open its directory: see `failure`. */
  start(): void {
    if (this.isUp) return;
    this.restart?.cancel();
    this.restart = null;
    const { scheduler, network } = this.world;
    this.featureLevel = this.installedLevel;
    this.run++;
    this.failure = null;
    this.erred = false;
    this.damage.memory = false;
    this.process = new SimProcess(scheduler, this, this.world.plan.turns);
    const offsetMs = this.random.below(1_000_000);
    this.clock = new SimClock(scheduler, this.process, { offsetMs, rate: 1 }, this.wallClock);
    if (this.clockRate !== 1) this.clock.setRate(this.clockRate);
    try {
      const opened = this.open(this.process, this.clock, network);
      if (opened instanceof Replica) this.replica = opened;
      else this.fail(opened);
    } catch (thrown) {
      this.threw(thrown);
      return;
    }
    this.replica?.start((error) => {
      if (error !== null) throw new Error(`${this.name} can't listen: ${error}`);
    });
  }

  /** Prepares a new machine, which the cluster has just added, to join with this configuration. */
  joins(configuration: Uint8Array, clusterLevel: FeatureLevel): void {
    this.joined = configuration;
    const mayStayOld = this.hasOldBuild && clusterLevel <= this.installedLevel;
    if (!mayStayOld || this.random.chance(0.5)) this.installNewBuild();
    this.featureLevel = this.installedLevel;
    this.abandoned = false;
  }

  installNewBuild(): void {
    this.installedLevel = this.world.plan.builds.to;
  }

  /** Whether the machine was added, but crashed before it had created its data directory. */
  get isUnused(): boolean {
    return this.joined !== null && !this.damage.lost && Storage.isEmpty(this.disk);
  }

  /** The machine is lost, with its disk. */
  destroy(): void {
    this.damage.lost = true;
    this.abandoned = true;
    this.kill();
  }

  /** Starts the node again although it was removed from the cluster. */
  startAgain(): void {
    this.abandoned = false;
    this.startLater(1);
  }

  /** SIGKILL: written data stays in the page cache. */
  kill(): void {
    if (this.isUp) this.end('killed', null);
  }

  /** A power cut: any part of the unsynced data is lost. */
  powerOff(): void {
    if (this.isUp) this.end('power', null);
    this.disk.crash(this.random);
  }

  /** SIGTERM: the replica transfers its leadership, finishes its requests and closes. */
  stop(): void {
    const { replica, run } = this;
    if (replica === null || replica.view.phase === 'stopping' || this.isClosed) return;
    replica.stop(() => {
      this.world.scheduler.after(LINGER_MS, () => {
        if (this.run === run && this.isUp) this.end('stopped', null);
      });
    });
  }

  /** Starts the next process after this time, as a supervisor does. */
  startLater(afterMs: number): void {
    if (this.abandoned) return;
    this.restart?.cancel();
    this.restart = this.world.scheduler.after(afterMs, () => {
      this.restart = null;
      // An abandoned server stays down, because another machine may have its address by now.
      if (!this.abandoned) this.start();
    });
  }

  /** Ends all faults of the disk and the clock. */
  calm(): void {
    const { disk, usualDiskDelay } = this;
    this.afterCall = null;
    this.memory.limit = Number.POSITIVE_INFINITY;
    if (disk.isMoved) {
      this.kill();
      this.startLater(1);
    }
    disk.faults = null;
    disk.capacityBytes = Number.POSITIVE_INFINITY;
    disk.cutPowerAt = Number.POSITIVE_INFINITY;
    this.diskDelay = { ...usualDiskDelay, longChance: 0 };
    this.diskHangsUntilMs = 0;
    this.clockRate = this.usualClockRate;
    this.clock?.setRate(this.clockRate);
  }

  ran(): void {
    this.world.observer.stepped(this);
    this.afterCall?.();
  }

  threw(thrown: unknown): void {
    if (thrown instanceof Violation) throw thrown;
    if (!(thrown instanceof PowerCut)) throw new ReplicaCrash(this.name, thrown);
    this.powerOff();
  }

  private open(process: SimProcess, clock: SimClock, network: SimNetwork): Replica | Failure {
    const { plan, observer } = this.world;
    const { name, host, port, peerPort } = this.member;
    // With an empty directory, a joining node asks the cluster again (server/joining/join-cluster.ts),
    // and is refused, or becomes another member.
    if (this.usesJoin && this.run > 1 && Storage.isEmpty(this.disk))
      return emptied(name, 'the cluster');
    return openSimulatedNode(this.member, clock, this.random, {
      name,
      members: this.knownMembers,
      joined: this.joined,
      place: { host, port, peerPort },
      disk: this.disk,
      memory: this.memory,
      network: network.attach(host, process),
      peerAuth: plan.gateway?.hasPasswords
        ? { secret: PEER_SECRET, nonce: () => this.random.bytes(NONCE_BYTES) }
        : null,
      limits: plan.limits,
      raftTiming: plan.raftTiming,
      prefersLeader: this.prefersLeader,
      requestTiming: plan.requestTiming,
      follower: plan.follower,
      reads: plan.reads?.nodeLevel ?? 'log',
      featureLevel: this.featureLevel,
      trace: (event) => observer.traced(this, event),
      probe: this.probe(process, observer),
      onFatal: (failure) => {
        if (this.process === process) this.fail(failure);
      },
    });
  }

  /**
   * Whether the node starts with `--join`. Once a cluster's first node isn't alone any more, it does so
   * too: with its original command, it could begin another cluster after losing its directory.
   */
  private get usesJoin(): boolean {
    const { members, servers } = this.world;
    return this.joined !== null || (members.length === 1 && servers.length > 1);
  }

  /** The members that an operator lists on this node's command line: those that the cluster had when the
   *  machine was set up, at their current addresses. */
  private get knownMembers(): readonly Member[] {
    const { members, servers } = this.world;
    const first = this.joined === null ? members : decodeConfiguration(this.joined)!.members;
    // A node that hasn't finished its first start must be given the same list of members again.
    if (!isEstablished(this)) return first;
    return first.map((member) => ({ ...member, host: servers[member.id - 1]!.member.host }));
  }

  private probe(process: SimProcess, observer: Observer): NodeProbe {
    return {
      opened: ({ recovered, state }, machine) => {
        this.machine = machine;
        observer.started(this, { recovered, state });
      },
      coreStarted: (state) => {
        this.raftState = state;
      },
      // Events are ignored if they come from a process that was killed in the middle of a call.
      sent: (message) => {
        if (this.process === process) observer.sent(this, message);
      },
      applied: (entry, reply) => {
        if (this.process === process) observer.applied(this, entry, reply);
      },
      heard: (message) => {
        if (this.process === process) observer.heard(this, message);
      },
      readBegan: (read) => {
        if (this.process === process) observer.readBegan(this, read);
      },
      readAnswered: (read, reply) => {
        if (this.process === process) observer.readAnswered(this, read, reply);
      },
      logFull: () => {
        if (this.process === process) observer.logFull(this);
      },
      snapshotTaken: (info) => {
        if (this.process === process) observer.snapshotTaken(this, info);
      },
      snapshotInstalled: (info) => {
        if (this.process === process) observer.snapshotInstalled(this, info);
      },
    };
  }

  private fail(failure: Failure): void {
    this.failure = failure;
    this.end('failed', failure);
  }

  private end(how: StopKind, failure: Failure | null): void {
    const { process } = this;
    this.process = null;
    this.replica = null;
    this.raftState = null;
    this.machine = null;
    process?.kill();
    this.disk.kill();
    // The operator moves a directory back before the next start.
    this.disk.isMoved = false;
    this.memory.processEnded();
    this.world.network.resetAll(this.member.host);
    this.world.observer.stopped(this, how, failure);
  }

  private diskLater(callback: () => void): void {
    const { process, world } = this;
    const { scheduler } = world;
    const { minMs, maxMs, longChance, longMs } = this.diskDelay;
    const upToMs = longChance > 0 && this.random.chance(longChance) ? longMs : maxMs;
    const atMs = scheduler.nowMs + minMs + this.random.float() * (upToMs - minMs);
    const doneMs = Math.max(atMs, this.diskHangsUntilMs, this.nextOperationUntilMs);
    this.nextOperationUntilMs = 0;
    if (doneMs > this.diskBusyUntilMs) this.diskBusyUntilMs = doneMs;
    // If the process has ended by then, the callback is dropped.
    scheduler.at(doneMs, callback, process);
  }
}
