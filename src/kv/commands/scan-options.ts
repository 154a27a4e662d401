import { byteString, bytesOf } from '../../base/bytes/bytes.ts';
import { parseInt64 } from '../../base/numbers/int64.ts';
import { type ErrorReply, limitError } from '../../base/replies/reply.ts';
import type { Work } from '../work.ts';
import { invalidCursor, notAnInteger, syntaxError } from './errors.ts';
import { Glob } from './glob.ts';
import { isWord } from './keywords.ts';

/** What SCAN, HSCAN, SSCAN and ZSCAN have in common. */

export const PATTERN_TOO_COSTLY = limitError(
  'on matching',
  'ERR the pattern takes too long to match: use fewer stars',
);

/** This many steps of a pattern take about one unit of work (kv/work.ts). */
export const STEPS_PER_UNIT = 200;

/** The pattern of a command that pays for its steps only at the end. It sends heartbeats until then. */
export const globOf = (pattern: Uint8Array, work: Work): Glob =>
  new Glob(byteString(pattern), (steps) => work.keepAlive(steps / STEPS_PER_UNIT));

const COUNT_DEFAULT = 10;
const ANY = bytesOf('*');

export interface ScanOptions {
  readonly cursor: number;
  readonly count: number;
  readonly pattern: Uint8Array;
}

/**
 * Parses the arguments "cursor [MATCH pattern] [COUNT count]", starting at `at`.
 * @param takeOther is called with any other option, and returns whether it accepts that option
 */
export function parseScanOptions(
  args: readonly Uint8Array[],
  at: number,
  countMax: number,
  takeOther: (option: Uint8Array, operand: Uint8Array) => boolean = () => false,
): ScanOptions | ErrorReply {
  const cursor = parseCursor(args[at]!);
  if (cursor === null) return invalidCursor;
  let count = COUNT_DEFAULT;
  let pattern = ANY;
  for (let i = at + 1; i < args.length; i += 2) {
    const operand = args[i + 1];
    if (operand === undefined) return syntaxError;
    if (isWord(args[i]!, 'count')) {
      const value = parseInt64(byteString(operand));
      if (value === null) return notAnInteger;
      if (value < 1) return syntaxError;
      count = Math.min(Number(value), countMax);
    } else if (isWord(args[i]!, 'match')) pattern = operand;
    else if (!takeOther(args[i]!, operand)) return syntaxError;
  }
  return { cursor, count, pattern };
}

const CURSOR_FORM = /^\+?\d{0,20}$/;
const CURSOR_MAX = 2n ** 64n - 1n;

/**
 * Parses a cursor. Nodes return none above the greatest safe integer, so higher ones are capped.
 * @returns null if the text isn't a cursor
 */
function parseCursor(text: Uint8Array): number | null {
  const digits = byteString(text);
  const wide = CURSOR_FORM.test(digits) ? BigInt(digits.replace('+', '')) : CURSOR_MAX + 1n;
  return wide > CURSOR_MAX ? null : Math.min(Number(wide), Number.MAX_SAFE_INTEGER);
}
