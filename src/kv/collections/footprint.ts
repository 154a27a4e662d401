import { APPENDED, BLOCK_BYTES } from './packing.ts';

/*
 * Estimates the memory of a tree from the length and the number of its elements, and from the weight of
 * its blocks (`Packing.weigh`). A snapshot keeps all three, so a restart doesn't change the estimate. A
 * copy that shares its blocks counts in full.
 */

/** The memory of a block besides its bytes: three objects, and the allocator's records. */
export const BLOCK_OVERHEAD_BYTES = 480;
/** Blocks that split in the middle are about three fifths full, and have some spare capacity. */
const SPLIT_BLOCK_BYTES = (3 / 5) * BLOCK_BYTES;
const SPLIT_CAPACITY = 1.2;

/** For a tree that grows at its ends. Its full blocks have no spare capacity. */
export function appendedMemoryBytes(bytes: number, blocks: number, count: number): number {
  const longBlocks = Math.min(count, bytes / APPENDED.longBytes);
  return Math.floor(bytes + Math.max(1, blocks, longBlocks) * BLOCK_OVERHEAD_BYTES);
}

/** For a tree that gets new elements anywhere. */
export function sortedMemoryBytes(bytes: number, blocks: number): number {
  const capacity = Math.min(SPLIT_CAPACITY * bytes, blocks * BLOCK_BYTES);
  return Math.floor(Math.max(bytes, capacity) + blocks * BLOCK_OVERHEAD_BYTES);
}

/** For an index. A restart builds it anew with different blocks, so the present ones aren't counted. */
export const indexMemoryBytes = (bytes: number, count: number): number =>
  sortedMemoryBytes(bytes, Math.min(count, 1 + bytes / SPLIT_BLOCK_BYTES));
