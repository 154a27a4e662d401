import type { Address } from './slab.ts';

/** Maximum number of cells in a leaf, and of children of an inner node. */
export const NODE_MAX = 64;
/** The fewest cells in a node, except in the root and the last leaf (see `splitLeaf`). */
export const NODE_MIN = NODE_MAX / 2;

/** The value of `shared` while the common prefix is unknown. The next search computes it. */
const UNKNOWN = -1;
/**
 * A node compares keys by the four bytes after their common prefix. If those differ only in this many low
 * bits, the prefix can grow by two bytes, and the next four bytes tell the keys apart better.
 */
const NARROW_BITS = 16;

/** The part that leaves and inner nodes share. */
interface Cells {
  /** The addresses of the cells in key order. From index NODE_MAX on, the array has the four bytes of
   *  each key that follow the node's common prefix. */
  readonly cells: Int32Array;
  count: number;
  /**
   * Length of a known common prefix of the node's keys. The word of a key is the four bytes after
   * this prefix. A search compares these words, which lie side by side, and reads a cell elsewhere
   * in memory only if two words are equal. (Prefix truncation and poor man's normalized keys:
   * Graefe, Modern B-Tree Techniques, 2011, §3.5.)
   */
  shared: number;
}

export interface Leaf extends Cells {
  readonly leaf: true;
  /** The leaf to the right. */
  next: Leaf | null;
}

/**
 * cells[i] is the first cell below children[i]. So a separator never copies a key, and never
 * outlives one.
 */
export interface Inner extends Cells {
  readonly leaf: false;
  readonly children: Node[];
}

export type Node = Leaf | Inner;

/** How the tree reads and compares the keys of cells. */
export interface CellKeys {
  /** Negative if key[from, to) sorts before the cell's key, 0 if they are equal. */
  compare(key: Uint8Array, from: number, to: number, address: Address): number;
  /**
   * Compares key[from, to) with the first `length` bytes of the cell's key: 0 if it begins with
   * them, otherwise negative or positive, as it sorts before or after all such keys.
   */
  compareStart(key: Uint8Array, from: number, to: number, address: Address, length: number): number;
  /**
   * Length of the common prefix of two keys, at most `max`. The first `from` bytes are known to be
   * equal.
   */
  sharedBytes(a: Address, b: Address, from: number, max: number): number;
  /**
   * Four bytes of the key, starting at `at`, as a big-endian number. Bytes after the end are zero.
   */
  keyWord(address: Address, at: number): number;
}

export function newLeaf(): Leaf {
  return { leaf: true, cells: new Int32Array(2 * NODE_MAX), count: 0, shared: UNKNOWN, next: null };
}

export function newInner(): Inner {
  const cells = new Int32Array(2 * NODE_MAX);
  return { leaf: false, cells, count: 0, shared: UNKNOWN, children: [] };
}

/** Flips the sign bit, so that signed words sort like their bytes. */
export function inOrder(word: number): number {
  return word ^ (1 << 31);
}

/** Computes the node's common prefix and words if they are unknown. */
export function learn(node: Node, keys: CellKeys): void {
  const { cells, count } = node;
  if (node.shared !== UNKNOWN || count === 0) return;
  // Keys are sorted, so all of them share what the first and the last have in common.
  node.shared = keys.sharedBytes(cells[0]!, cells[count - 1]!, 0, Number.POSITIVE_INFINITY);
  for (let i = 0; i < count; i++) {
    cells[NODE_MAX + i] = inOrder(keys.keyWord(cells[i]!, node.shared));
  }
}

/** Whether a node's cached key bytes match the keys in its cells. For tests. */
export function isSound(node: Node, keys: CellKeys): boolean {
  const { cells, count, shared } = node;
  if (shared === UNKNOWN) return true;
  for (let i = 0; i < count; i++) {
    if (keys.sharedBytes(cells[0]!, cells[i]!, 0, shared) < shared) return false;
    if (cells[NODE_MAX + i] !== inOrder(keys.keyWord(cells[i]!, shared))) return false;
  }
  return true;
}

/** Invalidates a node's common prefix and cached key bytes, after many of its cells have changed. */
export function forget(node: Node): void {
  node.shared = UNKNOWN;
}

/** Called after a split has taken half of the node's cells: the remaining keys may share a longer
 *  prefix. */
export function narrow(node: Node): void {
  const { cells, count } = node;
  if (count === 0) return;
  const differ = cells[NODE_MAX]! ^ cells[NODE_MAX + count - 1]!;
  if (differ >>> NARROW_BITS === 0) forget(node);
}

export function insertCell(node: Node, at: number, address: Address, keys: CellKeys): void {
  const { cells, count } = node;
  for (let i = count; i > at; i--) {
    cells[i] = cells[i - 1]!;
    cells[NODE_MAX + i] = cells[NODE_MAX + i - 1]!;
  }
  node.count++;
  putCell(node, at, address, keys);
}

export function removeCell(node: Node, at: number): void {
  const { cells } = node;
  node.count--;
  for (let i = at; i < node.count; i++) {
    cells[i] = cells[i + 1]!;
    cells[NODE_MAX + i] = cells[NODE_MAX + i + 1]!;
  }
}

/** Writes a cell to the position that its key has in the order. */
export function putCell(node: Node, at: number, address: Address, keys: CellKeys): void {
  const { cells, count, shared } = node;
  cells[at] = address;
  if (shared === UNKNOWN) return;
  const other = cells[at === 0 ? count - 1 : 0]!;
  if (keys.sharedBytes(other, address, 0, shared) < shared) forget(node);
  else cells[NODE_MAX + at] = inOrder(keys.keyWord(address, shared));
}

/** Copies cells[from, count) to the front of an empty node. */
export function copyCells(node: Node, from: number, into: Node): void {
  const { cells, count, shared } = node;
  into.cells.set(cells.subarray(from, count));
  into.cells.set(cells.subarray(NODE_MAX + from, NODE_MAX + count), NODE_MAX);
  into.count = count - from;
  into.shared = shared;
}
