import type { NodeId } from '../../base/ids.ts';
import type { Timer } from '../../platform/clock.ts';
import { clusterDown, tryAgain } from '../../protocol/errors.ts';
import type { Request, Sender } from '../requests/request.ts';
import type { ServiceContext } from '../service-context.ts';

/** A delay that is longer than this is an outage. A load balancer may move clients after a second. */
export const OUTAGE_MS = 900;
/** How often an idle node notes that it runs. */
const PULSE_MS = 50;
/** A review counts steps, not time, so that a slow node reads its sockets as often as a fast one. */
const STEP_MS = 10;
const STEPS_MAX = 50;
/** It ends early after this many steps in which no connection has ended, and little input has arrived. */
const QUIET_STEPS = 5;
const QUIET_BYTES_MAX = 16 * 1024;

const abandoned = tryAgain('the connection was closed while this node could not serve it');
const fenced = clusterDown('the member that has forwarded this was silent for too long');

/** What `Outages` needs of the rest of the node. */
export interface OutageWatch {
  hasRequests(): boolean;
  /** The id of the newest connection. */
  lastId(): number;
  /** Makes every connection check whether it has to read ahead. */
  readAhead(): void;
  /** Called regularly while the node runs. */
  pulse(nowMs: number): void;
}

/**
 * Keeps an abandoned command from undoing a later write (R20 in SPEC.md).
 *
 * During an *outage* of this node, a client may close its connection, and write newer values at another
 * node. Its old commands are still here, and the end of the connection arrives only after them. So an
 * outage is followed by a *review*, in which the node reads each connection as far as it goes, and starts
 * none of its commands. From then on, one rule decides: **a connection that has ended, and has sent
 * nothing since the review, starts no command.** Its writes in doubt are only asked about
 * (forwarding/late-writes.ts).
 *
 * | outage | noticed by |
 * | --- | --- |
 * | the process was paused | `notice` |
 * | no leader has served this node, and now there is a way to one | `notice`, `connected` |
 * | no leader has served this node, and a silence has ended | `hasContact` |
 * | the leader has fenced this node (forwarding/fences.ts) | forwarding/leader-connection.ts |
 *
 * A quick failover is no outage, because programs such as `nc -N` close their side before they read their
 * replies.
 */
export class Outages {
  /** The deadlines of waiting requests count from this time at the earliest. */
  heldAtMs = Number.NEGATIVE_INFINITY;
  /** When the last pause of the process ended. */
  resumedAtMs = Number.NEGATIVE_INFINITY;
  private readonly context: ServiceContext;
  /** Null while the node has no clients: before `start`, and after `close`. */
  private watch: OutageWatch | null = null;
  private timer: Timer | null = null;
  private ranAtMs = 0;
  /** When a request last got its result, or the node had a leader and no request. */
  private servedAtMs = 0;
  /** The term of the known leader; 0 while there is none. */
  private leaderTerm = 0;
  /** When this node last heard its leader, or as the leader a follower. */
  private contactAtMs = 0;
  /** The connections after this one were opened after the outage. */
  private lastOldId = 0;
  private review: Review | null = null;
  private reviewedAtMs = Number.NEGATIVE_INFINITY;

  constructor(context: ServiceContext) {
    this.context = context;
  }

  start(watch: OutageWatch): void {
    this.watch = watch;
    this.ranAtMs = this.context.options.clock.now();
    this.servedAtMs = this.ranAtMs;
    this.pulseLater();
  }

  close(): void {
    this.watch = null;
    this.timer?.cancel();
  }

  // The rule.

  /** Must be asked before each copy of a request is appended or forwarded. A request that must never
   *  start is answered here. */
  admit(request: Request): 'starts' | 'waits' | 'refused' {
    const { sender } = request.connection;
    if (sender === undefined) return 'starts';
    if (!sender.isFenced) {
      if (!this.covers(sender)) return 'starts';
      if (!sender.hasEnded) return this.review === null ? 'starts' : 'waits';
    }
    request.answer(sender.isFenced ? fenced : abandoned);
    return 'refused';
  }

  /** Whether all input of this client may have waited through an outage. Then the node has to notice the
   *  end of its connection. */
  covers(sender: Sender): boolean {
    if (this.review === null && sender.sentAtMs > this.reviewedAtMs) return false;
    return sender.id <= this.lastOldId && sender.mayMove;
  }

  /**
   * A long command may take longer to arrive than a review lasts. It then gets a review of its own.
   * @param beganAtMs when the command began to arrive
   * @returns how long to wait for the end of its connection; 0 if the command is short or new
   */
  waitMsAfterUpload(sender: Sender, beganAtMs: number, args: readonly Uint8Array[]): number {
    const isOld = beganAtMs <= this.reviewedAtMs && sender.id <= this.lastOldId;
    if (!isOld || !sender.mayMove) return 0;
    const bytes = args.reduce((sum, { length }) => sum + length, 0);
    return bytes > QUIET_BYTES_MAX ? QUIET_STEPS * STEP_MS : 0;
  }

