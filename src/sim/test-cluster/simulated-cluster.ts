import { nodeId } from '../../base/log/ids.ts';
import { checkedOptions, duration, flag } from '../../client/checks/option-check.ts';
import { databaseNumber } from '../../client/cluster-url.ts';
import type { AsyncContext } from '../../client/context/async-context.ts';
import type { DatabaseHost } from '../../client/context/caller.ts';
import { clientOptions, Database } from '../../client/database/database.ts';
import { type Duration, msOf } from '../../client/duration.ts';
import { UsageError } from '../../client/errors.ts';
import type { Reports } from '../../client/reports.ts';
import type { Transport } from '../../client/transport.ts';
import type { Network, Stream, StreamHandlers } from '../../platform/network.ts';
import type { Member } from '../../raft/configuration.ts';
import { SimClock } from '../platform/clock.ts';
import { SimNetwork } from '../platform/network.ts';
import { SimProcess } from '../platform/process.ts';
import { Scheduler } from '../platform/scheduler.ts';
import { WORLD_BEGAN_MS } from '../platform/wall-clock.ts';
import { ClusterNode } from './cluster-node.ts';
import { LossyClient, LostReplies } from './lost-replies.ts';
import { PendingCalls } from './pending-calls.ts';

/** The options of `testCluster`. */
export interface ClusterOptions {
  /** The seed of the simulation. The same seed gives the same elections and delays. Default: 1. */
  readonly seed?: number;
  /** How many nodes there are. Default: 3. */
  readonly nodes?: number;
  /** Whether time passes while a client waits for a lock, an election, or a timeout as in
   *  `BLPOP jobs 5`. With `false`, they wait for `advance`. Default: true. */
  readonly autoAdvance?: boolean;
}

/** What the cluster needs from the platform. */
export interface ClusterHost extends Pick<DatabaseHost, 'newAbort' | 'realTimer' | 'warn'> {
  readonly reports: Reports;
  newAsyncContext(): AsyncContext;
  /** Calls back after the program has reacted to everything that has happened. */
  soon(callback: () => void): void;
}

/** A node by its name, such as `n1`, or by its present role. */
export type NodeChoice = 'leader' | 'follower' | (string & {});

/** A call of `advance` that hasn't ended. */
interface Advance {
  readonly untilMs: number;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

const DEADLINE = '10s';
/** How long time still passes after the last call, so that nodes can deliver things such as messages. */
const SETTLE_MS = 100;
/** How long to wait for a node that is behind. */
const CATCH_UP_MS = 1000;
/** How much simulated time a waiting call gets after a fault, to find a healthy node. */
const RECOVERY_MS = 10_000;
/** Workers and schedules have done what was due if no command begins or ends for this long. */
const QUIET_MS = 25;
/** The most extra time that `advance` gives workers and schedules to finish what is due. Below this
 *  limit, they get a tenth of the advance's duration. */
const OVERTIME_MS_MAX = 60_000;
/** The most events that are simulated before the program under test gets a chance to run. */
const EVENTS_PER_STEP = 200;
/** How long the cluster may take to start, in simulated time. A first election takes a few seconds. */
const READY_MS = 60_000;

/**
 * A cluster in memory, for the tests of a program that uses DKVS. Its nodes run the code of the real
 * ones. Time, network and disks are simulated: time passes in `advance`, and while a call needs it
 * to end (pending-calls.ts).
 */
export class SimulatedCluster {
  readonly names: readonly string[];
  private readonly host: ClusterHost;
  private readonly scheduler: Scheduler;
  private readonly network: SimNetwork;
  private readonly nodes: readonly ClusterNode[];
  private readonly databases: Database[] = [];
  /** The simulated network from which `dial` connects, on behalf of clients outside the simulation. */
  private door: Network | null = null;
  private readonly pending: PendingCalls;
  private readonly lost: LostReplies;
  private readonly advances = new Set<Advance>();
  private recoveredAtMs = 0;
  private hasCuts = false;
  private settledAtMs = 0;
  /** After this time, nodes that are still behind aren't waited for. */
  private caughtUpAtMs = 0;
  private isRunning = false;
  /** Whether an event may have resolved a promise. The program must see that before more time passes. */
  private hasClientRun = false;
  private isClosed = false;

  constructor(host: ClusterHost, { autoAdvance = true, nodes = 3, seed = 1 }: ClusterOptions) {
    if (!Number.isSafeInteger(nodes) || nodes < 1 || nodes > 7) {
      throw new UsageError(`a cluster has 1 to 7 nodes, not ${nodes}`);
    }
    this.host = host;
    this.pending = new PendingCalls(autoAdvance, () => {
      if (this.isImpaired) this.disturbed();
    });
    this.lost = new LostReplies(host.newAsyncContext(), this.pending);
    this.scheduler = new Scheduler(seed);
    this.network = new SimNetwork(this.scheduler);
    const members: readonly Member[] = Array.from({ length: nodes }, (_, i) => {
      const name = `n${i + 1}`;
      return { id: nodeId(i + 1), name, host: name, port: 7001, peerPort: 17_001 };
    });
    this.names = members.map(({ name }) => name);
    this.nodes = members.map(
      (member) => new ClusterNode(member, members, this.scheduler, this.network),
    );
  }

