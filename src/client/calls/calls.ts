import { assert } from '../../base/assert.ts';
import type { Timer } from '../../platform/clock.ts';
import type { ClientRequest, Connection } from '../nodes/connection.ts';
import { whyUnavailable } from '../nodes/findings.ts';
import type { Nodes } from '../nodes/nodes.ts';
import type { Outcome, Recipient } from '../outcome.ts';
import { ChainedCommand } from '../requests/chain.ts';
import { Read } from '../requests/read.ts';
import { Write } from '../requests/write.ts';
import type { Transport } from '../transport.ts';
import { Call, type HandedOverAttempt } from './call.ts';
import { type CallOptions, leavesBusyNode } from './call-plan.ts';
import { DirectCall } from './direct-call.ts';
import type { LeaderlessNodes } from './leaderless-nodes.ts';
import { sentenceOf } from './node-search.ts';

/**
 * In a burst on a new client, only this many calls look for the right node. The others wait until
 * one of them has found it.
 */
const SCOUTS = 100;
/** The shortest time between two checks of the direct calls. */
const LOOK_MS_MIN = 1;

/**
 * The pending commands of a client. A command starts as a `DirectCall`, which is cheap, if the
 * right node is known and answers. Otherwise, or when that attempt fails, a `Call` searches the
 * cluster. One timer watches all direct calls for silent nodes and deadlines.
 */
export class Calls {
  private readonly transport: Transport;
  private readonly nodes: Nodes;
  private readonly attemptMs: number;
  private readonly searching: Set<Call> = new Set();
  /** The pending direct calls, in any order. An array is faster for adding and removing them than a
   *  Set. */
  private readonly direct: DirectCall[] = [];
  /** Whether a node has replied with a result. */
  private isConnected = false;
  /** The timer that watches the direct calls; null while there are none. */
  private timer: Timer | null = null;
  /** When the timer that watches the direct calls fires next. */
  private lookAtMs = 0;

  constructor(transport: Transport, nodes: Nodes, attemptMs: number) {
    this.transport = transport;
    this.nodes = nodes;
    this.attemptMs = attemptMs;
  }

  get size(): number {
    return this.searching.size + this.direct.length;
  }

  get nowMs(): number {
    return this.transport.clock.now();
  }

  /**
   * Starts a command, as a direct call if possible.
   * @param recipient gets the outcome later, never at once
   */
  begin(
    request: ClientRequest,
    options: CallOptions,
    deadlineAtMs: number,
    recipient: Recipient,
  ): Call | DirectCall {
    const mayWait = !this.isConnected && this.size >= SCOUTS;
    const isDirect = this.isForLeader(options, deadlineAtMs);
    const connection = isDirect ? this.connectionFor(request) : null;
    if (!isDirect || (connection === null && !mayWait)) {
      return this.search(request, options, deadlineAtMs, recipient, null);
    }
    return this.beginAt(connection, request, options, deadlineAtMs, recipient);
  }

  /**
   * Starts a command as a direct call.
   * @param connection null if the call has to wait until another one has found the right node
   */
  beginAt(
    connection: Connection | null,
    request: ClientRequest,
    options: CallOptions,
    deadlineAtMs: number,
    recipient: Recipient,
  ): DirectCall {
    const call = new DirectCall(this, request, options, deadlineAtMs, recipient);
    call.place = this.direct.push(call) - 1;
    this.timer ??= this.lookIn(this.attemptMs);
    if (deadlineAtMs < this.lookAtMs) {
      this.timer.cancel();
      this.timer = this.lookIn(Math.max(0, deadlineAtMs - this.nowMs) / 2);
    }
    if (connection !== null) call.sendTo(connection);
    return call;
  }

  /** Whether a command may be sent on this connection without a search. */
  mayUse(connection: Connection, request: ClientRequest, { route }: CallOptions): boolean {
    if (route !== 'leader') return false;
    const isForAnyNode = request instanceof Read && request.isForAnyNode;
    if (!isForAnyNode) return connection === this.connectionFor(request);
    return connection.isOpen && connection.silentMs() < this.attemptMs;
  }

  /** The outcome of a command that timed out before it was sent to any node. */
  unavailable(reason: string, { isRead }: CallOptions, leaderless: LeaderlessNodes): Outcome {
    const nodes = this.nodes.findings();
    const reply = leaderless.longestReply;
    const isServed = reply === null && this.nodes.leaderConnection() !== null;
    const summary = sentenceOf(isServed ? reason : whyUnavailable(nodes, reply), isRead);
    return { kind: 'unavailable', reason, summary, nodes };
  }

