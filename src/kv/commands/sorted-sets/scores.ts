import { byteString } from '../../../base/bytes/bytes.ts';
import { parseNumber, SAFE_DIGITS_MAX } from '../../../lua/numbers/parse-number.ts';
import type { SortedSet } from '../../collections/sorted-set.ts';
import { isWord } from '../keywords.ts';
import type { Ranks } from '../ranks.ts';

/** How scores and their limits are written in commands. */

const DECIMAL = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i;
const INFINITE = /inf/i;
/** Matches the text of a number that isn't 0, however small. */
const NOT_ZERO = /^[+-]?(?:0x)?[0.]*[1-9a-d]/i;

/**
 * Parses a score.
 * @returns null if the text isn't a number, or is out of a double's range, like 1e400 or 1e-400
 */
export function parseScore(bytes: Uint8Array): number | null {
  return digitsIn(bytes, 0, bytes.length) ?? parseScoreText(byteString(bytes));
}

/** The number in bytes[from, to) if it consists of a few digits, as most scores do; otherwise null. */
export function digitsIn(bytes: Uint8Array, from: number, to: number): number | null {
  if (from === to || to - from > SAFE_DIGITS_MAX) return null;
  let value = 0;
  for (let at = from; at < to; at++) {
    const digit = bytes[at]! - 0x30;
    if (digit < 0 || digit > 9) return null;
    value = 10 * value + digit;
  }
  return value <= Number.MAX_SAFE_INTEGER ? value : null;
}

/** `parseScore` for a byte string. */
export function parseScoreText(text: string): number | null {
  const value = numberIn(text);
  if (value === null || text.trim() !== text) return null;
  if (!Number.isFinite(value)) return INFINITE.test(text) ? value : null;
  return value === 0 && NOT_ZERO.test(text) ? null : value;
}

function numberIn(text: string): number | null {
  if (DECIMAL.test(text)) return Number(text);
  const value = parseNumber(text) ?? Number.NaN;
  return Number.isNaN(value) ? null : value;
}

const OPEN = 0x28;
const CLOSED = 0x5b;

/** One end of a range of scores: "5" includes 5, and "(5" excludes it. Empty text counts as 0, as in
 *  Redis. */
interface ScoreLimit {
  readonly score: number;
  readonly isOpen: boolean;
}

export function parseScoreLimit(bytes: Uint8Array): ScoreLimit | null {
  const isOpen = bytes[0] === OPEN;
  const whole = digitsIn(bytes, isOpen ? 1 : 0, bytes.length);
  if (whole !== null) return { score: whole, isOpen };
  if (isWord(bytes, '-inf')) return { score: Number.NEGATIVE_INFINITY, isOpen };
  if (isWord(bytes, '+inf')) return { score: Number.POSITIVE_INFINITY, isOpen };
  const text = byteString(bytes, isOpen ? 1 : 0);
  const score = text === '' ? 0 : numberIn(text);
  return score === null || /\s$/.test(text) ? null : { score, isOpen };
}

/** One end of a range of members with the same score: "[a", "(a" without a itself, "-" or "+". */
export type MemberLimit = '-' | '+' | { readonly member: Uint8Array; readonly isOpen: boolean };

export function parseMemberLimit(bytes: Uint8Array): MemberLimit | null {
  if (bytes[0] === OPEN || bytes[0] === CLOSED) {
    return { member: bytes.subarray(1), isOpen: bytes[0] === OPEN };
  }
  const text = byteString(bytes);
  return text === '-' || text === '+' ? text : null;
}

/** Whether both ends of a range are valid. */
export function isRange(kind: 'score' | 'member', min: Uint8Array, max: Uint8Array): boolean {
  const parse = kind === 'score' ? parseScoreLimit : parseMemberLimit;
  return parse(min) !== null && parse(max) !== null;
}

/** The ranks of the members with scores in a valid range. */
export function ranksByScore(set: SortedSet, min: Uint8Array, max: Uint8Array): Ranks {
  const [low, high] = [parseScoreLimit(min)!, parseScoreLimit(max)!];
  const from = low.isOpen ? set.countUpTo(low.score) : set.countBelow(low.score);
  const to = high.isOpen ? set.countBelow(high.score) : set.countUpTo(high.score);
  return { from, to: Math.max(from, to) };
}

/** The ranks of the members in a valid lexicographic range. The result is meaningful only if all members
 *  have the same score. */
export function ranksByMember(set: SortedSet, min: Uint8Array, max: Uint8Array): Ranks {
  const from = rankOfLimit(set, parseMemberLimit(min)!, true);
  const to = rankOfLimit(set, parseMemberLimit(max)!, false);
  return { from, to: Math.max(from, to) };
}

function rankOfLimit(set: SortedSet, limit: MemberLimit, isLow: boolean): number {
  if (limit === '-') return 0;
  if (limit === '+') return set.count;
  const member = byteString(limit.member);
  let [from, to] = [0, set.count];
  while (from < to) {
    const middle = Math.floor((from + to) / 2);
    const { name } = set.at(middle);
    if (name < member || (name === member && limit.isOpen === isLow)) from = middle + 1;
    else to = middle;
  }
  return from;
}
