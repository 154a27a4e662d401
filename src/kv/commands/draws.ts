import { byteString } from '../../base/bytes.ts';
import { INT64_MIN, parseInt64 } from '../../base/int64.ts';
import { type ErrorReply, error, type Reply } from '../../base/reply.ts';
import type { State } from '../state.ts';
import { notAnInteger, tooLow } from './errors.ts';
import { REPEATS_TOO_MUCH, repeatsTooMuch, textBytes } from './reply-size.ts';

/** Random elements of a collection: HRANDFIELD, SRANDMEMBER, ZRANDMEMBER. */

/** A negative count returns elements more than once. */
const REPEATED_MAX = 2 ** 20;
const TOO_MANY = error(
  `ERR value is out of range: at most ${REPEATED_MAX} elements with repetitions`,
);

/** What one element costs (kv/work.ts). */
const DRAW_UNITS = 0.5;

/** @returns how many elements are drawn; negative: they can repeat */
export function parseDraws(text: Uint8Array): number | ErrorReply {
  const count = parseInt64(byteString(text));
  if (count === null) return notAnInteger;
  if (count === INT64_MIN) return tooLow;
  return count < -REPEATED_MAX ? TOO_MANY : Math.min(Number(count), Number.MAX_SAFE_INTEGER);
}

/**
 * Draws from `size` elements.
 * @param count as from `parseDraws`
 * @param show what the command returns of the element at this rank
 */
export function draw<T extends readonly Reply[]>(
  state: State,
  key: Uint8Array,
  size: number,
  count: number,
  show: (rank: number) => T,
): readonly T[] | ErrorReply {
  const drawn: T[] = [];
  let bytes = 0;
  for (const rank of drawRanks(state, size, count)) {
    const shown = show(rank);
    for (const part of shown) bytes += textBytes(part);
    if (repeatsTooMuch(state, key, bytes)) return REPEATS_TOO_MUCH;
    drawn.push(shown);
  }
  return drawn;
}

function drawRanks(state: State, size: number, count: number): readonly number[] {
  if (size === 0) return [];
  const length = count < 0 ? Math.min(-count, REPEATED_MAX) : Math.min(count, size);
  state.spend(DRAW_UNITS * length);
  const random = state.random();
  if (count < 0) return Array.from({ length }, () => random.below(size));
  // Each set of ranks is equally likely (Floyd's algorithm: Bentley, "Programming pearls", 1987).
  const drawn = new Set<number>();
  for (let last = size - length; last < size; last++) {
    const rank = random.below(last + 1);
    drawn.add(drawn.has(rank) ? last : rank);
  }
  return [...drawn];
}
