import { byteString, copyBytes } from '../../base/bytes/bytes.ts';
import { type Revision, revision } from '../../base/log/ids.ts';
import { murmur3View } from '../murmur3.ts';
import { NumberList } from './number-list.ts';
import { PendingHashes } from './pending-hashes.ts';
import { type Address, pageOf, Slab } from './slab.ts';
import { applyEdit, type ValueEdit } from './value-edit.ts';

// A cell has seven words, then the key, then the value. If the key has a TTL, two more words
// follow at the next multiple of four bytes. The words are in the byte order of the host, because they
// never leave the process.
const SHARE = 0;
const REVISION_LOW = 1;
const REVISION_HIGH = 2;
const SERIAL_LOW = 3;
const SERIAL_HIGH = 4;
const KEY_LENGTH = 5;
const VALUE_LENGTH = 6;
const HEADER_BYTES = 28;
const EXPIRY_BYTES = 8;
/** A bit of the word SERIAL_HIGH that says that the cell ends with an expiry time. A serial is below
 *  2^53, so this bit is free. */
const HAS_EXPIRY = 1 << 31;
const SERIAL_HIGH_MASK = 0x1f_ffff;
/** SERIAL_HIGH also holds the type of the value, and whether it is a large collection, from this bit
 *  on. */
const TYPE_SHIFT = 24;
const TYPE_MASK = 0xf;
/** A flag in the type code that says that the cell holds only the summary of a large collection
 *  (collections/stored.ts). */
export const LARGE = 8;
/** A bit of SERIAL_HIGH that says that the string is hashed as a sum (word-sum.ts). */
const IS_SUMMED = 1 << 28;
const WORD = 2 ** 32;
const IS_LITTLE_ENDIAN = new Uint8Array(Uint32Array.of(1).buffer)[0] === 1;

/** The expiry time of a key that has none. A key is deleted when it is given one that has passed, so
 *  every stored expiry time is later than this. */
export const NO_EXPIRY = 0;

/**
 * Keys with their values, as cells of a slab. Keys and values are copied from bytes[from, to) of a
 * larger array. A slice would cost an object and keep the whole array in memory.
 */
export class Cells {
  readonly slab: Slab = new Slab();
  readonly pending = new PendingHashes();
  private deferredFrees: NumberList | null = null;

  /** Memory allocated from the host, in bytes. */
  get bytesReserved(): number {
    return this.slab.bytesReserved;
  }

  /**
   * Creates a cell for key[keyFrom, keyTo) and a value of this length, which `write` must fill in.
   * @param serial the number of the key in the order of creation, below 2^53.
   * @param expiresAtMs NO_EXPIRY takes no memory.
   */
  create(
    key: Uint8Array,
    keyFrom: number,
    keyTo: number,
    valueBytes: number,
    serial: number,
    expiresAtMs = NO_EXPIRY,
    type = 0,
  ): Address {
    const keyLength = keyTo - keyFrom;
    const { slab } = this;
    const address = slab.allocate(cellBytes(keyLength + valueBytes, expiresAtMs !== NO_EXPIRY));
    const offset = this.slab.offsetOf(address);
    const words = slab.pageWords[pageOf(address)]!;
    const at = offset >> 2;
    words[at + SERIAL_LOW] = serial;
    words[at + SERIAL_HIGH] = (serial / WORD) | (type << TYPE_SHIFT);
    words[at + KEY_LENGTH] = keyLength;
    words[at + VALUE_LENGTH] = valueBytes;
    if (expiresAtMs !== NO_EXPIRY) writeExpiry(words, at, expiresAtMs);
    copyBytes(key, keyFrom, keyTo, slab.pageBytes[pageOf(address)]!, offset + HEADER_BYTES);
    return address;
  }

