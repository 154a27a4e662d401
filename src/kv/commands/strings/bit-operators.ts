import { copyBytes, EMPTY_BYTES } from '../../../base/bytes/bytes.ts';
import { loopStep } from '../../../base/long-loops.ts';
import type { Work } from '../../work.ts';

/** Values are combined in pieces that fit into the CPU's cache. */
const PIECE_WORDS = 4096;
const PIECE_BYTES = 4 * PIECE_WORDS;
/** The usual steps take this many words in each round, so they may pass the end of a value. */
const ROUND_WORDS = 4;
/** How many words are combined for one unit of work. */
const WORDS_PER_UNIT = 256;

// All calls share these pieces. V8 knows their lengths and addresses, so the loops over them are tight.
/** The piece of the value that was loaded last. */
const words = new Int32Array(PIECE_WORDS);
const piece = new Uint8Array(words.buffer);
/** The combination of the values so far. */
const sums = new Int32Array(PIECE_WORDS);
const sumBytes = new Uint8Array(sums.buffer);
/** For ONE, the bits that are set in at least two values. */
const twice = new Int32Array(PIECE_WORDS);

/** Combines the first `count` of `words` into `sums`. */
type Step = (count: number) => void;

const and: Step = (count) => {
  for (let i = 0; i < count; i += ROUND_WORDS) {
    sums[i]! &= words[i]!;
    sums[i + 1]! &= words[i + 1]!;
    sums[i + 2]! &= words[i + 2]!;
    sums[i + 3]! &= words[i + 3]!;
  }
};
const or: Step = (count) => {
  for (let i = 0; i < count; i += ROUND_WORDS) {
    sums[i]! |= words[i]!;
    sums[i + 1]! |= words[i + 1]!;
    sums[i + 2]! |= words[i + 2]!;
    sums[i + 3]! |= words[i + 3]!;
  }
};
const xor: Step = (count) => {
  for (let i = 0; i < count; i += ROUND_WORDS) {
    sums[i]! ^= words[i]!;
    sums[i + 1]! ^= words[i + 1]!;
    sums[i + 2]! ^= words[i + 2]!;
    sums[i + 3]! ^= words[i + 3]!;
  }
};
const not: Step = (count) => {
  for (let i = 0; i < count; i++) sums[i] = ~words[i]!;
};
const onlyInLoaded: Step = (count) => {
  for (let i = 0; i < count; i++) sums[i] = words[i]! & ~sums[i]!;
};
const onlyInSums: Step = (count) => {
  for (let i = 0; i < count; i++) sums[i]! &= ~words[i]!;
};
const once: Step = (count) => {
  for (let i = 0; i < count; i++) {
    twice[i]! |= sums[i]! & words[i]!;
    sums[i] = (sums[i]! | words[i]!) & ~twice[i]!;
  }
};

/** A BITOP operator. It combines all other values, and then the first value with that result. */
interface Operator {
  readonly word: string;
  readonly keysMin: number;
  readonly others: Step;
  readonly first: Step;
}

/** The operators, in the order of their codes in the log. */
export const OPERATORS: readonly Operator[] = [
  { word: 'and', keysMin: 1, others: and, first: and },
  { word: 'or', keysMin: 1, others: or, first: or },
  { word: 'xor', keysMin: 1, others: xor, first: xor },
  { word: 'not', keysMin: 1, others: or, first: not },
  { word: 'diff', keysMin: 2, others: or, first: onlyInLoaded },
  { word: 'diff1', keysMin: 2, others: or, first: onlyInSums },
  { word: 'andor', keysMin: 2, others: or, first: and },
  { word: 'one', keysMin: 1, others: once, first: once },
];

/** Combines values, of which the shorter ones count as padded with zeros. The padding takes no time.
 *  @param result has the length of the longest value, and any content */
export function combine(
  work: Work,
  operator: Operator,
  values: readonly Uint8Array[],
  result: Uint8Array,
): void {
  let others = values.slice(1);
  const shortest = others.reduce((min, { length }) => Math.min(min, length), result.length);
  for (let at = 0; at < result.length; at += PIECE_BYTES) {
    const count = wordsAt(at, result.length);
    if (at >= shortest) others = others.filter(({ length }) => length > at);
    if (operator.others === once) twice.fill(0, 0, count);
    const loaded =
      others.length === 0
        ? 0
        : load(work, others[0]!, at, wordsAt(at, others[0]!.length), sumBytes);
    sums.fill(operator.others === and && values.length === 1 ? -1 : 0, loaded, count);
    for (let i = 1; i < others.length; i++)
      operator.others(load(work, others[i]!, at, wordsAt(at, others[i]!.length), piece));
    if (operator.others === and) sums.fill(0, wordsAt(at, shortest), count);
    operator.first(load(work, values[0] ?? EMPTY_BYTES, at, count, piece));
    copyBytes(sumBytes, 0, Math.min(PIECE_BYTES, result.length - at), result, at);
  }
}

/** How many words a value of this length has in the piece that starts at `at`. */
const wordsAt = (at: number, length: number): number =>
  Math.max(0, Math.min(PIECE_WORDS, Math.ceil((length - at) / 4)));

/** Copies a piece of a value, and pads it to `count` words and a whole round. @returns `count` */
function load(work: Work, value: Uint8Array, at: number, count: number, into: Uint8Array): number {
  loopStep();
  work.measureArithmetic(count / WORDS_PER_UNIT);
  const end = copyBytes(value, at, Math.max(at, Math.min(value.length, at + PIECE_BYTES)), into, 0);
  if (end < PIECE_BYTES) into.fill(0, end, 4 * (count + ROUND_WORDS));
  return count;
}
