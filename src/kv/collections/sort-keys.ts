import { EMPTY_BYTES } from '../../base/bytes.ts';
import { doubleBytes, readDouble } from '../../base/double.ts';
import { murmur3 } from '../murmur3.ts';

// A tree sorts keys by their bytes. To sort by a hash, a score or a deadline, these functions put that
// number in front of the name, in a form whose bytes sort like the number.

/** The length of a hash in front of a name: a big-endian u32. */
export const HASH_BYTES = 4;
export const SCORE_BYTES = 8;
export const DEADLINE_BYTES = 8;

export const byHash = (name: Uint8Array): Uint8Array =>
  after(hashPrefix(murmur3(name, 0, name.length, 0) >>> 0), name);

export const byDeadline = (deadlineMs: number, name: Uint8Array): Uint8Array =>
  after(bigEndian(deadlineMs, DEADLINE_BYTES), name);

export const hashPrefix = (hash: number): Uint8Array => bigEndian(hash, HASH_BYTES);

/** @param score -0 becomes 0 */
export function byScore(score: number, member: Uint8Array): Uint8Array {
  const prefix = doubleBytes(score === 0 ? 0 : score);
  flip(prefix, 0);
  return after(prefix, member);
}

/** A key that sorts after all members with this score, and before those with a higher one. */
export function nextScore(score: number): Uint8Array {
  const key = byScore(score, EMPTY_BYTES);
  let at = SCORE_BYTES - 1;
  while (key[at] === 0xff) key[at--] = 0;
  key[at]!++;
  return key;
}

/** The score at the start of a key, which begins at bytes[from]. */
export function readScore(bytes: Uint8Array, from: number): number {
  const score = bytes.slice(from, from + SCORE_BYTES);
  flip(score, 0x80);
  return readDouble(score, 0);
}

/** The hash at the start of a key, which begins at bytes[from]. */
export const readHash = (bytes: Uint8Array, from: number): number =>
  readBigEndian(bytes, from, HASH_BYTES);

/**
 * Turns the bytes of a floating-point number into bytes that sort like it, or back: positive numbers get
 * the first bit, and negative ones are inverted.
 * @param positive the first bit of positive numbers
 */
function flip(bytes: Uint8Array, positive: 0 | 0x80): void {
  if ((bytes[0]! & 0x80) === positive) bytes[0]! ^= 0x80;
  else for (let at = 0; at < SCORE_BYTES; at++) bytes[at]! ^= 0xff;
}

/** The deadline at the start of a key, which begins at bytes[from]. */
export const readDeadline = (bytes: Uint8Array, from: number): number =>
  readBigEndian(bytes, from, DEADLINE_BYTES);

function after(prefix: Uint8Array, name: Uint8Array): Uint8Array {
  const key = new Uint8Array(prefix.length + name.length);
  key.set(prefix);
  key.set(name, prefix.length);
  return key;
}

function bigEndian(value: number, length: number): Uint8Array {
  const bytes = new Uint8Array(length);
  let rest = value;
  for (let at = length - 1; rest > 0; at--, rest = Math.floor(rest / 256)) bytes[at] = rest % 256;
  return bytes;
}

function readBigEndian(bytes: Uint8Array, from: number, length: number): number {
  let value = 0;
  for (let at = from; at < from + length; at++) value = value * 256 + bytes[at]!;
  return value;
}
