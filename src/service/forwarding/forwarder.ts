import { assert } from '../../base/assert.ts';
import { ENTRY_HEADER_BYTES } from '../../base/log/entry.ts';
import { Queue } from '../../base/queue.ts';
import type { Reply } from '../../base/replies/reply.ts';
import { sessionOf } from '../../kv/commands/command.ts';
import type { StateView } from '../../kv/state-view.ts';
import { clusterErrorCode } from '../../protocol/cluster-error.ts';
import {
  clusterDown,
  type ErrorReply,
  isDroppedReply,
  NOT_APPLIED_CODES,
  unknownOutcome,
} from '../../protocol/errors.ts';
import type { NodeView } from '../../replica/node-view.ts';
import type { Turns } from '../../replica/turns.ts';
import { forwardsAll, type NodeOptions } from '../options.ts';
import type { LocalReads } from '../requests/local-reads.ts';
import type { Proposals } from '../requests/proposals.ts';
import { ELSEWHERE, type Request, withdrawn } from '../requests/request.ts';
import type { ServiceContext } from '../service-context.ts';
import type { Outages } from '../unserved/outages.ts';
import { Deadlines } from './deadlines.ts';
import { ForwardingErrors } from './forwarding-errors.ts';
import { HeldRequests } from './held-requests.ts';
import { LateWrites } from './late-writes.ts';
import { LeaderConnection } from './leader-connection.ts';
import { OwnResults } from './own-results.ts';
import { ForwardingSessions } from './session-slot.ts';

/** The errors by which the cluster refuses a session, because it is unknown or has no room. The refused
 *  attempt had no effect, and other commands can be sent at once. */
const SESSION_REFUSED: ReadonlySet<string> = new Set(['NOSESSION', 'ONCEFULL']);

const hasSession = ({ record }: Request): boolean => sessionOf(record, ENTRY_HEADER_BYTES) !== null;

/** Whether a request may be sent again after an unknown outcome. */
const isRetryable = (request: Request): boolean =>
  request.isRead || request.sessionSlot !== null || hasSession(request);

/**
 * The errors of a member that doesn't lead and has appended nothing. The command waits for the next
 * leader.
 */
const LEADS_ELSEWHERE: ReadonlySet<string> = new Set(['REDIRECT', 'MOVED', 'CLUSTERDOWN']);

/**
 * Forwards commands to the leader (see README.md). One connection carries the commands of all
 * clients, in the order in which they arrived.
 *
 * Each write is sent in a session of this node, so it can be retried when the leader fails, and
 * takes effect once. Some writes have no session: the cluster has no room for one.
 * Such a write is retried only if it certainly had no effect.
 *
 * The commands of a client must take effect in their order. So after the first refusal, nothing
 * more is sent until everything in flight is answered, and a command fails instead of being retried
 * if a later one of its client may have had an effect.
 *
 * A write that fails with an unknown outcome may go on in `LateWrites`.
 *
 * `OwnResults` may answer a request at any time. The forwarder drops it when it comes across it next.
 */
export class Forwarder {
  readonly ownResults: OwnResults;
  readonly errors: ForwardingErrors;
  readonly outages: Outages;
  private readonly options: NodeOptions;
  private readonly machine: StateView;
  private readonly view: NodeView;
  private readonly turns: Turns;
  private readonly proposals: Proposals;
  private readonly reads: LocalReads;
  private readonly sessions: ForwardingSessions;
  private readonly late: LateWrites;
  /** Requests that have to be sent, oldest first. */
  private waiting = new Queue<Request>();
  private readonly held = new HeldRequests();
  /** The connection to the leader, or to the previous one while it owes replies. */
  private link: LeaderConnection | null = null;
  private readonly deadlines: Readonly<Deadlines>;
  private closed = false;

  constructor(context: ServiceContext, proposals: Proposals, reads: LocalReads, outages: Outages) {
    const { options, turns, view } = context;
    this.sessions = new ForwardingSessions(context, (write) => this.late.add(write));
    this.ownResults = new OwnResults(context, this.sessions);
    this.late = new LateWrites(context, this.ownResults);
    this.errors = new ForwardingErrors(context);
    this.options = options;
    this.machine = context.machine;
    this.view = view;
    this.turns = turns;
    this.proposals = proposals;
    this.reads = reads;
    this.outages = outages;
    this.deadlines = new Deadlines(view, options.requestTiming, outages);
  }

