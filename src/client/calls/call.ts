import { assert, unreachable } from '../../base/assert.ts';
import type { Clock, Timer } from '../../platform/clock.ts';
import { errorCode, leaderIn } from '../../protocol/errors.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { verdictCode } from '../../protocol/verdict.ts';
import { type Address, formatAddress, parseAddress } from '../address.ts';
import type { Attempt, AttemptOutcome, ClientRequest, Connection } from '../nodes/connection.ts';
import { type Finding, type NodeError, whySilent, whyUnavailable } from '../nodes/findings.ts';
import { isPassingRefusal } from '../nodes/login.ts';
import { stateIn, stateRequest } from '../nodes/node-state.ts';
import type { Nodes } from '../nodes/nodes.ts';
import type { Outcome, Turn } from '../outcome.ts';
import { Read } from '../requests/read.ts';
import { OPEN_SESSION, type SessionRefusal, sessionRefusal, Write } from '../requests/write.ts';
import type { Transport } from '../transport.ts';
import { LeaderlessNodes } from './leaderless-nodes.ts';

export interface CallOptions {
  /** Whether the command changes nothing, so that it may be sent again if its reply is lost. */
  readonly isRead: boolean;
  /**
   * Where the command goes: to the leader, to any node, or only to this address and only once. A
   * `Read` may go to any node instead of to the leader.
   */
  readonly route: 'leader' | 'any' | Address;
  /**
   * If the command had to wait behind others that were answered, it gets this much time from when
   * it is sent. Undefined: the wait counts against its deadline.
   */
  readonly patienceMs?: number | undefined;
  /** After this time without a reply, a read also goes to another node. After half of it without an open
   *  connection, any command also waits for connections to the other nodes. */
  readonly attemptMs: number;
}

const BACKOFF_MIN_MS = 10;
const BACKOFF_MAX_MS = 250;

/** Builds the sentence that explains to a person why a command failed as unavailable. */
export const sentenceOf = (why: string, isRead: boolean): string =>
  isRead ? `${why}.` : `${why}. Nothing was written.`;

/** The attempt that a `DirectCall` has made before it handed its command over. */
export interface HandedOverAttempt {
  readonly attempt: Attempt;
  readonly connection: Connection;
  /** How the attempt has ended; null if it is still pending. */
  readonly outcome: AttemptOutcome | null;
}

/**
 * One command on its way through the cluster. It tries the nodes one after another, each once in a
 * round, and starts a new round after a pause, until a node replies or the deadline passes. A
 * command that was sent is sent again only if it certainly wasn't appended, or is a read.
 */
export class Call {
  private readonly transport: Transport;
  private readonly clock: Clock;
  private readonly nodes: Nodes;
  private readonly request: ClientRequest;
  private readonly options: CallOptions;
  private readonly deadlineAtMs: number;
  /** The command's place in the order of its keys; null if it needn't keep an order. */
  private readonly turn: Turn | null;
  private done: ((outcome: Outcome) => void) | null;
  /** The node that was asked last, or has replied. */
  private latest: Address | null = null;
  /** The nodes tried in this round. */
  private readonly tried: Set<string> = new Set();
  /** The attempts whose reply still counts. Several may wait for a connection, but only a read may have
   *  several that were sent. */
  private readonly live: Map<Attempt, Connection> = new Map();
  /** The latest attempt. If it fails, the call tries the next node. Null during a pause. */
  private current: Attempt | null = null;
  /**
   * True once a connection has been slow to open. The command then waits for all nodes' connections
   * at once.
   */
  private isHurried = false;
  /** The pending request that only asks a node whether it knows a leader; it can't apply anything. */
  private inquiry: Attempt | null = null;
  /** When the latest attempt began. */
  private askedAtMs = 0;
  private readonly leaderless: LeaderlessNodes;
  /** Whether a copy of this write was sent with an unknown outcome. Then it is retried only if it has a
   *  session. */
  private isDoubtful = false;
  private rounds = 0;
  private reason = 'no node answered in time';
  /** The last error reply that wasn't about the command itself; null: there was none. */
  private routingReply: NodeError | null = null;
  /** Ends the search for another leader. It runs while a write waits for a silent node. */
  private endSearch: () => void = () => {};
  private readonly deadlineTimer: Timer;
  private timer: Timer | null = null;

