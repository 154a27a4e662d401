import { type Digits, withDecimals, withSignificantDigits } from './digits.ts';

/** The number of significant digits when a number becomes text, as in Lua 5.1's `%.14g`. */
const DIGITS = 14;
/** Matches fractions that JavaScript writes as `%.14g` does: with few digits and no exponent. */
const SHORT_FRACTION = /^-?(?=.{3,15}$)\d+\.\d+$/;
/** Numbers below this are written with an exponent, as by `%g`. */
const FRACTION_MIN = 1e-4;

export function numberToString(value: number): string {
  if (Number.isInteger(value)) return general(value, DIGITS);
  const text = String(value);
  const isShort = Math.abs(value) >= FRACTION_MIN && SHORT_FRACTION.test(text);
  return isShort ? text : general(value, DIGITS);
}

/** Formats a number like C's `%.Ng`: with an exponent if it is very large or very small, and without
 *  trailing zeros unless `keepsZeros` is set. */
export function general(value: number, precision: number, keepsZeros = false): string {
  if (!Number.isFinite(value)) return notFinite(value);
  const count = Math.max(precision, 1);
  if (Number.isSafeInteger(value) && !keepsZeros && !Object.is(value, -0)) {
    const text = String(value);
    if (text.length <= count) return text;
  }
  const digits = withSignificantDigits(Math.abs(value), count);
  const exponent = digits.point - 1;
  const isExponential = exponent < -4 || exponent >= count;
  const text = isExponential ? scientific(digits) : positional(digits);
  const isLong = text.includes('.') && !keepsZeros;
  return signOf(value) + (isLong ? text.replace(/^([^e]*?)\.?0+(?=e|$)/, '$1') : text);
}

/** Formats a number with a fixed number of decimals, like C's `%.Nf`. */
export function fixed(value: number, decimals: number): string {
  if (!Number.isFinite(value)) return notFinite(value);
  return signOf(value) + withDecimals(Math.abs(value), decimals);
}

/** Formats a number with an exponent, like C's `%.Ne`. */
export function exponential(value: number, decimals: number): string {
  if (!Number.isFinite(value)) return notFinite(value);
  return signOf(value) + scientific(withSignificantDigits(Math.abs(value), decimals + 1));
}

/** Writes digits in scientific notation, as in "1.5e+20". */
function scientific({ text, point }: Digits): string {
  const exponent = point - 1;
  const fraction = text.length === 1 ? '' : `.${text.slice(1)}`;
  const size = String(Math.abs(exponent)).padStart(2, '0');
  return `${text[0]}${fraction}e${exponent < 0 ? '-' : '+'}${size}`;
}

/** Writes digits without an exponent, as in "0.0015". */
function positional({ text, point }: Digits): string {
  if (point <= 0) return `0.${'0'.repeat(-point)}${text}`;
  return point >= text.length ? text : `${text.slice(0, point)}.${text.slice(point)}`;
}

const signOf = (value: number): string => (value < 0 || Object.is(value, -0) ? '-' : '');

/** The text for infinity or NaN. NaN is always "-nan": JavaScript doesn't tell NaNs apart, and the usual
 *  ones, like 0/0, are negative on x86. */
function notFinite(value: number): string {
  if (Number.isNaN(value)) return '-nan';
  return value < 0 ? '-inf' : 'inf';
}
