import { assert } from '../../base/assert.ts';
import type { Timer } from '../../platform/clock.ts';
import { clusterErrorCode } from '../../protocol/cluster-error.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import type { Address } from '../address.ts';
import {
  type Attempt,
  type AttemptOutcome,
  type Connection,
  isLong,
  SILENT_MS_MAX,
} from '../nodes/connection.ts';
import type { NodeError } from '../nodes/findings.ts';
import type { KnownNode } from '../nodes/known-node.ts';
import { ASK_HEALTH, ASK_WAY, hasLeaderIn } from '../nodes/node-state.ts';
import type { Outcome } from '../outcome.ts';
import { ChainedCommand } from '../requests/chain.ts';
import { Read } from '../requests/read.ts';
import { OPEN_SESSION, type SessionRefusal, sessionRefusal, Write } from '../requests/write.ts';
import { type CallPlan, leavesBusyNode } from './call-plan.ts';
import { type CallState, NEXT_STATES, Tries, type Try } from './call-state.ts';
import { NodeSearch, ROUTING_ERRORS } from './node-search.ts';

/** Bytes that a node sends on two connections at the same moment arrive within this time. */
const REORDERING_MS = 20;

/** The attempt that a `DirectCall` has made before it handed its command over. */
export interface HandedOverAttempt {
  readonly attempt: Attempt;
  readonly connection: Connection;
  /** How the attempt has ended; null if it is still pending. */
  readonly outcome: AttemptOutcome | null;
}

/**
 * One command on its way through the cluster. It tries the nodes one after another (node-search.ts),
 * until a node replies or the deadline passes. A command that was sent is sent again only if it
 * certainly wasn't appended, is a read, or has a session. call-state.ts describes its states.
 */
export class Call {
  /** The node that was asked last, or has decided the outcome. */
  node: Address | null = null;
  private readonly plan: CallPlan;
  private readonly search: NodeSearch;
  private readonly tries = new Tries();
  private readonly deadline: Timer;
  /** Only `enter` changes it. */
  private state: CallState = { kind: 'choosing' };
  private timer: Timer | null = null;
  /** How many silent connections this call has given up. */
  private silences = 0;
  /** The start of the last silence of a connection during which its node has answered on another. */
  private overtakenSilenceMs: number | null = null;
  private hasPriority: boolean;

  constructor(plan: CallPlan) {
    this.plan = plan;
    this.hasPriority = plan.options.hasPriority;
    this.search = new NodeSearch(plan);
    this.deadline = plan.transport.clock.timer(plan.deadlineAtMs, () => {
      const { current, search, tries } = this;
      this.fail(search.whyLate(current !== null && tries.has(current) ? current : null));
    });
  }

  /** Starts the search. @param handedOver the attempt of a direct call; null if nothing was sent */
  start(handedOver: HandedOverAttempt | null): void {
    if (handedOver === null) {
      this.askNext();
      return;
    }
    const { attempt, connection, outcome } = handedOver;
    const node = this.plan.nodes.at(connection.address);
    const one: Try = { attempt, node, connection, isInquiry: false };
    if (outcome === null && !attempt.isSent) {
      this.tries.drop(one);
      node.avoid();
      this.askNext();
      return;
    }
    this.search.tried.add(node.name);
    this.await(one, this.silentMsOf(connection));
    if (outcome !== null) this.conclude(one, outcome);
    else attempt.done = (late) => this.conclude(one, late);
  }

  /** Ends the call at once. Its outcome is unknown if a write may have been sent. */
  giveUp(reason: string): void {
    if (this.state.kind === 'ended') return;
    this.finish({ kind: this.mayBeApplied ? 'unknown' : 'unavailable', reason });
  }

  /** Gives the command priority from now on. */
  hurry(): void {
    const { current, hasPriority } = this;
    this.hasPriority = true;
    if (hasPriority || current === null) return;
    const { connection, node } = current;
    if (node.priority.use() !== null) this.leaveShared(node, connection);
    else node.priority.open(() => this.leaveShared(node, connection));
  }

  private enter(next: CallState): void {
    const { state } = this;
    const isLegal = NEXT_STATES[state.kind].includes(next.kind);
    assert(isLegal, () => `a call went from ${state.kind} to ${next.kind}`);
    this.state = next;
    this.timer?.cancel();
    if (state.kind === 'stalled') state.endSearch();
  }

  /** Sets the timer of the current state. */
  private after(delayMs: number, callback: () => void): void {
    this.timer = this.plan.transport.clock.timer(this.nowMs + Math.max(0, delayMs), callback);
  }

  private get nowMs(): number {
    return this.plan.transport.clock.now();
  }

  private get current(): Try | null {
    return 'current' in this.state ? this.state.current : null;
  }

