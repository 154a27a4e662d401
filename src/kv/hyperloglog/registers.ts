import { Murmur64 } from './murmur64.ts';

/*
 * A HyperLogLog estimates how many different elements it has seen (Flajolet and others, 2007). The hash
 * of an element chooses a register, and has a rank: the position of its lowest 1 among the other bits.
 * Each register keeps the highest rank that it has seen. All constants are those of Redis, so that its
 * values can be imported, and give the same counts.
 */

const INDEX_BITS = 14;
export const REGISTERS = 1 << INDEX_BITS;
/** The bits of a hash that determine the rank. If all are 0, the rank is one more than this. */
const RANK_BITS = 64 - INDEX_BITS;
const SEED = 0xadc83b19;

/** The register of an element, and the element's rank. */
export interface Observation {
  readonly register: number;
  readonly rank: number;
}

const murmur = new Murmur64();

export function observe(element: Uint8Array): Observation {
  murmur.hash(element, SEED);
  const { high, low } = murmur;
  const rest = low >>> INDEX_BITS;
  const zeros = rest !== 0 ? trailingZeros(rest) : 32 - INDEX_BITS + trailingZeros(high);
  return { register: low & (REGISTERS - 1), rank: zeros + 1 };
}

const trailingZeros = (word: number): number => 32 - Math.clz32(~word & (word - 1));

/** How many registers have each of the values that fit into six bits. */
export type Histogram = Uint16Array;

export const newHistogram = (): Histogram => new Uint16Array(64);

/** The constant of the HyperLogLog estimator, 1 / (2 ln 2). */
const ALPHA = 0.7213475204444817;

/**
 * The improved estimator from Otmar Ertl, "New cardinality estimation algorithms for HyperLogLog
 * sketches" (2017). It uses only operations whose results IEEE 754 defines exactly, so all nodes agree.
 * @returns Infinity if every register is saturated
 */
export function estimate(histogram: Histogram): number {
  let sum = REGISTERS * tau(1 - histogram[RANK_BITS + 1]! / REGISTERS);
  for (let rank = RANK_BITS; rank > 0; rank--) sum = (sum + histogram[rank]!) / 2;
  sum += REGISTERS * sigma(histogram[0]! / REGISTERS);
  return Math.round((ALPHA * REGISTERS * REGISTERS) / sum);
}

/** Corrects for registers that are still 0: x + Σ x^(2^k) 2^(k-1). */
function sigma(x: number): number {
  if (x === 1) return Number.POSITIVE_INFINITY;
  let sum = x;
  for (let power = x * x, weight = 1; ; power *= power, weight *= 2) {
    const next = sum + power * weight;
    if (next === sum) return sum;
    sum = next;
  }
}

/** Corrects for saturated registers: (1 - x - Σ (1 - x^(2^-k))² 2^-k) / 3. */
function tau(x: number): number {
  if (x === 0 || x === 1) return 0;
  let sum = 1 - x;
  for (let root = Math.sqrt(x), weight = 0.5; ; root = Math.sqrt(root), weight /= 2) {
    const next = sum - (1 - root) * (1 - root) * weight;
    if (next === sum) return sum / 3;
    sum = next;
  }
}