  /** @param done called exactly once, after `start` */
  constructor(
    transport: Transport,
    nodes: Nodes,
    request: ClientRequest,
    options: CallOptions,
    deadlineAtMs: number,
    turn: Turn | null,
    done: (outcome: Outcome) => void,
  ) {
    this.transport = transport;
    this.clock = transport.clock;
    this.nodes = nodes;
    this.request = request;
    this.options = options;
    this.turn = turn;
    this.leaderless = turn?.leaderless ?? new LeaderlessNodes();
    this.done = done;
    this.deadlineAtMs = deadlineAtMs;
    this.deadlineTimer = this.clock.timer(deadlineAtMs, () => this.outOfTime());
  }

  /** Starts the search. @param handedOver the attempt of a direct call; null if nothing was sent */
  start(handedOver: HandedOverAttempt | null): void {
    if (handedOver === null) {
      this.askNext();
      return;
    }
    const { attempt, connection, outcome } = handedOver;
    const { address } = connection;
    if (outcome === null && !attempt.isSent) {
      // The attempt was never sent, so another node may get the command.
      connection.withdraw(attempt);
      this.nodes.avoidForReads(address);
      this.askNext();
      return;
    }
    this.tried.add(formatAddress(address));
    this.current = attempt;
    this.latest = address;
    this.askedAtMs = this.clock.now() - connection.silentMs();
    if (outcome !== null) {
      this.conclude(attempt, address, outcome);
      return;
    }
    this.live.set(attempt, connection);
    attempt.done = (late) => {
      this.live.delete(attempt);
      this.conclude(attempt, address, late);
    };
    this.armAttemptTimer(attempt, address, connection.silentMs());
  }

  /**
   * Ends the call at its deadline. A node that found no leader is a better explanation than a
   * silent one.
   */
  private outOfTime(): void {
    const { current } = this;
    const asked = current === null || current === this.inquiry ? undefined : this.live.get(current);
    if (asked === undefined) this.fail(this.leaderless.firstReply?.text ?? this.reason);
    else if (!current!.isSent) this.fail(this.reason);
    else this.fail(`${formatAddress(asked.address)} got the command, but didn't answer in time`);
  }

  /**
   * Ends the call without a result: as unknown if a write may have been applied, otherwise as
   * unavailable.
   */
  private fail(reason: string): void {
    if (this.mayBeApplied) this.finish({ kind: 'unknown', reason });
    else this.finish({ kind: 'unavailable', reason, ...this.explanation() });
  }

  /** Ends the call at once. Its outcome is unknown if a write may have been sent. */
  giveUp(reason: string): void {
    this.finish({ kind: this.mayBeApplied ? 'unknown' : 'unavailable', reason });
  }

  /** The node that has decided the outcome, if one has. */
  get node(): Address | null {
    return this.latest;
  }

  private get hasSent(): boolean {
    for (const attempt of this.live.keys()) if (attempt.isSent) return true;
    return false;
  }

  private get mayBeApplied(): boolean {
    if (this.options.isRead) return false;
    if (this.isDoubtful) return true;
    for (const attempt of this.live.keys()) {
      if (attempt.isSent && attempt !== this.inquiry) return true;
    }
    return false;
  }

  private explanation(): { readonly summary: string; readonly nodes: readonly Finding[] } {
    const { isRead, route } = this.options;
    const nodes = typeof route === 'object' ? [this.nodes.finding(route)] : this.nodes.findings();
    const why =
      typeof route === 'object'
        ? (whySilent(nodes[0]!) ?? this.reason)
        : whyUnavailable(nodes, this.leaderless.longestReply ?? this.routingReply);
    return { summary: sentenceOf(why, isRead), nodes };
  }

  /**
   * Called before each retry, which must not change the order of the commands on a key. A write
   * that may have been applied goes on, but only asks for its outcome.
   * @returns true if this call has ended, and the command waits for its turn
   */
  private stepsBack(): boolean {
    const { request, turn } = this;
    if (turn === null || !turn.hasOthers) return false;
    turn.interrupt();
    if (request instanceof Write && this.mayBeApplied) {
      request.isQuestion = true;
      return false;
    }
    this.stepBack();
    return true;
  }

  private stepBack(): void {
    this.turn!.stepBack();
    this.finish({ kind: 'unavailable', reason: this.reason });
  }

  private askNext(): void {
    if (this.stepsBack()) return;
    const { route } = this.options;
    if (typeof route === 'object') {
      const isAsked = this.tried.size === 0 && this.ask(route);
      if (!isAsked) this.setTimer(0, () => this.fail(this.reason));
      return;
    }
    let address = this.choose();
    while (address !== null && !this.ask(address)) address = this.choose();
    if (address === null) this.backOff();
  }

