import { plus, productError, sum, times, type Wide } from '../../base/numbers/wide.ts';
import { exponentialSeries, fixedOf, LN2, logarithmOf, numberOf, ONE } from './fixed-point.ts';
import { exponentOf, powerOfTwo } from './floats.ts';

/*
 * Quick forms of the functions in elementary.ts. Each computes about 69 bits, and returns a result only
 * if every number within its error rounds to the same double (Ziv, 1991). Otherwise it returns null, and
 * so it does near the ends of the range of doubles. All arguments are finite.
 */

/** A bound on the relative error of both series. Their largest part in plain doubles is below 2^-18 of
 *  the result, and has less than eight roundings, which makes 2^-68. */
const ERROR = powerOfTwo(-66);
/** Within these bounds, no step overflows or loses bits to an underflow. */
const BINARY_EXPONENT_MAX = 900;
const ARGUMENT_MAX = 600;

/** The tables divide the factor 2 into this many steps. Their rows are computed on first use. */
const STEPS = 256;
const logarithms = new Array<Wide | undefined>(2 * STEPS).fill(undefined);
const powers = new Array<Wide | undefined>(STEPS).fill(undefined);

function wideOf(fixed: bigint): Wide {
  const high = numberOf(fixed);
  return { high, low: numberOf(fixed - fixedOf(high)) };
}

const WIDE_LN2 = wideOf(LN2);
const LOG10_E = wideOf((ONE * ONE) / logarithmOf(10));

const scaled = (wide: Wide, factor: number): Wide => times(wide, { high: factor, low: 0 });

/** The double that is nearest to all numbers within a relative error; null if there is none. */
function certain({ high, low }: Wide, error: number): number | null {
  const margin = Math.abs(high) * error;
  return high + (low + margin) === high && high + (low - margin) === high ? high : null;
}

/** With x = 2^k m, and c in the table near m: ln x = k ln 2 + ln c + 2 artanh((m - c) / (m + c)). */
function wideLogarithm(x: number): Wide | null {
  // So m is about 0.75 to 1.5, and the sum doesn't cancel for an x near 1.
  const k = exponentOf(x * (4 / 3));
  if (Math.abs(k) > BINARY_EXPONENT_MAX) return null;
  const m = x * powerOfTwo(-k);
  const row = Math.round(m * STEPS);
  const c = row / STEPS;
  logarithms[row] ??= wideOf(logarithmOf(c));
  const divisor = sum(m, c);
  const z = (m - c) / divisor.high;
  const rest = m - c - z * divisor.high - productError(z, divisor.high) - z * divisor.low;
  const square = z * z;
  const tail = z * square * (1 / 3 + square * (1 / 5 + square * (1 / 7)));
  const series = sum(2 * z, 2 * (rest / divisor.high + tail));
  return plus(plus(scaled(WIDE_LN2, k), logarithms[row]), series);
}

/** With x = n ln 2 / STEPS + r: exp x = 2^(n / STEPS) exp r. @param error the absolute error of x */
function exponentialWithin(x: Wide, error: number): number | null {
  if (!(Math.abs(x.high) <= ARGUMENT_MAX)) return null;
  const n = Math.round(x.high * (STEPS / Math.LN2));
  const row = n & (STEPS - 1);
  powers[row] ??= wideOf(exponentialSeries((LN2 * BigInt(row)) / BigInt(STEPS)));
  const { high: r, low } = plus(x, scaled(WIDE_LN2, -n / STEPS));
  const tail = r * r * (1 / 2 + r * (1 / 6 + r * (1 / 24 + r * (1 / 120 + r * (1 / 720)))));
  const first = sum(1, r);
  const series = sum(first.high, first.low + low + r * low + tail);
  const mantissa = certain(times(powers[row], series), ERROR + error);
  return mantissa === null ? null : mantissa * powerOfTwo((n - row) / STEPS);
}

export const estimatedExponential = (x: number): number | null =>
  exponentialWithin({ high: x, low: 0 }, 0);

/** @param x above 0 */
export function estimatedLogarithm(x: number): number | null {
  const wide = wideLogarithm(x);
  return wide === null ? null : certain(wide, ERROR);
}

/** @param x above 0 */
export function estimatedLogarithm10(x: number): number | null {
  const wide = wideLogarithm(x);
  return wide === null ? null : certain(times(wide, LOG10_E), ERROR);
}

/** @param x above 0 */
export function estimatedPower(x: number, y: number): number | null {
  const wide = wideLogarithm(x);
  if (wide === null) return null;
  const product = scaled(wide, y);
  return exponentialWithin(product, Math.abs(product.high) * ERROR);
}
