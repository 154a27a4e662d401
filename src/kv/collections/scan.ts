import type { BlockTree } from './block-tree.ts';
import type { Element } from './element.ts';
import { hashPrefix, readHash } from './sort-keys.ts';

/**
 * Visits the next elements of a tree that is sorted by hash: at least `countMin`, unless fewer are left.
 * The cursor is a hash, so a scan finds every element that exists during the whole scan, whatever changes
 * between two calls.
 * @param cursor 0 begins a scan
 * @returns the next cursor; 0 if the scan has ended
 */
export function scan(
  tree: BlockTree,
  cursor: number,
  countMin: number,
  visit: (element: Element) => void,
): number {
  tree.find(hashPrefix(cursor));
  let count = 0;
  let last = -1;
  for (const element of tree.elements(tree.rank)) {
    const hash = readHash(element.bytes, element.keyFrom);
    // Elements with the same hash are returned together, because no cursor is between them.
    if (count >= countMin && hash !== last) return hash;
    visit(element);
    last = hash;
    count++;
  }
  return 0;
}
