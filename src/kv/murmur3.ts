import { partOf, viewOf } from '../base/bytes/bytes.ts';

const C1 = 0xcc9e2d51;
const C2 = 0x1b873593;
/** From this length on, reading words gains more time than a copy takes. */
const WORDS_BYTES_MIN = 128;
/** An input that fits is copied here, which is quicker than creating a view of it. */
const copy = new Uint8Array(4096);
const copyView = viewOf(copy);

/**
 * MurmurHash3, x86, 32 bits (Austin Appleby, public domain), of bytes[from, to). It is no defence against
 * an attacker: it tells apart two states that a bug has made different.
 * @returns a signed 32-bit integer, which V8 stores without allocating.
 */
export function murmur3(bytes: Uint8Array, from: number, to: number, seed: number): number {
  if (to - from > copy.length) return murmur3View(viewOf(bytes), from, to, seed);
  if (to - from >= WORDS_BYTES_MIN) {
    copy.set(partOf(bytes, from, to));
    return murmur3View(copyView, 0, to - from, seed);
  }
  let h = seed | 0;
  const tail = from + ((to - from) & ~3);
  for (let at = from; at < tail; at += 4) {
    const k = bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);
    h = absorb(h, k);
  }
  let k = 0;
  for (let at = to - 1; at >= tail; at--) k = (k << 8) | bytes[at]!;
  if (to !== tail) h ^= scramble(k);
  return finish(h ^ (to - from));
}

/** MurmurHash3 of bytes in a DataView. This is faster than `murmur3` if many inputs share one buffer. */
export function murmur3View(view: DataView, from: number, to: number, seed: number): number {
  let h = seed | 0;
  const tail = from + ((to - from) & ~3);
  let next = from;
  // V8 checks the view once in each iteration.
  for (; next <= tail - 16; next += 16) {
    h = absorb(absorb(h, view.getInt32(next, true)), view.getInt32(next + 4, true));
    h = absorb(absorb(h, view.getInt32(next + 8, true)), view.getInt32(next + 12, true));
  }
  for (; next < tail; next += 4) h = absorb(h, view.getInt32(next, true));
  let k = 0;
  for (let at = to - 1; at >= tail; at--) k = (k << 8) | view.getUint8(at);
  if (to !== tail) h ^= scramble(k);
  return finish(h ^ (to - from));
}

/** Folds a number that is below 2^53 into a hash. */
export function mix(hash: number, value: number): number {
  return finish(finish(hash ^ (value | 0)) + highOf(value));
}

/** The inverse of `mix`: the hash into which this number was folded. */
export function unmix(mixed: number, value: number): number {
  return unfinish(unfinish(mixed) - highOf(value)) ^ (value | 0);
}

const highOf = (value: number): number => (value >>> 0 === value ? 0 : Math.floor(value / 2 ** 32));

function absorb(hash: number, word: number): number {
  const h = hash ^ scramble(word);
  return (Math.imul((h << 13) | (h >>> 19), 5) + 0xe6546b64) | 0;
}

function scramble(k: number): number {
  const product = Math.imul(k, C1);
  return Math.imul((product << 15) | (product >>> 17), C2);
}

function finish(hash: number): number {
  let h = hash | 0;
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return h ^ (h >>> 16);
}

/** The inverse of `finish`. Its factors are the inverses of those there, modulo 2^32. */
function unfinish(hash: number): number {
  let h = hash | 0;
  h = Math.imul(h ^ (h >>> 16), 0x7ed1b41d);
  h = Math.imul(h ^ (h >>> 13) ^ (h >>> 26), 0xa5cb9243);
  return h ^ (h >>> 16);
}
