import { EMPTY_BYTES } from '../../base/bytes.ts';
import type { BlockAge } from './block-age.ts';
import { BlockTree } from './block-tree.ts';
import type { Entry } from './entry.ts';

/**
 * Sorts entries by the bytes of their keys, off the heap, and keeps only the first `countMax` of them.
 * Equal keys may occur more than once.
 */
export class Sorter {
  private readonly tree: BlockTree;
  private readonly isDescending: boolean;
  private readonly countMax: number;
  /** Once there are `countMax` entries, the key of the one that would be dropped next. */
  private worst: Entry | null = null;

  constructor(age: BlockAge, isDescending: boolean, countMax: number) {
    this.tree = new BlockTree(age, 0);
    this.isDescending = isDescending;
    this.countMax = countMax;
  }

  add(key: Uint8Array, value: Uint8Array = EMPTY_BYTES): void {
    const { countMax, isDescending, tree, worst } = this;
    if (countMax === 0) return;
    if (worst !== null && (isDescending ? worst.compare(key) >= 0 : worst.compare(key) <= 0))
      return;
    tree.find(key);
    tree.insert(key, value);
    if (tree.count > countMax) tree.remove(isDescending ? 0 : countMax);
    if (tree.count < countMax) return;
    tree.toRank(isDescending ? 0 : countMax - 1);
    this.worst = tree.entry;
  }

  /** The entries in order, after the first `skipped`. */
  entries(skipped: number): Generator<Entry, void> {
    const { tree } = this;
    return this.isDescending ? tree.reversed(0, tree.count - skipped) : tree.entries(skipped);
  }
}
