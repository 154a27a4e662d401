import type { NodeView } from './node-view.ts';
import type { Service } from './service.ts';

/** The time that a stopping node has to hand over its leadership and to send its last replies. */
const DRAIN_MS = 2000;
/**
 * Redirected clients send nothing more. After this time without a request, the node assumes that none
 * is in flight.
 */
const QUIET_MS = 50;
/**
 * Some clients can't follow redirects and keep sending. Once another node leads, this node waits for
 * them at most this long.
 */
const LINGER_MS = 250;

/**
 * Tells when a stopping node can close its connections. A command that arrives after that gets no reply,
 * and its client can't know whether it was applied. So the node first redirects its clients to the next
 * leader, until none of them sends anything.
 */
export class Drain {
  /** When to call `isOver` next. */
  wakeAtMs: number;
  private readonly deadlineMs: number;
  /** Until when this node waits for clients that keep sending; Infinity until another node leads. */
  private lingerUntilMs = Number.POSITIVE_INFINITY;

  constructor(nowMs: number) {
    this.deadlineMs = nowMs + DRAIN_MS;
    this.wakeAtMs = this.deadlineMs;
  }

  /** Whether the stopping node can close its connections now. Must be called in each turn, because it
   *  also refuses the requests that can't be served any more. */
  isOver(nowMs: number, { leader, role, self, voters }: NodeView, service: Service): boolean {
    const isAlone = voters.length === 1;
    const isReplaced = leader !== null && leader.id !== self.id;
    if (isReplaced && this.lingerUntilMs > this.deadlineMs) this.lingerUntilMs = nowMs + LINGER_MS;
    const lastMs = Math.min(this.lingerUntilMs, this.deadlineMs);
    if (isAlone || nowMs >= lastMs) service.refuseWaiting(`${self.name} is stopping`);
    if (nowMs >= this.deadlineMs) return true;
    const quietAtMs = isAlone ? nowMs : Math.min(service.lastRequestMs + QUIET_MS, lastMs);
    this.wakeAtMs = quietAtMs > nowMs ? quietAtMs : this.deadlineMs;
    const isHandedOver = isAlone || role !== 'leader';
    return isHandedOver && nowMs >= quietAtMs && service.unanswered === 0;
  }
}