  private get isForAnyNode(): boolean {
    return this.request instanceof Read && this.request.isForAnyNode;
  }

  /** The next node to try; null: all were tried in this round. */
  private choose(): Address | null {
    const { nodes, tried } = this;
    return (this.isForAnyNode ? nodes.chooseReader(tried) : null) ?? nodes.choose(tried);
  }

  /** Makes an attempt at one node. @returns whether to wait for this node before the next one is tried */
  private ask(address: Address): boolean {
    const name = formatAddress(address);
    this.tried.add(name);
    const connection = this.nodes.connectionTo(address);
    if (connection === null || this.isAsking(connection)) {
      this.reason = `${name} does not answer`;
      return false;
    }
    if (this.wouldAnswerTooLate()) this.inquire(connection, address);
    else this.sendTo(connection, address);
    return connection.isOpen || !this.isHurried;
  }

  private sendTo(connection: Connection, address: Address): void {
    assert(
      !this.isDoubtful || this.isRepeatable,
      () => 'a write without a session would be sent twice',
    );
    const { request } = this;
    // While the connection opens, its greeting asks for a session.
    if (request instanceof Write && connection.isOpen && request.needsSession) {
      this.askFirst(connection, address, OPEN_SESSION, (reply) => {
        const mustWait = !request.sessions.opened(reply);
        if (mustWait && reply.kind === 'error') {
          this.reason = reply.text;
          this.routingReply = reply;
        }
        return !mustWait;
      });
      return;
    }
    const done = (outcome: AttemptOutcome) => {
      this.live.delete(attempt);
      this.conclude(attempt, address, outcome);
    };
    const claim = () => this.claim(attempt, connection, address);
    const attempt: Attempt = connection.isOpen
      ? connection.send(request, done)
      : connection.send(request, done, claim);
    this.begin(attempt, connection, address);
  }

  /**
   * Called when one of the connections that the command waits for has opened.
   * @returns false if the command was sent to another node, or a reply would come too late
   */
  private claim(attempt: Attempt, connection: Connection, address: Address): boolean {
    const { isRead } = this.options;
    this.live.delete(attempt);
    if (this.hasSent && !(isRead && attempt === this.current)) return false;
    const isLate = !isRead && this.clock.now() + connection.roundTripMs > this.deadlineAtMs;
    if (isLate || this.wouldAnswerTooLate()) return false;
    this.begin(attempt, connection, address);
    return true;
  }

  private begin(attempt: Attempt, connection: Connection, address: Address): void {
    this.live.set(attempt, connection);
    this.current = attempt;
    this.latest = connection.address;
    this.askedAtMs = this.clock.now();
    if (typeof this.options.route === 'string') {
      this.armAttemptTimer(attempt, address);
    }
  }

  /**
   * A node that knows of no leader waits for one before it replies. If the deadline passes
   * meanwhile, the outcome of a write is unknown, though it was almost certainly not appended. So
   * if a node has already replied that there is no leader, and there is no time for another such
   * reply, the write is sent only to nodes that know a leader.
   */
  private wouldAnswerTooLate(): boolean {
    const { leaderless, options } = this;
    return !options.isRead && this.clock.now() + leaderless.nextReplyMs > this.deadlineAtMs;
  }

  private inquire(connection: Connection, address: Address): void {
    const question = stateRequest(this.transport);
    this.askFirst(connection, address, question, (reply) => stateIn(reply).knowsLeader);
  }

  /** Sends the command after the reply to a question, if `mayFollow` returns true for it. */
  private askFirst(
    connection: Connection,
    address: Address,
    question: Uint8Array,
    mayFollow: (reply: RespValue) => boolean,
  ): void {
    const attempt: Attempt = connection.send(question, (outcome) => {
      this.live.delete(attempt);
      if (attempt !== this.current) return;
      if (outcome.kind === 'refused') this.loginRefused(outcome.reason);
      else if (outcome.kind === 'reply' && mayFollow(outcome.value))
        this.sendTo(connection, address);
      else this.askNext();
    });
    this.inquiry = attempt;
    this.begin(attempt, connection, address);
  }

  /** The attempt that waits for the connection to this node to open; null if there is none. */
  private waitingFor(address: Address): readonly [Attempt, Connection] | null {
    const name = formatAddress(address);
    for (const [attempt, connection] of this.live) {
      const isSame = formatAddress(connection.address) === name;
      if (isSame && !attempt.isSent && !connection.isOpen) return [attempt, connection];
    }
    return null;
  }