  get mayBeApplied(): boolean {
    const { options, request } = this.plan;
    if (request instanceof ChainedCommand && request.isAfterGap) return false;
    return !options.isRead && this.tries.mayHaveRun;
  }

  /** Whether the command may be sent again after a copy of it may have been applied. */
  private get isRetryable(): boolean {
    const { options, request } = this.plan;
    return options.isRead || (request instanceof Write && request.isRetryable);
  }

  // Choosing a node.

  /** Makes the next attempt: at this node, at any that wasn't tried, or after a pause. */
  private askNext(where: KnownNode | 'next' | 'pause' = 'next'): void {
    const { search } = this;
    this.enter({ kind: 'choosing' });
    if (this.requeueIfBlocked()) return;
    const dialling = typeof where === 'object' ? this.tries.dialling(where) : undefined;
    if (dialling !== undefined) {
      this.await(dialling);
      return;
    }
    // Each node is tried once in a round, and `Nodes` limits their number, so redirects end. Even a
    // node that was just named as the leader may redirect, while the nodes don't agree yet.
    const isOver = where === 'pause' || (where !== 'next' && search.tried.has(where.name));
    let node = isOver ? null : where === 'next' ? search.choose() : where;
    while (node !== null && !this.ask(node)) node = search.choose();
    if (node === null) this.pause();
  }

  private pause(): void {
    const { search } = this;
    this.enter({ kind: 'pausing' });
    if (search.isAddressed) this.after(0, () => this.fail(search.reason));
    else this.after(search.endRound(), () => this.askAnew());
  }

  private askAnew(): void {
    this.search.tried.clear();
    this.askNext();
  }

  /**
   * Called before each retry, which must not change the order of the commands on a key. A write
   * that may have been applied goes on, but only asks for its outcome.
   * @returns true if this call has ended, and the command is queued again
   */
  private requeueIfBlocked(): boolean {
    const { position, request } = this.plan;
    if (position === null || !position.hasOthers) return false;
    position.interrupt();
    const mustSettle = request instanceof Write && this.mayBeApplied;
    if (mustSettle) request.onlyQueriesOutcome = true;
    else this.finish('requeue');
    return !mustSettle;
  }

  // Asking a node.

  /** Makes an attempt at one node. @returns whether to wait for this node before the next one is tried */
  private ask(node: KnownNode): boolean {
    const { plan, search } = this;
    search.tried.add(node.name);
    const connection = plan.lineTo === null ? this.connectionTo(node) : plan.lineTo(node);
    if (connection === null || this.tries.uses(connection)) {
      search.reason = `${node.name} does not answer`;
      return false;
    }
    if (search.wouldAnswerTooLate) {
      this.inquire(node, connection, ASK_HEALTH, (reply) => hasLeaderIn(reply) === true);
    } else if (search.scouts(node)) this.inquire(node, connection, ASK_WAY, () => true);
    else this.send(node, connection);
    if (connection.isOpen || !search.dialsAllNodes) return true;
    this.enter({ kind: 'choosing' });
    return false;
  }

  private connectionTo(node: KnownNode): Connection | null {
    if (!this.hasPriority) return node.connect();
    const own = node.priority.use();
    if (own !== null) return own;
    const shared = node.connect();
    if (shared === null || shared.unanswered > 0)
      node.priority.open(() => this.leaveShared(node, shared));
    return shared;
  }

  /** Moves a command that still waits on the shared connection to the priority connection. */
  private leaveShared(node: KnownNode, shared: Connection | null): void {
    const { current, tries } = this;
    if (current === null || current.connection !== shared) return;
    if ((this.mayBeApplied && !this.isRetryable) || node.priority.use() === null) return;
    tries.isDoubtful = tries.mayHaveRun;
    tries.drop(current);
    this.search.tried.delete(node.name);
    this.askNext(node);
  }

  private send(node: KnownNode, connection: Connection): void {
    const { request } = this.plan;
    assert(
      !this.mayBeApplied || this.isRetryable,
      () => 'a write without a session would be sent twice',
    );
    const wasOpen = connection.isOpen;
    // While the connection opens, its handshake asks for a session.
    if (request instanceof Write && wasOpen && request.needsSession) {
      this.inquire(node, connection, OPEN_SESSION, (reply) => {
        const mayFollow = request.sessions.opened(reply);
        if (!mayFollow && reply.kind === 'error') this.search.refused(reply);
        return mayFollow;
      });
      return;
    }
    const done = (outcome: AttemptOutcome) => this.conclude(one, outcome);
    const attempt = connection.send(request, done, () => this.claim(one, wasOpen));
    const one: Try = { attempt, node, connection, isInquiry: false };
    this.await(one);
  }

