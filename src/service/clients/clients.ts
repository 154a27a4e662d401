import { Arena } from '../../base/arena.ts';
import { assert } from '../../base/assert.ts';
import { FIRST_FEATURE_LEVEL, LEVEL_WITH } from '../../base/feature-level.ts';
import { type Limits, limitsAt } from '../../base/limits.ts';
import type { Prng } from '../../base/prng.ts';
import { sha1Hex } from '../../base/sha1.ts';
import { COMMANDS_MS_PER_TURN } from '../../base/shares.ts';
import type { StateMachine } from '../../kv/state-machine.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Address, Listener, Stream } from '../../platform/network.ts';
import type { Passwords } from '../../platform/passwords.ts';
import type { PeerAuth } from '../../protocol/peer/peer-proof.ts';
import type { NodeView } from '../../replica/node-view.ts';
import type { Listening } from '../../replica/service.ts';
import type { FirstAdministrator } from '../access/first-administrator.ts';
import { Logins } from '../access/logins.ts';
import { Members } from '../admin/member-changes.ts';
import { Backups } from '../backups/backups.ts';
import { LogReaders } from '../backups/log-readers.ts';
import { ChangeReaders } from '../changes/change-readers.ts';
import { OtherNodes } from '../messages/other-nodes.ts';
import type { Subscriptions } from '../messages/subscriptions.ts';
import { modeOfClientPort } from '../options.ts';
import type { Router } from '../requests/router.ts';
import { Sentinel } from '../sentinel/sentinel.ts';
import type { ServerMode } from '../sentinel/server-mode.ts';
import type { ServiceContext } from '../service-context.ts';
import { CommandRate } from '../timing/command-rate.ts';
import { CommandStats } from '../timing/command-stats.ts';
import type { SlowLog } from '../timing/slow-log.ts';
import type { Traces } from '../timing/traces.ts';
import { WaitingCommands } from '../waiting/waiting-commands.ts';
import type { ClientStats, NodeParts } from './client.ts';
import { ClientConnection } from './client-connection.ts';
import { ClientLimits } from './client-limits.ts';
import { type Deferred, DeferredReplies } from './deferred-reply.ts';
import { ForwardedUploads } from './forwarded-uploads.ts';
import { Isolation } from './isolation.ts';
import { LimitNotices } from './limit-notices.ts';
import { ReadAhead } from './read-ahead.ts';

/** The time limit of a turn is checked once per this many commands, to save reading the clock. */
const COMMANDS_PER_CHECK = 32;
const NEVER = Number.NEGATIVE_INFINITY;

/**
 * All client connections of one node. It accepts them, gives each a share of every turn, and limits
 * their memory. It also holds the parts of the node that commands use (`NodeParts`).
 */
export class Clients implements NodeParts {
  /** The limits once the cluster has the feature level of this build. */
  readonly fullLimits: Limits;
  readonly limitNotices: LimitNotices;
  readonly view: NodeView;
  readonly members: Members;
  /** The arena in which the log records of new commands are allocated. */
  readonly records = new Arena();
  /** Routes replicated commands to the log or to the leader. */
  readonly router: Router;
  /** The snapshots that clients are reading. */
  readonly backups: Backups;
  readonly logReaders: LogReaders;
  readonly uploads: ForwardedUploads;
  readonly readAhead: ReadAhead;
  readonly changeReaders: ChangeReaders;
  readonly waiting: WaitingCommands;
  /** The open connections, oldest first. */
  readonly connections: Set<ClientConnection> = new Set();
  readonly stats: ClientStats = {
    accepted: 0,
    refused: 0,
    commandsOfGone: 0,
    inputBytes: 0,
    outputBytes: 0,
    atReset: new Map(),
    commands: new CommandStats(),
    rate: new CommandRate(() => this.commandCount),
    dataBytesPeak: 0,
  };
  readonly machine: StateMachine;
  readonly subscriptions: Subscriptions;
  readonly sentinel: Sentinel | null;
  readonly isolation: Isolation | null;
  readonly otherNodes: OtherNodes | null;
  readonly random: Prng;
  readonly passwords: Passwords;
  readonly peerAuth: PeerAuth | null;
  readonly logins: Logins;
  readonly firstAdministrator: FirstAdministrator;
  readonly traces: Traces;
  readonly slowLog: SlowLog;
  readonly runId: string;
  /** The id of the newest connection. */
  lastId = 0;
  readonly clock: Clock;
  private readonly context: ServiceContext;
  private readonly earlierLimits: Limits;
  private readonly deferred = new DeferredReplies<ClientConnection>();
  private readonly memory: ClientLimits;
  /** The client port, and then the Sentinel port if there is one. */
  private readonly listeners: Listener[] = [];
  /** The number of commands that this turn may still run. */
  private budget: number;
  /** The time limit of the turn is next checked when the remaining budget of commands falls below this
   *  number. */
  private checkBelow: number;
  private spendingSinceMs = NEVER;
  private nowMs: number;
  /** The connections that have output to send at the end of the turn. */
  private toFlush: ClientConnection[] = [];
  /** Connections whose input waits for the next turn. */
  private toProcess: ClientConnection[] = [];

