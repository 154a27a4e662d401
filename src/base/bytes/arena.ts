/** A piece that is longer than this fraction of a block gets its own allocation. */
const SHARE_MAX = 1 / 4;
/** The length of the first block. Each block is twice as long as the previous one, because most
 *  streams never need the second. */
const FIRST_BLOCK_BYTES = 4 * 1024;

/**
 * Allocates small byte arrays as pieces of larger blocks, at a third of the cost of separate
 * allocations. A piece keeps its whole block in memory, so this is only for arrays that are dropped in
 * about the order in which they were created, such as the records of a log.
 */
export class Arena {
  private readonly blockBytes: number;
  private nextBlockBytes: number;
  private block = new ArrayBuffer(0);
  /** The length of the current block, cached because reading it from a typed array is slow. */
  private length = 0;
  private used = 0;

  constructor(blockBytes = 64 * 1024) {
    this.blockBytes = blockBytes;
    this.nextBlockBytes = Math.min(FIRST_BLOCK_BYTES, blockBytes);
  }

  /** Returns a zeroed piece of this length. */
  take(length: number): Uint8Array {
    if (length > this.blockBytes * SHARE_MAX) return new Uint8Array(length);
    if (this.used + length > this.length) this.nextBlock(length);
    const piece = new Uint8Array(this.block, this.used, length);
    this.used += length;
    return piece;
  }

  private nextBlock(lengthMin: number): void {
    while (this.nextBlockBytes * SHARE_MAX < lengthMin) this.nextBlockBytes *= 2;
    this.length = Math.min(this.nextBlockBytes, this.blockBytes);
    this.block = new ArrayBuffer(this.length);
    this.nextBlockBytes = Math.min(2 * this.nextBlockBytes, this.blockBytes);
    this.used = 0;
  }
}

const shared = new Arena();

/**
 * Returns a zeroed array that is needed only for a moment, such as during one command. Don't store it,
 * because it keeps a whole block in memory. `new Uint8Array` costs ten times as much: above 64 bytes it
 * calls `malloc`, and below, V8 has to move the array off its heap as soon as `subarray`, `buffer` or
 * native code touches it.
 */
export const shortLived = (length: number): Uint8Array => shared.take(length);