  submit(request: Request): void {
    assert(request.route !== 'redirect', () => 'a request that is redirected was forwarded');
    request.followReads();
    if (this.isWaiting || !this.route(request)) this.waiting.push(request);
  }

  get isWaiting(): boolean {
    return this.waiting.length > 0 || this.late.hasInquiries;
  }

  leaderMayHaveChanged(): void {
    this.deadlines.leaderMayHaveChanged();
    this.run();
  }

  /** Called after a turn has taken long, usually for a script. The leader runs that script too, and can't
   *  have answered meanwhile. So the time limits begin again. */
  stalled(nowMs: number): void {
    this.deadlines.stalled(nowMs);
  }

  /** When `run` has something to do next; Infinity while nothing waits. */
  get nextDeadlineMs(): number {
    const { deadlines, link } = this;
    let atMs = Math.min(deadlines.connectAtMs, this.late.nextDeadlineMs);
    // Every turn asks, also on a node that forwards nothing.
    if (this.isWaiting)
      atMs = Math.min(atMs, deadlines.retryAtMs, deadlines.forWaiting(this.waiting.peek(), link));
    const { waitsSinceMs } = this.ownResults;
    if (waitsSinceMs !== Number.POSITIVE_INFINITY)
      atMs = Math.min(atMs, deadlines.forOutcome(waitsSinceMs));
    if (link === null) return atMs;
    const answerAtMs = Math.min(deadlines.forOutcome(link.owedSinceMs), deadlines.forDoubt(link));
    return Math.min(atMs, link.openDeadlineMs, answerAtMs);
  }

  /** Forwards the waiting requests, as far as the limits allow, and fails those that have timed out. */
  run(): void {
    const nowMs = this.options.clock.now();
    this.deadlines.update(nowMs, this.link);
    this.checkConnection(nowMs);
    if (this.deadlines.takeConnect(nowMs)) this.keepConnected();
    this.expireWaiting(nowMs);
    const { late, ownResults } = this;
    while (this.deadlines.forOutcome(ownResults.waitsSinceMs) <= nowMs) ownResults.expireOldest();
    late.expire(nowMs);
    if (late.hasInquiries) late.inquire((inquiry) => this.route(inquiry));
    for (let head = this.waiting.peek(); head !== undefined; head = this.waiting.peek()) {
      if (late.hasInquiries || !this.route(head)) return;
      this.waiting.shift();
    }
  }

  /** A follower that forwards all commands connects to the leader before it has to. So it knows whether
   *  it can, also while a load balancer sends it no requests. */
  private get keepsConnected(): boolean {
    const { machine, options } = this;
    // Without a peer secret, only the commands of the unchanged default user are forwarded
    // (requests/route.ts).
    if (!forwardsAll(options)) return false;
    return options.peerAuth !== null || machine.users.default.version === 0;
  }

  private keepConnected(): void {
    const { options, view } = this;
    const { leader, self } = view;
    if (!forwardsAll(options) || this.closed || leader === null || leader.id === self.id) return;
    if (this.keepsConnected) this.link ??= new LeaderConnection({ options, view }, leader, this);
  }

  /** Why clients should avoid this node; null if they needn't. Only a node that connects by itself may
   *  say so, because without requests no other would notice that the error has ended. */
  get whyUnusable(): string | null {
    return this.keepsConnected ? this.errors.text : null;
  }

  /** Whether this follower forwards all commands, and has not caught up since its start. It may not know
   *  a client's user or database yet. */
  get isStarting(): boolean {
    return this.keepsConnected && this.view.role !== 'leader' && this.view.stateAgeMs === null;
  }

  /** Forwards the waiting requests after a reply has arrived or the connection has changed. */
  progress(): void {
    this.run();
    this.turns.soon();
  }

  /** Refuses the requests that were not sent yet, because the node is stopping. */
  refuseWaiting(reason: string): void {
    for (let head = this.waiting.shift(); head !== undefined; head = this.waiting.shift()) {
      if (!head.isAnswered) head.answer(clusterDown(reason));
    }
  }

  /** Closes the connection for good. */
  close(): void {
    this.closed = true;
    this.link?.destroy('the node is stopping');
  }

