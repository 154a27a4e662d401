import { shortLived } from '../../base/arena.ts';
import { compareBytes, concatBytes, copyBytes, shortLivedCopy } from '../../base/bytes.ts';
import { BYTES_PER_UNIT } from '../work.ts';
import {
  type Allocate,
  BLOCK_BYTES,
  type Block,
  blocksOf,
  borrowedBlock,
  changeable,
  firstBlock,
  type Inner,
  isBorrowed,
  isSparse,
  makeRoom,
  mergeSparse,
  middleOf,
  NO_ENTRIES,
  type Node,
  newInner,
  ownBytes,
  replaceChildren,
  skip,
  splitBlock,
  splitInner,
  startOf,
} from './block.ts';
import type { BlockAge } from './block-age.ts';
import {
  Entry,
  entryBytes,
  entryEnd,
  isShort,
  NO_DEADLINE,
  SHORT_HEAD_BYTES,
  writeEntry,
} from './entry.ts';
import { EntryRange, VISIT_UNITS } from './entry-range.ts';
import type { Journal } from './journal.ts';
import { PACKED_BYTES_MAX } from './stored.ts';
import { checkTree } from './tree-check.ts';

// What the operations on one entry cost, besides its bytes (kv/work.ts).
const SEARCH_UNITS = 3 / 16;
const CHANGE_UNITS = 5 / 16;

/**
 * Allocates the block of a small collection. It can be short-lived, because the collection is copied back
 * into the cell of its key. No large collection keeps such a block, because it is too short for one.
 */
const packedBytes: Allocate = (length) =>
  length <= PACKED_BYTES_MAX ? shortLived(length) : ownBytes(length);

/**
 * The entries of a collection in a fixed order: a tree of packed blocks with counts (a B+tree, and a
 * rope of entries), so an entry is found by key or by rank in O(log n). A tree without keys, that of a
 * list, is used by rank only. How entries are divided into blocks has no visible effect.
 *
 * `find` and `toRank` go to a place, where `entry` is and where changes happen. After a change the place
 * is undefined: search again.
 */
export class BlockTree {
  /** The entry at the current place; undefined after the last one. */
  readonly entry: Entry;
  private readonly age: BlockAge;
  private readonly sortBytes: number;
  /** The root with which the tree was opened. The keyspace may still have it. */
  private readonly stored: Node;
  private top: Node;
  /** The journal that records the current change for undo; null if the change leaves `stored`
   *  untouched. */
  private journal: Journal | null = null;
  /** The length of all entries. */
  bytes: number;
  // The inner nodes from the root to the current block.
  private readonly parents: Inner[] = [];
  /** Which child of each parent is on the way to the block. */
  private readonly slots: number[] = [];
  private depth = 0;
  private block: Block = NO_ENTRIES;
  private at = 0;
  private index = 0;
  /** After `find`, where the entry before the current place starts; otherwise 0. */
  private passed = 0;
  /** Provides the bytes of blocks that are copied or grow. */
  private allocate: Allocate;

  /**
   * @param sortBytes the length of the sort prefix of each key, such as a hash or a score
   * @param bytes the length of all entries
   */
  constructor(age: BlockAge, sortBytes: number, root: Node = NO_ENTRIES, bytes = 0) {
    this.age = age;
    this.stored = root;
    this.top = root;
    this.bytes = bytes;
    this.sortBytes = sortBytes;
    this.entry = new Entry(sortBytes, age.work);
    this.allocate = isBorrowed(root) ? packedBytes : ownBytes;
  }

  get root(): Node {
    return this.top;
  }

  get count(): number {
    return this.top.count;
  }

  /** The rank of the current place. */
  get rank(): number {
    let rank = this.index;
    for (let d = 0; d < this.depth; d++) {
      const { counts } = this.parents[d]!;
      for (let slot = 0; slot < this.slots[d]!; slot++) rank += counts[slot]!;
    }
    return rank;
  }