  /** Sends the command after the reply to a question, if `mayFollow` returns true for it. */
  private inquire(
    node: KnownNode,
    connection: Connection,
    question: Uint8Array,
    mayFollow: (reply: RespValue) => boolean,
  ): void {
    const attempt = connection.send(question, (outcome) => {
      this.tries.drop(one);
      if (one !== this.current) return;
      const isRedirect = outcome.kind === 'reply' && clusterErrorCode(outcome.value) === 'REDIRECT';
      if (outcome.kind === 'refused' || isRedirect) this.conclude(one, outcome);
      else if (outcome.kind === 'reply' && mayFollow(outcome.value)) this.send(node, connection);
      else this.askNext();
    });
    const one: Try = { attempt, node, connection, isInquiry: true };
    this.await(one);
  }

  /**
   * Called when a connection is about to send the command.
   * @returns false if it was sent to another node, if this node has it already, or if the connection has
   *   opened too late for a reply
   */
  private claim(one: Try, wasOpen: boolean): boolean {
    const { deadlineAtMs, options } = this.plan;
    const isTaken = this.tries.hasSent && !((options.isRead || wasOpen) && one === this.current);
    const isLate = !options.isRead && this.nowMs + one.connection.roundTripMs > deadlineAtMs;
    if (isTaken || (!wasOpen && (isLate || this.search.wouldAnswerTooLate))) {
      this.tries.drop(one);
      return false;
    }
    if (options.isRead && this.awaitsEarlierCopy(one)) return false;
    if (!wasOpen || one !== this.current) this.await(one);
    return true;
  }

  /**
   * Drops an attempt to send a read to a node that may still be running it. A silent connection has
   * failed only if the node has meanwhile answered on a different one. Otherwise, it was just blocked.
   */
  private awaitsEarlierCopy(one: Try): boolean {
    const earlier = this.tries.sentTo(one.node);
    if (earlier === undefined) return false;
    const silentSinceMs = earlier.connection.receivedAtMs;
    const isOvertaken = one.connection.receivedAtMs >= silentSinceMs + this.plan.options.attemptMs;
    if (isOvertaken && this.overtakenSilenceMs === silentSinceMs) return false;
    this.tries.drop(one);
    if (!isOvertaken || one !== this.current) return true;
    // After a slow command, the node writes to both connections at the same moment.
    this.overtakenSilenceMs = silentSinceMs;
    this.enter({ kind: 'choosing' });
    this.enter({ kind: 'pausing' });
    this.search.tried.delete(one.node.name);
    this.after(REORDERING_MS, () => this.askNext(one.node));
    return true;
  }

  /** Makes an attempt the current one. @param waitedMs how long its node has been silent already */
  private await(one: Try, waitedMs = 0): void {
    this.tries.add(one);
    this.node = one.node.address;
    const sinceMs = this.nowMs - waitedMs;
    this.enter({ kind: 'asking', current: one, sinceMs });
    if (!this.search.isAddressed) this.limitWait(one, sinceMs, waitedMs);
  }

  /** A busy node counts as silent for a command that should leave it. */
  private silentMsOf(connection: Connection): number {
    const { deadlineAtMs, options, request } = this.plan;
    const leaves = leavesBusyNode(options, request, connection, deadlineAtMs - this.nowMs);
    return Math.max(connection.silentMs(), leaves ? options.attemptMs : 0);
  }

  private limitWait(one: Try, sinceMs: number, waitedMs = 0): void {
    const { lineTo, nodes, options, position } = this.plan;
    const { attemptMs, isRead } = options;
    const { attempt, connection, isInquiry, node } = one;
    const { isOpen } = connection;
    this.after((isOpen ? attemptMs + connection.roundTripMs : attemptMs / 2) - waitedMs, () => {
      const isCommandSent = attempt.isSent && !isInquiry;
      // A command that waits at its node has no time limit here. Its line is watched instead.
      if (isCommandSent && lineTo !== null) return;
      // The node is busy with a login, a burst, slow commands or a long reply.
      const isBusy = isOpen
        ? this.silentMsOf(connection) + 1 < attemptMs
        : connection.isCheckingLogin;
      if (isBusy && this.tries.has(one)) {
        this.limitWait(one, sinceMs, isOpen ? connection.silentMs() : 0);
        return;
      }
      this.search.reason = `${node.name} does not answer`;
      // A write that was sent can't go to another node. A read can, and the first node's reply still
      // counts if it comes first; otherwise a slow leader could never answer a read. But a read that
      // must stay in order with other commands on its key can't accept that late reply.
      if (isCommandSent && (!isRead || (position?.hasOthers && nodes.isLeader(node)))) {
        const endSearch = nodes.searchSuccessor(node, connection);
        this.enter({ kind: 'stalled', current: one, sinceMs, endSearch });
        this.resendIfSilent(one);
        return;
      }
      if (isInquiry || (isOpen && !attempt.isSent)) this.tries.drop(one);
      else if (!attempt.isSent) {
        this.search.dialsAllNodes = true;
        nodes.doubtLeader(node);
      }
      node.avoid();
      this.askNext();
    });
  }