  /** Creates a complete cell. Its key starts at `from`, and the value follows directly. */
  restore(
    view: DataView,
    from: number,
    keyLength: number,
    valueLength: number,
    serial: number,
    modRevision: number,
    share: number,
    expiresAtMs: number,
    type = 0,
  ): Address {
    const { slab } = this;
    const length = keyLength + valueLength;
    const address = slab.allocate(cellBytes(length, expiresAtMs !== NO_EXPIRY));
    const page = pageOf(address);
    const words = slab.pageWords[page]!;
    const at = this.slab.offsetOf(address) >> 2;
    words[at + SHARE] = share;
    words[at + REVISION_LOW] = modRevision;
    words[at + REVISION_HIGH] = modRevision / WORD;
    words[at + SERIAL_LOW] = serial;
    words[at + SERIAL_HIGH] = (serial / WORD) | (type << TYPE_SHIFT);
    words[at + KEY_LENGTH] = keyLength;
    words[at + VALUE_LENGTH] = valueLength;
    if (expiresAtMs !== NO_EXPIRY) writeExpiry(words, at, expiresAtMs);
    const wordsAt = at + HEADER_BYTES / 4;
    const whole = length & ~3;
    for (let i = 0; i < whole; i += 4) {
      words[wordsAt + (i >> 2)] = view.getInt32(from + i, IS_LITTLE_ENDIAN);
    }
    const bytes = slab.pageBytes[page]!;
    for (let i = whole; i < length; i++) bytes[4 * wordsAt + i] = view.getUint8(from + i);
    return address;
  }

  free(address: Address): void {
    this.pending.delete(address);
    if (this.deferredFrees === null) this.slab.free(address);
    else this.deferredFrees.push(address);
  }

  /** Runs an action during which freed cells stay intact. */
  keepingFreed(action: () => void): void {
    if (this.deferredFrees !== null) {
      action();
      return;
    }
    this.deferFrees();
    action();
    for (const address of this.takeDeferredFrees()) this.slab.free(address);
  }

  /** Keeps freed cells intact until `takeDeferredFrees`. */
  deferFrees(): void {
    this.deferredFrees = new NumberList();
  }

  /** Ends `deferFrees`. @returns the cells that the caller has to free */
  takeDeferredFrees(): Iterable<Address> {
    const { values } = this.deferredFrees!;
    this.deferredFrees = null;
    return values;
  }

  /**
   * Makes room for a value of another length, and sets its expiry time and type: in the same cell if the
   * size fits, otherwise in a new cell with the same key. Then the caller must free the old cell.
   */
  resize(address: Address, valueBytes: number, expiresAtMs = NO_EXPIRY, type = 0): Address {
    const { slab } = this;
    const offset = this.slab.offsetOf(address);
    const at = offset >> 2;
    const words = slab.pageWords[pageOf(address)]!;
    const keyLength = words[at + KEY_LENGTH]!;
    const before = cellBytes(keyLength + words[at + VALUE_LENGTH]!, words[at + SERIAL_HIGH]! < 0);
    const after = cellBytes(keyLength + valueBytes, expiresAtMs !== NO_EXPIRY);
    if (slab.fits(before, after)) {
      words[at + VALUE_LENGTH] = valueBytes;
      words[at + SERIAL_HIGH] =
        (words[at + SERIAL_HIGH]! & SERIAL_HIGH_MASK) | (type << TYPE_SHIFT);
      if (expiresAtMs !== NO_EXPIRY) writeExpiry(words, at, expiresAtMs);
      return address;
    }
    const keyFrom = offset + HEADER_BYTES;
    const bytes = slab.pageBytes[pageOf(address)]!;
    const serial = this.serial(address);
    return this.create(bytes, keyFrom, keyFrom + keyLength, valueBytes, serial, expiresAtMs, type);
  }

  /**
   * Fills in the value and revision after `create` or `resize`. The value starts at
   * bytes[valueFrom] and has the length given there. `setShare` must follow.
   */
  write(address: Address, bytes: Uint8Array, valueFrom: number, modRevision: Revision): void {
    const { slab } = this;
    const offset = this.slab.offsetOf(address);
    const at = offset >> 2;
    const words = slab.pageWords[pageOf(address)]!;
    words[at + REVISION_LOW] = modRevision;
    words[at + REVISION_HIGH] = modRevision / WORD;
    const valueAt = offset + HEADER_BYTES + words[at + KEY_LENGTH]!;
    const valueTo = valueFrom + words[at + VALUE_LENGTH]!;
    copyBytes(bytes, valueFrom, valueTo, slab.pageBytes[pageOf(address)]!, valueAt);
  }