  /** Goes to key[from, to), or to where it belongs. @returns whether it is there. */
  find(key: Uint8Array, from = 0, to = key.length): boolean {
    this.measure(SEARCH_UNITS, to - from);
    const { entry } = this;
    this.depth = 0;
    let node = this.top;
    while (!node.isBlock) node = this.descend(node, childFor(node, key, from, to, entry));
    const { bytes, length } = node;
    // A search for the same key or a later one continues where the last search ended.
    const continues =
      this.passed > 0 &&
      node === this.block &&
      compareAt(bytes, this.passed, key, from, to, entry) < 0;
    let passed = continues ? this.passed : 0;
    let index = continues ? this.index - 1 : 0;
    let at = passed;
    // The first bytes decide most comparisons, and comparing them as one number needs no loop.
    const prefix = to - from < PREFIX_BYTES ? 0 : prefixAt(key, from);
    let order = 0;
    for (; at < length; index++) {
      const isLower =
        isShort(bytes, at) &&
        bytes[at]! >= PREFIX_BYTES &&
        prefixAt(bytes, at + SHORT_HEAD_BYTES) < prefix;
      order = isLower ? -1 : compareAt(bytes, at, key, from, to, entry);
      if (order >= 0) break;
      passed = at;
      at = entryEnd(bytes, at);
    }
    this.block = node;
    this.passed = passed;
    this.index = index;
    this.at = at;
    if (at === length) return false;
    entry.read(bytes, at);
    return order === 0;
  }

  /** Searches for the key of an entry of another tree. @returns whether it exists in this tree */
  findKeyOf({ bytes, keyFrom, valueFrom }: Entry): boolean {
    return this.find(bytes, keyFrom, valueFrom);
  }

  /** Searches an unsorted tree of one block linearly. @returns whether an entry has this name */
  findName(name: Uint8Array): boolean {
    this.toRank(0);
    const { bytes, length } = this.block;
    for (; this.at < length; this.at = this.entry.to, this.index++) {
      this.entry.read(bytes, this.at);
      if (this.entry.isNamed(name)) return true;
    }
    return false;
  }

  /** Goes to the entry at this rank, or to the place after the last entry. */
  toRank(rank: number): void {
    this.measure(SEARCH_UNITS);
    this.seek(rank);
  }

  /** Goes to a rank without counting the work, for operations that do so once for each block. */
  private seek(rank: number): void {
    let rest = rank;
    this.depth = 0;
    let node = this.top;
    while (!node.isBlock) {
      const { counts } = node;
      let slot = 0;
      while (slot < counts.length - 1 && rest >= counts[slot]!) rest -= counts[slot++]!;
      node = this.descend(node, slot);
    }
    this.block = node;
    this.index = rest;
    this.passed = 0;
    this.at = rest === node.count ? node.length : skip(node, 0, rest);
    if (this.at < node.length) this.entry.read(node.bytes, this.at);
  }

  private descend(inner: Inner, slot: number): Node {
    this.parents[this.depth] = inner;
    this.slots[this.depth++] = slot;
    return inner.children[slot]!;
  }

  /** The entries with these ranks. */
  entries(from = 0, to = this.count): EntryRange {
    return new EntryRange(this.top, this.sortBytes, this.age.work, from, to, false);
  }

  /** The entries with these ranks, in reverse order. */
  reversed(from = 0, to = this.count): EntryRange {
    return new EntryRange(this.top, this.sortBytes, this.age.work, from, to, true);
  }

  /** All entries, packed one after another. Valid until the next change. */
  get packed(): Uint8Array {
    const { top } = this;
    return top.isBlock ? top.bytes.subarray(0, top.length) : concatBytes([...blocksOf(top)]);
  }

  /** Appends packed entries (`blocksOf`) as a block of their own. @returns false if malformed */
  append(packed: Uint8Array): boolean {
    const added = borrowedBlock(packed);
    if (added === null || added.count === 0) return false;
    const block = changeable(added, this.age.now, 0);
    this.bytes += packed.length;
    if (this.count === 0) this.top = block;
    else {
      this.toRank(this.count);
      const last = this.change(0, added.count);
      last.count -= added.count;
      this.replaceNode(this.depth, [last, block]);
    }
    return true;
  }

