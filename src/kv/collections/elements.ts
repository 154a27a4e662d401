import { assert } from '../../base/assert.ts';
import { borrowedBlock, leavesOf, weightOf } from './block.ts';
import { BlockTree } from './block-tree.ts';
import type { Element } from './element.ts';
import type { ElementRange } from './element-range.ts';
import type { Stored } from './stored.ts';
import type { TreeContext } from './tree-context.ts';

/** What all collections have: elements with ranks, packed while they are few, and otherwise in a tree of
 *  blocks. */
export abstract class Elements {
  readonly context: TreeContext;
  protected tree: BlockTree;

  /** @param sortBytes the length of the sort prefix of each key, such as a hash or a score */
  constructor(context: TreeContext, sortBytes: number, stored: Stored) {
    this.context = context;
    this.tree =
      stored instanceof Uint8Array
        ? new BlockTree(context, sortBytes, borrowedBlock(stored)!, stored.length)
        : new BlockTree(context, sortBytes, stored.root, stored.bytes, stored.blocks);
  }

  get count(): number {
    return this.tree.count;
  }

  /** The element at this rank, which must exist. Valid until the next call of any method. */
  at(rank: number): Element {
    this.tree.toRank(rank);
    return this.tree.element;
  }

  /** The elements with these ranks, or all. Nothing may change during the iteration. */
  elements(from?: number, to?: number): ElementRange {
    return this.tree.elements(from, to);
  }

  /** The elements with these ranks, or all, in reverse order. */
  reversed(from?: number, to?: number): ElementRange {
    return this.tree.reversed(from, to);
  }

  protected checkTree(isSorted: boolean): void {
    const bytes = this.tree.check(isSorted);
    assert(bytes === this.tree.bytes, () => `${bytes} bytes, but a sum of ${this.tree.bytes}`);
    const blocks = weightOf(leavesOf(this.tree.root), this.tree.packing);
    assert(
      blocks === this.tree.blocks,
      () => `blocks that weigh ${blocks}, but a sum of ${this.tree.blocks}`,
    );
  }
}
