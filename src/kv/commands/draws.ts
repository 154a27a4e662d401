import { byteString } from '../../base/bytes/bytes.ts';
import { INT64_MIN, parseInt64 } from '../../base/numbers/int64.ts';
import { type ErrorReply, limitError } from '../../base/replies/reply.ts';
import type { CommandContext } from '../command-context.ts';
import { repetitionError } from '../earlier/replies.ts';
import { notAnInteger, tooLow } from './errors.ts';
import { ReplyList } from './reply-list.ts';

/** Random elements of a collection: HRANDFIELD, SRANDMEMBER, ZRANDMEMBER. */

/** The most elements that a negative count may draw. Such a count allows repetitions. */
const REPEATED_MAX = 2 ** 20;
const TOO_MANY = limitError(
  'on repetitions',
  `ERR value is out of range: at most ${REPEATED_MAX} elements with repetitions`,
);

/** What one element costs (kv/work.ts). */
const DRAW_UNITS = 0.5;
/** Up to this many drawn ranks are kept in a Set. More are kept in a bitmap, off the heap. */
const SET_SIZE_MAX = 4096;

/** Parses how many random elements to return. A negative count allows repetitions. */
export function parseDraws(text: Uint8Array): number | ErrorReply {
  const count = parseInt64(byteString(text));
  if (count === null) return notAnInteger;
  if (count === INT64_MIN) return tooLow;
  return count < -REPEATED_MAX ? TOO_MANY : Math.min(Number(count), Number.MAX_SAFE_INTEGER);
}

/**
 * Picks random elements from a collection of `size` elements.
 * @param count how many to pick; a negative count allows repetitions
 * @param add adds the element with this rank to the reply
 */
export function draw(
  state: CommandContext,
  key: Uint8Array,
  size: number,
  count: number,
  kind: 'array' | 'pairs',
  add: (drawn: ReplyList, rank: number) => void,
): ReplyList | ErrorReply {
  const drawn = new ReplyList(state, kind);
  if (size === 0) return drawn;
  const length = count < 0 ? Math.min(-count, REPEATED_MAX) : Math.min(count, size);
  drawn.expect(length);
  state.spend(DRAW_UNITS * length);
  const random = state.entry.random();
  const isNew = count < 0 ? null : newRanks(size, length);
  // Without repetitions, each set of ranks is equally likely (Floyd's algorithm: Bentley, "Programming
  // pearls", 1987).
  for (let last = size - length; last < size; last++) {
    let rank = random.below(isNew === null ? size : last + 1);
    if (isNew !== null && !isNew(rank)) {
      rank = last;
      isNew(rank);
    }
    add(drawn, rank);
    const refusal = repetitionError(state, key, drawn);
    if (refusal !== null) return refusal;
  }
  return drawn;
}

/** @returns a function that remembers a rank below `size`, and says whether it is new */
function newRanks(size: number, countMax: number): (rank: number) => boolean {
  if (countMax <= SET_SIZE_MAX) {
    const ranks = new Set<number>();
    return (rank) => ranks.size < ranks.add(rank).size;
  }
  const bits = new Uint8Array(Math.ceil(size / 8));
  return (rank) => {
    const at = Math.floor(rank / 8);
    const before = bits[at]!;
    bits[at] = before | (1 << (rank % 8));
    return bits[at] !== before;
  };
}