  constructor(context: ServiceContext, router: Router) {
    const { options, storage, turns, view } = context;
    this.context = context;
    this.machine = context.machine;
    this.changeReaders = new ChangeReaders(context.machine);
    this.waiting = new WaitingCommands(context);
    this.subscriptions = context.subscriptions;
    const isOneServer = options.follower === 'sentinel' || options.follower === 'standalone';
    this.isolation = isOneServer ? new Isolation(context, () => this.flushAll()) : null;
    this.otherNodes = isOneServer ? new OtherNodes(context) : null;
    this.sentinel =
      options.follower === 'sentinel'
        ? new Sentinel(context, this, this.otherNodes!, this.isolation!)
        : null;
    this.random = options.random;
    this.passwords = options.passwords;
    this.peerAuth = options.peerAuth;
    this.firstAdministrator = context.firstAdministrator;
    this.traces = context.traces;
    this.slowLog = context.slowLog;
    this.runId = sha1Hex(options.freshStartId);
    this.logins = new Logins(context, () => this.wake());
    this.clock = options.clock;
    this.fullLimits = options.limits;
    this.earlierLimits = limitsAt(options.limits, FIRST_FEATURE_LEVEL);
    this.limitNotices = new LimitNotices(view, options.log);
    this.view = view;
    this.uploads = new ForwardedUploads(view);
    this.members = new Members(view);
    this.router = router;
    this.budget = options.limits.commandsPerTurnMax;
    this.checkBelow = this.budget;
    this.nowMs = options.clock.now();
    const { snapshotChunkBytesMax } = options.limits;
    this.backups = new Backups(storage.snapshots, view, snapshotChunkBytesMax, turns);
    this.logReaders = new LogReaders(context);
    this.memory = new ClientLimits(options);
    this.readAhead = new ReadAhead(options, this.memory);
  }

  /** The limits that apply at the cluster's feature level. */
  get limits(): Limits {
    return this.view.clusterLevel < LEVEL_WITH.largerCommands
      ? this.earlierLimits
      : this.fullLimits;
  }

  /** The address that clients connect to. */
  get address(): Address {
    return this.listeners[0]!.address;
  }

  private get commandCount(): number {
    let count = this.stats.commandsOfGone;
    for (const { commands } of this.connections) count += commands;
    return count;
  }

  listen(address: Address, done: Listening): void {
    const port = this.sentinel?.port ?? 0;
    this.isolation?.leaderMayHaveChanged();
    this.sentinel?.watch();
    this.listenAs(modeOfClientPort(this.context.options), address, (error) => {
      if (error !== null || port === 0) done(error, address);
      else this.listenAs('sentinel', { host: address.host, port }, done);
    });
  }

  private listenAs(mode: ServerMode, address: Address, done: Listening): void {
    const { network } = this.context.options;
    const accept = (stream: Stream, remote: Address) => this.accept(stream, remote, mode);
    this.listeners.push(network.listen(address, accept, (error) => done(error, address)));
  }

  private accept(stream: Stream, remote: Address, mode: ServerMode): ClientConnection {
    this.lastId++;
    const connection = new ClientConnection(stream, this, this.lastId, remote, mode);
    // Lettuce asks the next Sentinel only if it can't connect to this one.
    if (mode === 'sentinel' && this.sentinel!.isCutOff) {
      connection.shed();
      return connection;
    }
    if (this.memory.hasRoom(this.connections.size)) {
      this.stats.accepted++;
      this.connections.add(connection);
      this.memory.entered(connection);
      return connection;
    }
    this.stats.refused++;
    if (this.memory.mayRefuse) connection.refuse();
    else connection.shed();
    return connection;
  }

  stopListening(): void {
    for (const listener of this.listeners) listener.close();
  }

  close(): void {
    this.stopListening();
    for (const connection of this.connections) connection.finish();
    this.flush();
    this.memory.close();
    this.readAhead.close();
    this.isolation?.close();
    this.sentinel?.close();
    this.otherNodes?.close();
  }

  /** Ends the connections of users who were deleted or turned off (`Identity.review`). The client that
   *  has made the change still gets its reply. */
  reviewLogins(hasSkipped: boolean): void {
    this.endConnections(({ identity }) => !identity.review(hasSkipped));
  }

  /** Ends the connections whose SELECT was refused, once the cluster has got its databases. Otherwise a
   *  program would use database 0 on its old connections, and another on new ones. */
  databasesAdded(): void {
    this.endConnections(({ rejectedModes }) => rejectedModes.isSelectRefused);
  }

  private endConnections(mustEnd: (connection: ClientConnection) => boolean): void {
    for (const connection of this.connections) {
      if (!mustEnd(connection)) continue;
      if (connection.deferred === null) connection.finish();
      else connection.shed();
    }
  }

