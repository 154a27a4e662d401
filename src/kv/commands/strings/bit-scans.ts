/* Reads long runs of bytes as aligned 32-bit words. No result depends on the byte order of the host. */

/** For fewer bytes, creating the array of words takes more time than it saves. */
const WORDS_BYTES_MIN = 128;
/** Each round of a loop takes this many words, because V8 checks the array once in each. */
const ROUND_WORDS = 8;
const NO_WORDS = new Int32Array(0);

/** The words of whole rounds within bytes[from, to), and the position of the first one. */
function wordsIn(bytes: Uint8Array, from: number, to: number): [words: Int32Array, at: number] {
  if (to - from < WORDS_BYTES_MIN) return [NO_WORDS, from];
  const at = from + (-(bytes.byteOffset + from) & 3);
  const count = ROUND_WORDS * Math.floor((to - at) / (4 * ROUND_WORDS));
  return [new Int32Array(bytes.buffer, bytes.byteOffset + at, count), at];
}

/** How many of 32 bits are 1. It adds neighbouring bits, then pairs, then nibbles, and then all bytes. */
function onesOf(word: number): number {
  const pairs = (word - ((word >>> 1) & 0x55555555)) | 0;
  const nibbles = ((pairs & 0x33333333) + ((pairs >>> 2) & 0x33333333)) | 0;
  return Math.imul((nibbles + (nibbles >>> 4)) & 0x0f0f0f0f, 0x01010101) >>> 24;
}

/** The bits that are set in at least two of three words. */
const carryOf = (a: number, b: number, c: number): number => (a & b) | ((a ^ b) & c);

/** Keeps a counter of three bits for each of the 32 positions, and counts only what overflows (Harley and
 *  Seal). */
function onesInWords(words: Int32Array): number {
  let count = 0;
  let ones = 0;
  let twos = 0;
  let fours = 0;
  for (let i = 0; i < words.length; i += ROUND_WORDS) {
    const a = carryOf(ones, words[i]!, words[i + 1]!);
    ones ^= words[i]! ^ words[i + 1]!;
    const b = carryOf(ones, words[i + 2]!, words[i + 3]!);
    ones ^= words[i + 2]! ^ words[i + 3]!;
    const c = carryOf(ones, words[i + 4]!, words[i + 5]!);
    ones ^= words[i + 4]! ^ words[i + 5]!;
    const d = carryOf(ones, words[i + 6]!, words[i + 7]!);
    ones ^= words[i + 6]! ^ words[i + 7]!;
    const first = carryOf(twos, a, b);
    const second = carryOf(twos ^ a ^ b, c, d);
    twos ^= a ^ b ^ c ^ d;
    count += onesOf(carryOf(fours, first, second));
    fours ^= first ^ second;
  }
  return 8 * count + 4 * onesOf(fours) + 2 * onesOf(twos) + onesOf(ones);
}

/** How many bits of bytes[from, to) are 1. */
export function onesIn(bytes: Uint8Array, from: number, to: number): number {
  const [words, at] = wordsIn(bytes, from, to);
  let count = onesInWords(words);
  for (let i = from; i < at; i++) count += onesOf(bytes[i]!);
  for (let i = at + words.byteLength; i < to; i++) count += onesOf(bytes[i]!);
  return count;
}

/** How many words come before the first round that has a word other than `word`. */
function equalWords(words: Int32Array, word: number): number {
  let i = 0;
  for (; i < words.length; i += ROUND_WORDS) {
    const first = (words[i]! ^ word) | (words[i + 1]! ^ word) | (words[i + 2]! ^ word);
    const second = (words[i + 3]! ^ word) | (words[i + 4]! ^ word) | (words[i + 5]! ^ word);
    if ((first | second | (words[i + 6]! ^ word) | (words[i + 7]! ^ word)) !== 0) break;
  }
  return i;
}

/** The position of the first of bytes[from, to) that differs from `byte`, or `to`. */
export function runEnd(bytes: Uint8Array, from: number, to: number, byte: number): number {
  if (bytes[from] !== byte) return from;
  const [words, start] = wordsIn(bytes, from, to);
  let at = from;
  while (at < start && bytes[at] === byte) at++;
  if (at === start) at += 4 * equalWords(words, Math.imul(byte, 0x01010101));
  while (at < to && bytes[at] === byte) at++;
  return at;
}
