import {
  byteString,
  compareBytes,
  copyBytes,
  EMPTY_BYTES,
  equalBytes,
  shortLivedCopy,
} from '../../base/bytes/bytes.ts';
import { mix, murmur3 } from '../murmur3.ts';
import { writeVarint } from '../snapshot/state-stream.ts';
import type { Work } from '../work.ts';

/*
 * The elements of a collection are packed, one after another:
 *
 *   key length varint
 *   value length varint, doubled, plus 1 if there is an expiry time
 *   expiry time varint, in ms since 1970, only of a hash's field
 *   key · value
 *
 * Short elements therefore take two bytes besides their content. What is key and what is value depends
 * on the type: see docs/internals/collections.md.
 */

export const NO_EXPIRY = 0;

export const SHORT_HEAD_BYTES = 2;

/** Whether the element at bytes[at] has one byte for each length, and no TTL. Most elements do. */
export const isShort = (bytes: Uint8Array, at: number): boolean =>
  bytes[at]! < 0x80 && (bytes[at + 1]! & 0x81) === 0;

/** A cursor that points at one packed element and its parts. A change of the collection may overwrite
 *  these bytes, so read them at once. */
export class Element {
  bytes: Uint8Array = EMPTY_BYTES;
  /** The element is bytes[from, to). Its key starts at `keyFrom` and ends where its value starts. */
  from = 0;
  keyFrom = 0;
  valueFrom = 0;
  to = 0;
  /** When the element expires, in ms since 1970; 0 for never. */
  expiresAtMs = NO_EXPIRY;
  /** The length of the prefix of the key that only serves to sort it, such as a hash or a score. */
  private readonly sortBytes: number;
  /** The counter that is charged for the bytes that a command copies, compares or hashes. */
  private readonly work: Work | null;

  constructor(sortBytes = 0, work: Work | null = null) {
    this.sortBytes = sortBytes;
    this.work = work;
  }

  /** Goes to the element that starts at bytes[from]. */
  read(bytes: Uint8Array, from: number): void {
    this.bytes = bytes;
    this.from = from;
    if (!isShort(bytes, from)) {
      this.readLong(bytes, from);
      return;
    }
    this.expiresAtMs = NO_EXPIRY;
    this.keyFrom = from + SHORT_HEAD_BYTES;
    this.valueFrom = this.keyFrom + bytes[from]!;
    this.to = this.valueFrom + (bytes[from + 1]! >> 1);
  }

  private readLong(bytes: Uint8Array, from: number): void {
    let at = from;
    let keyBytes = bytes[at++]!;
    if (keyBytes >= 0x80) {
      keyBytes = readVarint(bytes, from);
      at = from + varintBytes(keyBytes);
    }
    const valueAt = at;
    let doubled = bytes[at++]!;
    if (doubled >= 0x80) {
      doubled = readVarint(bytes, valueAt);
      at = valueAt + varintBytes(doubled);
    }
    this.expiresAtMs = NO_EXPIRY;
    if (doubled % 2 === 1) {
      this.expiresAtMs = readVarint(bytes, at);
      at += varintBytes(this.expiresAtMs);
    }
    this.keyFrom = at;
    this.valueFrom = at + keyBytes;
    this.to = this.valueFrom + Math.floor(doubled / 2);
  }

  /** The key without its sort prefix, as a byte string. */
  get name(): string {
    this.work?.measureBytes(this.valueFrom - this.keyFrom);
    return byteString(this.bytes, this.nameFrom, this.valueFrom);
  }

  /** A copy of the name in short-lived memory, which must not be stored. */
  get nameBytes(): Uint8Array {
    this.work?.measureBytes(this.valueFrom - this.keyFrom);
    return shortLivedCopy(this.bytes, this.nameFrom, this.valueFrom);
  }

  /** The value as a byte string. */
  get value(): string {
    this.work?.measureBytes(this.valueLength);
    return byteString(this.bytes, this.valueFrom, this.to);
  }

  get valueBytes(): Uint8Array {
    this.work?.measureBytes(this.valueLength);
    return shortLivedCopy(this.bytes, this.valueFrom, this.to);
  }

  /** The offset at which the key continues after its sort prefix. */
  get nameFrom(): number {
    return this.keyFrom + this.sortBytes;
  }

  get valueLength(): number {
    return this.to - this.valueFrom;
  }