  private isAsking(connection: Connection): boolean {
    for (const asked of this.live.values()) if (asked === connection) return true;
    return false;
  }

  private armAttemptTimer(attempt: Attempt, address: Address, waitedMs = 0): void {
    const connection = this.live.get(attempt);
    const { attemptMs } = this.options;
    const isOpen = connection?.isOpen === true;
    const patienceMs = isOpen ? attemptMs + connection.roundTripMs : attemptMs / 2;
    this.setTimer(Math.max(0, patienceMs - waitedMs), () => {
      if (this.live.get(attempt)?.isCheckingLogin === true) {
        this.armAttemptTimer(attempt, address);
        return;
      }
      // Behind a burst, a command may have to wait until it can be sent.
      const isNext = !attempt.isSent && isOpen && connection.silentMs() < attemptMs;
      if (isNext) {
        this.armAttemptTimer(attempt, address);
        return;
      }
      this.reason = `${formatAddress(address)} does not answer`;
      if (attempt.isSent) {
        // A write that was sent can't go to another node. A read can, and the first node's reply still
        // counts if it comes first; otherwise a slow leader could never answer a read. But a read that
        // must stay in order with other commands on its key can't accept that late reply, so it waits
        // like a write.
        const staysInOrder = this.turn?.hasOthers === true && this.nodes.isLeader(address);
        if ((!this.options.isRead || staysInOrder) && attempt !== this.inquiry) {
          this.endSearch();
          this.endSearch = this.nodes.searchSuccessor(address);
          return;
        }
      } else if (attempt === this.inquiry || isOpen) {
        // The attempt is withdrawn, or an open connection would send it once its socket has room.
        this.live.get(attempt)?.withdraw(attempt);
        this.live.delete(attempt);
      } else {
        this.isHurried = true;
        this.nodes.doubtLeader(address);
      }
      this.nodes.avoidForReads(address);
      this.current = null;
      this.askNext();
    });
  }

  private conclude(attempt: Attempt, address: Address, outcome: AttemptOutcome): void {
    const isCurrent = attempt === this.current;
    this.latest = address;
    if (outcome.kind === 'reply') {
      const { value } = outcome;
      const code = verdictCode(value);
      if (code === 'UNKNOWN') this.isDoubtful = true;
      if (value.kind !== 'error' || !routingErrors.has(code)) this.answer(value, address);
      else if (isCurrent) this.reroute(value, address);
      return;
    }
    if (outcome.kind === 'sessionless') {
      this.tried.delete(formatAddress(address));
      if (isCurrent) this.askNext();
      return;
    }
    if (outcome.kind === 'lost') this.isDoubtful = true;
    // A later attempt is still running.
    if (!isCurrent && (outcome.kind !== 'refused' || this.hasSent)) return;
    if (outcome.kind === 'refused') {
      this.loginRefused(outcome.reason);
      return;
    }
    this.reason = `${formatAddress(address)}: ${outcome.reason}`;
    if (isPassingRefusal(outcome.reason)) {
      this.routingReply = { kind: 'error', text: outcome.reason };
    }
    this.nodes.doubtLeader(address);
    const isOver = outcome.kind === 'lost' && !this.isRepeatable;
    if (isOver) this.finish({ kind: 'unknown', reason: this.reason });
    else this.askNext();
  }

  /** Ends the call after a refused login. An earlier copy of a write may still have been applied. */
  private loginRefused(text: string): void {
    if (this.mayBeApplied) this.finish({ kind: 'unknown', reason: text });
    else this.finish({ kind: 'refused', text });
  }

  /** Whether the command may be sent again after a copy of it may have been applied. */
  private get isRepeatable(): boolean {
    return this.options.isRead || (this.request instanceof Write && this.request.isRepeatable);
  }

  private answer(value: RespValue, address: Address): void {
    const { request } = this;
    if (this.options.route === 'leader' && !this.isForAnyNode) this.nodes.learnLeader(address);
    this.nodes.refreshMembers(address);
    if (request instanceof Read && request.mustRepeat(value)) {
      this.tried.clear();
      this.askNext();
      return;
    }
    if (this.request instanceof Write && value.kind === 'error') {
      const refusal = this.request.isRepeatable ? sessionRefusal(value, this.mayBeApplied) : null;
      if (refusal !== null) {
        this.sessionRefused(refusal, value.text);
        return;
      }
    }
    if (value.kind === 'error') this.finish(refusedBy(value));
    else if (request instanceof Read) this.finish({ kind: 'reply', ...request.resultOf(value) });
    else this.finish({ kind: 'reply', value });
  }

