import { assert } from '../assert.ts';
import type { Incarnation } from './ids.ts';

/**
 * The start history tells copies of a data directory apart. A count of starts isn't enough, because the
 * original and the copy continue from the same number. So every start also gets a random id, and the
 * directory keeps the ids of its last starts. A member that remembers one start of a directory finds
 * its id in the history of every later start. In a copy it finds another id at that position.
 *
 * A history consists of these ids, newest first. Its length follows from the number of starts.
 */
export const START_ID_BYTES = 8;
/** The largest number of ids in a history. */
export const STARTS_MAX = 64;

/** The length of the history after this many starts. */
export function historyBytes(starts: Incarnation): number {
  return Math.min(starts, STARTS_MAX) * START_ID_BYTES;
}

/** Adds a start to a history. */
export function withStart(history: Uint8Array, startId: Uint8Array): Uint8Array {
  assert(startId.length === START_ID_BYTES, () => `a start id of ${startId.length} bytes`);
  const kept = history.subarray(0, (STARTS_MAX - 1) * START_ID_BYTES);
  const longer = new Uint8Array(START_ID_BYTES + kept.length);
  longer.set(startId);
  longer.set(kept, START_ID_BYTES);
  return longer;
}

/** A copy of the id of an earlier start, `starts` before the last; null if the history doesn't reach
 *  back to it. */
export function startAgo(history: Uint8Array, starts: number): Uint8Array | null {
  const at = starts * START_ID_BYTES;
  return at < history.length ? history.slice(at, at + START_ID_BYTES) : null;
}
