import type { NodeView } from '../node-view.ts';
import type { Service } from '../service.ts';

/** The time that a stopping node has to hand over its leadership and to send its last replies. */
const DRAIN_MS = 2000;
/**
 * How long the node waits for the next request of a connected client. Some clients can't follow redirects
 * and keep sending, so once another node leads, this is also the longest wait in all.
 */
const LINGER_MS = 400;

/**
 * Tells when a stopping node can close its connections. A command that arrives after that gets no reply,
 * and its client can't know whether it was applied. Some clients, such as `redis-cli -c`, would also never
 * try another node. So the node first redirects its clients to the next leader, until none of them sends
 * anything.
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
    if (isReplaced && this.lingerUntilMs > this.deadlineMs) {
      // The other half of the remaining time is for the replies to the last commands.
      this.lingerUntilMs = nowMs + Math.min(LINGER_MS, (this.deadlineMs - nowMs) / 2);
    }
    const lastMs = Math.min(this.lingerUntilMs, this.deadlineMs);
    if (isAlone || nowMs >= lastMs) service.refuseWaiting(`${self.name} is stopping`);
    if (nowMs >= this.deadlineMs) return true;
    const canRedirect = !isAlone && service.clients > 0;
    const quietAtMs = canRedirect ? Math.min(service.lastRequestMs + LINGER_MS, lastMs) : nowMs;
    this.wakeAtMs = quietAtMs > nowMs ? quietAtMs : this.deadlineMs;
    const isHandedOver = isAlone || role !== 'leader';
    return isHandedOver && nowMs >= quietAtMs && service.unanswered === 0;
  }
}
