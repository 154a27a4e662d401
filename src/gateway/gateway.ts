import { leftoversOf } from '../base/leftovers.ts';
import type { Prng } from '../base/prng.ts';
import type { Clock, Timer } from '../platform/clock.ts';
import type { Accept } from '../platform/network.ts';
import { TOO_MANY_CLIENTS } from '../protocol/errors.ts';
import { GATEWAY_CLIENT_ID_MIN } from '../protocol/gateway.ts';
import { type GatewayIdentity, introductionWords } from '../protocol/gateway-introduction.ts';
import { encodeRequest } from '../protocol/resp/request-writer.ts';
import { SessionPool } from './batches/sessions.ts';
import { LeaderTracker, type TrackerOptions } from './cluster/leader-tracker.ts';
import { lineReply } from './cluster/replies.ts';
import { serve } from './commands/serve.ts';
import { Connection } from './connections/connection.ts';
import { Departures } from './connections/departures.ts';
import { GatewayLedger } from './connections/gateway-ledger.ts';
import { PinnedSubscribers } from './connections/pinned-subscribers.ts';
import { RefusedClients } from './connections/refused-clients.ts';
import { Reports } from './connections/reports.ts';
import type { Setup } from './connections/setup.ts';
import { UsualWait } from './connections/usual-wait.ts';
import {
  CHECK_MS,
  IDLE_MOVES_MAX,
  LINGERING_TRANSACTION_MS,
  OFFERED_SHARE,
  OPENING_LINKS_MAX,
  STUCK_LOANS_SHARE,
  TICK_MS,
  URGENT_TICK_MS,
} from './constants.ts';
import type { Context, Counts, Phase } from './context.ts';
import { Scheduler, Semaphore } from './tasks.ts';

export interface GatewayOptions extends TrackerOptions {
  readonly clock: Clock;
  readonly random: Prng;
  /** Gets each exception in a client's task. That client is closed, and the others are still served. */
  readonly onBug: (error: Error) => void;
  /** What the nodes show about this gateway. */
  readonly identity: GatewayIdentity;
}

export interface GatewayStats extends Readonly<Omit<Counts, 'batches'>> {
  readonly connections: number;
  /** Lower than the setting if the process may not open enough files. */
  readonly clientsMax: number;
  readonly relayedConnections: number;
  readonly subscribers: number;
  readonly sessions: number;
  readonly bufferedBytes: number;
  /** How often commands have moved to a different node. */
  readonly moves: number;
  readonly leader: string | null;
  /** Whether a follower forwards the commands, because the gateway doesn't reach the leader. */
  readonly isForwarded: boolean;
  /** Whether each member answers, by its name. */
  readonly reached: ReadonlyMap<string, boolean>;
  /** The clients that were refused at the limit. */
  readonly refusedConnections: number;
}

/** Makes a cluster look like one Redis that never fails. README.md in this folder is its guide. */
export class Gateway {
  private readonly context: Context;
  /** The clients that are served, oldest first, and those that only wait for their error. */
  private readonly connections = new Set<Connection>();
  private readonly refused = new Set<Connection>();
  private readonly refusedClients: RefusedClients;
  /** Random, so that the clients of two gateways have different ids. */
  private readonly firstId: number;
  private timer: Timer | null = null;
  private stopTimer: Timer | null = null;
  private tickedAtMs = 0;
  private uncheckedMs = 0;
  private onStopped: (() => void) | null = null;
  private isClosed = false;

  constructor(options: GatewayOptions) {
    const { identity } = options;
    const introduction = () => introductionWords(identity, this.connections.size);
    const probeRequest = () => encodeRequest(['GATEWAY', 'PROBE', ...introduction()]);
    const tracker = new LeaderTracker(options, {
      hurry: () => this.hurry(),
      destinationChanged: () => this.moveSubscribers(),
      probeRequest,
    });
    this.refusedClients = new RefusedClients(options.clock, options.log);
    this.firstId = GATEWAY_CLIENT_ID_MIN + options.random.u32() * 2 ** 16;
    this.context = {
      clock: options.clock,
      onBug: options.onBug,
      tracker,
      scheduler: new Scheduler(),
      sessions: new SessionPool(),
      departures: new Departures(options.clock),
      usualWait: new UsualWait(),
      buffers: new GatewayLedger(options.clock, tracker.limits, tracker),
      pinned: new PinnedSubscribers(),
      reports: new Reports(options.clock),
      openings: new Semaphore(OPENING_LINKS_MAX),
      idleMoves: new Semaphore(IDLE_MOVES_MAX),
      failedAtMs: Number.NEGATIVE_INFINITY,
      counts: {
        batches: 0,
        waitingCommands: 0,
        accepted: 0,
        commands: 0,
        retries: 0,
        refusals: 0,
        lostSubscribers: 0,
      },
      phase: 'serving',
    };
  }

