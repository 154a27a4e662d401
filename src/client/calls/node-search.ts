import { errorCode } from '../../protocol/errors.ts';
import { sizeOfWords } from '../../protocol/resp/request-writer.ts';
import { type NodeError, whySilent, whyUnavailable } from '../nodes/findings.ts';
import type { KnownNode } from '../nodes/known-node.ts';
import { isPassingRefusal } from '../nodes/login.ts';
import type { Outcome } from '../outcome.ts';
import { Read } from '../requests/read.ts';
import { Write } from '../requests/write.ts';
import type { CallPlan } from './call-plan.ts';
import type { Try } from './call-state.ts';
import { LeaderlessNodes } from './leaderless-nodes.ts';

const BACKOFF_MIN_MS = 10;
const BACKOFF_MAX_MS = 250;
const LONG_WRITE_BYTES = 256 * 1024;

/** The errors that aren't about the command itself. All but UNKNOWN promise that the command was
 *  not applied, and never will be. */
export const ROUTING_ERRORS: ReadonlyMap<string, 'redirect' | 'leaderless' | 'later' | 'unknown'> =
  new Map([
    ['REDIRECT', 'redirect'],
    ['MOVED', 'redirect'],
    ['CLUSTERDOWN', 'leaderless'],
    ['TRYAGAIN', 'later'],
    ['NOTAPPLIED', 'later'],
    ['UNKNOWN', 'unknown'],
  ]);

/** Builds the sentence that explains to a person why a command failed as unavailable. */
export const sentenceOf = (why: string, isRead: boolean): string =>
  isRead ? `${why}.` : `${why}. Nothing was written.`;

/** Decides which node a call tries next, each once in a round, and remembers why the others failed. */
export class NodeSearch {
  /** The names of the nodes that were tried in this round. */
  readonly tried = new Set<string>();
  /** True once a connection has been slow to open. The call then dials all nodes at once. */
  dialsAllNodes = false;
  /** The last problem. */
  reason = 'no node answered in time';
  private readonly plan: CallPlan;
  private readonly leaderless: LeaderlessNodes;
  private readonly scouted = new Set<KnownNode>();
  private rounds = 0;
  /** The last error reply that wasn't about the command itself; null: there was none. */
  private routingReply: NodeError | null = null;
  private redirecting: Set<KnownNode> | null = null;
  /** The leader in `routingReply`, unless it is among `redirecting`. */
  private named: KnownNode | null = null;
  /** The node that has refused a connection with `routingReply`, as while it loads. */
  private refusing: KnownNode | null = null;

  constructor(plan: CallPlan) {
    this.plan = plan;
    this.leaderless = plan.position?.leaderless ?? new LeaderlessNodes();
  }

  /** Whether the command goes to one address, and only once. */
  get isAddressed(): boolean {
    return typeof this.plan.options.route === 'object';
  }

  private get isForAnyNode(): boolean {
    const { request } = this.plan;
    return request instanceof Read && request.isForAnyNode;
  }

  /** The next node to try; null: all were tried in this round. */
  choose(): KnownNode | null {
    const { tried } = this;
    const { nodes, options } = this.plan;
    if (typeof options.route === 'object') return tried.size === 0 ? nodes.at(options.route) : null;
    return (this.isForAnyNode ? nodes.readers.choose(tried) : null) ?? nodes.choose(tried);
  }

  /** Ends a round. @returns the pause before the next one, which grows each time */
  endRound(): number {
    const longest = Math.min(BACKOFF_MAX_MS, BACKOFF_MIN_MS * 2 ** Math.min(this.rounds++, 10));
    return longest * (0.5 + 0.5 * this.plan.transport.random());
  }

  /**
   * A node that knows of no leader waits for one before it replies. If the deadline passes
   * meanwhile, the outcome of a write is unknown, though it was almost certainly not appended. So
   * if a node has already replied that there is no leader, and there is no time for another such
   * reply, the write is sent only to nodes that know a leader.
   */
  get wouldAnswerTooLate(): boolean {
    const { deadlineAtMs, options, transport } = this.plan;
    return !options.isRead && transport.clock.now() + this.leaderless.nextReplyMs > deadlineAtMs;
  }

