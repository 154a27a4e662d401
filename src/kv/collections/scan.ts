import type { BlockTree } from './block-tree.ts';
import type { Entry } from './entry.ts';
import { hashPrefix, readHash } from './sort-keys.ts';

/**
 * Visits the next entries of a tree that is sorted by hash: at least `countMin`, unless fewer are left.
 * The cursor is a hash, so a scan finds every entry that exists during the whole scan, whatever changes
 * between two calls.
 * @param cursor 0 begins a scan
 * @returns the next cursor; 0 if the scan has ended
 */
export function scan(
  tree: BlockTree,
  cursor: number,
  countMin: number,
  visit: (entry: Entry) => void,
): number {
  tree.find(hashPrefix(cursor));
  let count = 0;
  let last = -1;
  for (const entry of tree.entries(tree.rank)) {
    const hash = readHash(entry.bytes, entry.keyFrom);
    // Entries with the same hash are returned together, because no cursor is between them.
    if (count >= countMin && hash !== last) return hash;
    visit(entry);
    last = hash;
    count++;
  }
  return 0;
}
