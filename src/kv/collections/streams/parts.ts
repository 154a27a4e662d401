import { shortLived } from '../../../base/bytes/arena.ts';
import { copyBytes, EMPTY_BYTES } from '../../../base/bytes/bytes.ts';
import { native } from '../../../base/bytes/native.ts';
import { writeDigits } from '../../../base/numbers/digits.ts';
import { idOf, msOf, type StreamId } from './stream-id.ts';

/**
 * The keys and values in the tree of a stream are made of these parts. A number is its length in bytes,
 * and then the bytes, the highest first. So keys sort as their numbers do, and small numbers are short.
 */
export type Part = number | StreamId | Uint8Array;

const WORD = 2 ** 32;
const WORD_BITS = 32n;
const NUMBER_BYTES_MAX = 9;
const HYPHEN = 0x2d;

/** A scratch buffer for the encoded numbers of one key or value. No record has more than 16 numbers. */
const numbers = new Uint8Array(16 * NUMBER_BYTES_MAX);
/** Splits an ID into words, which is quicker than arithmetic with bigints. */
const idWords = new DataView(new ArrayBuffer(16));
/** The ID in `idWords`. A command usually needs several keys with the same ID. */
let splitId: StreamId = 0n;

/** Joins parts into a short-lived array. Bytes have no length, so they can only come last. */
export function join(...parts: readonly Part[]): Uint8Array {
  let name: Uint8Array = EMPTY_BYTES;
  let at = 0;
  for (const part of parts) {
    if (typeof part === 'number') at = writeNumber(numbers, at, part);
    else if (typeof part === 'bigint') at = writeId(numbers, at, part);
    else name = part;
  }
  const bytes = shortLived(at + name.length);
  copyBytes(name, 0, name.length, bytes, copyBytes(numbers, 0, at, bytes, 0));
  return bytes;
}

/** Builds the key of a record. Its first byte holds both the kind and the length of the first number, so
 *  that the few bytes that a search compares first contain more of an ID. */
export function keyOf(kind: number, ...parts: readonly Part[]): Uint8Array {
  const isNamed = parts.length === 0 || parts[0] instanceof Uint8Array;
  const key = isNamed ? join(0, ...parts) : join(...parts);
  markKind(key, kind);
  return key;
}

/** Turns joined parts into a key of this kind. */
export function markKind(key: Uint8Array, kind: number): void {
  key[0]! += kind * 16;
}

/** Where the number at bytes[at] ends. It may be the first part of a key. */
export const numberEnd = (bytes: Uint8Array, at: number): number => at + 1 + (bytes[at]! & 15);

/** Reads the parts of bytes[at, …), one after another. */
export class PartReader {
  at: number;
  private readonly bytes: Uint8Array;

  constructor(bytes: Uint8Array, at: number) {
    this.bytes = bytes;
    this.at = at;
  }

  number(): number {
    const { bytes } = this;
    const end = numberEnd(bytes, this.at);
    let value = 0;
    for (let at = this.at + 1; at < end; at++) value = value * 256 + bytes[at]!;
    this.at = end;
    return value;
  }

  id(): StreamId {
    const ms = this.half();
    const sequence = this.half();
    return ms === 0 && sequence === 0 ? 0n : idOf(ms, sequence);
  }

  /** Reads an ID as text, without creating a bigint. */
  idText(): string {
    return `${this.half()}-${this.half()}`;
  }

  /** Like `idText`, but writes to the start of `text`, without creating a string. @returns the length */
  writeIdText(text: Uint8Array): number {
    const hyphenAt = writeHalf(text, 0, this.half());
    text[hyphenAt] = HYPHEN;
    return writeHalf(text, hyphenAt + 1, this.half());
  }

  private half(): number | bigint {
    const { bytes } = this;
    const end = numberEnd(bytes, this.at++);
    let high = 0;
    while (end - this.at > 4) high = high * 256 + bytes[this.at++]!;
    let low = 0;
    while (this.at < end) low = low * 256 + bytes[this.at++]!;
    const value = high * WORD + low;
    return Number.isSafeInteger(value) ? value : (BigInt(high) << WORD_BITS) + BigInt(low);
  }
}

const writeHalf = (text: Uint8Array, at: number, half: number | bigint): number =>
  typeof half === 'number'
    ? writeDigits(text, at, half)
    : at + native.writeByteString(text, at, String(half));

function writeId(bytes: Uint8Array, at: number, id: StreamId): number {
  if (id === 0n) return writeWords(bytes, writeWords(bytes, at, 0, 0), 0, 0);
  if (id !== splitId) {
    splitId = id;
    idWords.setBigUint64(0, msOf(id));
    idWords.setBigUint64(8, id);
  }
  const sequenceAt = writeWords(bytes, at, idWords.getUint32(0), idWords.getUint32(4));
  return writeWords(bytes, sequenceAt, idWords.getUint32(8), idWords.getUint32(12));
}

/** Writes a number as its length and then its bytes. @returns where the next part starts */
const writeNumber = (bytes: Uint8Array, at: number, value: number): number =>
  value < WORD
    ? writeWords(bytes, at, 0, value)
    : writeWords(bytes, at, Math.floor(value / WORD), value % WORD);

function writeWords(bytes: Uint8Array, at: number, high: number, low: number): number {
  const length = high === 0 ? bytesIn(low) : 4 + bytesIn(high);
  bytes[at] = length;
  const end = at + 1 + length;
  let rest = low;
  for (let i = 1; i <= length; i++) {
    if (i === 5) rest = high;
    bytes[end - i] = rest;
    rest >>>= 8;
  }
  return end;
}

/** The length of a 32-bit number without its leading zero bytes. */
function bytesIn(word: number): number {
  if (word === 0) return 0;
  return word < 2 ** 16 ? (word < 2 ** 8 ? 1 : 2) : word < 2 ** 24 ? 3 : 4;
}