  /** Begins to probe the nodes. Clients that were accepted earlier wait until then. */
  start(): void {
    this.tickedAtMs = this.context.clock.now();
    if (!this.isClosed) this.tick();
  }

  private get isStopping(): boolean {
    return this.context.phase !== 'serving';
  }

  get whyNotReady(): string | null {
    if (this.isStopping) return 'the gateway is stopping';
    return this.isFull ? 'the gateway has too many clients' : this.context.tracker.whyNotReady;
  }

  /** Whether a new client would be refused. A client that hasn't logged in would be closed to make
   *  room. */
  private get isFull(): boolean {
    const { connections, context } = this;
    if (connections.size < context.tracker.limits.clientsMax) return false;
    return [...connections].every(({ isAdmitted }) => isAdmitted);
  }

  /** Whether the gateway reaches the leader itself. */
  get isDirect(): boolean {
    const { tracker } = this.context;
    return tracker.target?.answers === true && !tracker.isForwarded;
  }

  get stats(): GatewayStats {
    const {
      tracker,
      counts: { batches: _, ...counts },
      buffers,
      sessions,
    } = this.context;
    const open = [...this.connections].filter(({ isGone }) => !isGone);
    return {
      ...counts,
      connections: open.length,
      clientsMax: tracker.limits.clientsMax,
      relayedConnections: open.filter(({ activity }) => activity === 'relayed').length,
      subscribers: open.filter(({ subscriptions }) => subscriptions?.isEmpty === false).length,
      sessions: sessions.size,
      bufferedBytes: buffers.usedBytes,
      moves: tracker.moves,
      leader: tracker.target?.report?.leader ?? null,
      isForwarded: tracker.isForwarded,
      reached: tracker.reach.byMember,
      refusedConnections: this.refusedClients.count,
    };
  }

  /** Describes what the gateway still holds for its clients. The list is empty once they have all
   *  left. */
  leftovers(): string[] {
    const { counts, departures, idleMoves, buffers, openings, sessions } = this.context;
    return leftoversOf({
      connections: this.connections.size + this.refused.size,
      batches: counts.batches,
      commands: counts.waitingCommands,
      sessions: sessions.permits.held,
      openings: openings.held + idleMoves.held,
      departures: departures.size,
      bytes: buffers.usedBytes,
    });
  }

  /** The same for its connections to the nodes, which need a round trip longer. */
  linkLeftovers(): string[] {
    return this.context.tracker.nodes.flatMap((node) => node.leftovers());
  }

  readonly accept: Accept = (stream, remote) => {
    const { context, refused } = this;
    const id = this.firstId + ++context.counts.accepted;
    const connection = new Connection(context, stream, remote, id, this.forget);
    if (this.isStopping) connection.destroy();
    else if (this.makeRoom()) {
      this.connections.add(connection);
      connection.start(serve(connection));
    } else if (refused.size < context.tracker.limits.clientRefusalsMax) {
      refused.add(connection);
      const refusal = lineReply(`-${TOO_MANY_CLIENTS}`);
      context.reports.failed(connection, '', refusal);
      connection.send(refusal);
      connection.finish();
    } else connection.destroy();
    return connection;
  };

  /** Connections that never log in must not keep the users out. */
  private makeRoom(): boolean {
    const {
      clock,
      tracker: { limits },
    } = this.context;
    const { clientsMax } = limits;
    if (this.connections.size < clientsMax) return true;
    const beforeMs = clock.now() - limits.clientStrangerGraceMs;
    for (const connection of this.connections) {
      const { connectedMs, isAdmitted, isGone, link } = connection;
      if (isAdmitted || isGone || link === null || connectedMs > beforeMs) continue;
      connection.destroy();
      return true;
    }
    this.refusedClients.add(clientsMax);
    return false;
  }

  private readonly forget = (connection: Connection): void => {
    this.connections.delete(connection);
    this.refused.delete(connection);
    this.reportStop();
  };

  private hurry(): void {
    if (this.timer === null || this.isClosed) return;
    this.timer.cancel();
    const { clock } = this.context;
    this.timer = clock.timer(Math.max(clock.now(), this.tickedAtMs + URGENT_TICK_MS), () =>
      this.tick(),
    );
  }