  giveUp(reason: string): void {
    for (const call of this.searching) call.giveUp(reason);
    for (const call of this.listed()) call.giveUp(reason);
  }

  // The methods that a `DirectCall` calls.

  remove(call: DirectCall): void {
    assert(this.direct[call.place] === call, () => 'a direct call has ended twice');
    const last = this.direct.pop()!;
    if (last !== call) {
      last.place = call.place;
      this.direct[call.place] = last;
    }
    call.place = -1;
    if (this.direct.length > 0) return;
    this.timer?.cancel();
    this.timer = null;
  }

  replied(request: ClientRequest, connection: Connection): void {
    if (request instanceof Write) request.end();
    this.nodes.replied(connection);
  }

  /** Starts a `Call`, which tries one node after the other. */
  search(
    request: ClientRequest,
    options: CallOptions,
    deadlineAtMs: number,
    recipient: Recipient,
    handedOver: HandedOverAttempt | null,
  ): Call {
    const { nodes, transport } = this;
    const { position = null } = recipient;
    const done = (outcome: Outcome | 'requeue') => {
      this.searching.delete(call);
      if (outcome === 'requeue' && request instanceof ChainedCommand) request.leaveGap();
      if (request instanceof Write) request.end();
      if (!this.isConnected) this.scouted(outcome !== 'requeue' && outcome.kind === 'reply');
      if (outcome === 'requeue') position!.requeue();
      else recipient.ended(outcome);
    };
    const plan = { transport, nodes, request, options, deadlineAtMs, position, lineTo: null, done };
    const call = new Call(plan);
    this.searching.add(call);
    call.start(handedOver);
    return call;
  }

  /** Called when one of the first calls of a burst has ended. The calls that waited for it then either go
   *  to the node that it has found, or search themselves. */
  private scouted(hasReply: boolean): void {
    this.isConnected = hasReply;
    for (const call of this.listed()) {
      if (call.connection !== null) continue;
      const connection = this.connectionFor(call.request);
      if (connection === null) call.handOver(null);
      else call.sendTo(connection);
    }
  }

  /** Iterates over the direct calls, skipping those that end during the iteration. */
  private *listed(): Generator<DirectCall, void, undefined> {
    for (const call of [...this.direct]) if (call.place >= 0) yield call;
  }

  /** Whether a command can start as a direct call. Its deadline must not pass before the next check. */
  private isForLeader({ route }: CallOptions, deadlineAtMs: number): boolean {
    return route === 'leader' && deadlineAtMs > this.transport.clock.now() + this.attemptMs;
  }

  /** The connection on which a request can be sent at once; null if the right node isn't known. */
  connectionFor(request: ClientRequest): Connection | null {
    if (request instanceof Write && request.needsSession) return null;
    const isForAnyNode = request instanceof Read && request.isForAnyNode;
    return isForAnyNode ? this.nodes.readers.next() : this.nodes.leaderConnection();
  }

  leaderConnection(): Connection | null {
    return this.nodes.leaderConnection();
  }

  private lookIn(delayMs: number): Timer {
    const { clock } = this.transport;
    this.lookAtMs = clock.now() + delayMs;
    return clock.timer(this.lookAtMs, () => this.look());
  }

  /** Hands a direct call over to a `Call` if its node is silent, or its deadline is before the next
   *  check. */
  private look(): void {
    const { attemptMs } = this;
    const nowMs = this.transport.clock.now();
    const soonMs = nowMs + attemptMs;
    const silences = new Map<Connection, number>();
    let delayMs = attemptMs;
    this.timer = null;
    for (const call of this.listed()) {
      const { connection } = call;
      // Replies come in order, so a node that is still sending earlier replies doesn't count as silent.
      const silentMs =
        connection === null ? attemptMs : (silences.get(connection) ?? connection.silentMs());
      if (connection !== null) silences.set(connection, silentMs);
      const isDue = call.deadlineAtMs <= soonMs && !call.mayWait;
      const leaves =
        connection !== null &&
        leavesBusyNode(call.options, call.request, connection, call.deadlineAtMs - nowMs);
      if (silentMs >= attemptMs || isDue || leaves) call.handOver(null);
      else delayMs = Math.min(delayMs, attemptMs - silentMs);
    }
    if (this.direct.length > 0) this.timer ??= this.lookIn(Math.max(LOOK_MS_MIN, delayMs));
  }
}