  /** If no copy of the write can have been applied, it starts again with another session. */
  private sessionRefused(refusal: SessionRefusal, text: string): void {
    const write = this.request as Write;
    this.reason = text;
    if (refusal === 'cancelled' && write.isQuestion) this.stepBack();
    else if (refusal === 'cancelled') this.finish({ kind: 'unavailable', reason: text });
    else if (!this.mayBeApplied && refusal !== 'forgotten') {
      write.restart(refusal === 'lost', text);
      this.tried.clear();
      this.askNext();
    } else if (refusal === 'unsupported') this.backOff();
    else this.finish({ kind: 'unknown', reason: text });
  }

  private reroute(reply: NodeError, address: Address): void {
    const { text } = reply;
    this.reason = text;
    this.routingReply = reply;
    this.isHurried = false;
    const move = routingErrors.get(errorCode(text))!;
    if (move === 'unknown' && !this.isRepeatable) {
      // The leader may have lost its followers, or its disk is slow. The next command tries another
      // node first.
      this.nodes.doubtLeader(address);
      this.finish({ kind: 'unknown', reason: text });
      return;
    }
    if (typeof this.options.route === 'object') {
      this.finish({ kind: 'unavailable', reason: text });
      return;
    }
    switch (move) {
      case 'redirect':
        // The node can't answer reads of this level, as during an upgrade.
        if (this.isForAnyNode) this.nodes.avoidForReads(address);
        this.follow(parseAddress(leaderIn(text)));
        break;
      case 'elsewhere':
        this.leaderless.add(address, reply, this.clock.now() - this.askedAtMs);
        this.nodes.doubtLeader(address);
        this.askNext();
        break;
      case 'unknown':
        this.nodes.doubtLeader(address);
        this.askNext();
        break;
      case 'later':
        this.backOff();
        break;
      default:
        unreachable(move);
    }
  }

  private follow(leader: Address | null): void {
    if (leader !== null) {
      this.nodes.learnLeader(leader);
      this.leaderless.delete(leader);
    }
    if (this.stepsBack()) return;
    const waiting = leader === null ? null : this.waitingFor(leader);
    if (leader !== null && waiting !== null) {
      this.begin(...waiting, leader);
      return;
    }
    // Each node is tried once in a round, and `Nodes` limits their number, so redirects end. Even a
    // node that was just named as the leader may redirect, while the nodes don't agree yet.
    if (leader === null || this.tried.has(formatAddress(leader))) this.backOff();
    else if (!this.ask(leader)) this.askNext();
  }

  /** Starts a new round after a pause, which grows each time. */
  private backOff(): void {
    if (this.stepsBack()) return;
    this.current = null;
    const longest = Math.min(BACKOFF_MAX_MS, BACKOFF_MIN_MS * 2 ** Math.min(this.rounds, 10));
    this.rounds++;
    this.setTimer(longest * (0.5 + 0.5 * this.transport.random()), () => {
      this.tried.clear();
      this.askNext();
    });
  }

  private setTimer(delayMs: number, callback: () => void): void {
    this.timer?.cancel();
    this.timer = this.clock.timer(this.clock.now() + delayMs, callback);
  }

  private finish(outcome: Outcome): void {
    const { done } = this;
    if (done === null) return;
    this.done = null;
    this.timer?.cancel();
    this.deadlineTimer.cancel();
    this.endSearch();
    for (const [attempt, connection] of this.live) connection.withdraw(attempt);
    this.live.clear();
    done(outcome);
  }
}

const refusedBy = ({ text, isResult }: NodeError): Outcome =>
  isResult ? { kind: 'refused', text, isResult } : { kind: 'refused', text };

/** The errors that aren't about the command itself. All but UNKNOWN promise that the command was
 *  not applied, and never will be. */
const routingErrors: ReadonlyMap<string, 'redirect' | 'elsewhere' | 'later' | 'unknown'> = new Map([
  ['REDIRECT', 'redirect'],
  ['MOVED', 'redirect'],
  ['CLUSTERDOWN', 'elsewhere'],
  ['TRYAGAIN', 'later'],
  ['NOTAPPLIED', 'later'],
  ['UNKNOWN', 'unknown'],
]);
