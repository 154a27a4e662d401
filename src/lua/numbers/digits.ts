import { partsOf, powerOfTwo } from './floats.ts';

/** The decimal digits of a number: 0.d1d2d3… × 10^`point`. */
export interface Digits {
  readonly text: string;
  readonly point: number;
}

/** Whether rounding to this many decimals may be a tie. Only then do the results differ: JavaScript
 *  rounds ties up, and C's `printf` to even. A tie is always a multiple of 2^-(decimals + 1). */
function mayBeTie(value: number, decimals: number): boolean {
  return decimals < 0 || Number.isInteger(value * powerOfTwo(decimals + 1));
}

/**
 * Rounds a number to `count` significant digits, as C's `printf` does.
 * @param value finite and not negative
 */
export function withSignificantDigits(value: number, count: number): Digits {
  if (value === 0) return { text: '0'.repeat(count), point: 1 };
  const [digits, exponent] = value.toExponential(count - 1).split('e') as [string, string];
  const point = Number(exponent) + 1;
  // The check for a tie uses one more decimal, in case the value was rounded up to the next power of ten.
  if (!mayBeTie(value, count - point + 1)) return { text: digits.replace('.', ''), point };
  const exact = rounded(exactDigits(value), count);
  return { text: exact.text.slice(0, count), point: exact.point };
}

/**
 * Formats a number with a fixed number of decimals, and at least one digit before the point.
 * @param value finite and not negative
 */
export function withDecimals(value: number, decimals: number): string {
  // `toFixed` works only below 10^21, because JavaScript writes larger numbers with an exponent.
  if (value < 1e21 && !mayBeTie(value, decimals)) return value.toFixed(decimals);
  const exact = exactDigits(value);
  const { text, point } = rounded(exact, exact.point + decimals);
  const digits = text.slice(0, Math.max(point + decimals, 0)).padStart(decimals + 1, '0');
  const whole = digits.slice(0, digits.length - decimals);
  return decimals === 0 ? whole : `${whole}.${digits.slice(-decimals)}`;
}

/** The exact decimal expansion of a number, without any rounding. */
function exactDigits(value: number): Digits {
  if (value === 0) return { text: '', point: 0 };
  const { mantissa, exponent } = partsOf(value);
  if (exponent >= 0) {
    const text = String(mantissa << BigInt(exponent));
    return { text, point: text.length };
  }
  // Dividing by a power of two is exact in decimal digits, because m / 2^e = m × 5^e / 10^e.
  const text = String(mantissa * 5n ** BigInt(-exponent));
  return { text, point: text.length + exponent };
}

/** Rounds to `count` digits, half to even, and pads with zeros. A negative count gives none. */
function rounded({ text, point }: Digits, count: number): Digits {
  if (count < 0) return { text: '', point };
  if (text.length <= count) return { text: text.padEnd(count, '0'), point };
  const kept = text.slice(0, count);
  const rest = text.slice(count);
  const half = `5${'0'.repeat(rest.length - 1)}`;
  const isOdd = Number(kept.at(-1) ?? '0') % 2 === 1;
  if (rest < half || (rest === half && !isOdd)) return { text: kept, point };
  const up = String(BigInt(`0${kept}`) + 1n).padStart(count, '0');
  // If rounding up has added a digit, as from 9.99 to 10.0, the decimal point moves by one place.
  return up.length > count ? { text: up, point: point + 1 } : { text: up, point };
}