  /** Whether `edit` can give the cell a value of this length, and this expiry time. */
  hasRoom(address: Address, valueBytes: number, expiresAtMs: number): boolean {
    const bytes = cellBytes(this.keyLength(address) + valueBytes, expiresAtMs !== NO_EXPIRY);
    return bytes <= this.slab.bytesOf(address);
  }

  /** Creates a cell with the same key and serial, and with room for a value of this length and this
   *  expiry time. It has as much of the old value as fits, and needs an `edit`. */
  copyForEdit(address: Address, valueBytes: number, expiresAtMs: number): Address {
    const [bytes, from, to] = [this.bytes(address), this.keyFrom(address), this.valueFrom(address)];
    const [serial, type] = [this.serial(address), this.type(address)];
    const copy = this.create(bytes, from, to, valueBytes, serial, expiresAtMs, type);
    const kept = Math.min(valueBytes, this.valueLength(address));
    this.slab.pageWords[pageOf(copy)]![(this.slab.offsetOf(copy) >> 2) + VALUE_LENGTH] = kept;
    copyBytes(bytes, to, to + kept, this.bytes(copy), this.valueFrom(copy));
    return copy;
  }

  /** Changes a cell in place. It must have room, and needs a new share afterwards. */
  edit(address: Address, edit: ValueEdit, modRevision: Revision, expiresAtMs: number): void {
    const words = this.slab.pageWords[pageOf(address)]!;
    const at = this.slab.offsetOf(address) >> 2;
    applyEdit(edit, this.bytes(address), this.valueFrom(address), words[at + VALUE_LENGTH]!);
    words[at + REVISION_LOW] = modRevision;
    words[at + REVISION_HIGH] = modRevision / WORD;
    words[at + VALUE_LENGTH] = edit.length;
    words[at + SERIAL_HIGH]! &= ~HAS_EXPIRY;
    if (expiresAtMs !== NO_EXPIRY) writeExpiry(words, at, expiresAtMs);
  }

  /** The hash of the value, whose seed is the hash of the key with this seed. */
  murmur(address: Address, seed: number): number {
    const { slab } = this;
    const offset = slab.offsetOf(address);
    const words = slab.pageWords[pageOf(address)]!;
    const view = slab.pageViews[pageOf(address)]!;
    const keyFrom = offset + HEADER_BYTES;
    const valueFrom = keyFrom + words[(offset >> 2) + KEY_LENGTH]!;
    const valueTo = valueFrom + words[(offset >> 2) + VALUE_LENGTH]!;
    return murmur3View(view, valueFrom, valueTo, murmur3View(view, keyFrom, valueFrom, seed));
  }

  /** @param isPending whether the share was made from a stale hash of the value */
  setShare(address: Address, share: number, isPending: boolean): void {
    this.slab.pageWords[pageOf(address)]![(this.slab.offsetOf(address) >> 2) + SHARE] = share;
    if (isPending) this.pending.set(address, this.valueLength(address));
    else this.pending.delete(address);
  }

  isSummed(address: Address): boolean {
    const words = this.slab.pageWords[pageOf(address)]!;
    return (words[(this.slab.offsetOf(address) >> 2) + SERIAL_HIGH]! & IS_SUMMED) !== 0;
  }

  /** `create` and `resize` clear this mark. */
  setSummed(address: Address, isSummed: boolean): void {
    const words = this.slab.pageWords[pageOf(address)]!;
    const at = (this.slab.offsetOf(address) >> 2) + SERIAL_HIGH;
    words[at] = isSummed ? words[at]! | IS_SUMMED : words[at]! & ~IS_SUMMED;
  }

