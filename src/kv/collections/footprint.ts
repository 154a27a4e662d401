import { BLOCK_BYTES, roomFor } from './block.ts';

/** The memory of a block besides its bytes: three objects, and the allocator's records. */
export const BLOCK_OVERHEAD_BYTES = 480;
/** Blocks that split in the middle are about three fifths full, and have some spare capacity. */
const SPLIT_BLOCK_BYTES = (3 / 5) * BLOCK_BYTES;
const SPLIT_CAPACITY = 1.2;

/**
 * Estimates the memory of a tree. It doesn't look at the blocks, so it is the same on all nodes and after a
 * restart, and a copy that shares its blocks counts in full.
 * @param bytes,count the total length and the number of its entries
 * @param isAppended whether entries are added at the ends, which fills blocks with whole entries
 */
export function treeMemoryBytes(bytes: number, count: number, isAppended: boolean): number {
  if (isAppended && count > 0) return appendedMemoryBytes(bytes, count);
  const blocks = Math.min(count, 1 + bytes / SPLIT_BLOCK_BYTES);
  const capacity = Math.min(SPLIT_CAPACITY * bytes, count * BLOCK_BYTES);
  return Math.floor(Math.max(bytes, capacity) + blocks * BLOCK_OVERHEAD_BYTES);
}

/** An entry of over half a block has a block to itself. Lengths vary, so the share of such entries rises
 *  gradually with their average: one command must not make the estimate jump. */
function appendedMemoryBytes(bytes: number, count: number): number {
  const averageBytes = bytes / count;
  const aloneShare = Math.min(1, Math.max(0, averageBytes - BLOCK_BYTES / 2) / (BLOCK_BYTES / 8));
  const packedBytes = bytes + Math.min(count, 1 + bytes / BLOCK_BYTES) * BLOCK_OVERHEAD_BYTES;
  const aloneBytes = count * (roomFor(averageBytes) + BLOCK_OVERHEAD_BYTES);
  return Math.floor(packedBytes + aloneShare * (aloneBytes - packedBytes));
}
