import { EMPTY_BYTES } from '../../base/bytes.ts';
import { BlockTree } from '../collections/block-tree.ts';
import { firstExpiry } from '../collections/field-expiries.ts';
import { byExpiry, EXPIRY_BYTES, readExpiry } from '../collections/sort-keys.ts';
import type { LargeCollection, Stored } from '../collections/stored.ts';
import { TreeContext } from '../collections/tree-context.ts';
import { ValueType } from '../collections/value-type.ts';
import { Holes } from './holes.ts';
import { SerialMap } from './serial-map.ts';

/** The keyspace's bookkeeping for collections: the trees of large ones, and which hash has the field that
 *  expires first. It identifies keys by their serials. */
export class CollectionTable {
  /** How many keys aren't strings. */
  count = 0;
  /** The sum of `LargeCollection.memoryBytes`. */
  memoryBytes = 0;
  /** A keyspace replaces this with the estimate that all databases share. */
  holes = new Holes();
  /** When the first field of any hash expires, in ms since 1970; Infinity if none does. */
  earliestMs = Number.POSITIVE_INFINITY;
  private readonly large = new SerialMap<LargeCollection>();
  /** For each hash with fields that expire: when the first one does. */
  private readonly expiries = new SerialMap<number>();
  /** The earliest field expiry time of each hash, sorted by time and then by the serial of the key. */
  private readonly order = new BlockTree(new TreeContext(), 0);

  /** The large collection of a key; undefined for a small collection or a string. */
  largeOf(serial: number): LargeCollection | undefined {
    return this.large.get(serial);
  }

  memoryOf(serial: number): number {
    return this.large.get(serial)?.memoryBytes ?? 0;
  }

  /** Records the elements of a key that wasn't a collection before. */
  add(serial: number, type: ValueType, stored: Stored): void {
    this.count++;
    this.update(serial, type, stored);
  }

  /** Records the new elements of a key that was a collection before. */
  update(serial: number, type: ValueType, stored: Stored): void {
    this.setLarge(serial, stored instanceof Uint8Array ? null : stored);
    this.setExpiry(serial, type === ValueType.Hash ? firstExpiry(stored) : null);
  }

  remove(serial: number): void {
    this.count--;
    this.setLarge(serial, null);
    this.setExpiry(serial, null);
  }

  private setLarge(serial: number, large: LargeCollection | null): void {
    const before = this.large.get(serial);
    const freedBytes = (before?.memoryBytes ?? 0) - (large?.memoryBytes ?? 0);
    this.memoryBytes -= freedBytes;
    this.holes.add(freedBytes);
    if (large !== null) this.large.set(serial, large);
    else if (before !== undefined) this.large.delete(serial);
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
    const place = order.entry.nameBytes;
    const [expiresAtMs, serial] = [readExpiry(place, 0), readExpiry(place, EXPIRY_BYTES)];
    return { serial, expiresAtMs };
  }
}

const placeOf = (expiresAtMs: number, serial: number): Uint8Array =>
  byExpiry(expiresAtMs, byExpiry(serial, EMPTY_BYTES));
