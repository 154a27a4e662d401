import { Script } from '../context/script.ts';
import { sentBy } from '../requests/method-names.ts';
import type { Read } from './collection.ts';

/** A member of a sorted set, with its score. */
export interface Scored<M extends string = string> {
  readonly member: M;
  readonly score: number;
}

const PAGE_SIZE = 200;

/**
 * The page after a member with a score, whether or not that member still exists. Members with the same
 * score are sorted by their bytes, so a binary search finds the place among them.
 *
 * Arguments: the score, the member, and the highest score wanted.
 */
const PAGE_AFTER = new Script(
  ['key'],
  `local low, high = call('ZCOUNT', key, '-inf', '(' .. ARGV[1]), call('ZCOUNT', key, '-inf', ARGV[1])
  while low < high do
    local middle = math.floor((low + high) / 2)
    if call('ZRANGE', key, middle, middle)[1] <= ARGV[2] then low = middle + 1 else high = middle end
  end
  local stop = math.min(low + ${PAGE_SIZE}, call('ZCOUNT', key, '-inf', ARGV[3]))
  return low < stop and call('ZRANGE', key, low, stop - 1, 'WITHSCORES') or {}`,
);

/** Reads a sorted set in pages, lowest score first. Removing members meanwhile skips no others. */
export async function* byScore<M extends string>(
  read: Read,
  key: string,
  min: string,
  max: string,
): AsyncGenerator<Scored<M>[], void, undefined> {
  const first = ['ZRANGEBYSCORE', key, min, max, 'WITHSCORES', 'LIMIT', '0', String(PAGE_SIZE)];
  let reply = await read<string[]>(first);
  while (reply.length === 2 * PAGE_SIZE) {
    yield scoredIn(reply);
    const args = [reply.at(-1)!, reply.at(-2)!, max];
    reply = await read<string[]>(
      sentBy(
        'the iteration over',
        PAGE_AFTER.command(() => key, args, 'EVAL_RO'),
      ),
    );
  }
  yield scoredIn(reply);
}

/** The members in a reply to a command with WITHSCORES. */
export const scoredIn = <M extends string>(reply: readonly string[]): Scored<M>[] =>
  Array.from({ length: reply.length / 2 }, (_, i) => ({
    member: reply[2 * i] as M,
    score: scoreIn(reply[2 * i + 1]!),
  }));

export const scoreIn = (text: string): number => Number(text.replace('inf', 'Infinity'));