  /** Sets the value of a key. @returns whether the key is new. */
  put(key: Uint8Array, value: Uint8Array, deadlineMs = NO_DEADLINE): boolean {
    const isNew = !this.find(key);
    if (isNew) this.insert(key, value, deadlineMs);
    else this.replace(value, deadlineMs);
    return isNew;
  }

  /** Inserts an entry before the current place. */
  insert(key: Uint8Array, value: Uint8Array, deadlineMs = NO_DEADLINE): void {
    const length = entryBytes(key.length, value.length, deadlineMs);
    this.measure(CHANGE_UNITS, length);
    const block = this.change(length, 1);
    const { at } = this;
    const isFirst = at === 0 && this.isAtEdge(true);
    const isLast = at === block.length && this.isAtEdge(false);
    this.resize(at, at, length);
    writeEntry(block.bytes, at, key, value, deadlineMs);
    if (block.length <= BLOCK_BYTES || block.count === 1) return;
    // At either end of the tree, the block is split next to the new entry, so that entries that are added
    // in order leave full blocks.
    const cut = isLast ? at : isFirst ? length : middleOf(block);
    this.replaceNode(this.depth, splitBlock(block, cut));
  }

  /** Gives the current entry another value and deadline. */
  replace(value: Uint8Array, deadlineMs = NO_DEADLINE): void {
    const { from, to, bytes, keyFrom, valueFrom } = this.entry;
    const length = entryBytes(valueFrom - keyFrom, value.length, deadlineMs);
    this.measure(CHANGE_UNITS, length);
    const block = this.change(Math.max(0, length - (to - from)), 0);
    if (value.length === to - valueFrom && deadlineMs === this.entry.deadlineMs) {
      this.resize(valueFrom, to, value.length);
      copyBytes(value, 0, value.length, block.bytes, valueFrom);
      return;
    }
    const key = shortLivedCopy(bytes, keyFrom, valueFrom);
    this.resize(from, to, length);
    writeEntry(block.bytes, from, key, value, deadlineMs);
    if (block.length <= BLOCK_BYTES || block.count === 1) return;
    this.replaceNode(this.depth, splitBlock(block, middleOf(block)));
  }

  /** Removes the entries with these ranks, block by block. */
  remove(from: number, to = from + 1): void {
    this.measure(CHANGE_UNITS);
    for (let left = to - from; left > 0; ) {
      this.seek(from);
      const count = Math.min(left, this.block.count - this.index);
      this.measure(count * VISIT_UNITS);
      this.removeFromBlock(count);
      left -= count;
    }
  }

  /** Removes the current entry. */
  removeHere(): void {
    this.measure(CHANGE_UNITS);
    this.removeFromBlock(1);
  }

  /** Removes the current entry and those after it in the same block. */
  private removeFromBlock(count: number): void {
    if (count === this.block.count) {
      this.bytes -= this.block.length;
      this.change(0, -count);
      this.replaceNode(this.depth, []);
      return;
    }
    this.change(0, -count);
    this.resize(this.at, skip(this.block, this.at, count), 0);
    if (this.depth === 0 || !isSparse(this.block)) return;
    const parent = this.parents[this.depth - 1]!;
    this.journal?.allChildren(parent);
    mergeSparse(parent, this.slots[this.depth - 1]!);
    this.shorten();
  }

  private measure(units: number, bytes = 0): void {
    this.age.work.measure(units + bytes / BYTES_PER_UNIT);
  }

