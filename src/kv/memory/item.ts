import { byteString } from '../../base/bytes/bytes.ts';
import type { Revision } from '../../base/log/ids.ts';
import { bytesIn } from '../collections/stored.ts';
import type { ValueType } from '../collections/value-type.ts';
import { type Cells, LARGE } from './cells.ts';
import type { Address } from './slab.ts';

/** A key with its value and metadata. Valid until the next change of the keyspace. */
export class Item {
  private readonly cells: Cells;
  private readonly address: Address;

  constructor(cells: Cells, address: Address) {
    this.cells = cells;
    this.address = address;
  }

  /** The key as a byte string. */
  get key(): string {
    return this.cells.key(this.address);
  }

  get keyLength(): number {
    return this.cells.keyLength(this.address);
  }

  /** Like `key`, but at most this many bytes of it. */
  keyStart(bytesMax: number): string {
    const from = this.cells.keyFrom(this.address);
    return byteString(
      this.cells.bytes(this.address),
      from,
      from + Math.min(this.keyLength, bytesMax),
    );
  }

  /** The value as a byte string. For a collection: its packed elements, or the summary of a large one. */
  get value(): string {
    return this.cells.value(this.address);
  }

  /** The value without a copy: the bytes where they are stored. */
  get valueBytes(): Uint8Array {
    const { cells, address } = this;
    const from = cells.keyFrom(address) + cells.keyLength(address);
    return cells.bytes(address).subarray(from, from + cells.valueLength(address));
  }

  /** The length of the value. For a collection: the length of its packed elements. */
  get valueLength(): number {
    return dataLength(this.cells, this.address);
  }

  get type(): ValueType {
    return typeIn(this.cells.type(this.address));
  }

  /** Whether the value is a large collection. */
  get isLarge(): boolean {
    return this.cells.type(this.address) >= LARGE;
  }

  /** The revision that wrote the value. */
  get modRevision(): Revision {
    return this.cells.modRevision(this.address);
  }

  /** The key's number in the order of creation, starting at 1. No other key ever gets it. */
  get serial(): number {
    return this.cells.serial(this.address);
  }

  /** When the key expires, in ms since 1970, or NO_EXPIRY. */
  get expiresAtMs(): number {
    return this.cells.expiresAtMs(this.address);
  }
}

/** Extracts the value type from a cell's type code, which also has a flag for large collections. */
export const typeIn = (code: number): ValueType => (code & ~LARGE) as ValueType;

/** The length of a string, or of the packed elements of a collection. */
export function dataLength(cells: Cells, address: Address): number {
  const length = cells.valueLength(address);
  if (cells.type(address) < LARGE) return length;
  return bytesIn(cells.bytes(address), cells.keyFrom(address) + cells.keyLength(address));
}
