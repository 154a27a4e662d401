import { copyBytes, readU32, readU64, writeU32, writeU64 } from '../../base/bytes/bytes.ts';
import { ChurnMap } from '../../base/churn-map.ts';
import { type Allocate, type Block, leavesOf } from '../collections/block.ts';
import { BLOCK_BYTES } from '../collections/packing.ts';
import type { LargeCollection } from '../collections/stored.ts';
import { type Address, pageOf, Slab } from './slab.ts';

// A cell has: serial u64 · length u32 · count u32 · digest u32 · the packed fields.
const LENGTH_AT = 8;
const COUNT_AT = 12;
const DIGEST_AT = 16;
const HEAD_BYTES = 20;
/** The memory of an off-heap hash besides its cell: its entry in a map. */
const OVERHEAD_BYTES = 40;
/** A copy has room for a few more short fields. */
const SPARE_BYTES = 96;

/** Whether a large hash is stored as an off-heap hash. That depends only on its content, so a restart
 *  doesn't change it. Each command copies an off-heap hash, which would be too slow for longer hashes. */
export const fitsOffHeap = ({ bytes, index }: LargeCollection): boolean =>
  index === null && bytes <= BLOCK_BYTES;

/**
 * Keeps large hashes that fit into one block, such as jobs, in cells that the garbage collector doesn't
 * scan. `CollectionTable` has the address of each.
 *
 * A hash is only copied in and out. So nothing else refers to its cell, which can be overwritten, moved
 * or freed at any time. A change of a copy has no effect until the copy is put back. Only a savepoint
 * shares a cell, until its log entry ends. If it made copies instead, no memory limit would count them.
 */
export class OffHeapHashes {
  readonly slab = new Slab();
  private count = 0;
  /** For each shared cell, the number of its owners besides the first. Empty between entries. */
  private readonly shares = new ChurnMap<Address, number>();

  /** About how much memory the hashes take, without the gaps between them. */
  get memoryBytes(): number {
    return this.slab.bytesReserved - this.slab.freeBytes + this.count * OVERHEAD_BYTES;
  }

  /**
   * Stores a hash for which `fitsOffHeap` holds.
   * @param serial the serial of the hash's key
   * @param before the cell that it replaces, which is reused or freed
   */
  put(serial: number, { bytes, digest, root }: LargeCollection, before: Address | null): Address {
    const address = this.cellFor(HEAD_BYTES + bytes, before);
    const page = this.slab.pageBytes[pageOf(address)]!;
    const at = this.slab.offsetOf(address);
    writeU64(page, at, serial);
    writeU32(page, at + LENGTH_AT, bytes);
    writeU32(page, at + COUNT_AT, root.count);
    writeU32(page, at + DIGEST_AT, digest);
    let to = at + HEAD_BYTES;
    for (const block of leavesOf(root)) to = copyBytes(block.bytes, 0, block.length, page, to);
    return address;
  }

  /** The cell always has the smallest size that fits, so that `memoryBytes` follows from the content. */
  private cellFor(bytes: number, before: Address | null): Address {
    const { slab } = this;
    const isOwn = before !== null && this.shares.get(before) === undefined;
    if (isOwn && slab.fits(slab.bytesOf(before), bytes)) return before;
    if (before !== null) this.free(before);
    this.count++;
    return slab.allocate(bytes);
  }

  /**
   * A copy of a hash, as a tree of one block.
   * @param epoch the current `TreeContext.epoch`, so that a change doesn't copy the block again
   */
  copyOf(address: Address, epoch: number, allocate: Allocate): LargeCollection {
    const { slab } = this;
    const page = slab.pageBytes[pageOf(address)]!;
    const at = slab.offsetOf(address);
    const cellBytes = slab.bytesOf(address);
    // The memory check has to survive a corrupt length, in order to report it.
    const length = Math.min(readU32(page, at + LENGTH_AT), cellBytes - HEAD_BYTES);
    const bytes = allocate(length + SPARE_BYTES);
    copyBytes(page, at + HEAD_BYTES, at + HEAD_BYTES + length, bytes, 0);
    const count = readU32(page, at + COUNT_AT);
    const root: Block = { isBlock: true, age: epoch, count, bytes, length };
    const digest = readU32(page, at + DIGEST_AT) | 0;
    return { root, index: null, bytes: length, blocks: 1, digest, memoryBytes: cellBytes };
  }

  /** Adds an owner to a cell. The cell stays unchanged until that owner calls `free`. */
  share(address: Address): void {
    this.shares.set(address, (this.shares.get(address) ?? 0) + 1);
  }

  free(address: Address): void {
    const others = this.shares.get(address) ?? 0;
    if (others > 1) this.shares.set(address, others - 1);
    else if (others === 1) this.shares.delete(address);
    else {
      this.slab.free(address);
      this.count--;
    }
  }

  serialAt(address: Address): number {
    return readU64(this.slab.pageBytes[pageOf(address)]!, this.slab.offsetOf(address));
  }
}