  /** Begins every change: makes the current block and the nodes above it changeable, and changes their
   *  counts. */
  private change(moreBytes: number, moreEntries: number): Block {
    const { parents, slots, depth } = this;
    const journal = this.age.beforeChange(this.stored);
    this.journal = journal;
    this.passed = 0;
    const age = this.age.now;
    for (let d = 0; d <= depth; d++) {
      const before = d < depth ? parents[d]! : this.block;
      const node = changeable(before, age, moreBytes, this.allocate);
      if (node === before && moreEntries === 0) continue;
      journal?.count(node);
      node.count += moreEntries;
      if (node.isBlock) this.block = node;
      else parents[d] = node;
      if (d === 0) this.top = node;
      else {
        journal?.child(parents[d - 1]!, slots[d - 1]!);
        parents[d - 1]!.children[slots[d - 1]!] = node;
        parents[d - 1]!.counts[slots[d - 1]!] = node.count;
      }
    }
    return this.block;
  }

  /** Replaces bytes[from, to) of the current block by `length` others, which the caller writes. */
  private resize(from: number, to: number, length: number): void {
    this.journal?.bytes(this.block, from, to, length);
    this.bytes += length - (to - from);
    if (this.bytes > PACKED_BYTES_MAX) this.allocate = ownBytes;
    makeRoom(this.block, from, to, length, this.allocate);
  }

  /** Whether the current block is the first one of the tree (`isFirst`), or else the last one. */
  private isAtEdge(isFirst: boolean): boolean {
    for (let d = 0; d < this.depth; d++) {
      const edge = isFirst ? 0 : this.parents[d]!.children.length - 1;
      if (this.slots[d] !== edge) return false;
    }
    return true;
  }

  /** Replaces the node at this depth of the current path. Its ancestors must already be changeable. */
  private replaceNode(depth: number, nodes: readonly Node[]): void {
    if (depth > 0) {
      const parent = this.parents[depth - 1]!;
      this.journal?.allChildren(parent);
      replaceChildren(parent, this.slots[depth - 1]!, 1, nodes);
      if (parent.children.length === 0) this.replaceNode(depth - 1, []);
      else this.replaceNode(depth - 1, splitInner(parent));
      return;
    }
    const [only = NO_ENTRIES] = nodes;
    this.top = nodes.length < 2 ? only : newInner(this.age.now, [...nodes]);
    this.shorten();
  }

  /** Removes the root while it has only one child. */
  private shorten(): void {
    while (!this.top.isBlock && this.top.children.length === 1) this.top = this.top.children[0]!;
  }

  /** Throws if the tree is malformed. For tests. @returns the length of all entries */
  check(isSorted: boolean): number {
    return checkTree(this.top, isSorted);
  }
}

const PREFIX_BYTES = 4;

/** The four bytes from `at` on, as a big-endian number. */
const prefixAt = (bytes: Uint8Array, at: number): number =>
  ((bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!) >>> 0;

/**
 * Compares the key of the entry at bytes[at] with key[from, to): negative if the entry sorts first, 0 if
 * they are equal.
 * @param entry a scratch cursor, which may be moved
 */
function compareAt(
  bytes: Uint8Array,
  at: number,
  key: Uint8Array,
  from: number,
  to: number,
  entry: Entry,
): number {
  const keyFrom = at + SHORT_HEAD_BYTES;
  if (isShort(bytes, at)) return compareBytes(bytes, keyFrom, keyFrom + bytes[at]!, key, from, to);
  entry.read(bytes, at);
  return entry.compare(key, from, to);
}

/** The last child whose keys can be at or before this one; 0 if there is none. */
function childFor(
  { children, starts }: Inner,
  key: Uint8Array,
  from: number,
  to: number,
  entry: Entry,
): number {
  const start = startOf(key, from, to);
  let low = 0;
  let high = children.length - 1;
  while (low < high) {
    const middle = (low + high + 1) >> 1;
    let isAfter = starts[middle]! > start;
    if (starts[middle] === start)
      isAfter = compareAt(firstBlock(children[middle]!).bytes, 0, key, from, to, entry) > 0;
    if (isAfter) high = middle - 1;
    else low = middle;
  }
  return low;
}
