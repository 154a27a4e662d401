import type { Raft } from '../../raft/raft.ts';

/** The limit lets a node that is always blocked still step down or campaign. */
const SKIPPED_IN_A_ROW_MAX = 3;

/**
 * Postpones the core's tick by one turn after a large command has blocked the node. The peers' messages
 * from that time are still unread, so the tick would take the peers for silent. The core's own grace
 * (raft/deadline.ts) isn't enough, because on a busy machine any late tick may just have used it up.
 */
export class TickDelay {
  /** When the node became blocked; null if it wasn't since the last turn began. */
  private sinceMs: number | null = null;
  private skipped = 0;

  blockedSince(sinceMs: number): void {
    this.sinceMs ??= sinceMs;
  }

  /** Called once in each turn. It also tells the core how long the node was blocked. */
  allowsTick(raft: Raft, nowMs: number): boolean {
    const { sinceMs } = this;
    this.sinceMs = null;
    if (sinceMs !== null) raft.hostWasBlocked(nowMs, Math.max(0, nowMs - sinceMs));
    const skips = sinceMs !== null && this.skipped < SKIPPED_IN_A_ROW_MAX;
    this.skipped = skips ? this.skipped + 1 : 0;
    return !skips;
  }
}
