import { EMPTY_BYTES } from '../../base/bytes/bytes.ts';
import type { BlockTree } from './block-tree.ts';
import { elementHash } from './element.ts';
import { Elements } from './elements.ts';
import { appendedMemoryBytes } from './footprint.ts';
import { ListDigest } from './list-digest.ts';
import type { RankList } from './rank-list.ts';
import { PACKED_BYTES_MAX, SHRUNK_BYTES_MAX, type Stored } from './stored.ts';
import type { TreeContext } from './tree-context.ts';

/** The value of a Redis list. Each element is stored as a key without a value. Changes are
 *  made in place where possible, so the list must be stored again after a change. */
export class List extends Elements {
  /** The hash of the content; null while the list is small. */
  private digest: ListDigest | null = null;

  constructor(context: TreeContext, stored: Stored = EMPTY_BYTES) {
    super(context, 0, stored);
    if (!(stored instanceof Uint8Array)) this.digest = new ListDigest(stored.digest);
  }

  /** The form in which the keyspace stores the list. Packed elements are valid until the next change. */
  get stored(): Stored {
    const { tree, digest } = this;
    if (digest === null) return tree.packed;
    const { blocks, bytes, root } = tree;
    const memoryBytes = appendedMemoryBytes(bytes, blocks, root.count);
    return { root, index: null, bytes, blocks, digest: digest.value, memoryBytes };
  }

  /** Inserts an element before the one at this rank. */
  insert(rank: number, element: Uint8Array): void {
    this.digest?.insert(this.tree, rank, elementHash(element, EMPTY_BYTES));
    this.tree.toRank(rank);
    this.tree.insert(element, EMPTY_BYTES);
    this.convert();
  }

  replace(rank: number, element: Uint8Array): void {
    const { tree } = this;
    tree.toRank(rank);
    this.digest?.replace(rank, tree.element.hash, elementHash(element, EMPTY_BYTES));
    tree.removeHere();
    tree.toRank(rank);
    tree.insert(element, EMPTY_BYTES);
    this.convert();
  }

  /** Removes the elements with these ranks. */
  remove(from: number, to = from + 1): void {
    this.digest?.remove(this.tree, from, to);
    this.tree.remove(from, to);
    this.convert();
  }

  /** Removes the elements with these ranks, of which there must be at least one. */
  removeAll(ranks: RankList): void {
    const { digest, tree } = this;
    const [from, to] = [ranks.lowest(0), ranks.lowest(ranks.length - 1) + 1];
    const removeEach = () => {
      if (this.context.work.isBulk(ranks.length, to - from)) removeInOnePass(tree, from, to, ranks);
      else for (let i = ranks.length - 1; i >= 0; i--) tree.remove(ranks.lowest(i));
    };
    if (digest === null) removeEach();
    else digest.thinOut(tree, from, to, removeEach);
    this.convert();
  }

  private newDigest(): ListDigest {
    const digest = new ListDigest();
    digest.append(this.tree.elements(), 0);
    return digest;
  }

  /** Adds the next chunk from a snapshot. @returns false if it is malformed */
  append(packed: Uint8Array): boolean {
    const { tree } = this;
    const from = tree.count;
    if (!tree.append(packed)) return false;
    this.digest!.append(tree.elements(from), from);
    return true;
  }

  /** Throws an AssertionError if the list is malformed. For tests. */
  check(): void {
    this.checkTree(false);
  }

  private convert(): void {
    const { tree, digest } = this;
    if (digest !== null) {
      if (tree.bytes <= SHRUNK_BYTES_MAX) this.digest = null;
    } else if (tree.bytes > PACKED_BYTES_MAX) this.digest = this.newDigest();
  }
}

function removeInOnePass(tree: BlockTree, from: number, to: number, ranks: RankList): void {
  let rank = from;
  let removed = 0;
  tree.removeWhere(from, to, () => {
    if (rank++ !== ranks.lowest(removed)) return false;
    removed++;
    return true;
  });
}