  // The events that show an outage.

  /** Must be called at each event that can start a command. */
  notice(nowMs: number): void {
    const wasPaused = nowMs - this.ranAtMs > OUTAGE_MS;
    this.ranAtMs = nowMs;
    // This runs for each command, so a node that is being served doesn't look at its leader.
    if (nowMs - this.servedAtMs < PULSE_MS / 2) return;
    const { view } = this.context;
    const leaderTerm = view.leader === null ? 0 : view.term;
    const hasFoundLeader = leaderTerm !== this.leaderTerm && leaderTerm !== 0;
    this.leaderTerm = leaderTerm;
    if (wasPaused && this.watch !== null) {
      this.resumedAtMs = nowMs;
      this.heldAtMs = nowMs;
    }
    if (wasPaused || (hasFoundLeader && this.wasUnserved)) this.beginReview();
  }

  /** Called during long work. That is no pause, and the messages that it leaves unread are no silence. */
  worked(nowMs: number): void {
    this.notice(nowMs);
    this.contactAtMs = nowMs;
  }

  /** A connection for forwarded commands has opened. */
  connected(): void {
    this.notice(this.context.options.clock.now());
    if (this.wasUnserved) this.beginReview();
  }

  /** A message of Raft has arrived. */
  heard(from: NodeId): void {
    const { view } = this.context;
    if (view.role === 'leader' || view.leaderId === from) this.hasContact();
  }

  /** A request has got its result through the log. */
  served(): void {
    this.hasContact();
    this.servedAtMs = this.ranAtMs;
  }

  /** A long election timeout can outlast an outage. Unlike slow disks and links, that one is silent. */
  private hasContact(): void {
    if (this.ranAtMs - this.contactAtMs > OUTAGE_MS && this.wasUnserved) this.beginReview();
    this.contactAtMs = this.ranAtMs;
  }

  private get wasUnserved(): boolean {
    return this.ranAtMs - Math.max(this.servedAtMs, this.context.view.progressAtMs) > OUTAGE_MS;
  }

  // The review.

  beginReview(): void {
    // The clients of a single node have nowhere else to write.
    if (this.watch === null || this.context.view.members.length === 1) return;
    // Deadlines begin again only once between two results, so that repeated outages make no request hang.
    const extendsDeadlines = this.review === null && this.servedAtMs > this.reviewedAtMs;
    this.review = { steps: 0, quietSteps: 0, bytes: 0, lastId: null };
    this.lastOldId = Number.POSITIVE_INFINITY;
    if (extendsDeadlines) this.heldAtMs = this.context.options.clock.now();
    this.watch.readAhead();
    this.pulseLater();
  }

  /** A connection has delivered this many bytes, or its end. */
  read(sender: Sender, bytes: number): void {
    const { review } = this;
    if (review === null || !this.covers(sender)) return;
    review.bytes += bytes;
    if (review.bytes < QUIET_BYTES_MAX && !sender.hasEnded) return;
    review.bytes = 0;
    review.quietSteps = 0;
  }

  private step(review: Review, lastId: number): void {
    // Old connections may still wait in the kernel, until a step passes in which none is accepted.
    if (lastId === review.lastId) this.lastOldId = Math.min(this.lastOldId, lastId);
    else if (this.lastOldId > lastId) review.quietSteps = 0;
    review.lastId = lastId;
    if (this.heldAtMs > this.reviewedAtMs) this.heldAtMs = this.ranAtMs;
    if (++review.quietSteps < QUIET_STEPS && ++review.steps < STEPS_MAX) return;
    this.review = null;
    this.reviewedAtMs = this.ranAtMs;
    this.context.turns.soon();
  }

  private pulseLater(): void {
    const atMs = this.ranAtMs + (this.review === null ? PULSE_MS : STEP_MS);
    this.timer?.cancel();
    this.timer = this.context.options.clock.timer(atMs, () => this.pulse(this.watch!));
  }

  private pulse(watch: OutageWatch): void {
    this.notice(this.context.options.clock.now());
    if (this.review !== null) this.step(this.review, watch.lastId());
    if (this.context.view.leader !== null && !watch.hasRequests()) this.servedAtMs = this.ranAtMs;
    watch.pulse(this.ranAtMs);
    this.pulseLater();
  }
}

interface Review {
  steps: number;
  quietSteps: number;
  /** The input since the quiet steps began. */
  bytes: number;
  /** The newest connection at the last step; null before the first. */
  lastId: number | null;
}
