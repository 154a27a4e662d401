import { Work } from '../work.ts';
import type { Node } from './block.ts';
import { Journal } from './journal.ts';

/** The length of the journal after about 50 changed elements. */
const JOURNAL_MAX = 256;

/**
 * What all trees of a state share. Above all, it decides which nodes may be changed in place. Snapshots
 * and undo keep the root of a tree, and what they see must not change: a node that is older than the last
 * `protect` is copied instead.
 */
export class BlockAge {
  now = 0;
  work = new Work();
  /** The changes that the current command hasn't stored yet. */
  readonly journal = new Journal();

  /** Freezes all existing nodes: later changes copy them first. */
  protect(): void {
    this.now++;
  }

  /**
   * Must be called before each change of a tree.
   * @param stored the root with which the tree was opened. No node is younger than its parent.
   * @returns null if the change will leave all nodes of that root as they are
   */
  beforeChange(stored: Node): Journal | null {
    if (stored.age !== this.now) return null;
    if (this.journal.length < JOURNAL_MAX) return this.journal;
    this.protect();
    return null;
  }
}
