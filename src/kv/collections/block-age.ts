import { Work } from '../work.ts';
import type { Node } from './block.ts';
import { Journal } from './journal.ts';

/** The most undo steps in the journal, enough for about 50 changed elements. Beyond it, nodes are copied
 *  instead of changed in place. */
const JOURNAL_MAX = 256;

/**
 * What all trees of a state share. Above all, it decides which nodes may be changed in place. Snapshots
 * and undo keep the root of a tree, and what they see must not change: a node that is older than the last
 * `protect` is copied instead.
 */
export class BlockAge {
  now = 0;
  work = new Work();
  /** Records the current command's changes in place, so that they can be undone until they are stored. */
  readonly journal = new Journal();

  /** Freezes all existing nodes: later changes copy them first. */
  protect(): void {
    this.now++;
  }

  /**
   * Decides how the next change of a tree can be undone. Call it before each change.
   * @param stored the root with which the tree was opened. No node is younger than its parent.
   * @returns the journal that must record the change; null if the change will copy nodes instead
   */
  beforeChange(stored: Node): Journal | null {
    if (stored.age !== this.now) return null;
    if (this.journal.length < JOURNAL_MAX) return this.journal;
    this.protect();
    return null;
  }
}