  /**
   * Forwards a request, or appends it if this node has become the leader.
   * @returns false if the request has to wait.
   */
  private route(request: Request): boolean {
    if (request.isAnswered) return true;
    if (request.isWithdrawn) {
      const { isDoubtful } = request;
      request.answer(
        isDoubtful ? unknownOutcome('the connection to the leader was lost') : withdrawn,
      );
      return true;
    }
    const verdict = this.outages.admit(request);
    if (verdict !== 'starts') return verdict === 'refused';
    const { leader, self } = this.view;
    // The replies of the previous leader must arrive before anything goes to the next one.
    if (leader === null || this.isDeposed) return false;
    if (leader.id === self.id) {
      // This node has become the leader. A write that may have been applied keeps its session slot, so it
      // takes effect once. Other writes are appended without a session, which could be refused.
      const { isDoubtful, sessionSlot, record } = request;
      if (isDoubtful && sessionSlot !== null && !hasSession(request)) {
        request.replaceRecord(sessionSlot.addToRecord(record, this.view.clusterLevel));
      }
      return this.proposals.propose(request);
    }
    if (!this.held.isEmpty || this.deadlines.isPaused) return false;
    this.link ??= new LeaderConnection({ options: this.options, view: this.view }, leader, this);
    if (!this.link.isOpen || this.link.isFenced || !this.fits(this.link, request)) return false;
    if (this.needsSlot(request) && !this.sessions.place(request, this.link)) return false;
    request.copyWas('forwarded');
    this.link.send(request);
    return true;
  }

  /** Whether the request needs a session slot, without which a retry could take effect twice. */
  private needsSlot(request: Request): boolean {
    if (request.isRead || !request.mayUseSession || request.sessionSlot !== null) return false;
    return !hasSession(request);
  }

  /** Whether the connection leads to a member that another leader has replaced. */
  private get isDeposed(): boolean {
    const { leader } = this.view;
    return this.link !== null && leader !== null && leader.id !== this.link.member.id;
  }

  /** Whether the request can be sent without exceeding what the leader reads ahead from one connection. A
   *  single large request always fits. */
  private fits({ unanswered, unansweredBytes }: LeaderConnection, request: Request): boolean {
    const { clientPipelineMax, inflightBytesMax } = this.options.limits;
    const bytes = unansweredBytes + request.forwardedBytes!.length;
    return unanswered === 0 || (unanswered < clientPipelineMax && bytes <= inflightBytesMax);
  }

  /** Called by the connection for each reply. It calls `progress` after the last reply of a chunk. */
  replied(request: Request, reply: Reply, nowMs: number): void {
    const code = clusterErrorCode(reply);
    if (!request.isAnswered) this.settle(request, reply, code);
    else if (!request.isRead) this.held.refuse(request.connection, code !== '');
    if (code === '' || isDroppedReply(reply)) this.deadlines.gotResult(nowMs);
    if (!this.held.isEmpty && this.link!.unanswered === 0) this.requeueHeld();
  }

  /** Called by the connection with the reply to `askForSession`. */
  gotSession(user: string, reply: Reply): void {
    if (LEADS_ELSEWHERE.has(clusterErrorCode(reply)))
      this.deadlines.pause(this.options.clock.now());
    else this.sessions.received(user, reply);
    if (!this.held.isEmpty && this.link!.unanswered === 0) this.requeueHeld();
  }

  private settle(request: Request, reply: Reply, code: string): void {
    const { held } = this;
    const { connection, isRead, sessionSlot } = request;
    const lacksResult = sessionSlot !== null && (code === 'REPLYTOOLONG' || isDroppedReply(reply));
    if (!lacksResult && this.mustRepeat(request, code)) {
      this.hold(request, code === 'UNKNOWN');
      if (!SESSION_REFUSED.has(code)) this.deadlines.pause(this.options.clock.now());
    } else if (NOT_APPLIED_CODES.has(code)) {
      request.answer(reply);
    } else if (isRead && held.hasAnyOf(connection)) {
      // The read has overtaken an earlier command, but has had no effect. So both are sent again.
      this.hold(request, true);
    } else {
      const isInLog = lacksResult || (sessionSlot !== null && code === '');
      const reads = isInLog ? request.unansweredReads() : [];
      held.remove(reads);
      held.refuse(connection);
      connection.lastIndex = ELSEWHERE;
      if (lacksResult || reads.length > 0) this.ownResults.await(request, reply, reads);
      else if (request.traits.isStale && reply.kind !== 'error')
        this.reads.answerOnceCaughtUp(request, reply);
      else request.answer(reply);
    }
  }

