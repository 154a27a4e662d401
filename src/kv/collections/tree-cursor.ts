import { compareBytes, concatBytes } from '../../base/bytes/bytes.ts';
import { BYTES_PER_UNIT, FIRST_COMPARED_BYTES } from '../work.ts';
import {
  type Block,
  blocksOf,
  firstBlock,
  type Inner,
  NO_ELEMENTS,
  type Node,
  skip,
  startOf,
} from './block.ts';
import { Element, elementEnd, isShort, SHORT_HEAD_BYTES } from './element.ts';
import { ElementRange } from './element-range.ts';
import type { TreeContext } from './tree-context.ts';

/** What it costs to search for an element, besides its bytes (kv/work.ts). */
const SEARCH_UNITS = 3 / 16;
/** Once a search has compared this many keys that begin alike, it leaps over several elements at a
 *  time. */
const TIES_BEFORE_LEAPS = 3;
const LEAP_ELEMENTS = 8;

/** The reading half of `BlockTree`: a place in a tree, which `find` and `toRank` move. */
export class TreeCursor {
  /** The element at the current place; undefined after the last one. */
  readonly element: Element;
  protected readonly context: TreeContext;
  protected readonly sortBytes: number;
  protected top: Node;
  // The inner nodes from the root to the current block.
  protected readonly parents: Inner[] = [];
  /** Which child of each parent is on the way to the block. */
  protected readonly slots: number[] = [];
  protected depth = 0;
  protected block: Block = NO_ELEMENTS;
  protected at = 0;
  protected index = 0;
  /** After `find`, where the element before the current place starts; otherwise 0. */
  private passed = 0;
  /** Whether the tree is unchanged since the last search, so that the next can continue from there. */
  protected isPlaced = false;

  /** @param sortBytes the length of the sort prefix of each key, such as a hash or a score */
  constructor(context: TreeContext, sortBytes: number, root: Node) {
    this.context = context;
    this.top = root;
    this.sortBytes = sortBytes;
    this.element = new Element(sortBytes, context.work);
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
    this.context.work.measureBytes(to - from, SEARCH_UNITS);
    const { block, element } = this;
    // Many commands read an element, and then search for it again to change it.
    const isAtElement = this.isPlaced && this.at < block.length;
    if (isAtElement && compareAt(block.bytes, this.at, key, from, to, element) === 0) {
      element.read(block.bytes, this.at);
      return true;
    }
    this.depth = 0;
    let node = this.top;
    while (!node.isBlock) node = this.descend(node, childFor(node, key, from, to, element));
    const { bytes, length } = node;
    // A search for the same key or a later one continues where the last search ended.
    const continues =
      this.isPlaced &&
      this.passed > 0 &&
      node === this.block &&
      compareAt(bytes, this.passed, key, from, to, element) < 0;
    let passed = continues ? this.passed : 0;
    let index = continues ? this.index - 1 : 0;
    let at = passed;
    // The first bytes decide most comparisons, and comparing them as one number needs no loop.
    const prefix = to - from < PREFIX_BYTES ? 0 : prefixAt(key, from);
    let order = 0;
    let ties = 0;
    for (; at < length; index++) {
      const isLower =
        isShort(bytes, at) &&
        bytes[at]! >= PREFIX_BYTES &&
        prefixAt(bytes, at + SHORT_HEAD_BYTES) < prefix;
      order = isLower ? -1 : compareAt(bytes, at, key, from, to, element);
      if (order >= 0) break;
      if (!isLower && ++ties === TIES_BEFORE_LEAPS) {
        for (; index + LEAP_ELEMENTS < node.count; index += LEAP_ELEMENTS) {
          const ahead = skip(node, at, LEAP_ELEMENTS);
          if (compareAt(bytes, ahead, key, from, to, element) >= 0) break;
          at = ahead;
        }
      }
      passed = at;
      at = elementEnd(bytes, at);
    }
    this.block = node;
    this.isPlaced = true;
    this.passed = passed;
    this.index = index;
    this.at = at;
    if (at === length) return false;
    element.read(bytes, at);
    return order === 0;
  }

  /** Searches for the key of an element of another tree. @returns whether it exists in this tree */
  findKeyOf({ bytes, keyFrom, valueFrom }: Element): boolean {
    return this.find(bytes, keyFrom, valueFrom);
  }

