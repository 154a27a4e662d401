/*
 * Decides how many elements share a block. A search and a change cost more in a block with many elements,
 * but the garbage collector's pauses grow with the number of blocks. So a few long elements may share a
 * longer block than many short ones. No result of a command may depend on any of this.
 */

/** Up to this length, a block may have any number of elements. */
export const BLOCK_BYTES = 2048;
/** A longer block has at most this many elements. */
export const FEW_ELEMENTS = 32;
/** A block is merged with a neighbour if it is filled to at most this share. */
const SPARSE_SHARE = 1 / 4;
/** The result of a merge leaves room, so that the next element doesn't split it again. */
const MERGED_SHARE_MAX = 3 / 4;

export class Packing {
  /** Up to this length, a block may have `FEW_ELEMENTS` elements. A longer element has a block of its
   *  own. */
  readonly longBytes: number;

  constructor(longBytes: number) {
    this.longBytes = longBytes;
  }

  /** Whether so many elements of this total length may be in one block. */
  fits(length: number, count: number): boolean {
    return count === 1 || this.fillAtMost(1, length, count);
  }

  isSparse(length: number, count: number): boolean {
    return this.fillAtMost(SPARSE_SHARE, length, count);
  }

  mayMerge(length: number, count: number): boolean {
    return this.fillAtMost(MERGED_SHARE_MAX, length, count);
  }

  /**
   * How much a block with this many elements adds to `LargeCollection.blocks`. A snapshot splits long
   * blocks into chunks, and the loading node joins them differently. So where blocks can be long, each
   * element adds 1 / `FEW_ELEMENTS`, up to 1 per block. The sum is then the same after a restart.
   */
  weigh(count: number): number {
    return Math.min(1, this.longBytes > BLOCK_BYTES ? count / FEW_ELEMENTS : count);
  }

  /** Whether the elements fill at most this share of a block. */
  private fillAtMost(share: number, length: number, count: number): boolean {
    return length <= share * (count <= share * FEW_ELEMENTS ? this.longBytes : BLOCK_BYTES);
  }
}

/** For lists and streams, which change at their ends. jemalloc adds a page to each longer allocation. */
export const APPENDED = new Packing(14 * 1024);

/** For hashes, sets and sorted sets, which change anywhere. During a snapshot, each such change copies a
 *  block and keeps the old one, so long blocks would soon use up the memory for old data. */
export const SCATTERED = new Packing(BLOCK_BYTES);

/** @param sortBytes the length of the sort prefix of each key. Lists and streams have none. */
export const packingOf = (sortBytes: number): Packing => (sortBytes === 0 ? APPENDED : SCATTERED);
