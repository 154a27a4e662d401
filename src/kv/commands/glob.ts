import { byteString, EMPTY_BYTES } from '../../base/bytes/bytes.ts';

/**
 * Redis's glob-style patterns over byte strings: `*`, `?`, `[a-c]`, `[^x]`, and `\` before a byte
 * that stands for itself. Compiled once, then matched without recursion: a failed match goes back
 * to the last star only, so it takes at most pattern times text steps, where backtracking to every
 * star would take exponentially many.
 *
 * Bytes are unsigned. In Redis they are C's `char`, signed on x86, so there a range that crosses
 * 0x7f means something else on every other processor.
 */
export class Glob {
  /** The fixed text with which every match begins. */
  readonly prefix: string;
  private readonly tokens: Int32Array;
  private readonly sets: Uint8Array;
  private readonly whileMatching: ((steps: number) => void) | null;
  /** How many comparisons all matches of this pattern have taken so far. */
  steps = 0;

  /** @param whileMatching gets the comparisons in slices. It must not throw. */
  constructor(pattern: string, whileMatching: ((steps: number) => void) | null = null) {
    this.whileMatching = whileMatching;
    const { sets, tokens } = compile(pattern);
    this.tokens = tokens;
    this.sets = sets;
    const literals = tokens.findIndex((token) => token < 0);
    this.prefix = byteString(new Uint8Array(tokens.slice(0, literals)));
  }

  /** Whether a text that begins with this prefix can match. */
  mayMatchWith(prefix: string): boolean {
    const { sets, tokens } = this;
    for (let at = 0; at < prefix.length && tokens[at] !== STAR; at++) {
      if (!matchesByte(tokens[at]!, sets, prefix.charCodeAt(at))) return false;
    }
    return true;
  }

  /** Matches without a limit of its own. @param pay gets the comparisons in slices, and may throw */
  matchesPaying(text: string, pay: (steps: number) => void): boolean {
    return this.matches(text, SLICE_STEPS, pay) === true;
  }

  /**
   * Whether the text matches the pattern.
   * @param stepsMax how many comparisons this glob may take, including those of earlier calls
   */
  matches(text: string, stepsMax: number, pay?: (steps: number) => void): boolean | 'too costly' {
    const { sets, tokens } = this;
    let token = 0;
    let at = 0;
    /** Where to continue after a mismatch: after the last star, one byte further each time. */
    let starToken = -1;
    let starAt = 0;
    let pauseAt = Math.min(stepsMax, this.sliceEnd);
    while (at < text.length) {
      if (++this.steps > pauseAt) {
        if (this.steps <= stepsMax) this.whileMatching?.(SLICE_STEPS);
        else if (pay === undefined) return 'too costly';
        else {
          pay(this.steps);
          this.steps = 0;
        }
        pauseAt = Math.min(stepsMax, this.sliceEnd);
      }
      const current = tokens[token]!;
      if (current === STAR) {
        starToken = ++token;
        starAt = at;
        if (tokens[token] === END) return true;
      } else if (matchesByte(current, sets, text.charCodeAt(at))) {
        token++;
        at++;
      } else if (starToken >= 0) {
        token = starToken;
        at = ++starAt;
      } else return false;
    }
    while (tokens[token] === STAR) token++;
    return tokens[token] === END;
  }

  private get sliceEnd(): number {
    return Math.max(1, Math.ceil(this.steps / SLICE_STEPS)) * SLICE_STEPS;
  }
}

const SLICE_STEPS = 1024;

/*
 * A token is a literal byte, or one of the negative numbers below. Tokens and sets are kept in two typed
 * arrays, because an object for each would let one long pattern fill the heap.
 */
const STAR = -1;
const ANY = -2;
const END = -3;
/** The first set in brackets has this token, and each later one the next lower number. */
const FIRST_SET = -4;
/** A set of bytes takes 256 bits. */
const SET_BYTES = 32;

interface Compiled {
  /** The last one is END. */
  readonly tokens: Int32Array;
  readonly sets: Uint8Array;
}

function matchesByte(token: number, sets: Uint8Array, byte: number): boolean {
  if (token > FIRST_SET) return token === byte || token === ANY;
  return (sets[(FIRST_SET - token) * SET_BYTES + (byte >> 3)]! & (1 << (byte & 7))) !== 0;
}

function compile(pattern: string): Compiled {
  const tokens = new Int32Array(pattern.length + 1);
  let sets = EMPTY_BYTES;
  let count = 0;
  let setCount = 0;
  for (let at = 0; at < pattern.length; at++) {
    const char = pattern[at]!;
    if (char === '*') {
      if (count === 0 || tokens[count - 1] !== STAR) tokens[count++] = STAR;
    } else if (char === '?') tokens[count++] = ANY;
    else if (char === '[') {
      // A set has at least two characters, unless it ends the pattern.
      if (setCount === 0)
        sets = new Uint8Array(SET_BYTES * Math.min(bracketsIn(pattern), tokens.length >> 1));
      at = compileSet(pattern, at + 1, sets, setCount * SET_BYTES);
      tokens[count++] = FIRST_SET - setCount++;
    } else {
      // A backslash at the very end stands for itself.
      if (char === '\\' && at + 1 < pattern.length) at++;
      tokens[count++] = pattern.charCodeAt(at);
    }
  }
  tokens[count] = END;
  return { tokens, sets };
}

function bracketsIn(pattern: string): number {
  let count = 0;
  for (let at = pattern.indexOf('['); at >= 0; at = pattern.indexOf('[', at + 1)) count++;
  return count;
}

/**
 * Compiles a set in brackets. Odd ones are read as in Redis: an unclosed set ends with the pattern; the
 * end of a range can be any byte, even the closing bracket; a backward range is reversed.
 * @param base where its bits begin in `sets`
 * @returns the position of the closing bracket.
 */
function compileSet(pattern: string, from: number, sets: Uint8Array, base: number): number {
  let at = from;
  const negated = pattern[at] === '^';
  if (negated) at++;
  for (; at < pattern.length && pattern[at] !== ']'; at++) {
    const isEscaped = pattern[at] === '\\' && at + 1 < pattern.length;
    if (isEscaped) at++;
    const first = pattern.charCodeAt(at);
    if (!isEscaped && pattern[at + 1] === '-' && at + 2 < pattern.length) at += 2;
    const last = pattern.charCodeAt(at);
    addRange(sets, base, Math.min(first, last), Math.max(first, last));
  }
  if (negated) for (let i = base; i < base + SET_BYTES; i++) sets[i] = ~sets[i]!;
  return at;
}

/** Sets the bits from `low` to `high`, eight at a time. */
function addRange(sets: Uint8Array, base: number, low: number, high: number): void {
  for (let bit = low; bit <= high; bit = (bit | 7) + 1) {
    const count = Math.min(high, bit | 7) - bit + 1;
    sets[base + (bit >> 3)]! |= ((1 << count) - 1) << (bit & 7);
  }
}