  /** Starts all nodes, and waits until they serve. @internal */
  async start(): Promise<void> {
    for (const node of this.nodes) node.start();
    this.scheduler.runUntil(() => this.nodes.every((node) => node.isReady), READY_MS);
    await this.connect().ready();
  }

  /** Creates a client of the cluster, like the one that `connect` of the package returns. */
  connect(options: { readonly timeout?: Duration; readonly database?: number } = {}): Database {
    const rules = { timeout: duration, database: databaseNumber };
    const { timeout = DEADLINE, database = 0 } = checkedOptions('connect', options, rules);
    const name = `client${this.databases.length + 1}`;
    const process = new SimProcess(this.scheduler, {
      ran: () => {
        this.hasClientRun = true;
      },
      threw: (thrown) => {
        throw thrown;
      },
    });
    const clock = new SimClock(this.scheduler, process);
    const random = this.scheduler.random.fork();
    const { reports } = this.host;
    const { inOwnContext = (run) => run() } = reports;
    const transport: Transport = {
      network: this.network.attach(name, process),
      clock,
      random: () => random.float(),
      callsChanged: (change) => this.callsChanged(change),
      reports: {
        ...reports,
        inOwnContext: (run) => inOwnContext(() => this.lost.inBackground(run)),
      },
      database,
    };
    const deadlineMs = msOf(timeout, 'timeout');
    const client = new LossyClient(this.lost, transport, {
      ...clientOptions,
      nodes: this.nodes.map(({ member }) => member),
      reads: 'index',
      deadlineMs,
    });
    const { newAbort, newAsyncContext, realTimer, warn } = this.host;
    // A simulated cluster has no real background work, so nothing needs to keep the process alive.
    const keepRunning = () => () => {};
    let owners = 0;
    const newOwner = () => `${name}:${++owners}`;
    const host: DatabaseHost = {
      newOwner,
      leaseClock: clock,
      cluster: this,
      newAbort,
      newAsyncContext,
      realTimer,
      warn,
      keepRunning,
    };
    const db = new Database(client, host, deadlineMs);
    this.databases.push(db);
    if (this.isClosed) db.close();
    return db;
  }

  /** The name of the leader; null if there is none. */
  get leader(): string | null {
    const [first] = [...this.nodes].sort((a, b) => b.term - a.term);
    return first!.term < 0 ? null : first!.member.name;
  }

  /**
   * The cluster's time in ms since 1970, by which keys expire and schedules run. Pass `cluster.now` to
   * your program in place of `Date.now`.
   */
  readonly now = (): number => Math.floor(WORLD_BEGAN_MS + this.scheduler.nowMs);

  /**
   * Advances the simulated time of the cluster and its clients. It doesn't wait in real time. If there
   * are workers or schedules, it goes on a little, so that they can run what is due at the end.
   */
  async advance(time: Duration): Promise<void> {
    const ms = msOf(time, 'the duration');
    await this.pass(ms);
    const { pending, scheduler } = this;
    if (!pending.hasWorkers) return;
    const lastMs = scheduler.nowMs + Math.min(ms / 10, OVERTIME_MS_MAX);
    let changes: number;
    do {
      changes = pending.changes;
      await this.pass(QUIET_MS);
    } while (pending.changes > changes && scheduler.nowMs < lastMs);
  }

  private async pass(ms: number): Promise<void> {
    const untilMs = this.scheduler.nowMs + ms;
    await new Promise<void>((resolve, reject) => {
      this.advances.add({ untilMs, resolve, reject });
      void this.run();
    });
  }

  /** Ends the process of a node at once. Its disk stays. @returns its name */
  kill(node: NodeChoice): string {
    return this.act(node, (chosen) => chosen.kill());
  }

  /** Starts a node again that was killed. */
  restart(node: string): string {
    return this.act(node, (chosen) => chosen.start());
  }

  /** Suspends the process of a node. */
  freeze(node: NodeChoice): string {
    return this.act(node, (chosen) => chosen.freeze());
  }

  /** Lets a frozen node continue. @returns its name */
  resume(node: string): string {
    return this.act(node, (chosen) => chosen.resume());
  }

  /** Cuts a node off from the other nodes and, unless `clients` is false, from all clients. */
  cutOff(node: NodeChoice, options: { readonly clients?: boolean } = {}): string {
    const { clients = true } = checkedOptions('cutOff', options, { clients: flag });
    return this.act(node, ({ member }) => {
      this.hasCuts = true;
      for (const { host } of this.peersOf(member, clients)) this.network.cut(member.host, host);
    });
  }

  /** Restores all connections that `cutOff` has cut. */
  reconnect(): void {
    this.network.healAll();
    this.hasCuts = false;
    this.disturbed();
  }

