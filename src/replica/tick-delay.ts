/** The limit lets a node that is always blocked still step down or campaign. */
const SKIPPED_IN_A_ROW_MAX = 3;

/**
 * Postpones the core's tick by one turn after a large command has blocked the node. The peers' messages
 * from that time are still unread, so the tick would take the peers for silent. The core's own grace
 * (raft/deadline.ts) isn't enough, because on a busy machine any late tick may just have used it up.
 */
export class TickDelay {
  private wasBlocked = false;
  private skipped = 0;

  blocked(): void {
    this.wasBlocked = true;
  }

  /** Called once in each turn. */
  allowsTick(): boolean {
    const skips = this.wasBlocked && this.skipped < SKIPPED_IN_A_ROW_MAX;
    this.wasBlocked = false;
    this.skipped = skips ? this.skipped + 1 : 0;
    return !skips;
  }
}