  share(address: Address): number {
    return this.slab.pageWords[pageOf(address)]![(this.slab.offsetOf(address) >> 2) + SHARE]!;
  }

  modRevision(address: Address): Revision {
    const words = this.slab.pageWords[pageOf(address)]!;
    const at = this.slab.offsetOf(address) >> 2;
    return revision(words[at + REVISION_HIGH]! * WORD + (words[at + REVISION_LOW]! >>> 0));
  }

  /** The key's number in the order of creation. */
  serial(address: Address): number {
    const words = this.slab.pageWords[pageOf(address)]!;
    const at = this.slab.offsetOf(address) >> 2;
    return (words[at + SERIAL_HIGH]! & SERIAL_HIGH_MASK) * WORD + (words[at + SERIAL_LOW]! >>> 0);
  }

  /** The type of the value (collections/value-type.ts), plus LARGE for a large collection. */
  type(address: Address): number {
    const words = this.slab.pageWords[pageOf(address)]!;
    return (words[(this.slab.offsetOf(address) >> 2) + SERIAL_HIGH]! >> TYPE_SHIFT) & TYPE_MASK;
  }

  /** When the key expires, in ms since 1970, or NO_EXPIRY. */
  expiresAtMs(address: Address): number {
    const words = this.slab.pageWords[pageOf(address)]!;
    const at = this.slab.offsetOf(address) >> 2;
    if (words[at + SERIAL_HIGH]! >= 0) return NO_EXPIRY;
    const expiryAt = at + expiryWord(words[at + KEY_LENGTH]! + words[at + VALUE_LENGTH]!);
    return words[expiryAt + 1]! * WORD + (words[expiryAt]! >>> 0);
  }

  valueLength(address: Address): number {
    return this.slab.pageWords[pageOf(address)]![
      (this.slab.offsetOf(address) >> 2) + VALUE_LENGTH
    ]!;
  }

  keyLength(address: Address): number {
    return this.slab.pageWords[pageOf(address)]![(this.slab.offsetOf(address) >> 2) + KEY_LENGTH]!;
  }

  /**
   * The memory that contains the cell, and other cells too. Its key starts at `keyFrom`, and the
   * value follows directly. Read it at once, and never write to it.
   */
  bytes(address: Address): Uint8Array {
    return this.slab.pageBytes[pageOf(address)]!;
  }

  keyFrom(address: Address): number {
    return this.slab.offsetOf(address) + HEADER_BYTES;
  }

  valueFrom(address: Address): number {
    return this.keyFrom(address) + this.keyLength(address);
  }

  /** The key as a byte string. */
  key(address: Address): string {
    const offset = this.slab.offsetOf(address);
    const length = this.slab.pageWords[pageOf(address)]![(offset >> 2) + KEY_LENGTH]!;
    const from = offset + HEADER_BYTES;
    return byteString(this.slab.pageBytes[pageOf(address)]!, from, from + length);
  }

  /** The value as a byte string. */
  value(address: Address): string {
    const offset = this.slab.offsetOf(address);
    const at = offset >> 2;
    const words = this.slab.pageWords[pageOf(address)]!;
    const from = offset + HEADER_BYTES + words[at + KEY_LENGTH]!;
    const to = from + words[at + VALUE_LENGTH]!;
    return byteString(this.slab.pageBytes[pageOf(address)]!, from, to);
  }

  /** Whether the cell's key is key[from, to). */
  hasKey(address: Address, key: Uint8Array, from: number, to: number): boolean {
    const offset = this.slab.offsetOf(address);
    if (this.slab.pageWords[pageOf(address)]![(offset >> 2) + KEY_LENGTH] !== to - from) {
      return false;
    }
    const bytes = this.slab.pageBytes[pageOf(address)]!;
    // Keys often have a common prefix, so the comparison starts at the end.
    const shift = offset + HEADER_BYTES - from;
    let i = to - 1;
    // V8 checks both arrays once in each iteration.
    for (; i >= from + 3; i -= 4) {
      const at = i + shift;
      if (bytes[at] !== key[i] || bytes[at - 1] !== key[i - 1]) return false;
      if (bytes[at - 2] !== key[i - 2] || bytes[at - 3] !== key[i - 3]) return false;
    }
    for (; i >= from; i--) if (bytes[i + shift] !== key[i]) return false;
    return true;
  }