  /** Gives up a connection that has broken silently, although no other node may be known to lead. */
  private resendIfSilent(one: Try): void {
    const { position, request } = this.plan;
    if (!this.isRetryable) return;
    const { connection } = one;
    // A short command needn't wait for the upload of another, unless it has to stay in order.
    const isFree = !isLong(request) && !position?.hasOthers;
    // If a new connection is silent too, the link or the cluster is probably just slow.
    const limitMs = (isFree ? SILENT_MS_MAX : connection.silentMsMax) * 2 ** this.silences;
    const leftMs = limitMs - connection.silentMs();
    if (leftMs >= 1) {
      this.after(Math.min(leftMs, SILENT_MS_MAX), () => this.resendIfSilent(one));
      return;
    }
    this.silences++;
    if (this.hasPriority) one.node.retireIfUnheard();
    this.conclude(one, { kind: 'lost', reason: "it got the command, but didn't answer in time" });
  }

  // The end of an attempt.

  private conclude(one: Try, outcome: AttemptOutcome): void {
    const { search, state, tries } = this;
    const isCurrent = 'current' in state && state.current === one;
    const code = outcome.kind === 'reply' ? clusterErrorCode(outcome.value) : '';
    tries.drop(one);
    tries.isDoubtful ||= outcome.kind === 'lost' || code === 'UNKNOWN';
    this.node = one.node.address;
    if (outcome.kind === 'reply') {
      const { value } = outcome;
      if (value.kind !== 'error' || !ROUTING_ERRORS.has(code)) this.answer(one, value);
      else if (isCurrent) this.reroute(one, value, this.nowMs - state.sinceMs);
    } else if (outcome.kind === 'sessionless') {
      search.tried.delete(one.node.name);
      if (isCurrent) this.askNext();
    } else if (outcome.kind === 'refused' && search.believesRefusal(one.node)) {
      if (!isCurrent && tries.hasSent) return;
      // An earlier copy of a write may still have been applied.
      if (this.mayBeApplied) this.giveUp(outcome.reason);
      else this.finish({ kind: 'refused', text: outcome.reason });
    } else if (isCurrent) {
      search.failed(one.node, outcome.reason);
      if (tries.isDoubtful && !this.isRetryable) this.giveUp(search.reason);
      else this.askNext();
    }
  }

  private reroute(one: Try, reply: NodeError, ms: number): void {
    const where = this.search.isAddressed ? null : this.search.reroute(one, reply, ms);
    if (where === null || (this.mayBeApplied && !this.isRetryable)) this.giveUp(reply.text);
    else this.askNext(where);
  }

  private answer(one: Try, value: RespValue): void {
    const { request } = this.plan;
    this.search.answered(one);
    if (value.kind !== 'error') {
      this.finish({
        kind: 'reply',
        ...(request instanceof Read ? request.resultOf(value) : { value }),
      });
    } else {
      const { isResult, text } = value;
      const hasSession = request instanceof Write && request.isRetryable;
      const refusal = hasSession ? sessionRefusal(value, this.mayBeApplied) : null;
      if (hasSession && refusal !== null) this.sessionRefused(request, refusal, text);
      else this.finish(isResult ? { kind: 'refused', text, isResult } : { kind: 'refused', text });
    }
  }

  /** If no copy of the write can have been applied, it starts again with another session. */
  private sessionRefused(write: Write, refusal: SessionRefusal, text: string): void {
    this.search.reason = text;
    if (refusal === 'cancelled') {
      this.tries.isDoubtful = false;
      this.finish(write.onlyQueriesOutcome ? 'requeue' : { kind: 'unavailable', reason: text });
    } else if (!this.mayBeApplied && refusal !== 'forgotten') {
      if (!(write instanceof ChainedCommand)) write.restart(refusal === 'lost', text);
      this.askAnew();
    } else if (refusal === 'unsupported') this.askNext('pause');
    else this.finish({ kind: 'unknown', reason: text });
  }

  private fail(reason: string): void {
    this.finish(this.mayBeApplied ? { kind: 'unknown', reason } : this.search.unavailable(reason));
  }

  private finish(outcome: Outcome | 'requeue'): void {
    const deniesEffect = outcome === 'requeue' || outcome.kind === 'unavailable';
    assert(
      !deniesEffect || !this.mayBeApplied,
      () => 'a write that may be applied counts as not applied',
    );
    this.enter({ kind: 'ended' });
    this.deadline.cancel();
    this.tries.dropAll();
    this.plan.done(outcome);
  }
}
