import { assert } from '../../base/assert.ts';
import type { Limits } from '../../base/limits.ts';
import { Queue } from '../../base/queue.ts';
import { MARGIN_STEP_BYTES } from '../../kv/memory-margin.ts';
import { SKIPPED } from '../../kv/skipped-reads.ts';
import type { Clock } from '../../platform/clock.ts';
import { clusterErrorCode } from '../../protocol/cluster-error.ts';
import type { CommandSpec } from '../../protocol/commands/command-table.ts';
import { clusterDown, type ErrorReply, tryAgain } from '../../protocol/errors.ts';
import type { ReadLevel } from '../../protocol/read-level.ts';
import type { NodeView } from '../../replica/node-view.ts';
import type { Turns } from '../../replica/turns.ts';
import { Forwarder } from '../forwarding/forwarder.ts';
import type { RequestTiming } from '../options.ts';
import type { ServiceContext } from '../service-context.ts';
import type { Traces } from '../timing/traces.ts';
import { Outages } from '../unserved/outages.ts';
import { ClosedClients } from './closed-clients.ts';
import { LocalReads } from './local-reads.ts';
import type { Proposals } from './proposals.ts';
import { redirectError } from './redirects.ts';
import { type RedirectForm, type Request, withdrawn } from './request.ts';

/** Whether the request would overtake one of the same client that has to be retried. */
const isBehindRefusal = ({ connection, receivedMs }: Request): boolean =>
  receivedMs !== null && connection.refusalWindow?.covers(receivedMs) === true;

/**
 * Decides where a request goes: into the log of this node if it leads, else to the leader, by a
 * redirect or through the forwarder. While no leader is known, and while the leader's log has no
 * space, requests wait here. So clients that write faster than the disks are slowed down, not
 * refused.
 *
 * Nothing that waits here has been appended, so its refusals promise that nothing was applied.
 * Appended requests are in `Proposals`.
 */
export class Router {
  private readonly limits: Limits;
  private readonly clock: Clock;
  private readonly turns: Turns;
  private readonly traces: Traces;
  private readonly view: NodeView;
  private readonly memory: ServiceContext['memory'];
  readonly timing: RequestTiming;
  private readonly proposals: Proposals;
  /** The read level of clients that don't ask for one. */
  readonly readLevel: ReadLevel;
  readonly reads: LocalReads;
  readonly forwarder: Forwarder;
  readonly outages: Outages;
  readonly closedClients: ClosedClients = new ClosedClients();
  /** The requests that wait for a leader or for space in its log, oldest first. */
  private readonly waiting = new Queue<Request>();
  /** The requests that are not answered yet, wherever they are, and the memory that they use. */
  private pendingRequests = 0;
  private pendingBytes = 0;
  /** The reply to every new request once the node is about to stop; null until then. */
  private stopping: ErrorReply | null = null;
  /** When a request last got its result while the node was crowded. */
  resultAtMs = Number.NEGATIVE_INFINITY;
  /** When the last request arrived. */
  lastRequestMs = Number.NEGATIVE_INFINITY;

  constructor(context: ServiceContext, proposals: Proposals) {
    const { options, traces, turns, view } = context;
    this.limits = options.limits;
    this.clock = options.clock;
    this.turns = turns;
    this.traces = traces;
    this.view = view;
    this.memory = context.memory;
    this.timing = options.requestTiming;
    this.proposals = proposals;
    this.reads = new LocalReads(context, (request) => this.toLog(request));
    this.readLevel = options.reads ?? 'log';
    this.outages = new Outages(context);
    this.forwarder = new Forwarder(context, proposals, this.reads, this.outages);
  }

  /** Takes a new request, which is answered later, or at once if too many are pending.
   *  @param args lent: valid only during this call */
  submit(request: Request, spec: CommandSpec, args: readonly Uint8Array[]): void {
    const { isFull } = this;
    this.turns.soon();
    this.lastRequestMs = request.arrivedMs;
    // The wait for a leader begins now, however long ago the last tick was.
    if (this.pendingRequests === 0) this.outages.tick(request.arrivedMs);
    this.pendingRequests++;
    this.pendingBytes += request.bytes;
    if (isFull || this.stopping !== null) {
      request.connection.counts.entries++;
      request.requireEntry();
      request.answer(this.stopping ?? tryAgain('too many requests are pending on this node'));
      request.keep(spec, args);
      return;
    }
    this.closedClients.started(request.connection, spec, args);
    const { counts } = request.connection;
    if (request.level === 'log' && counts.reads > 0) {
      request.connection.violated(
        'a command would enter the log before earlier reads are answered',
      );
    }
    if (request.level !== 'log') {
      request.keep(spec, args);
      if (this.reads.take(request)) {
        counts.reads++;
        return;
      }
    }
    request.requireEntry();
    counts.entries++;
    if (request.arrivedMs >= this.traces.nextSampleMs && request.trace === null) {
      request.traceWith(this.traces.sample(spec.name, request.arrivedMs));
    }
    if (request.route !== 'redirect') {
      const leads = this.view.role === 'leader';
      if (!leads) request.keep(spec, args);
      this.forwarder.submit(request);
      if (leads) request.keep(spec, args);
      return;
    }
    const isFirst = this.waiting.length === 0 && !isBehindRefusal(request);
    if (isFirst && this.append(request)) return;
    request.keep(spec, args);
    if (!isFirst || !this.redirect(request)) this.waiting.push(request);
  }

  /** Appends the request to this node's log, or answers it. @returns false if it has to go on waiting */
  private append(request: Request): boolean {
    const verdict = this.view.role === 'leader' ? this.outages.admit(request) : 'starts';
    return verdict === 'starts' ? this.proposals.propose(request) : verdict === 'refused';
  }

