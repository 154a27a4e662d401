import type { Index } from '../base/log/ids.ts';
import type { RaftState } from '../raft/state.ts';
import type { RunHistory } from '../sim/checkers/run-history/run-history.ts';
import type { SimNode } from '../sim/observer.ts';

/**
 * Tells what the nodes' disks hold. The page can't ask the nodes: one that lacks a rule believes that
 * entries are synced while they are still in memory.
 */
export class Disks {
  private readonly runHistory: RunHistory;

  constructor(runHistory: RunHistory) {
    this.runHistory = runHistory;
  }

  /**
   * The last entry of a node's log that would survive a power cut.
   * @param state the node's state; if the node is down, its last one
   */
  lastSynced(node: SimNode, { durability, log }: RaftState): number {
    const believed = Math.min(durability.stableIndex, log.lastIndex);
    // Only the node's next start shows what a damaged file still holds.
    if (this.runHistory.hasUnseenDamage(node)) return believed;
    const synced = this.runHistory.of(node).image.log;
    let index = Math.min(believed, synced.lastIndex);
    while (index > log.base.index && synced.termAt(index) !== log.termAt(index as Index)) index--;
    return index;
  }
}
