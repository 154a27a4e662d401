/*
 * Estimates the memory for changes of a collection. Beyond the first few, a change copies its block, and
 * the undo keeps the old one (collections/tree-context.ts). Nodes differ in their blocks, so the estimate
 * assumes blocks of a typical size. These numbers decide the results of commands, so other values need a
 * new feature level.
 */

/** The memory for each byte of a tree that is built in order, and of one that changes anywhere. */
export const ORDERED_FACTOR: number = 5 / 4;
export const SCATTERED_FACTOR: number = 13 / 8;
/** The memory of a block in a hash, set or sorted set. */
export const BLOCK_COPY_BYTES = 2048;
/** A block of a list or stream has about this many elements, within these lengths. */
const BLOCK_ELEMENTS = 32;
export const LONG_BLOCK_BYTES: number = 14 * 1024;
/** Each of an entry's first changes counts a block, which is quicker than finding its place. */
const ROUGH_CHANGES = 128;

/** Lists and streams mostly change at a few places, so only the first change at each place counts. */
export class ChangedPlaces {
  private changes = 0;
  private readonly places = new Set<number>();

  beginEntry(): void {
    if (this.changes > ROUGH_CHANGES) this.places.clear();
    this.changes = 0;
  }

  /** Counts a change. @returns whether the caller must ask `copiedAt` for it */
  needsPlace(): boolean {
    return ++this.changes > ROUGH_CHANGES;
  }

  /** The memory that a change at this rank takes, in a tree with this many elements and bytes. */
  copiedAt(rank: number, count: number, bytes: number): number {
    if (rank === 0 || rank >= count - 1) return 0;
    const meanBytes = Math.ceil(bytes / count);
    const blockBytes = Math.min(
      LONG_BLOCK_BYTES,
      Math.max(BLOCK_COPY_BYTES, BLOCK_ELEMENTS * meanBytes),
    );
    // A power of two, so that the places stay the same while the mean length drifts.
    const elements = 1 << (31 - Math.clz32(Math.ceil(blockBytes / meanBytes)));
    const { size } = this.places;
    const isNew = this.places.add(Math.floor(rank / elements)).size > size;
    return isNew ? ORDERED_FACTOR * Math.min(LONG_BLOCK_BYTES, elements * meanBytes) : 0;
  }
}
