import type { Address } from './slab.ts';

/*
 * The state's hash has a hash of each whole value, which takes about a millisecond for 1 MB. So a long
 * string that is edited or renamed is hashed later, once for many changes. Until then its hash is
 * *pending*, and its cell has a share that is made from a stale one. (A summed string needs that only for
 * its first edit: see word-sum.ts.) The hash is computed:
 *
 * - before the state's hash is read, so that no reader can tell the difference (`Keyspace.digest`);
 * - after an entry that leaves more than `PENDING_BYTES_MAX` pending (`Databases.limitPendingHashes`);
 * - within a second, because a flipped bit would become a part of it (replica/checks/memory-walk.ts).
 *
 * Nodes differ in which hashes are pending, so no result and no counted work may depend on it.
 */

/** Bounds the time that reading the state's hash takes. A single value may be longer. */
export const PENDING_BYTES_MAX = 8 * 1024 * 1024;

/** The cells whose hashes are pending. */
export class PendingHashes {
  private readonly lengths = new Map<Address, number>();
  private sum = 0;

  get count(): number {
    return this.lengths.size;
  }

  /** The length of their values together. */
  get bytes(): number {
    return this.sum;
  }

  /** The cell that has been pending longest. There must be one. */
  get oldest(): Address {
    return this.lengths.keys().next().value!;
  }

  has(address: Address): boolean {
    return this.sum > 0 && this.lengths.has(address);
  }

  /** @param length that of the value, which isn't empty */
  set(address: Address, length: number): void {
    this.sum += length - (this.lengths.get(address) ?? 0);
    this.lengths.set(address, length);
  }

  delete(address: Address): void {
    if (!this.has(address)) return;
    this.sum -= this.lengths.get(address)!;
    this.lengths.delete(address);
  }
}
