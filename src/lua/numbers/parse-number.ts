import { isSpace } from '../text/characters.ts';
import { floatOf } from './floats.ts';

const DECIMAL = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i;
const HEXADECIMAL = /^([+-]?)0x([\da-f]*)(?:\.([\da-f]*))?(?:p([+-]?\d+))?$/i;
const NAMED = /^([+-]?)(?:(inf(?:inity)?)|nan)$/i;
/** The digits of the greatest safe integer. */
export const SAFE_DIGITS_MAX = 16;

/**
 * Reads a number as C's `strtod` does, with spaces around it.
 * @returns undefined if the text isn't a number
 */
export function parseNumber(text: string): number | undefined {
  return plainInteger(text) ?? anyNumber(text);
}

/** The value of a text that has only digits, if it is a safe integer. Most texts are. */
function plainInteger(text: string): number | undefined {
  if (text.length === 0 || text.length > SAFE_DIGITS_MAX) return undefined;
  let value = 0;
  for (let i = 0; i < text.length; i++) {
    const digit = text.charCodeAt(i) - 0x30;
    if (digit < 0 || digit > 9) return undefined;
    value = 10 * value + digit;
  }
  return value <= Number.MAX_SAFE_INTEGER ? value : undefined;
}

function anyNumber(text: string): number | undefined {
  const bare = withoutSpaces(text);
  if (DECIMAL.test(bare)) return Number(bare);
  const hexadecimal = HEXADECIMAL.exec(bare);
  if (hexadecimal !== null) return hexadecimalOf(hexadecimal);
  const named = NAMED.exec(bare);
  if (named === null) return undefined;
  const value = named[2] === undefined ? Number.NaN : Number.POSITIVE_INFINITY;
  return named[1] === '-' ? -value : value;
}

/** Trims spaces from both ends. A regular expression would take quadratic time if there are many spaces
 *  within the text. */
function withoutSpaces(text: string): string {
  let [from, to] = [0, text.length];
  while (isSpace(text.charCodeAt(from))) from++;
  while (to > from && isSpace(text.charCodeAt(to - 1))) to--;
  return text.slice(from, to);
}

function hexadecimalOf(parts: RegExpExecArray): number | undefined {
  const [, sign, whole = '', fraction = '', exponent = '0'] = parts;
  const digits = whole + fraction;
  if (digits === '') return undefined;
  const value = floatOf(BigInt(`0x${digits}`), Number(exponent) - 4 * fraction.length);
  return sign === '-' ? -value : value;
}
