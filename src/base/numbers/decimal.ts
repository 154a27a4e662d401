/**
 * An exact decimal number for INCRBYFLOAT: `units` × 10^-`scale`.
 *
 * Redis adds 80-bit floats and prints 17 decimal places. There 1000.1 + 0.2 is 1000.29999999999999999,
 * and the result depends on the processor. In DKVS every replica must compute the same bytes, so the
 * sum is exact: 1000.3. It is rounded (half to even) to 17 decimal places, as in Redis.
 */
export interface Decimal {
  readonly units: bigint;
  readonly scale: number;
}

/** The range of an 80-bit float is 3.6e-4951 to 1.19e4932. Redis accepts nothing beyond it. */
const EXPONENT_MAX = 4932;
const EXPONENT_MIN = -4950;
/** The longest text that Redis accepts as a floating-point number. */
export const NUMBER_TEXT_MAX = 5 * 1024;
const FRACTION_DIGITS = 17;
const LIMIT = 10n ** BigInt(EXPONENT_MAX);

const FORM = /^[+-]?(?:(\d+)(?:\.(\d*))?|\.(\d+))(?:[eE]([+-]?\d+))?$/;
const INFINITE = /^[+-]?inf(?:inity)?$/i;

/**
 * Parses what C's `strtold` accepts, except hexadecimal: "3", "-.5", "1e3". Infinity has a result of
 * its own, because Redis rejects it with a different error.
 * @returns null if it isn't a number or is out of range
 */
export function parseDecimal(text: string): Decimal | 'infinite' | null {
  if (text.length >= NUMBER_TEXT_MAX) return null;
  const parts = FORM.exec(text);
  if (parts === null) return INFINITE.test(text) ? 'infinite' : null;
  const [, whole = '', fraction = '', bare = '', exponentText = '0'] = parts;
  const digits = `${whole}${fraction}${bare}`.replace(/^0+/, '');
  if (digits === '') return { units: 0n, scale: 0 };
  const exponent = Number(exponentText);
  const scale = fraction.length + bare.length - exponent;
  const magnitude = digits.length - scale - 1; // The power of ten of the first digit.
  if (magnitude >= EXPONENT_MAX || magnitude < EXPONENT_MIN) return null;
  const units = BigInt(text.startsWith('-') ? `-${digits}` : digits);
  return scale < 0 ? { units: units * 10n ** BigInt(-scale), scale: 0 } : { units, scale };
}

/** Adds two decimals. @returns null if the sum is out of range */
export function addDecimals(a: Decimal, b: Decimal): Decimal | null {
  const scale = Math.max(a.scale, b.scale);
  const units = scaled(a, scale) + scaled(b, scale);
  const limit = LIMIT * 10n ** BigInt(scale);
  return units >= limit || units <= -limit ? null : { units, scale };
}

/** Formats without an exponent, with at most 17 decimal places and no trailing zeros. */
export function formatDecimal(value: Decimal): string {
  const { units, scale } = value.scale > FRACTION_DIGITS ? rounded(value) : value;
  const digits = String(units < 0n ? -units : units).padStart(scale + 1, '0');
  const whole = digits.slice(0, digits.length - scale);
  const fraction = digits.slice(digits.length - scale).replace(/0+$/, '');
  const sign = units < 0n ? '-' : '';
  return sign + whole + (fraction === '' ? '' : `.${fraction}`);
}

function scaled({ units, scale }: Decimal, to: number): bigint {
  return units * 10n ** BigInt(to - scale);
}

/** Rounds to 17 decimal places, half to even. */
function rounded({ units, scale }: Decimal): Decimal {
  const divisor = 10n ** BigInt(scale - FRACTION_DIGITS);
  const negative = units < 0n;
  const magnitude = negative ? -units : units;
  let quotient = magnitude / divisor;
  const twice = 2n * (magnitude % divisor);
  if (twice > divisor || (twice === divisor && quotient % 2n === 1n)) quotient++;
  return { units: negative ? -quotient : quotient, scale: FRACTION_DIGITS };
}
