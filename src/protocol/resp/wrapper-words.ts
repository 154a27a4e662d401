import type { Limits } from '../../base/limits.ts';
import { guardsMaxOf } from '../../kv/commands/transaction.ts';

/** The length of the longest wrapper command name, encoded as a bulk string. */
const START_BYTES = '$11\r\nTRANSACTION\r\n'.length;

/**
 * The commands that may wrap another one, outermost first: `INDB database`, `AS user`, `ONCE session
 * sequence ACK sequence`, `TRANSACTION`. Each name maps to the most words that it and the wrappers inside
 * it can add.
 */
const AROUND: ReadonlyMap<string, number> = new Map([
  ['$4\r\nINDB\r\n', 10],
  ['$2\r\nAS\r\n', 8],
  ['$4\r\nONCE\r\n', 6],
  ['$11\r\nTRANSACTION\r\n', 1],
]);

/** The number of words that one watched key adds to a transaction: IFREV key revision. */
const GUARD_WORDS = 3;

/** The most words that watched keys add to a command. */
export const guardWordsMax = (limits: Limits): number => GUARD_WORDS * guardsMaxOf(limits);

/**
 * How many words a request may have besides those of the command in it. Clients don't send them:
 * followers, sessions and transactions add them, so they don't count for the limit.
 * @param bytes a request from its first bulk string on, as far as it has arrived
 * @param guardWords as `guardWordsMax` returns it
 * @returns null if more bytes are needed
 */
export function countWrapperWords(bytes: Uint8Array, guardWords: number): number | null {
  const start = String.fromCharCode(...bytes.subarray(0, START_BYTES)).toUpperCase();
  for (const [word, count] of AROUND) {
    if (start.startsWith(word)) return count + guardWords;
    if (word.startsWith(start)) return null;
  }
  return 0;
}
