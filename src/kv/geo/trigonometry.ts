import { productError, sum, times, type Wide } from '../../base/numbers/wide.ts';

/*
 * Sine, cosine and arcsine with the same result on every node. JavaScript leaves the precision of its own
 * functions to the engine, but defines +, -, ×, / and the square root exactly. These functions use only
 * those, and carry about 64 bits in a sum of two numbers, so nearly every result is the nearest number.
 */

/** π/2 as a sum of three numbers. */
const HALF_PI = Math.PI / 2;
const HALF_PI_LOW = 6.123233995736766e-17;
const HALF_PI_LOWEST = -1.4973849048591698e-33;
/** The largest supported angle. Reducing a larger one by multiples of π/2 would lose precision. */
const ANGLE_MAX = 1e9;

/** Computes 1 - a / divisor with extra precision. */
function oneMinusQuotient(a: Wide, divisor: number): Wide {
  const quotient = a.high / divisor;
  const remainder = a.high - quotient * divisor - productError(quotient, divisor) + a.low;
  const difference = sum(1, -quotient);
  return sum(difference.high, difference.low - remainder / divisor);
}

/** How many terms of a Taylor series count, and how many of the first ones need more than a double. */
const TERMS = 10;
const WIDE_TERMS = 3;

/**
 * The Taylor series of cos x (`odd` is 0) or of sin x / x (`odd` is 1), by Horner's rule.
 * @param x at most about π/4
 */
function series(x: Wide, odd: 0 | 1): Wide {
  const square = times(x, x);
  const divisorOf = (term: number) => (2 * term + odd) * (2 * term + odd - 1);
  let tail = 1;
  for (let term = TERMS; term > WIDE_TERMS; term--)
    tail = 1 - (square.high * tail) / divisorOf(term);
  let result: Wide = { high: tail, low: 0 };
  for (let term = WIDE_TERMS; term > 0; term--)
    result = oneMinusQuotient(times(square, result), divisorOf(term));
  return result;
}

const smallSine = (x: Wide): Wide => times(x, series(x, 1));

/** Computes sin(angle + quarters × π/2). */
function shiftedSine(angle: number, quarters: 0 | 1): number {
  if (!(Math.abs(angle) <= ANGLE_MAX)) return Number.NaN;
  const k = Math.round(angle / HALF_PI);
  const first = sum(angle - k * HALF_PI, -productError(k, HALF_PI));
  const second = sum(first.high, -k * HALF_PI_LOW);
  const lowest = productError(k, HALF_PI_LOW) + k * HALF_PI_LOWEST;
  const rest = sum(second.high, first.low + second.low - lowest);
  const quadrant = (k + quarters) & 3;
  const { high } = quadrant % 2 === 0 ? smallSine(rest) : series(rest, 0);
  return quadrant < 2 ? high : -high;
}

/** The sine of an angle in radians; NaN for an angle beyond ±10^9. */
export const sine = (angle: number): number => shiftedSine(angle, 0);

/** The cosine of an angle in radians; NaN for an angle beyond ±10^9. */
export const cosine = (angle: number): number => shiftedSine(angle, 1);

/** The arcsine, in radians, of a number from 0 to 1. */
export function arcsine(x: number): number {
  if (x <= 0.5) return smallArcsine({ high: x, low: 0 }).high;
  if (x === 1) return HALF_PI;
  // This uses the identity asin x = π/2 - 2 asin √((1 - x) / 2).
  const half = (1 - x) / 2;
  const root = Math.sqrt(half);
  const low = (half - root * root - productError(root, root)) / (2 * root);
  const angle = smallArcsine({ high: root, low });
  const difference = sum(HALF_PI, -2 * angle.high);
  return difference.high + (difference.low + (HALF_PI_LOW - 2 * angle.low));
}

/** The Taylor series of the arcsine ends at a term this small. Newton's method corrects the remaining
 *  error. */
const TERM_MIN = 1e-13;

/** The arcsine of a number from 0 to 0.5. It sums the Taylor series in doubles, and refines the sum with
 *  one step of Newton's method. */
function smallArcsine(x: Wide): Wide {
  const square = x.high * x.high;
  let factor = 1;
  for (let n = 1, term = 1; term > TERM_MIN; n += 2) {
    term *= (square * n * n) / ((n + 1) * (n + 2));
    factor += term;
  }
  const guess = x.high * factor;
  const { high, low } = smallSine({ high: guess, low: 0 });
  return sum(guess, (x.high - high + (x.low - low)) / Math.sqrt(1 - square));
}