  private tick(): void {
    const { clock, tracker, counts, buffers } = this.context;
    const nowMs = clock.now();
    // If the gateway itself was paused, that time says nothing about the others.
    const elapsedMs = Math.min(nowMs - this.tickedAtMs, 2 * TICK_MS);
    this.tickedAtMs = nowMs;
    this.uncheckedMs += elapsedMs;
    const { target } = tracker;
    const isHeldUp =
      target === null || tracker.sleepers.size > 0 || (counts.batches > 0 && target.silentMs > 0);
    const isUrgent = isHeldUp && !tracker.isRefusing;
    const isCheckDue = this.uncheckedMs >= CHECK_MS || this.isStopping;
    this.timer = clock.timer(nowMs + (isUrgent ? URGENT_TICK_MS : TICK_MS), () => this.tick());
    tracker.tick(elapsedMs);
    if (isCheckDue) this.context.reports.send(tracker.nodes, target, this.connections);
    if (isHeldUp || isCheckDue) for (const node of tracker.nodes) node.probe();
    if (isCheckDue) this.check(nowMs);
    // Not every stream reports a drain after a short write.
    for (const { client, stream } of buffers.messages.queues)
      if (stream.bufferedBytes === 0) client.wake();
  }

  /** Unlike other idle clients, subscribers move immediately, because they are waiting for messages. */
  private moveSubscribers(): void {
    for (const connection of this.connections)
      if (connection.subscriptions !== null && connection.needsMove) connection.requestLink();
  }

  private check(nowMs: number): void {
    const { tracker, sessions } = this.context;
    const elapsedMs = this.uncheckedMs;
    this.uncheckedMs = 0;
    tracker.check(elapsedMs);
    sessions.forgetExpired(nowMs);
    for (const connection of this.refused) connection.check(elapsedMs);
    // Idle clients move gradually, so that they don't delay the busy ones.
    let moves = 0;
    let loanBytesLeft = STUCK_LOANS_SHARE * OFFERED_SHARE * tracker.limits.clientsBytesMax;
    for (const connection of this.connections) {
      connection.check(elapsedMs);
      if (connection.stuckLoanBytes > loanBytesLeft) connection.returnLoan();
      loanBytesLeft = Math.max(0, loanBytesLeft - connection.stuckLoanBytes);
      if (moves === IDLE_MOVES_MAX || !connection.needsMove) continue;
      moves++;
      connection.requestLink();
    }
    this.moveSubscribers();
  }

  /** Serves all clients as usual until no transaction stays open for long, as one does after a forgotten
   *  WATCH. Otherwise, a stop would have to wait for that transaction while it serves no new client. */
  awaitTransactions(timeoutMs: number, done: () => void): void {
    const { clock } = this.context;
    const untilMs = clock.now() + timeoutMs;
    const look = (earlier: ReadonlyMap<Setup, number> | null) => {
      const setups = [...this.connections].map(({ setup }) => setup);
      const open = setups.filter(({ isInTransaction }) => isInTransaction);
      const lingers = open.some((one) => earlier === null || earlier.get(one) === one.transactions);
      const seen = new Map(open.map((one) => [one, one.transactions]));
      const nextMs = Math.min(clock.now() + LINGERING_TRANSACTION_MS, untilMs);
      if (lingers && clock.now() < untilMs) this.stopTimer = clock.timer(nextMs, () => look(seen));
      else done();
    };
    look(null);
  }

  /**
   * Answers the writes in flight, lets open transactions end, and closes all connections. So a command
   * that a client sends again hasn't run. The caller must then call `close`.
   * @param transactionsMs after this time, clients inside a transaction are closed too
   */
  stop(done: () => void, transactionsMs: number = Number.POSITIVE_INFINITY): void {
    const { clock } = this.context;
    this.onStopped = done;
    if (transactionsMs < Number.POSITIVE_INFINITY)
      this.stopTimer = clock.timer(clock.now() + transactionsMs, () => this.endTransactions());
    this.enter('stopping');
    this.reportStop();
  }

  private endTransactions(): void {
    for (const connection of this.connections) {
      if (connection.state === 'open')
        connection.logClose('the gateway stops, and its WATCH or MULTI had no EXEC in time');
    }
    this.enter('closing');
  }

  private enter(phase: Phase): void {
    this.context.phase = phase;
    for (const connection of this.connections) connection.wake();
  }

  private reportStop(): void {
    if (this.onStopped === null || this.connections.size > 0) return;
    this.context.clock.soon(this.onStopped);
    this.onStopped = null;
  }

  /** Ends all connections immediately. */
  close(): void {
    this.context.phase = 'closing';
    this.isClosed = true;
    this.timer?.cancel();
    this.stopTimer?.cancel();
    this.context.buffers.close();
    for (const connection of [...this.connections, ...this.refused]) connection.abort();
    for (const node of this.context.tracker.nodes) node.close();
  }
}
