import { parseDecimal } from '../../base/numbers/decimal.ts';
import { type Answer, errorSourceOf } from '../calls/answer.ts';
import { InexactSumError, UsageError } from '../errors.ts';
import { shown } from '../shown.ts';
import { plainReply } from './plain-reply.ts';

/*
 * The cluster adds exactly, but beyond 2^53, a JavaScript number can't hold every whole number. So the
 * library checks each sum before it returns it. Below that limit, a fraction becomes the nearest number,
 * as everywhere in JavaScript.
 */

/** From here on, JavaScript writes a number with an exponent. Programs mean 1e23 as it is written, and
 *  not the nearest binary number. */
const EXPONENT_FROM = 1e21;

/** Formats the amount of an increment. @throws UsageError */
export function amountOf(by: number): string {
  if (!Number.isFinite(by)) throw new UsageError(`can't add ${shown(by)}`);
  // `String` ends large whole numbers with zeros instead of their last digits.
  return Number.isInteger(by) && Math.abs(by) < EXPONENT_FROM ? String(BigInt(by)) : String(by);
}

/** Whether `number`, which was parsed from the decimal `text`, has lost some of its whole part. */
export function isRounded(text: string, number: number): boolean {
  if (Math.abs(number) <= Number.MAX_SAFE_INTEGER) return false;
  if (!Number.isFinite(number) || !/^-?\d+$/.test(text)) return true;
  const meant = parseDecimal(amountOf(number));
  return typeof meant !== 'object' || meant?.units !== BigInt(text);
}

/** The reply to an increment. @throws InexactSumError */
export function sumIn(answer: Answer): number {
  const reply = plainReply(answer.take().value);
  if (typeof reply === 'number' && Number.isSafeInteger(reply)) return reply;
  const sum = String(reply);
  if (!isRounded(sum, Number(sum))) return Number(sum);
  const message = `the increment was applied, but a JavaScript number can't hold its sum ${sum}`;
  const place = errorSourceOf(answer.args, answer.call?.node ?? null);
  throw Object.assign(new InexactSumError(message), place, { sum });
}

/**
 * Finds a whole number of stored JSON whose digits JavaScript has changed, and that is still in the JSON
 * that a program has made of it. One as large as 1e400 has become `null` there.
 * @returns its stored digits; null if there is none
 */
export function roundedNumberIn(stored: string, rewritten: string): string | null {
  if (!/\d{16}|\de\+?\d{3}/i.test(stored)) return null;
  const tokens = stored.replaceAll(/\\./g, '').match(/"[^"]*"|\d[\d.e+-]*/gi) ?? [];
  // The schema or the program may have turned the number into text.
  const written = new Set(rewritten.match(/\d+(\.\d+)?(e\+\d+)?|null/g));
  const isLost = (token: string): boolean => {
    const number = Number(token);
    const text = JSON.stringify(number);
    return (
      (number < EXPONENT_FROM ? text !== token : isRounded(token, number)) && written.has(text)
    );
  };
  const isLarge = (token: string) => /^\d{16,}$/.test(token) || Number(token) === Infinity;
  return tokens.find((token) => isLarge(token) && isLost(token)) ?? null;
}
