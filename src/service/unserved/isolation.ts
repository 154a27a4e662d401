import type { Timer } from '../../platform/clock.ts';
import type { ServiceContext } from '../service-context.ts';

/** How long the manual's load balancer takes to send new connections elsewhere: three health checks. */
const AVOIDED_MS = 3000;

/** What `Isolation` needs of the node's client connections. */
interface Connections {
  /** The id of the newest connection. */
  readonly lastId: number;
  /** Makes every connection check whether it has to end. */
  flushAll(): void;
}

/**
 * Notices when this node has known no leader for longer than commands wait for one. Other nodes may have
 * one. A client of a load balancer or a Sentinel gets to them only if its connection ends.
 */
export class Isolation {
  isCutOff = false;
  /** The connections up to this id were opened before a load balancer could avoid this node. Later ones
   *  have chosen it, such as an operator's. */
  lastStrandedId = 0;
  /** Since when this node has known no leader; null while it knows one. */
  private lostAtMs: number | null = null;
  private timer: Timer | null = null;
  private readonly context: ServiceContext;
  private readonly connections: Connections;

  constructor(context: ServiceContext, connections: Connections) {
    this.context = context;
    this.connections = connections;
  }

  /** Must also be called at the start. @returns how long the node has been without a leader until now */
  leaderMayHaveChanged(): number {
    const { clock, requestTiming } = this.context.options;
    const nowMs = clock.now();
    const searchMs = nowMs - (this.lostAtMs ?? nowMs);
    if (this.context.view.leader !== null) {
      this.timer?.cancel();
      this.lostAtMs = null;
      this.isCutOff = false;
      this.lastStrandedId = 0;
    } else if (this.lostAtMs === null) {
      this.lostAtMs = nowMs;
      this.timer = clock.timer(nowMs + requestTiming.electionWaitMs, () => {
        this.isCutOff = true;
        this.connections.flushAll();
        this.timer = clock.timer(nowMs + AVOIDED_MS, () => this.strand());
      });
    }
    return searchMs;
  }

  private strand(): void {
    // A node that has never been ready has no connection from a load balancer.
    if (this.context.view.elections.leaders === 0) return;
    this.lastStrandedId = this.connections.lastId;
    this.connections.flushAll();
  }

  close(): void {
    this.timer?.cancel();
  }
}
