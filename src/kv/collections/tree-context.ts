import type { Savepoint } from '../savepoint.ts';
import { Work } from '../work.ts';
import { type Block, isBorrowed, type Node } from './block.ts';
import { BLOCK_OVERHEAD_BYTES } from './footprint.ts';
import { Journal } from './journal.ts';

/** The most undo steps of one command, enough for about 50 changed elements. Beyond it, nodes are copied
 *  instead of changed in place. */
const JOURNAL_MAX = 256;
/** After this much work in an entry, an attempt copies nodes too. The journal keeps alive whatever the
 *  attempt has written and removed again, and the work limits how much that can be. */
const JOURNALED_WORK_MAX = 512;
const NO_ATTEMPT = -1;

/**
 * What all trees of a state share. Above all, it decides which nodes may be changed in place. A snapshot
 * or a copy keeps the root of a tree, and what it sees must not change: a node that is older than the
 * last `protect` is copied instead.
 *
 * A journal takes back changes in place. A command needs its records until it has stored its collection.
 * An attempt, such as a script, needs those of the epoch in which it began, until it ends. It needs no
 * later ones, because the nodes that it has to restore are frozen by then.
 */
export class TreeContext {
  epoch = 0;
  work = new Work();
  /**
   * A running total of the memory that the state has stopped using, but that a snapshot or the memory
   * check may still hold: replaced blocks, deleted collections and flushed keys. Nodes differ in it.
   */
  retiredBytes = 0;
  /** No snapshot or memory check holds a node of this epoch, or of a later one. */
  private heldBelow = 0;
  private readonly journal = new Journal((bytes) =>
    this.work.keepAlive(bytes / this.work.costs.bytesPerUnit),
  );
  /** How many of the journal's changes have been stored. The others belong to the current command. */
  private committed = 0;
  /** The epoch in which the innermost running attempt began. */
  private attemptEpoch = NO_ATTEMPT;

  /** Freezes all existing nodes: later changes copy them first. */
  protect(): void {
    this.journal.age = ++this.epoch;
  }

  /** Like `protect`, for a reader that keeps its roots while entries are applied. */
  hold(): void {
    this.protect();
    this.heldBelow = this.epoch;
  }

  /** Called when a tree replaces or removes a block. */
  retire(block: Block): void {
    if (block.age < this.heldBelow && block.count > 0 && !isBorrowed(block))
      this.retiredBytes += block.bytes.length + BLOCK_OVERHEAD_BYTES;
  }

  /**
   * Decides how the next change of a tree can be undone. Call it before each change.
   * @param stored the root with which the tree was opened. No node is younger than its parent.
   * @returns the journal that must record the change; null if the change will copy nodes instead
   */
  beforeChange(stored: Node): Journal | null {
    if (stored.age !== this.epoch) return null;
    if (this.journal.length - this.committed < JOURNAL_MAX) return this.journal;
    this.protect();
    return null;
  }

  /** Makes the changes so far permanent, unless a running attempt fails. */
  commit(): void {
    const { attemptEpoch, journal } = this;
    journal.forgetAfter(attemptEpoch);
    this.committed = journal.length;
    const isGrowing = journal.length > 0 && attemptEpoch === this.epoch;
    if (isGrowing && this.work.ofEntry > JOURNALED_WORK_MAX) this.protect();
  }

  /** Undoes the changes since the last `commit`. */
  rollBack(): void {
    this.journal.rollBackTo(this.committed);
  }

  /** Begins an attempt. After a rollback, all trees that existed before are as they were. */
  savepoint(): Required<Savepoint> {
    const { attemptEpoch, committed } = this;
    this.attemptEpoch = this.epoch;
    const commit = () => {
      this.attemptEpoch = attemptEpoch;
      this.commit();
    };
    const rollBack = () => {
      this.journal.rollBackTo(committed);
      commit();
    };
    return { commit, rollBack };
  }
}