  /**
   * Four bytes of the key, starting at `at`, as a big-endian number. Bytes after the end are zero.
   */
  keyWord(address: Address, at: number): number {
    const bytes = this.bytes(address);
    const from = this.keyFrom(address) + at;
    const left = this.keyLength(address) - at;
    if (left >= 4) {
      return (
        (bytes[from]! << 24) | (bytes[from + 1]! << 16) | (bytes[from + 2]! << 8) | bytes[from + 3]!
      );
    }
    let word = 0;
    for (let i = 0; i < left; i++) word |= bytes[from + i]! << (24 - 8 * i);
    return word;
  }

  /**
   * Length of the common prefix of two keys, at most `max`. The first `from` bytes are known to be
   * equal.
   */
  sharedBytes(a: Address, b: Address, from: number, max: number): number {
    const shortest = Math.min(max, this.keyLength(a), this.keyLength(b));
    const aBytes = this.bytes(a);
    const bBytes = this.bytes(b);
    const aFrom = this.keyFrom(a);
    const bFrom = this.keyFrom(b);
    let shared = from;
    while (shared < shortest && aBytes[aFrom + shared] === bBytes[bFrom + shared]) shared++;
    return shared;
  }

  /**
   * Compares key[from, to) with the cell's key, byte by byte: negative if it sorts before, 0 if
   * they are equal, positive if it sorts after.
   */
  compare(key: Uint8Array, from: number, to: number, address: Address): number {
    const offset = this.slab.offsetOf(address);
    const length = this.slab.pageWords[pageOf(address)]![(offset >> 2) + KEY_LENGTH]!;
    const bytes = this.slab.pageBytes[pageOf(address)]!;
    const shared = Math.min(length, to - from);
    const at = offset + HEADER_BYTES;
    for (let i = 0; i < shared; i++) {
      const difference = key[from + i]! - bytes[at + i]!;
      if (difference !== 0) return difference;
    }
    return to - from - length;
  }

  hasPrefix(address: Address, prefix: Uint8Array): boolean {
    const { length } = prefix;
    if (this.keyLength(address) < length) return false;
    return this.compareStart(prefix, 0, length, address, length) === 0;
  }

  /**
   * Compares key[from, to) with the first `length` bytes of the cell's key: 0 if it begins with
   * them, otherwise negative or positive, as it sorts before or after all such keys.
   */
  compareStart(
    key: Uint8Array,
    from: number,
    to: number,
    address: Address,
    length: number,
  ): number {
    const bytes = this.slab.pageBytes[pageOf(address)]!;
    const at = this.slab.offsetOf(address) + HEADER_BYTES;
    const shared = Math.min(length, to - from);
    for (let i = 0; i < shared; i++) {
      const difference = key[from + i]! - bytes[at + i]!;
      if (difference !== 0) return difference;
    }
    return shared - length;
  }
}

/** The size of a cell. @param length the length of its key and value together */
function cellBytes(length: number, hasExpiry: boolean): number {
  return hasExpiry ? 4 * expiryWord(length) + EXPIRY_BYTES : HEADER_BYTES + length;
}

/** Where the expiry time is, in words from the start of the cell. */
function expiryWord(length: number): number {
  return (HEADER_BYTES + length + 3) >> 2;
}

/** Writes the expiry time of a cell whose lengths are already set. @param at the cell's first word */
function writeExpiry(words: Int32Array, at: number, expiresAtMs: number): void {
  const expiryAt = at + expiryWord(words[at + KEY_LENGTH]! + words[at + VALUE_LENGTH]!);
  words[expiryAt] = expiresAtMs;
  words[expiryAt + 1] = expiresAtMs / WORD;
  words[at + SERIAL_HIGH]! |= HAS_EXPIRY;
}
