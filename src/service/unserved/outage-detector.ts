import type { NodeView } from '../../replica/node-view.ts';

/** A delay that is longer than this is an outage. A load balancer may move clients after a second. */
export const OUTAGE_MS = 900;
/** A node that was served this recently needn't look at its leader. */
const RECENT_MS = 25;

export type OutageCause = 'paused' | 'unserved' | 'fenced';
type OnEnd = (cause: OutageCause, lastedMs: number) => void;

/**
 * Notices the end of an outage (outages.ts).
 *
 * | outage | noticed by |
 * | --- | --- |
 * | the process was paused | `runs` |
 * | no leader has served this node, and now it knows one | `runs` |
 * | no leader has served this node, and now it can forward | `connected` |
 * | no leader has served this node, and a silence has ended | `hasContact` |
 *
 * A quick failover is no outage, because programs such as `nc -N` close their side before they read their
 * replies.
 */
export class OutageDetector {
  private readonly view: NodeView;
  private readonly onEnd: OnEnd;
  private ranAtMs: number;
  /** When a request last got its result, or the node had a leader and no request. */
  private servedAtMs: number;
  /** When this node last heard its leader, or as the leader a follower. */
  private contactAtMs: number;
  /** The term of the known leader; 0 while there is none. */
  private leaderTerm = 0;

  constructor(view: NodeView, nowMs: number, onEnd: OnEnd) {
    this.view = view;
    this.onEnd = onEnd;
    this.ranAtMs = nowMs;
    this.servedAtMs = nowMs;
    this.contactAtMs = nowMs;
  }

  runs(nowMs: number): void {
    const pausedMs = nowMs - this.ranAtMs;
    if (pausedMs > 0) this.ranAtMs = nowMs;
    if (pausedMs > OUTAGE_MS) this.onEnd('paused', pausedMs);
    this.checkLeader();
  }

  /** Long work is no pause, and the messages that it leaves unread are no silence. */
  works(nowMs: number): void {
    this.runs(nowMs);
    this.contactAtMs = nowMs;
  }

  connected(nowMs: number): void {
    this.runs(nowMs);
    this.endIfUnserved();
  }

  /** A long election timeout can outlast an outage. Unlike slow disks and links, that one is silent. */
  hasContact(nowMs: number): void {
    this.runs(nowMs);
    if (nowMs - this.contactAtMs > OUTAGE_MS) this.endIfUnserved();
    this.contactAtMs = nowMs;
  }

  /** A request has got its result. This runs for each one, so it reads no clock. */
  served(): void {
    this.hasContact(this.ranAtMs);
    this.servedAtMs = this.ranAtMs;
  }

  /** The node has a leader, and no request. */
  idles(): void {
    this.servedAtMs = this.ranAtMs;
  }

  wasServedAfter(timeMs: number): boolean {
    return this.servedAtMs > timeMs;
  }

  private checkLeader(): void {
    if (this.ranAtMs - this.servedAtMs < RECENT_MS) return;
    const leaderTerm = this.view.leader === null ? 0 : this.view.term;
    if (leaderTerm === this.leaderTerm) return;
    this.leaderTerm = leaderTerm;
    if (leaderTerm !== 0) this.endIfUnserved();
  }

  private endIfUnserved(): void {
    const { contactAtMs, ranAtMs, servedAtMs, view } = this;
    if (ranAtMs - Math.max(servedAtMs, view.progressAtMs) <= OUTAGE_MS) return;
    this.onEnd('unserved', ranAtMs - Math.min(servedAtMs, contactAtMs));
  }
}
