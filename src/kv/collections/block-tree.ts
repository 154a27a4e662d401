import { assert } from '../../base/assert.ts';
import { concatBytes } from '../../base/bytes.ts';
import { BYTES_PER_UNIT } from '../work.ts';
import {
  BLOCK_BYTES,
  type Block,
  blocksOf,
  borrowedBlock,
  changeable,
  firstBlock,
  type Inner,
  isSparse,
  makeRoom,
  mergeSparse,
  middleOf,
  NO_ENTRIES,
  type Node,
  newInner,
  replaceChildren,
  splitBlock,
  splitInner,
  startOf,
} from './block.ts';
import type { BlockAge } from './block-age.ts';
import { Entry, entryBytes, NO_DEADLINE, writeEntry } from './entry.ts';
import type { Journal } from './journal.ts';

// What the operations on one entry cost, besides its bytes (kv/work.ts).
const VISIT_UNITS = 1 / 32;
const SEARCH_UNITS = 3 / 16;
const CHANGE_UNITS = 5 / 16;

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
  // The current place: a block, the nodes above it, and a position in the block.
  private readonly parents: Inner[] = [];
  /** Which child of each parent is on the way to the block. */
  private readonly slots: number[] = [];
  private depth = 0;
  private block: Block = NO_ENTRIES;
  private at = 0;
  private index = 0;

  /** @param sortBytes how many bytes each key has before the element's own (`Entry.name`)
   *  @param bytes the length of all entries */
  constructor(age: BlockAge, sortBytes: number, root: Node = NO_ENTRIES, bytes = 0) {
    this.age = age;
    this.stored = root;
    this.top = root;
    this.bytes = bytes;
    this.sortBytes = sortBytes;
    this.entry = new Entry(sortBytes, age.work);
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

  /** Goes to this key, or to where it belongs. @returns whether it is there. */
  find(key: Uint8Array): boolean {
    this.measure(SEARCH_UNITS, key.length);
    const { entry } = this;
    this.depth = 0;
    let node = this.top;
    const start = node.isBlock ? 0 : startOf(key, 0, key.length);
    while (!node.isBlock) node = this.descend(node, childFor(node, key, start, entry));
    this.block = node;
    const { bytes, length } = node;
    this.index = 0;
    let at = 0;
    for (; at < length; at = entry.to, this.index++) {
      entry.read(bytes, at);
      const order = entry.compare(key);
      if (order < 0) continue;
      this.at = at;
      return order === 0;
    }
    this.at = at;
    return false;
  }

  /** Looks at each entry of a tree without keys that has a single block. @returns whether one has this
   *  name */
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

  /** `toRank` without its cost, for operations that call it once for each block. */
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
    this.at = 0;
    for (; rest > 0; rest--) this.step();
    if (this.at < node.length) this.entry.read(node.bytes, this.at);
  }

  private descend(inner: Inner, slot: number): Node {
    this.parents[this.depth] = inner;
    this.slots[this.depth++] = slot;
    return inner.children[slot]!;
  }

  private step(): void {
    this.entry.read(this.block.bytes, this.at);
    this.at = this.entry.to;
  }

  /** The entries with these ranks. The tree must not change during the iteration, and each entry is
   *  valid until the next one. */
  *entries(from = 0, to = this.count): Generator<Entry, void> {
    const reader = new BlockTree(this.age, this.sortBytes, this.top);
    const { entry } = reader;
    for (let rank = from; rank < to; ) {
      reader.seek(rank);
      const { bytes, length } = reader.block;
      this.measure(VISIT_UNITS);
      yield entry;
      for (rank++; rank < to && entry.to < length; rank++) {
        entry.read(bytes, entry.to);
        this.measure(VISIT_UNITS);
        yield entry;
      }
    }
  }

  /** The same entries as `entries`, in reverse order. */
  *reversed(from = 0, to = this.count): Generator<Entry, void> {
    const reader = new BlockTree(this.age, this.sortBytes, this.top);
    const { entry } = reader;
    for (let rank = to - 1; rank >= from; ) {
      reader.seek(rank);
      const { bytes } = reader.block;
      const starts: number[] = [];
      for (let at = 0; at <= reader.at; at = entry.to) {
        entry.read(bytes, at);
        starts.push(at);
      }
      for (; rank >= from && starts.length > 0; rank--) {
        entry.read(bytes, starts.pop()!);
        this.measure(VISIT_UNITS);
        yield entry;
      }
    }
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
    const key = bytes.slice(keyFrom, valueFrom);
    const length = entryBytes(key.length, value.length, deadlineMs);
    this.measure(CHANGE_UNITS, length);
    const block = this.change(length, 0);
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
    const { at } = this;
    for (let i = 0; i < count; i++) this.step();
    this.change(0, -count);
    this.resize(at, this.at, 0);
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
    const age = this.age.now;
    for (let d = 0; d <= depth; d++) {
      const before = d < depth ? parents[d]! : this.block;
      const node = changeable(before, age, moreBytes);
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
    makeRoom(this.block, from, to, length);
    this.bytes += length - (to - from);
  }

  /** Whether the current block is the first one of the tree (`isFirst`), or else the last one. */
  private isAtEdge(isFirst: boolean): boolean {
    for (let d = 0; d < this.depth; d++) {
      const edge = isFirst ? 0 : this.parents[d]!.children.length - 1;
      if (this.slots[d] !== edge) return false;
    }
    return true;
  }

  /** Puts these nodes in place of the one at this depth. Its parents are changeable. */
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

  /** Throws an AssertionError if the tree is malformed. For tests, because it visits every entry.
   *  @param isSorted whether it has keys
   *  @returns the length of all entries */
  check(isSorted: boolean): number {
    const depths = new Set<number>();
    const entry = new Entry();
    let last: Uint8Array | null = null;
    let bytes = 0;
    const visit = (node: Node, depth: number): number => {
      let count = 0;
      if (!node.isBlock) {
        assert(node.children.length > 0, () => 'an inner node without children');
        assert(node.children.length === node.starts.length, () => 'children and starts differ');
        node.children.forEach((child, i) => {
          assert(child.count === node.counts[i], () => 'a child with another count');
          count += visit(child, depth + 1);
        });
        assert(node.children.length === node.counts.length, () => 'children and counts differ');
      } else {
        depths.add(depth);
        bytes += node.length;
        for (let at = 0; at < node.length; at = entry.to, count++) {
          entry.read(node.bytes, at);
          const isInOrder = !isSorted || last === null || entry.compare(last) > 0;
          assert(isInOrder, () => 'keys that are not in order');
          last = entry.bytes.slice(entry.keyFrom, entry.valueFrom);
          assert(entry.to <= node.length, () => 'an entry beyond the end of its block');
        }
        assert(node.length <= BLOCK_BYTES || count === 1, () => `a block of ${node.length} bytes`);
        assert(count > 0 || node === this.top, () => 'an empty block');
      }
      assert(count === node.count, () => `${count} entries, but a count of ${node.count}`);
      return count;
    };
    visit(this.top, 0);
    assert(depths.size === 1, () => 'blocks at different depths');
    return bytes;
  }
}

/** The last child whose keys can be at or before this one; 0 if there is none. */
function childFor(
  { children, starts }: Inner,
  key: Uint8Array,
  start: number,
  entry: Entry,
): number {
  let low = 0;
  let high = children.length - 1;
  while (low < high) {
    const middle = (low + high + 1) >> 1;
    let isAfter = starts[middle]! > start;
    if (starts[middle] === start) {
      entry.read(firstBlock(children[middle]!).bytes, 0);
      isAfter = entry.compare(key) > 0;
    }
    if (isAfter) high = middle - 1;
    else low = middle;
  }
  return low;
}
