import { EMPTY_BYTES } from '../../../base/bytes/bytes.ts';
import { loopStep } from '../../../base/long-loops.ts';
import type { Work } from '../../work.ts';

/** A BITOP operator, which combines the first value with all others, bit by bit. */
interface Operator {
  readonly word: string;
  readonly keysMin: number;
  /**
   * Computes 32 bits of the result from those at the same position in all values.
   * @param first the bits of the first value
   * @param any the bits that are set in any of the other values
   * @param every the bits that are set in all of the other values
   * @param odd the bits that are set in an odd number of the other values
   * @param two the bits that are set in at least two of the other values
   */
  readonly bits: (first: number, any: number, every: number, odd: number, two: number) => number;
}

/** The operators, in the order of their codes in the log. */
export const OPERATORS: readonly Operator[] = [
  { word: 'and', keysMin: 1, bits: (first, _any, every) => first & every },
  { word: 'or', keysMin: 1, bits: (first, any) => first | any },
  { word: 'xor', keysMin: 1, bits: (first, _any, _every, odd) => first ^ odd },
  { word: 'not', keysMin: 1, bits: (first) => ~first },
  { word: 'diff', keysMin: 2, bits: (first, any) => first & ~any },
  { word: 'diff1', keysMin: 2, bits: (first, any) => any & ~first },
  { word: 'andor', keysMin: 2, bits: (first, any) => first & any },
  {
    word: 'one',
    keysMin: 1,
    bits: (first, any, _every, _odd, two) => (first | any) & ~(first & any) & ~two,
  },
];

/** Values are combined in pieces that fit into the CPU's cache. */
const PIECE_WORDS = 1024;
const PIECE_BYTES = 4 * PIECE_WORDS;
/** How many words are combined for one unit of work. */
const WORDS_PER_UNIT = 256;

// All calls share these: a piece of one value, and the arguments of `Operator.bits`.
const words = new Int32Array(PIECE_WORDS);
const piece = new Uint8Array(words.buffer);
const any = new Int32Array(PIECE_WORDS);
const every = new Int32Array(PIECE_WORDS);
const odd = new Int32Array(PIECE_WORDS);
const two = new Int32Array(PIECE_WORDS);

/** Combines values, of which the shorter ones count as padded with zeros. The padding takes no time. */
export function combine(work: Work, { bits }: Operator, values: readonly Uint8Array[]): Uint8Array {
  const result = new Uint8Array(values.reduce((max, { length }) => Math.max(max, length), 0));
  let others = values.slice(1);
  const shortest = others.reduce((min, { length }) => Math.min(min, length), result.length);
  for (let at = 0; at < result.length; at += PIECE_BYTES) {
    const count = wordsAt(at, result.length);
    for (const sums of [any, every, odd, two]) sums.fill(0, 0, count);
    every.fill(-1, 0, wordsAt(at, shortest));
    others = others.filter(({ length }) => length > at);
    for (const other of others) accumulate(load(work, other, at, wordsAt(at, other.length)));
    load(work, values[0] ?? EMPTY_BYTES, at, count);
    for (let i = 0; i < count; i++)
      words[i] = bits(words[i]!, any[i]!, every[i]!, odd[i]!, two[i]!);
    result.set(piece.subarray(0, result.length - at), at);
  }
  return result;
}

/** How many words a value of this length has in the piece that starts at `at`. */
const wordsAt = (at: number, length: number): number =>
  Math.max(0, Math.min(PIECE_WORDS, Math.ceil((length - at) / 4)));

/** Copies a piece of a value to `words`, padded to `count` words. @returns `count` */
function load(work: Work, value: Uint8Array, at: number, count: number): number {
  loopStep();
  work.measureArithmetic(count / WORDS_PER_UNIT);
  const part = value.subarray(at, at + PIECE_BYTES);
  piece.set(part);
  piece.fill(0, part.length, 4 * count);
  return count;
}

function accumulate(count: number): void {
  for (let i = 0; i < count; i++) {
    const word = words[i]!;
    two[i]! |= any[i]! & word;
    any[i]! |= word;
    every[i]! &= word;
    odd[i]! ^= word;
  }
}
