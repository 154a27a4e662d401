import { mix, murmur3 } from '../murmur3.ts';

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

/** An entry copies a block once, so only its first change at each place counts. */
export class ChangedPlaces {
  private changes = 0;
  private readonly places = new Set<number>();
  /** The key of the current command; null if it has several. */
  private key: Uint8Array | null = null;
  private database = 0;
  private keyHash: number | null = null;

  beginEntry(): void {
    if (this.changes > ROUGH_CHANGES) this.places.clear();
    this.changes = 0;
  }

  /** Names the key to which the next changes belong; null if it isn't known. */
  enter(key: Uint8Array | null, database: number): void {
    this.key = key;
    this.database = database;
    this.keyHash = null;
  }

  /** Counts a change. @returns whether the caller must ask `copiedAt` or `copiedInSorted` for it */
  needsPlace(): boolean {
    return ++this.changes > ROUGH_CHANGES;
  }

  /** The memory that a change at this rank takes, in a list or stream of this count and length. */
  copiedAt(rank: number, count: number, bytes: number): number {
    if (rank === 0 || rank >= count - 1) return 0;
    const meanBytes = Math.ceil(bytes / count);
    const blockBytes = Math.min(
      LONG_BLOCK_BYTES,
      Math.max(BLOCK_COPY_BYTES, BLOCK_ELEMENTS * meanBytes),
    );
    const elements = elementsIn(blockBytes, meanBytes);
    const isNew = this.add(Math.floor(rank / elements));
    return isNew ? ORDERED_FACTOR * Math.min(LONG_BLOCK_BYTES, elements * meanBytes) : 0;
  }

  /**
   * Like `copiedAt`, for a hash, set or sorted set.
   * @param tree tells the trees of one collection apart
   */
  copiedInSorted(rank: number, meanBytes: number, tree: number): number {
    const { key } = this;
    if (key === null) return BLOCK_COPY_BYTES;
    this.keyHash ??= murmur3(key, 0, key.length, this.database);
    const elements = elementsIn(BLOCK_COPY_BYTES / SCATTERED_FACTOR, meanBytes);
    const place = mix(mix(mix(this.keyHash, tree), elements), Math.floor(rank / elements));
    return this.add(place | 0) ? BLOCK_COPY_BYTES : 0;
  }

  /** @returns whether the place is new */
  private add(place: number): boolean {
    const { size } = this.places;
    return this.places.add(place).size > size;
  }
}

/** The elements of a place. A power of two, so that places stay the same while the mean length drifts. */
const elementsIn = (blockBytes: number, meanBytes: number): number =>
  1 << (31 - Math.clz32(Math.ceil(blockBytes / meanBytes)));
