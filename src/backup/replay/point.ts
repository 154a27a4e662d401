import type { Index } from '../../base/log/ids.ts';
import { formatTime } from '../times.ts';

/** A point in a cluster's past. A time stands for the last entry that isn't later. */
export type Point =
  | { readonly kind: 'index'; readonly index: Index }
  /** `nowMs` is the operator's clock, which shows whether the cluster's time is ahead. */
  | { readonly kind: 'time'; readonly timeMs: number; readonly nowMs?: number }
  | { readonly kind: 'end' };

export const END: Point = { kind: 'end' };

/** Whether a point is later than another. An index and a time can't be compared. */
export function isAfter(a: Point, b: Point): boolean {
  if (a.kind === 'index') return b.kind === 'index' && a.index > b.index;
  return a.kind === 'time' && b.kind === 'time' && a.timeMs > b.timeMs;
}

/** Names the entry that a state ends with, as in "entry 5011 at 2026-12-27T10:14:59.870Z". */
export const entryText = (at: number, clockMs: number): string =>
  clockMs === 0 ? `entry ${at}` : `entry ${at} at ${formatTime(clockMs)}`;