  /** Whether to retry the request after this error: it had no effect, or a retry can learn its
   *  outcome. */
  private mustRepeat(request: Request, code: string): boolean {
    if (LEADS_ELSEWHERE.has(code)) return true;
    if (code === 'UNKNOWN') return isRetryable(request);
    const { sessionSlot } = request;
    if (sessionSlot === null) return false;
    if (code === 'NOTAPPLIED') return true;
    if (!SESSION_REFUSED.has(code)) return request.isDoubtful && NOT_APPLIED_CODES.has(code);
    if (code === 'NOSESSION') this.sessions.forget(sessionSlot);
    else this.sessions.foundNoSpace(sessionSlot);
    // An earlier copy of the write may still take effect, so a retry is safe only with the same session
    // and sequence number.
    if (request.isDoubtful) return code === 'ONCEFULL' && sessionSlot.acknowledgesMore;
    request.leaveSession();
    return true;
  }

  /** Called by the connection when it has ended. @param requests unanswered, oldest first */
  lost(requests: readonly Request[], reason: string): void {
    if (this.closed) return;
    const isExpected = this.isDeposed || this.link?.isFenced === true;
    this.deadlines.connectionEnded(this.options.clock.now(), isExpected);
    this.link = null;
    for (const request of requests) {
      if (request.isAnswered) {
        if (!request.isRead) this.held.refuse(request.connection, true);
      } else if (!request.isSent || isRetryable(request)) {
        this.hold(request, request.isSent);
      } else {
        this.held.refuse(request.connection);
        request.answer(unknownOutcome(reason));
      }
    }
    this.requeueHeld();
    this.turns.soon();
  }

  /** Closes the connection to the leader if one of its timeouts has passed. */
  private checkConnection(nowMs: number): void {
    const { link } = this;
    if (link === null) return;
    const { name } = link.member;
    const { outcomeWaitMs } = this.options.requestTiming;
    if (this.isDeposed && link.unanswered === 0) {
      link.destroy(`${name} no longer leads`);
    } else if (link.isFenced && link.unanswered === 0) {
      link.destroy(`the connection to ${name} is outdated`);
    } else if (this.deadlines.forDoubt(link) <= nowMs) {
      link.destroy(`${name} did not answer and is no longer known to lead`);
    } else if (this.deadlines.forOutcome(link.owedSinceMs) <= nowMs) {
      link.destroy(`${name} did not answer within ${outcomeWaitMs} ms`);
    } else if (link.openDeadlineMs <= nowMs) {
      link.destroy(`${name} did not answer`);
    }
  }

  /** Called when nothing is in flight: moves the `held` requests to the front of the waiting queue. */
  private requeueHeld(): void {
    const { held, link, waiting } = this;
    assert((link?.unanswered ?? 0) === 0, () => 'a retry would overtake requests in flight');
    this.waiting = new Queue();
    for (const request of held.takeAll()) this.waiting.push(request);
    for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
      this.waiting.push(next);
    }
  }

  /**
   * Holds a request for a retry. If it is a write with an unknown outcome, the client's earlier commands
   * that await a retry fail, because they could see this write's effect. Earlier writes whose outcome is
   * also unknown are still retried.
   */
  private hold(request: Request, mayHaveRun: boolean): void {
    const mayHaveEffect = mayHaveRun && !request.isRead;
    request.copyWas(mayHaveEffect ? 'lost' : 'refused');
    if (request.sessionSlot !== null && request.connection.needsOutcome === true)
      this.held.remove(request.waitingReads());
    if (mayHaveEffect) this.held.refuse(request.connection, true);
    this.held.add(request);
  }

  private expireWaiting(nowMs: number): void {
    while (this.deadlines.forWaiting(this.waiting.peek(), this.link) <= nowMs) {
      const request = this.waiting.shift()!;
      if (!request.isAnswered) request.answer(this.refusal());
    }
  }

  private refusal(): ErrorReply {
    const { leader, self } = this.view;
    if (leader === null || leader.id === self.id) return this.proposals.refusal();
    const silent = `${self.name} got no answer from the leader, ${leader.name}`;
    return clusterDown(this.errors.text ?? silent);
  }
}
