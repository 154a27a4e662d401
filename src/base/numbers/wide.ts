/*
 * Arithmetic with about twice the precision of a double. It uses only operations that JavaScript defines
 * exactly, so its results are the same on every node.
 */

/** A number with extra precision, as a sum of two doubles: `high` is the nearest one, `low` the rest. */
export interface Wide {
  readonly high: number;
  readonly low: number;
}

/** 2^27 + 1, which splits a double into two halves (Veltkamp). */
const SPLITTER = 134_217_729;

/** Adds two doubles without a rounding error (Knuth's TwoSum). */
export function sum(a: number, b: number): Wide {
  const high = a + b;
  const ofB = high - a;
  return { high, low: a - (high - ofB) + (b - ofB) };
}

/** The difference between the exact product and `a * b` (Dekker). */
export function productError(a: number, b: number): number {
  const aHigh = SPLITTER * a - (SPLITTER * a - a);
  const bHigh = SPLITTER * b - (SPLITTER * b - b);
  const aLow = a - aHigh;
  const bLow = b - bHigh;
  return aHigh * bHigh - a * b + aHigh * bLow + aLow * bHigh + aLow * bLow;
}

export const times = (a: Wide, b: Wide): Wide =>
  sum(a.high * b.high, productError(a.high, b.high) + a.high * b.low + a.low * b.high);

export function plus(a: Wide, b: Wide): Wide {
  const { high, low } = sum(a.high, b.high);
  return sum(high, low + a.low + b.low);
}