  /** Searches an unsorted tree of one block linearly. @returns whether an element has this name */
  findName(name: Uint8Array): boolean {
    this.toRank(0);
    const { bytes, length } = this.block;
    const keyLength = this.sortBytes + name.length;
    let at = 0;
    let index = 0;
    // Similar names mostly differ in their last byte. The work of comparing a short one is constant.
    const last = name.length <= FIRST_COMPARED_BYTES ? name.at(-1) : undefined;
    let differing = 0;
    for (; at < length; index++) {
      if (isShort(bytes, at)) {
        const valueAt = at + SHORT_HEAD_BYTES + bytes[at]!;
        const isAsLong = bytes[at] === keyLength;
        if (!isAsLong || (last !== undefined && bytes[valueAt - 1] !== last)) {
          if (isAsLong) differing++;
          at = valueAt + (bytes[at + 1]! >> 1);
          continue;
        }
      }
      this.element.read(bytes, at);
      if (this.element.isNamed(name)) break;
      at = this.element.to;
    }
    this.context.work.measure((differing * name.length) / BYTES_PER_UNIT);
    this.at = at;
    this.index = index;
    return at < length;
  }

  /** Goes to the element at this rank, or to the place after the last element. */
  toRank(rank: number): void {
    this.context.work.measure(SEARCH_UNITS);
    this.seek(rank);
  }

  /** Goes to a rank without counting the work, for operations that do so once for each block. */
  protected seek(rank: number): void {
    let rest = rank;
    this.depth = 0;
    let node = this.top;
    while (!node.isBlock) {
      const { counts } = node;
      let slot = 0;
      while (slot < counts.length - 1 && rest >= counts[slot]!) rest -= counts[slot++]!;
      node = this.descend(node, slot);
    }
    if (rest === node.count) this.at = node.length;
    else if (this.isPlaced && node === this.block && rest >= this.index)
      this.at = skip(node, this.at, rest - this.index);
    else this.at = skip(node, 0, rest);
    this.block = node;
    this.isPlaced = true;
    this.index = rest;
    this.passed = 0;
    if (this.at < node.length) this.element.read(node.bytes, this.at);
  }

  private descend(inner: Inner, slot: number): Node {
    this.parents[this.depth] = inner;
    this.slots[this.depth++] = slot;
    return inner.children[slot]!;
  }

  /** The elements with these ranks. */
  elements(from = 0, to = this.count): ElementRange {
    return new ElementRange(this.top, this.sortBytes, this.context.work, from, to, false);
  }

  /** The elements with these ranks, in reverse order. */
  reversed(from = 0, to = this.count): ElementRange {
    return new ElementRange(this.top, this.sortBytes, this.context.work, from, to, true);
  }

  /** All elements, packed one after another. Valid until the next change. */
  get packed(): Uint8Array {
    const { top } = this;
    return top.isBlock ? top.bytes.subarray(0, top.length) : concatBytes([...blocksOf(top)]);
  }

  /** Whether the current block is the first one of the tree (`isFirst`), or else the last one. */
  protected isAtEdge(isFirst: boolean): boolean {
    for (let d = 0; d < this.depth; d++) {
      const edge = isFirst ? 0 : this.parents[d]!.children.length - 1;
      if (this.slots[d] !== edge) return false;
    }
    return true;
  }
}

const PREFIX_BYTES = 4;

/** The four bytes from `at` on, as a big-endian number. */
const prefixAt = (bytes: Uint8Array, at: number): number =>
  ((bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!) >>> 0;

/**
 * Compares the key of the element at bytes[at] with key[from, to): negative if the element sorts first, 0
 * if they are equal.
 * @param element a scratch cursor, which may be moved
 */
function compareAt(
  bytes: Uint8Array,
  at: number,
  key: Uint8Array,
  from: number,
  to: number,
  element: Element,
): number {
  const keyFrom = at + SHORT_HEAD_BYTES;
  if (isShort(bytes, at)) return compareBytes(bytes, keyFrom, keyFrom + bytes[at]!, key, from, to);
  element.read(bytes, at);
  return element.compare(key, from, to);
}

/** The last child whose keys can be at or before this one; 0 if there is none. */
function childFor(
  { children, starts }: Inner,
  key: Uint8Array,
  from: number,
  to: number,
  element: Element,
): number {
  const start = startOf(key, from, to);
  let low = 0;
  let high = children.length - 1;
  while (low < high) {
    const middle = (low + high + 1) >> 1;
    let isAfter = starts[middle]! > start;
    if (starts[middle] === start)
      isAfter = compareAt(firstBlock(children[middle]!).bytes, 0, key, from, to, element) > 0;
    if (isAfter) high = middle - 1;
    else low = middle;
  }
  return low;
}