  flushAll(): void {
    for (const connection of this.connections) connection.flushLater();
  }

  // The methods that run in each turn, which is one pass of the node's event loop.

  /** Begins a turn with a new budget of commands. Input left over from the last turn is processed
   *  first. */
  beginTurn(): void {
    this.nowMs = this.clock.now();
    this.budget = this.limits.commandsPerTurnMax;
    this.checkBelow = this.budget - COMMANDS_PER_CHECK;
    this.spendingSinceMs = NEVER;
    this.backups.expire(this.nowMs);
    this.stats.rate.sample(this.nowMs);
    if (this.toProcess.length === 0) return;
    const waiting = this.toProcess;
    this.toProcess = [];
    for (const connection of waiting) connection.resume();
  }

  /** Whether a deferred reply is pending. Any event may complete it, so every event must cause a turn. */
  get hasDeferred(): boolean {
    return this.deferred.length > 0;
  }

  /** When a deferred reply or an abandoned backup needs a turn. */
  get nextDeadlineMs(): number {
    const { backups, changeReaders, deferred, waiting } = this;
    return Math.min(
      deferred.wakeAtMs,
      backups.nextDeadlineMs,
      changeReaders.wakeAtMs,
      waiting.nextDeadlineMs,
    );
  }

  /** Ends a turn: sends what it has produced, in one write for each connection. */
  flush(): void {
    this.stats.commands.endTurn(this.clock);
    this.stats.dataBytesPeak = Math.max(this.stats.dataBytesPeak, this.machine.dataBytes);
    if (this.deferred.proceed(this.nowMs)) this.context.turns.soon();
    if (this.changeReaders.proceed(this.nowMs)) this.context.turns.soon();
    this.waiting.answer(this.nowMs);
    while (this.toFlush.length > 0) {
      const ready = this.toFlush;
      this.toFlush = [];
      for (const connection of ready) connection.flush();
    }
  }

  // The methods that a `ClientConnection` calls.

  /** The time when this turn began or input last arrived. */
  now(): number {
    return this.nowMs;
  }

  /** Adds received bytes to the statistics. @returns the current time */
  received(bytes: number): number {
    this.stats.inputBytes += bytes;
    this.nowMs = this.clock.now();
    return this.nowMs;
  }

  /** Flushes the connection at the end of the turn. */
  flushLater(connection: ClientConnection): void {
    this.toFlush.push(connection);
    this.context.turns.soon();
  }

  /** Lets the connection process its input in the next turn. */
  processLater(connection: ClientConnection): void {
    this.toProcess.push(connection);
    this.context.turns.soon();
  }

  /** Asks for a turn, because a deferred reply can proceed. */
  wake(): void {
    this.context.turns.soon();
  }

  /** Takes commands from the budget of this turn, which may end below 0. @returns false if none is
   *  left */
  spend(commands: number): boolean {
    if (this.budget <= 0) return false;
    this.budget -= commands;
    if (this.budget < this.checkBelow) {
      this.checkBelow = this.budget - COMMANDS_PER_CHECK;
      const nowMs = this.clock.now();
      // The turn's time limit is measured from the first check, because the turn may have begun long
      // before its first command.
      if (this.spendingSinceMs === NEVER) this.spendingSinceMs = nowMs;
      else if (nowMs - this.spendingSinceMs > COMMANDS_MS_PER_TURN) this.budget = 0;
    }
    return true;
  }

  /** Registers a connection's deferred reply, so that it is continued in later turns. */
  defer(connection: ClientConnection, deferred: Deferred): void {
    if (deferred.schedule === undefined) this.deferred.add(connection);
    else deferred.schedule();
    this.context.turns.soon();
  }

  /**
   * Reports a broken invariant of one connection. In the simulator, it fails the run as every
   * assertion does.
   */
  violated({ id }: ClientConnection, invariant: string): void {
    const { log, probe } = this.context.options;
    assert(probe === null, () => `client ${id}: ${invariant}`);
    log({
      level: 'error',
      event: 'connection-bug',
      message: `Closed the connection of client ${id} because of a bug in DKVS: ${invariant}`,
      fields: { client: id, invariant },
      news: { about: 'connection-bug', state: invariant },
    });
  }

  /** Called when the connection has sent its first command. */
  spoke(connection: ClientConnection): void {
    this.memory.spoke(connection);
  }

  /** Records the memory that the connection uses. May disconnect it. */
  charge(connection: ClientConnection, bytes: number, heapBytes: number): void {
    this.memory.charge(connection, bytes, heapBytes);
  }

  /** Called when this node has ended the connection after its last reply. */
  ended(connection: ClientConnection): void {
    this.memory.ended(connection);
  }

  closed(connection: ClientConnection): void {
    if (this.connections.delete(connection)) this.stats.commandsOfGone += connection.commands;
    this.memory.left(connection);
    this.readAhead.release(connection);
    this.backups.letGo(connection);
    connection.deferred?.abandon?.();
    this.subscriptions.leave(connection);
  }
}