  /** Whether a refused login is final. An address that the cluster has named may lead to another cluster
   *  from here, so the call first takes the round that it needs to fall back to forwarding. */
  believesRefusal({ needsProof, wasReached }: KnownNode): boolean {
    return this.isAddressed || !needsProof || wasReached || this.rounds > 0;
  }

  /** Whether to find out if a node redirects before it gets a long write, which would then have to be
   *  uploaded again. It is true once for each node, and again after each redirect. */
  scouts(node: KnownNode): boolean {
    const { nodes, request } = this.plan;
    const isLong = request instanceof Write && sizeOfWords(request.args) > LONG_WRITE_BYTES;
    if (!isLong || nodes.isLeader(node) || node.leads || this.scouted.has(node)) return false;
    this.scouted.add(node);
    return true;
  }

  /** Notes that a node has answered the command itself. */
  answered({ connection, node }: Try): void {
    const { nodes, options } = this.plan;
    if (options.route === 'leader' && !this.isForAnyNode) nodes.learnLeader(node);
    nodes.replied(connection);
  }

  /** Notes that a connection has failed. */
  failed(node: KnownNode, reason: string): void {
    this.reason = `${node.name}: ${reason}`;
    if (isPassingRefusal(reason)) {
      this.routingReply = { kind: 'error', text: reason };
      this.refusing = node;
    }
    this.plan.nodes.doubtLeader(node);
  }

  /** Notes an error reply that isn't about the command itself. */
  refused(reply: NodeError): void {
    this.reason = reply.text;
    this.routingReply = reply;
    this.refusing = null;
  }

  /**
   * Takes one of the `ROUTING_ERRORS`.
   * @param ms the time that the reply took
   * @returns where the command goes: to this node, to the next one, or nowhere until the next round
   */
  reroute({ connection, node }: Try, reply: NodeError, ms: number): KnownNode | 'next' | 'pause' {
    const { nodes } = this.plan;
    const move = ROUTING_ERRORS.get(errorCode(reply.text));
    this.refused(reply);
    this.named = null;
    this.dialsAllNodes = false;
    if (move === 'later') return 'pause';
    if (move !== 'redirect') {
      if (move === 'leaderless') {
        this.leaderless.add(node.address, reply, ms);
        node.foundLeaderless(connection);
      }
      nodes.doubtLeader(node);
      return 'next';
    }
    this.scouted.delete(node);
    // The node can't answer reads of this level.
    if (this.isForAnyNode) node.avoid();
    const leader = nodes.leaderIn(reply, node);
    if (leader === null) return 'pause';
    // An explanation must name the address that was tried, which may be the announced one.
    this.routingReply = { ...reply, text: `REDIRECT ${leader.name}` };
    this.leaderless.delete(leader.address);
    (this.redirecting ??= new Set()).add(node);
    if (!this.redirecting.has(leader)) this.named = leader;
    if (!nodes.redirected(node, connection, leader)) return leader;
    this.tried.delete(node.name);
    return node;
  }

  /** Why the deadline has passed. A node that found no leader explains more than a silent one.
   *  @param pending the attempt that the call still waits for */
  whyLate(pending: Try | null): string {
    if (pending === null || pending.isInquiry)
      return this.leaderless.firstReply?.text ?? this.reason;
    const { attempt, node } = pending;
    return attempt.isSent ? `${node.name} got the command, but didn't answer in time` : this.reason;
  }

  /** The outcome of a command that no node has carried out. */
  unavailable(reason: string): Outcome {
    const { isRead, route } = this.plan.options;
    const known = this.plan.nodes;
    const nodes = typeof route === 'object' ? [known.at(route).finding] : known.findings();
    // The refusal is out of date if that node has accepted a connection since.
    // A redirect explains nothing if it has named a leader that answers, and hasn't redirected too.
    const reply = this.refusing?.answering || this.named?.answering ? null : this.routingReply;
    const why = this.isAddressed
      ? (whySilent(nodes[0]!) ?? this.reason)
      : whyUnavailable(nodes, this.leaderless.longestReply ?? reply);
    return { kind: 'unavailable', reason, summary: sentenceOf(why, isRead), nodes };
  }
}