  /**
   * Loses the reply to the function's first write, and all its later replies. So the outcome is unknown,
   * although the write takes effect. Other calls, such as those of workers, get their replies.
   *
   *     await assert.rejects(cluster.loseReply(() => db.increment('n')), UnknownOutcomeError);
   */
  async loseReply<T>(write: () => Promise<T>): Promise<T> {
    // Some clients may be closed.
    await Promise.allSettled(this.databases.map((database) => database.ready()));
    return await this.lost.during(write);
  }

  /** Opens a connection to a running node, for clients outside the simulation. Null if no node runs. */
  protected dial(handlers: StreamHandlers): Stream | null {
    const node = this.nodes.find(({ isRunning }) => isRunning);
    if (node === undefined) return null;
    this.door ??= this.network.attach('door', new SimProcess(this.scheduler));
    return this.door.connect(node.member, handlers);
  }

  /** Lets time pass for a moment, because input from outside the simulation has arrived. */
  protected stir(): void {
    this.settledAtMs = this.scheduler.nowMs + SETTLE_MS;
    this.caughtUpAtMs = this.scheduler.nowMs + CATCH_UP_MS;
    void this.run();
  }

  /** Deletes all keys, for the next test. */
  async clear(): Promise<void> {
    await this.connect().command(['FLUSHALL']);
  }

  close(): void {
    this.isClosed = true;
    for (const database of this.databases) database.close();
    for (const node of this.nodes) node.kill();
  }

  /** Whether a new call may first try a node that doesn't answer. */
  private get isImpaired(): boolean {
    return this.hasCuts || this.leader === null || this.nodes.some(({ isFrozen }) => isFrozen);
  }

  private get clientHosts(): readonly string[] {
    return this.databases.map((_, i) => `client${i + 1}`);
  }

  private peersOf(member: Member, withClients: boolean): readonly { readonly host: string }[] {
    const others = this.nodes.map((node) => node.member).filter((other) => other !== member);
    const clients = withClients ? this.clientHosts.map((host) => ({ host })) : [];
    return [...others, ...clients];
  }

  private act(choice: NodeChoice, act: (node: ClusterNode) => void): string {
    const { leader } = this;
    const node = this.nodes.find(({ isRunning, member: { name } }) => {
      if (choice === 'follower') return isRunning && name !== leader;
      return name === (choice === 'leader' ? leader : choice);
    });
    if (node === undefined) throw new UsageError(`there is no node ${JSON.stringify(choice)}`);
    act(node);
    this.disturbed();
    return node.member.name;
  }

  private disturbed(): void {
    this.recoveredAtMs = this.scheduler.nowMs + RECOVERY_MS;
    this.stir();
  }

  private callsChanged(change: 1 | -1): void {
    this.pending.count += change;
    // A closed client refuses a call in an event of its own. No time passes for that.
    if (this.isClosed) void Promise.resolve().then(() => this.scheduler.run(this.scheduler.nowMs));
    else if (this.pending.isPolling) void this.run();
    else this.stir();
  }

  /** Whether all nodes have caught up, and have had time to deliver the resulting messages. */
  private hasSettled(): boolean {
    const { nowMs } = this.scheduler;
    if (nowMs < this.caughtUpAtMs) {
      const last = Math.max(...this.nodes.map(({ lastIndex }) => lastIndex));
      if (!this.nodes.every((one) => one.hasApplied(last))) this.settledAtMs = nowMs + SETTLE_MS;
    }
    return nowMs >= this.settledAtMs;
  }

  private needsTime(): boolean {
    const { pending } = this;
    return pending.needTime || (pending.count > 0 && this.scheduler.nowMs < this.recoveredAtMs);
  }

  private isIdle(): boolean {
    return !this.needsTime() && this.hasSettled() && this.advances.size === 0;
  }

  /**
   * Lets time pass for `advance`, while a call needs it, and shortly after the last call. This is the
   * only loop that moves time: a second one would go on before the program has reacted to the first.
   */
  private async run(): Promise<void> {
    if (this.isRunning) return;
    this.isRunning = true;
    try {
      while (!this.isClosed) {
        // The loop yields first: the caller may be in the middle of a call, and the program may have work
        // to do.
        await new Promise<void>((resolve) => this.host.soon(resolve));
        if (this.isClosed || this.isIdle()) break;
        this.lost.inBackground(() => this.step());
      }
      for (const { resolve } of this.advances) resolve();
    } catch (error) {
      if (this.advances.size === 0) throw error;
      for (const { reject } of this.advances) reject(error);
    } finally {
      this.advances.clear();
      this.isRunning = false;
    }
  }

  /** Runs events until the program may have something to react to, such as the end of an `advance`. */
  private step(): void {
    const untilMs = Math.min(...Array.from(this.advances, (advance) => advance.untilMs));
    const { count } = this.pending;
    let events = 0;
    this.hasClientRun = false;
    const mustWait = () => {
      if (this.hasClientRun) return true;
      return ++events > EVENTS_PER_STEP || this.pending.count < count || this.isIdle();
    };
    if (this.scheduler.runUntil(mustWait, untilMs)) return;
    this.scheduler.run(untilMs);
    for (const advance of this.advances) {
      if (advance.untilMs > untilMs) continue;
      this.advances.delete(advance);
      advance.resolve();
    }
  }
}
