import { copyBytes } from '../../base/bytes/bytes.ts';
import {
  type Block,
  merged,
  type Node,
  parentsOver,
  partOfBlock,
  skip,
  treeOver,
  weightOf,
} from './block.ts';
import type { Element } from './element.ts';
import type { Packing } from './packing.ts';

/*
 * Changes many elements of a tree in one pass. It builds new nodes above the affected blocks and
 * shares all others. The old tree stays as it was, so there is nothing to undo if the command fails
 * halfway.
 */

/**
 * Returns the blocks that take the place of a block, which it must not change.
 * @param from,to the affected ranks within the block
 */
export type BlockEdit = (block: Block, from: number, to: number) => readonly Block[];

/** Edits each block that has one of the ranks [from, to), in order.
 *  @returns the new root, and by how much merges have lowered the weight of the blocks */
export function rewrite(
  root: Node,
  from: number,
  to: number,
  age: number,
  packing: Packing,
  edit: BlockEdit,
): { readonly root: Node; readonly savedWeight: number } {
  let savedWeight = 0;
  const replacementsOf = (node: Node, firstRank: number): readonly Node[] => {
    if (firstRank >= to || firstRank + node.count <= from) return [node];
    if (node.isBlock)
      return edit(node, Math.max(0, from - firstRank), Math.min(node.count, to - firstRank));
    const children: Node[] = [];
    let rank = firstRank;
    for (const child of node.children) {
      for (const next of replacementsOf(child, rank))
        savedWeight += pushOrMerge(children, next, age, packing);
      rank += child.count;
    }
    return parentsOver(age, children);
  };
  const nodes = replacementsOf(root, 0);
  return { root: treeOver(age, nodes), savedWeight };
}

/** Adds a node, or merges it with the last one. @returns the weight that a merge has saved */
function pushOrMerge(nodes: Node[], next: Node, age: number, packing: Packing): number {
  const last = nodes.at(-1);
  if (last?.isBlock && next.isBlock) {
    const both = merged(last, next, age, packing);
    if (both !== null) {
      nodes[nodes.length - 1] = both;
      return weightOf([last, next], packing) - packing.weigh(both.count);
    }
  }
  nodes.push(next);
  return 0;
}

/** A block with these ranks of another one; none if the range is empty. */
export function sliced(block: Block, from: number, to: number, age: number): readonly Block[] {
  if (from === to) return [];
  if (to - from === block.count) return [block];
  const start = skip(block, 0, from);
  return [partOfBlock(block, start, skip(block, start, to - from), to - from, age)];
}

/** An edit that removes the elements that `isRemoved` selects. @param element the cursor to use */
export function filter(
  element: Element,
  age: number,
  isRemoved: (element: Element) => boolean,
): BlockEdit {
  return (block, from, to) => {
    const { bytes } = block;
    // The start and the end of each run of bytes that stays.
    const kept = [0];
    let { count, length } = block;
    for (let rank = from, at = skip(block, 0, from); rank < to; rank++, at = element.to) {
      element.read(bytes, at);
      if (!isRemoved(element)) continue;
      kept.push(at, element.to);
      count--;
      length -= element.to - at;
    }
    if (count === 0) return [];
    if (count === block.count) return [block];
    kept.push(block.length);
    const own = new Uint8Array(length);
    for (let i = 0, at = 0; i < kept.length; i += 2)
      at = copyBytes(bytes, kept[i]!, kept[i + 1]!, own, at);
    return [{ isBlock: true, age, count, bytes: own, length }];
  };
}
