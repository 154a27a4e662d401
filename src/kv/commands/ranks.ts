import type { Int64 } from '../../base/numbers/int64.ts';

/** Ranks [from, to) of a list or sorted set. */
export interface Ranks {
  readonly from: number;
  readonly to: number;
}

/** Converts an inclusive start and stop index into a range of ranks. Negative indexes count from the
 *  end. */
export function ranksBetween(count: number, start: Int64, end: Int64): Ranks {
  const from = Math.max(0, Math.min(count, fromStart(start, count)));
  const to = Math.min(count, fromStart(end, count) + 1);
  return { from, to: Math.max(from, to) };
}

/** Converts an index that may count from the end into a rank, which may be out of range. */
export const fromStart = (position: Int64, count: number): number =>
  Number(position) + (position < 0 ? count : 0);
