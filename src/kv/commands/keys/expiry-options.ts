import { byteString } from '../../../base/bytes/bytes.ts';
import { INT64_MAX, INT64_MIN, type Int64, parseInt64 } from '../../../base/numbers/int64.ts';
import type { ErrorReply } from '../../../base/replies/reply.ts';
import type { CommandContext } from '../../command-context.ts';
import type { Expiry } from '../encoding.ts';
import { invalidExpireTime, notAnInteger, syntaxError } from '../errors.ts';
import { isWord } from '../keywords.ts';

/** How commands say when a key expires, and how that becomes an expiry time. */

/** What a command does to the expiry time of a key. */
export interface ExpiryFields {
  readonly expiry: Expiry;
  /** The time for `after` and `at`; otherwise 0. It is capped at the greatest safe integer. */
  readonly ms: number;
}

export const NEVER: ExpiryFields = { expiry: 'never', ms: 0 };
export const KEEP: ExpiryFields = { expiry: 'keep', ms: 0 };

/** One of the options EX, PX, EXAT and PXAT, or a command such as PEXPIRE that means the same. */
export interface TimeOption {
  readonly word: string;
  readonly expiry: 'after' | 'at';
  readonly unitMs: number;
}

export const EX: TimeOption = { word: 'ex', expiry: 'after', unitMs: 1000 };
export const PX: TimeOption = { word: 'px', expiry: 'after', unitMs: 1 };
export const EXAT: TimeOption = { word: 'exat', expiry: 'at', unitMs: 1000 };
export const PXAT: TimeOption = { word: 'pxat', expiry: 'at', unitMs: 1 };
const TIME_OPTIONS = [EX, PX, EXAT, PXAT];

export const timeOptionOf = (word: Uint8Array): TimeOption | undefined =>
  TIME_OPTIONS.find((option) => isWord(word, option.word));

/** Parses the time of EXPIRE and the like, which may have passed.
 *  @param command the name for the error */
export function parseTime(
  command: string,
  { expiry, unitMs }: TimeOption,
  operand: Uint8Array,
): ExpiryFields | ErrorReply {
  const amount = parseInt64(byteString(operand));
  if (amount === null) return notAnInteger;
  const ms = toMs(amount, unitMs, expiry === 'after');
  return ms === null ? invalidExpireTime(command) : { expiry, ms };
}

/** As `parseTime`, for SET and GETEX, which refuse 0 and negative times. */
export function parsePositiveTime(
  command: string,
  option: TimeOption,
  operand: Uint8Array,
): ExpiryFields | ErrorReply {
  const time = parseTime(command, option, operand);
  return 'expiry' in time && time.ms === 0 ? invalidExpireTime(command) : time;
}

/** Redis adds a relative time to its clock, and refuses an overflow of 64 bits. Parsers have no clock, so
 *  they add this time, which is surely past. */
const PRESENT_MS = 1_700_000_000_000n;

/** Converts an expiry time to ms. @returns null if it overflows 64 bits, and 0 if it is negative */
function toMs(amount: Int64, unitMs: number, isRelative: boolean): number | null {
  const product = Number(amount) * unitMs;
  if (Number.isSafeInteger(product)) return Math.max(0, product);
  const wide = BigInt(amount) * BigInt(unitMs);
  if (wide < INT64_MIN || wide > INT64_MAX - (isRelative ? PRESENT_MS : 0n)) return null;
  return wide < 0n ? 0 : Number.MAX_SAFE_INTEGER;
}

/** The expiry time of the key after the command, in ms since 1970; null for none. */
export function expiryAfter(
  state: CommandContext,
  key: Uint8Array,
  { expiry, ms }: ExpiryFields,
): number | null {
  if (expiry === 'never') return null;
  if (expiry === 'keep') return state.expiryOf(key);
  return expiry === 'at' ? ms : Math.min(state.clockMs + ms, Number.MAX_SAFE_INTEGER);
}

/** The conditions of EXPIRE and HEXPIRE. `nx`: there is no TTL. `xx`: there is one. `gt` and `lt`:
 *  the new one is later or earlier; no TTL counts as later than all others. */
export type Conditions = Record<(typeof CONDITION_WORDS)[number], boolean>;
export const CONDITION_WORDS = ['nx', 'xx', 'gt', 'lt'] as const;

/** The stored fields that EXPIRE and HEXPIRE share. */
export const newExpiry = {
  nx: 'flag',
  xx: 'flag',
  gt: 'flag',
  lt: 'flag',
  expiry: 'expiry',
  ms: 'u64',
} as const;

/** Whether the conditions NX, XX, GT and LT allow a change of expiry time. Null stands for no TTL. */
export function holds(
  { nx, xx, gt, lt }: Conditions,
  before: number | null,
  after: number | null,
): boolean {
  if ((nx && before !== null) || (xx && before === null)) return false;
  const [old, wanted] = [before ?? Number.POSITIVE_INFINITY, after ?? Number.POSITIVE_INFINITY];
  return (!gt || wanted > old) && (!lt || wanted < old);
}

/** Collects the options about the expiry time: at most one kind, which may be repeated, as in Redis. */
export class ExpiryOptions {
  private readonly command: string;
  /** The option without a time: PERSIST for GETEX, KEEPTTL for SET. */
  private readonly word: 'persist' | 'keepttl';
  private option: TimeOption | 'word' | null = null;
  private operand: Uint8Array | null = null;

  constructor(command: string, word: 'persist' | 'keepttl') {
    this.command = command;
    this.word = word;
  }

  /**
   * Reads the expiry option at this position.
   * @returns how many arguments it takes; 0 if it is not an expiry option or contradicts an earlier one
   */
  take(args: readonly Uint8Array[], at: number): number {
    const time = timeOptionOf(args[at]!);
    const option = time ?? (isWord(args[at]!, this.word) ? 'word' : null);
    if (option === null || (this.option !== null && this.option !== option)) return 0;
    if (time !== undefined) {
      const operand = args[at + 1];
      if (operand === undefined) return 0;
      this.operand = operand;
    }
    this.option = option;
    return time === undefined ? 1 : 2;
  }

  /**
   * The expiry that the collected options specify.
   * @param absent is returned if there was no such option.
   */
  result(absent: ExpiryFields): ExpiryFields | ErrorReply {
    if (this.option === null) return absent;
    if (this.option === 'word') return this.word === 'keepttl' ? KEEP : NEVER;
    return this.operand === null
      ? syntaxError
      : parsePositiveTime(this.command, this.option, this.operand);
  }
}
