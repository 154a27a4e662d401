import { EMPTY_BYTES } from '../../base/bytes.ts';
import { BlockAge } from '../collections/block-age.ts';
import { BlockTree } from '../collections/block-tree.ts';
import { firstDeadline } from '../collections/field-deadlines.ts';
import { byDeadline, DEADLINE_BYTES, readDeadline } from '../collections/sort-keys.ts';
import type { LargeCollection } from '../collections/stored.ts';
import { ValueType } from '../collections/value-type.ts';

/** The keyspace's bookkeeping for collections: the trees of large ones, and which hash has the field that
 *  expires first. It identifies keys by their serials. */
export class CollectionTable {
  /** How many keys aren't strings. */
  count = 0;
  /** When the first field of any hash expires, in ms since 1970; Infinity if none does. */
  earliestMs = Number.POSITIVE_INFINITY;
  private readonly large = new Map<number, LargeCollection>();
  /** For each hash with fields that expire: when the first one does. */
  private readonly deadlines = new Map<number, number>();
  /** The same deadlines, sorted by time and then by serial. */
  private readonly order = new BlockTree(new BlockAge(), 0);

  /** @returns undefined for a small collection, or a string */
  largeOf(serial: number): LargeCollection | undefined {
    return this.large.get(serial);
  }

  /** @param packed the elements of a small collection */
  add(serial: number, type: ValueType, packed: Uint8Array, large: LargeCollection | null): void {
    this.count++;
    if (large !== null) this.large.set(serial, large);
    if (type !== ValueType.Hash) return;
    const deadlineMs = firstDeadline(large ?? packed);
    if (deadlineMs === null) return;
    this.deadlines.set(serial, deadlineMs);
    this.order.put(placeOf(deadlineMs, serial), EMPTY_BYTES);
    this.earliestMs = Math.min(this.earliestMs, deadlineMs);
  }

  remove(serial: number): void {
    this.count--;
    this.large.delete(serial);
    const deadlineMs = this.deadlines.get(serial);
    if (deadlineMs === undefined) return;
    this.deadlines.delete(serial);
    this.order.find(placeOf(deadlineMs, serial));
    this.order.removeHere();
    if (deadlineMs === this.earliestMs)
      this.earliestMs = this.first?.deadlineMs ?? Number.POSITIVE_INFINITY;
  }

  /** The hash whose field expires first. */
  get first(): { readonly serial: number; readonly deadlineMs: number } | undefined {
    const { order } = this;
    if (order.count === 0) return undefined;
    order.toRank(0);
    const place = order.entry.nameBytes;
    const [deadlineMs, serial] = [readDeadline(place, 0), readDeadline(place, DEADLINE_BYTES)];
    return { serial, deadlineMs };
  }
}

const placeOf = (deadlineMs: number, serial: number): Uint8Array =>
  byDeadline(deadlineMs, byDeadline(serial, EMPTY_BYTES));
