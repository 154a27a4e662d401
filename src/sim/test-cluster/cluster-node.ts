import { defaultLimits, type Limits } from '../../base/limits.ts';
import type { Member } from '../../raft/configuration.ts';
import type { RaftTiming } from '../../raft/timing.ts';
import type { Failure } from '../../replica/failure.ts';
import { Replica } from '../../replica/replica.ts';
import { openSimulatedNode } from '../open-simulated-node.ts';
import { SimClock } from '../platform/clock.ts';
import { MemoryDisk } from '../platform/memory-disk.ts';
import type { SimNetwork } from '../platform/network.ts';
import { SimProcess } from '../platform/process.ts';
import type { Scheduler } from '../platform/scheduler.ts';

const KIB = 1024;

/** The limits of a test node. They are those of a real node, but with the smallest log that can hold any
 *  value, because tests write little and start many clusters. */
const limits: Limits = {
  ...defaultLimits,
  allowFlushall: true,
  batchBytesMax: defaultLimits.entryBytesMax + 2 * KIB,
  segmentBytes: defaultLimits.entryBytesMax + 4 * KIB,
  logWindowBytesMax: 1024 * KIB,
};

/** Heartbeats are rare, so that long stretches of simulated time take little real time. */
const timing: RaftTiming = {
  heartbeatMs: 500,
  electionTimeoutMinMs: 1500,
  electionTimeoutMaxMs: 3000,
  processGoneDelayMaxMs: 20,
  lateTickMs: 250,
  storageStallMs: 5000,
};

/** A node of a test cluster. Its disk outlives its processes. */
export class ClusterNode {
  readonly member: Member;
  /** Why the node's process has ended by itself; null if it hasn't. */
  failure: Failure | null = null;
  isFrozen = false;
  private readonly members: readonly Member[];
  private readonly scheduler: Scheduler;
  private readonly network: SimNetwork;
  private readonly disk: MemoryDisk;
  private process: SimProcess | null = null;
  private replica: Replica | null = null;

  constructor(
    member: Member,
    members: readonly Member[],
    scheduler: Scheduler,
    network: SimNetwork,
  ) {
    this.member = member;
    this.members = members;
    this.scheduler = scheduler;
    this.network = network;
    this.disk = new MemoryDisk((callback) => {
      scheduler.after(0.1 + scheduler.random.float() * 0.4, callback);
    });
  }

  get isRunning(): boolean {
    return this.replica !== null;
  }

  /** The term in which the node leads; -1 if it doesn't lead. */
  get term(): number {
    const { replica } = this;
    return replica?.view.role === 'leader' ? replica.view.term : -1;
  }

  get lastIndex(): number {
    return this.replica?.view.lastIndex ?? 0;
  }

  get lastApplied(): number {
    return this.replica?.view.lastApplied ?? 0;
  }

  /** Whether the node has applied everything up to `index`. Also true if it can't do so at the moment. */
  hasApplied(index: number): boolean {
    return this.replica === null || this.isFrozen || this.replica.view.lastApplied >= index;
  }

  /** Whether the node knows the leader, may vote, and accepts all commands of this build. */
  get isReady(): boolean {
    const view = this.replica?.view;
    if (view === undefined || view.phase !== 'running' || view.leader === null) return false;
    return view.clusterLevel === view.featureLevel && view.lastApplied === view.lastIndex;
  }

  start(): void {
    if (this.process !== null) return;
    const { member, scheduler } = this;
    const { host, name } = member;
    const { random } = scheduler;
    const process = new SimProcess(scheduler);
    const clock = new SimClock(scheduler, process);
    const replica = openSimulatedNode(member, clock, random, {
      name,
      members: this.members,
      disk: this.disk,
      network: this.network.attach(host, process),
      limits,
      raftTiming: timing,
      follower: 'proxy',
      onFatal: (failure) => this.fail(failure),
    });
    this.process = process;
    if (!(replica instanceof Replica)) {
      this.fail(replica);
      return;
    }
    this.replica = replica;
    replica.start(() => {});
  }

  /** Ends the node's process at once, like `kill -9`. */
  kill(): void {
    this.process?.kill();
    this.process = null;
    this.isFrozen = false;
    this.replica = null;
    this.disk.kill();
    this.network.resetAll(this.member.host);
  }

  /** Pauses the node's process, like SIGSTOP: its connections stay open, but it doesn't answer. */
  freeze(): void {
    this.process?.pause();
    this.isFrozen = true;
  }

  resume(): void {
    this.process?.resume();
    this.isFrozen = false;
  }

  private fail(failure: Failure): void {
    this.failure = failure;
    this.kill();
  }
}
