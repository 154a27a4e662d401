import { EMPTY_BYTES } from '../../base/bytes/bytes.ts';
import { type Allocate, leavesOf, ownBytes } from '../collections/block.ts';
import { BlockTree } from '../collections/block-tree.ts';
import { firstExpiry } from '../collections/field-expiries.ts';
import { byExpiry, EXPIRY_BYTES, readExpiry } from '../collections/sort-keys.ts';
import type { LargeCollection, Stored } from '../collections/stored.ts';
import { TreeContext } from '../collections/tree-context.ts';
import { ValueType } from '../collections/value-type.ts';
import { Holes } from './holes.ts';
import { fitsOffHeap, OffHeapHashes } from './off-heap-hashes.ts';
import { SerialMap } from './serial-map.ts';
import type { Address } from './slab.ts';

/** The keyspace's bookkeeping for collections: the elements of large ones, and which hash has the field
 *  that expires first. It identifies keys by their serials. */
export class CollectionTable {
  /** How many keys aren't strings. */
  count = 0;
  /** The sum of `LargeCollection.memoryBytes` for the trees. */
  treeBytes = 0;
  /** The large hashes that are stored in a cell instead of a tree. */
  readonly offHeap = new OffHeapHashes();
  /** When the first field of any hash expires, in ms since 1970; Infinity if none does. */
  earliestMs = Number.POSITIVE_INFINITY;
  private holes = new Holes();
  /** The tree of each large collection, or the cell of an off-heap hash. */
  private readonly large = new SerialMap<LargeCollection | Address>();
  /** For each hash with fields that expire: when the first one does. */
  private readonly expiries = new SerialMap<number>();
  /** The earliest field expiry time of each hash, sorted by time and then by the serial of the key. */
  private readonly order = new BlockTree(new TreeContext(), 0);

  /** About how much memory the large collections take. */
  get memoryBytes(): number {
    return this.treeBytes + this.offHeap.memoryBytes;
  }

  /** Uses the estimate of holes that all databases share. */
  shareHoles(holes: Holes): void {
    this.holes = holes;
    this.offHeap.slab.holes = holes;
  }

  /**
   * The large collection of a key; undefined for a small collection or a string.
   * @param epoch the current `TreeContext.epoch`
   * @param allocate provides the bytes of an off-heap hash, which is copied
   */
  largeOf(
    serial: number,
    epoch: number,
    allocate: Allocate = ownBytes,
  ): LargeCollection | undefined {
    const large = this.large.get(serial);
    return typeof large === 'number' ? this.offHeap.copyOf(large, epoch, allocate) : large;
  }

  /** The tree of a key, or the cell of its off-heap hash. The caller shares that cell, and must free
   *  it. */
  hold(serial: number): LargeCollection | Address | undefined {
    const large = this.large.get(serial);
    if (typeof large === 'number') this.offHeap.share(large);
    return large;
  }

  isOffHeap(serial: number): boolean {
    return typeof this.large.get(serial) === 'number';
  }

  /** The memory of a key's tree, which a snapshot may hold after the key is gone; 0 if it has none. */
  treeBytesOf(serial: number): number {
    return treeBytesIn(this.large.get(serial));
  }

  /** Records the elements of a key that wasn't a collection before. */
  add(serial: number, type: ValueType, stored: Stored): void {
    this.count++;
    this.update(serial, type, stored);
  }

  /** Records the new elements of a key that was a collection before. */
  update(serial: number, type: ValueType, stored: Stored): void {
    const large = stored instanceof Uint8Array ? null : stored;
    this.setLarge(serial, large, type === ValueType.Hash);
    this.setExpiry(serial, type === ValueType.Hash ? firstExpiry(stored) : null);
  }

  remove(serial: number): void {
    this.count--;
    this.setLarge(serial, null, false);
    this.setExpiry(serial, null);
  }

  private setLarge(serial: number, large: LargeCollection | null, isHash: boolean): void {
    const before = this.large.get(serial);
    const cell = typeof before === 'number' ? before : null;
    const isOffHeap = isHash && large !== null && fitsOffHeap(large);
    const after = isOffHeap ? this.offHeap.put(serial, large, cell) : large;
    if (cell !== null && !isOffHeap) {
      this.offHeap.free(cell);
      if (large !== null) ownBlocks(large);
    }
    const freedBytes = treeBytesIn(before) - treeBytesIn(after);
    this.treeBytes -= freedBytes;
    this.holes.add(freedBytes);
    if (after === null) this.large.delete(serial);
    else if (after !== before) this.large.set(serial, after);
  }

  /** Continues to empty sparse pages of off-heap hashes (`Slab.compact`).
   *  @returns whether there is more to do */
  compact(workMax: number): boolean {
    const { large, offHeap } = this;
    const { slab } = offHeap;
    if (!slab.needsCompaction) return false;
    return slab.compact(workMax, (address) => {
      const serial = offHeap.serialAt(address);
      // A corrupt serial must not give this cell to a different key.
      if (large.get(serial) !== address) return;
      large.set(serial, slab.copy(address));
      slab.free(address);
    });
  }

  /** Compacts sparse pages of off-heap hashes as fast as new pages are allocated. */
  keepPace(workMax: number): void {
    const { owedWork } = this.offHeap.slab;
    if (owedWork > 0) this.compact(Math.min(owedWork, workMax));
  }

  /** Records when the first field of a hash expires; null if none does. */
  private setExpiry(serial: number, expiresAtMs: number | null): void {
    const { expiries, order } = this;
    const beforeMs = expiries.get(serial) ?? null;
    if (expiresAtMs === beforeMs) return;
    if (beforeMs !== null) {
      order.find(placeOf(beforeMs, serial));
      order.removeHere();
    }
    if (expiresAtMs === null) expiries.delete(serial);
    else {
      expiries.set(serial, expiresAtMs);
      order.put(placeOf(expiresAtMs, serial), EMPTY_BYTES);
    }
    this.earliestMs = this.first?.expiresAtMs ?? Number.POSITIVE_INFINITY;
  }

  /** The hash whose field expires first. */
  get first(): { readonly serial: number; readonly expiresAtMs: number } | undefined {
    const { order } = this;
    if (order.count === 0) return undefined;
    order.toRank(0);
    const place = order.element.nameBytes;
    const [expiresAtMs, serial] = [readExpiry(place, 0), readExpiry(place, EXPIRY_BYTES)];
    return { serial, expiresAtMs };
  }
}

const treeBytesIn = (large: LargeCollection | Address | null | undefined): number =>
  typeof large === 'number' ? 0 : (large?.memoryBytes ?? 0);

/** Gives a tree that has grown from the copy of an off-heap hash its own memory. The short-lived bytes of
 *  that copy would keep a whole block of the arena alive. */
function ownBlocks({ root }: LargeCollection): void {
  for (const block of leavesOf(root))
    if (block.bytes.length < block.bytes.buffer.byteLength) block.bytes = block.bytes.slice();
}

const placeOf = (expiresAtMs: number, serial: number): Uint8Array =>
  byExpiry(expiresAtMs, byExpiry(serial, EMPTY_BYTES));