  /** The error that sends a client to the leader; null if no other node is known to lead. */
  redirectTo(form: RedirectForm, slot = 0): ErrorReply | null {
    const { leader, self } = this.view;
    if (leader === null || leader.id === self.id) return null;
    return redirectError(this.view, leader, form, slot);
  }

  /** Sends a read to the log, because this node can't answer it without an entry. */
  private toLog(request: Request): void {
    const { counts } = request.connection;
    counts.reads--;
    counts.entries++;
    // The time that it has waited for other reads says nothing about the log.
    request.restartDeadlines(this.view.ownWorkAtMs);
    request.requireEntry();
    if (request.route !== 'redirect') this.forwarder.submit(request);
    else if (this.waiting.length > 0 || !this.append(request)) {
      this.waiting.push(request);
    }
    this.turns.soon();
  }

  /** A postponed read waits for its own client, so it must not use the budget of all. */
  setAside(request: Request): void {
    this.pendingRequests--;
    this.pendingBytes -= request.bytes;
    // No other command is sampled while one is being traced.
    if (request.trace?.isExplained !== false) return;
    request.trace.answered(request, SKIPPED);
    request.traceWith(null);
  }

  /** Called just before a postponed read is answered. */
  takeBack(request: Request): void {
    this.pendingRequests++;
    this.pendingBytes += request.bytes;
  }

  get isStopping(): boolean {
    return this.stopping !== null;
  }

  /** Called by the client's connection when a request has been answered. */
  answered(request: Request): void {
    const { counts } = request.connection;
    if (request.level === 'log') counts.entries--;
    else counts.reads--;
    if (request.level === 'log' && request.reply!.kind !== 'error') this.outages.served();
    if (this.isCrowded && clusterErrorCode(request.reply!) === '')
      this.resultAtMs = this.clock.now();
    this.pendingRequests--;
    this.pendingBytes -= request.bytes;
    assert(this.pendingRequests >= 0, () => 'more requests were answered than submitted');
    if (counts.entries < 0 || counts.reads < 0) {
      request.connection.violated('more of its requests were answered than submitted');
    }
  }

  /** Whether the pending requests have used up the node's budget, so that another would be refused. */
  get isFull(): boolean {
    return this.usesShare(1);
  }

  /** Whether the rest of the budget is kept for clients that have no request pending. A request counts
   *  with what it may add to full data, because its entry keeps the limit that it was appended with. */
  get isCrowded(): boolean {
    const bytes = this.pendingBytes + this.pendingRequests * MARGIN_STEP_BYTES;
    return this.usesShare(0.5) || bytes > this.memory.clientsBytesMax / 4;
  }

  private usesShare(share: number): boolean {
    const { pendingBytesMax, pendingRequestsMax } = this.limits;
    return (
      this.pendingRequests >= share * pendingRequestsMax ||
      this.pendingBytes >= share * pendingBytesMax
    );
  }

  /** The number of requests that are not answered yet. */
  get unanswered(): number {
    return this.pendingRequests;
  }

  get unansweredBytes(): number {
    return this.pendingBytes;
  }

  /** Whether requests are waiting for a leader, or for space in its log. */
  get isWaiting(): boolean {
    return this.waiting.length > 0 || this.forwarder.isWaiting;
  }

  leaderMayHaveChanged(): void {
    this.forwarder.leaderMayHaveChanged();
    this.routeWaiting();
  }

  /** Tries again to route the waiting requests. */
  retry(): void {
    this.forwarder.run();
    this.routeWaiting();
  }

  private routeWaiting(): void {
    for (let head = this.waiting.peek(); head !== undefined; head = this.waiting.peek()) {
      if (head.isWithdrawn || isBehindRefusal(head)) head.answer(withdrawn);
      else if (!this.append(head) && !this.redirect(head)) return;
      this.waiting.shift();
    }
  }

  /**
   * Redirects the request's client to the leader.
   * @returns false if no other node is known to lead.
   */
  private redirect(request: Request): boolean {
    const elsewhere = this.redirectTo(request.redirectForm, request.hashSlot);
    if (elsewhere !== null) request.answer(elsewhere);
    return elsewhere !== null;
  }

  /** When `expire` has something to do next. */
  get nextDeadlineMs(): number {
    return Math.min(this.waitingDeadlineMs, this.forwarder.nextDeadlineMs);
  }

  /** When the oldest waiting request is refused; Infinity if none waits. */
  private get waitingDeadlineMs(): number {
    const oldest = this.waiting.peek();
    if (oldest === undefined) return Number.POSITIVE_INFINITY;
    const heldAtMs = this.view.role === 'leader' ? this.outages.grace().heldAtMs : oldest.arrivedMs;
    const sinceMs = Math.max(oldest.arrivedMs, this.view.progressAtMs, heldAtMs);
    return Math.min(sinceMs + this.timing.electionWaitMs, this.view.hopefulUntilMs);
  }

  /** Refuses the requests that have waited for too long. */
  expire(nowMs: number): void {
    this.forwarder.run();
    while (this.waitingDeadlineMs <= nowMs) {
      const request = this.waiting.shift()!;
      request.connection.refusalWindow?.refusing(request);
      request.answer(this.proposals.refusal());
    }
  }

  /** Refuses the requests that are not appended yet, and all later ones, because the node is stopping. So
   *  those in flight can get their replies before the connections close. */
  refuseWaiting(reason: string): void {
    this.stopping = clusterDown(reason);
    this.forwarder.refuseWaiting(reason);
    for (let head = this.waiting.shift(); head !== undefined; head = this.waiting.shift()) {
      head.answer(this.stopping);
    }
  }

  /** Stops forwarding for good. Forwarded requests that are in flight stay unanswered. */
  close(): void {
    this.forwarder.close();
  }
}