  /** Whether the key without its sort prefix equals `name`. */
  isNamed(name: Uint8Array): boolean {
    const at = this.nameFrom;
    if (this.valueFrom - at !== name.length) return false;
    const { bytes, work } = this;
    const equal = equalBytes(bytes, at, name, 0, name.length);
    work?.measureComparison(name.length, equal);
    return equal === name.length;
  }

  /** Negative if the key sorts before key[from, to), byte by byte, 0 if they are equal. */
  compare(key: Uint8Array, from = 0, to = key.length): number {
    return compareBytes(this.bytes, this.keyFrom, this.valueFrom, key, from, to);
  }

  /** Compares the keys of two elements: negative if this one sorts first, 0 if they are equal. */
  compareTo({ bytes, keyFrom, valueFrom }: Element): number {
    return this.compare(bytes, keyFrom, valueFrom);
  }

  /** A hash of the key, the value and the expiry time (`elementHash`). */
  get hash(): number {
    const { bytes, keyFrom, valueFrom, to, expiresAtMs } = this;
    this.work?.measureBytes(to - keyFrom);
    return murmur3(bytes, valueFrom, to, murmur3(bytes, keyFrom, valueFrom, seedOf(expiresAtMs)));
  }
}

const passed = new Element();

/** Where the element at bytes[at] ends. */
export function elementEnd(bytes: Uint8Array, at: number): number {
  if (isShort(bytes, at)) return at + SHORT_HEAD_BYTES + bytes[at]! + (bytes[at + 1]! >> 1);
  passed.read(bytes, at);
  passed.bytes = EMPTY_BYTES;
  return passed.to;
}

/** A signed 32-bit hash of a key with its value and expiry time. */
export const elementHash = (key: Uint8Array, value: Uint8Array, expiresAtMs = NO_EXPIRY): number =>
  murmur3(value, 0, value.length, murmur3(key, 0, key.length, seedOf(expiresAtMs)));

const seedOf = (expiresAtMs: number): number =>
  expiresAtMs === NO_EXPIRY ? 0 : mix(0, expiresAtMs);

/** The length of an element with a key and a value of these lengths. */
export function elementBytes(keyLength: number, valueLength: number, expiresAtMs: number): number {
  const head = varintBytes(keyLength) + varintBytes(2 * valueLength);
  return (
    head + (expiresAtMs === NO_EXPIRY ? 0 : varintBytes(expiresAtMs)) + keyLength + valueLength
  );
}

/** Writes an element to bytes[at], which must have room for it. */
export function writeElement(
  bytes: Uint8Array,
  at: number,
  key: Uint8Array,
  value: Uint8Array,
  expiresAtMs: number,
): void {
  const keyAt = writeElementHead(bytes, at, key.length, value.length, expiresAtMs);
  copyBytes(value, 0, value.length, bytes, copyBytes(key, 0, key.length, bytes, keyAt));
}

/** Writes what an element has before its key. @returns where the key has to be written */
export function writeElementHead(
  bytes: Uint8Array,
  at: number,
  keyLength: number,
  valueLength: number,
  expiresAtMs: number,
): number {
  const hasExpiry = expiresAtMs !== NO_EXPIRY;
  const lengthAt = writeVarint(bytes, at, keyLength);
  const to = writeVarint(bytes, lengthAt, 2 * valueLength + (hasExpiry ? 1 : 0));
  return hasExpiry ? writeVarint(bytes, to, expiresAtMs) : to;
}

function readVarint(bytes: Uint8Array, from: number): number {
  let value = 0;
  let unit = 1;
  for (let at = from; ; at++, unit *= 128) {
    const byte = bytes[at]!;
    // In corrupt memory, a varint may run past the end of the bytes. Then the result is NaN.
    if (!(byte >= 0x80)) return value + byte * unit;
    value += (byte & 0x7f) * unit;
  }
}

function varintBytes(value: number): number {
  let length = 1;
  for (let rest = value; rest >= 0x80; rest = Math.floor(rest / 128)) length++;
  return length;
}

/**
 * The elements that are packed in these bytes, one after another. Each is valid until the next one.
 * @param sortBytes the length of the sort prefix of each key, such as a hash or a score
 */
export function* packedElements(packed: Uint8Array, sortBytes: number): Generator<Element, void> {
  const element = new Element(sortBytes);
  for (let at = 0; at < packed.length; at = element.to) {
    element.read(packed, at);
    yield element;
  }
}
