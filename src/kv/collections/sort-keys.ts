import { shortLived } from '../../base/bytes/arena.ts';
import { copyBytes, EMPTY_BYTES } from '../../base/bytes/bytes.ts';
import { readDouble, writeDouble } from '../../base/numbers/double.ts';
import { murmur3 } from '../murmur3.ts';

// A tree sorts keys by their bytes. To sort by a hash, a score or an expiry time, these functions put
// that number in front of the name, in a form whose bytes sort like the number. The keys that they return
// are short-lived (base/bytes/arena.ts).

/** The length of a hash in front of a name: a big-endian u32. */
export const HASH_BYTES = 4;
export const SCORE_BYTES = 8;
export const EXPIRY_BYTES = 8;

export function byHash(name: Uint8Array): Uint8Array {
  const key = shortLived(HASH_BYTES + name.length);
  writeByHash(key, 0, name, 0, name.length);
  return key;
}

/** Writes the hash of name[from, to) and then the name itself to key[at]. @returns where they end */
export function writeByHash(
  key: Uint8Array,
  at: number,
  name: Uint8Array,
  from: number,
  to: number,
): number {
  const hash = murmur3(name, from, to, 0);
  for (let i = 0; i < HASH_BYTES; i++) key[at + i] = hash >> (24 - 8 * i);
  return copyBytes(name, from, to, key, at + HASH_BYTES);
}

export const byExpiry = (expiresAtMs: number, name: Uint8Array): Uint8Array =>
  byNumber(expiresAtMs, EXPIRY_BYTES, name);

export const hashPrefix = (hash: number): Uint8Array => byNumber(hash, HASH_BYTES, EMPTY_BYTES);

/** A key that sorts by score and then by member. The score -0 becomes 0. */
export function byScore(score: number, member: Uint8Array): Uint8Array {
  const key = shortLived(SCORE_BYTES + member.length);
  writeByScore(key, 0, score, member, 0, member.length);
  return key;
}

/** Writes the score in its sortable form and then member[from, to) to key[at]. */
export function writeByScore(
  key: Uint8Array,
  at: number,
  score: number,
  member: Uint8Array,
  from: number,
  to: number,
): void {
  writeDouble(key, at, score === 0 ? 0 : score);
  flip(key, at, 0);
  copyBytes(member, from, to, key, at + SCORE_BYTES);
}

/** A key that sorts after all members with this score, and before those with a higher one. */
export function nextScore(score: number): Uint8Array {
  const key = byScore(score, EMPTY_BYTES);
  let at = SCORE_BYTES - 1;
  while (key[at] === 0xff) key[at--] = 0;
  key[at]!++;
  return key;
}

const scoreBytes = new Uint8Array(SCORE_BYTES);

/** The score at the start of a key, which begins at bytes[from]. */
export function readScore(bytes: Uint8Array, from: number): number {
  copyBytes(bytes, from, from + SCORE_BYTES, scoreBytes, 0);
  flip(scoreBytes, 0, 0x80);
  return readDouble(scoreBytes, 0);
}

/** The hash at the start of a key, which begins at bytes[from]. */
export const readHash = (bytes: Uint8Array, from: number): number =>
  readBigEndian(bytes, from, HASH_BYTES);

/**
 * Converts the bytes of a double into bytes that sort in numeric order, or back. It flips the sign bit of
 * a positive number, and all bits of a negative one.
 * @param positive the first bit that marks a positive number in the input
 */
function flip(bytes: Uint8Array, from: number, positive: 0 | 0x80): void {
  if ((bytes[from]! & 0x80) === positive) bytes[from]! ^= 0x80;
  else for (let at = from; at < from + SCORE_BYTES; at++) bytes[at]! ^= 0xff;
}

/** The expiry time at the start of a key, which begins at bytes[from]. */
export const readExpiry = (bytes: Uint8Array, from: number): number =>
  readBigEndian(bytes, from, EXPIRY_BYTES);

/** Builds a key from a big-endian number of this length, followed by the name. */
function byNumber(value: number, length: number, name: Uint8Array): Uint8Array {
  const key = shortLived(length + name.length);
  let rest = value;
  for (let at = length - 1; rest > 0; at--, rest = Math.floor(rest / 256)) key[at] = rest % 256;
  key.set(name, length);
  return key;
}

function readBigEndian(bytes: Uint8Array, from: number, length: number): number {
  let value = 0;
  for (let at = from; at < from + length; at++) value = value * 256 + bytes[at]!;
  return value;
}
