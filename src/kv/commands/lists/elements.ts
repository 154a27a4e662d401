import { byteString } from '../../../base/bytes/bytes.ts';
import { INT64_MIN, type Int64, parseInt64 } from '../../../base/numbers/int64.ts';
import { bulk, type ErrorReply, error, integer, NULL, OK } from '../../../base/replies/reply.ts';
import { METADATA, WRITE } from '../../access/user.ts';
import type { List } from '../../collections/list.ts';
import { RankList } from '../../collections/rank-list.ts';
import type { CommandContext } from '../../command-context.ts';
import { elementsError, keyError } from '../checks.ts';
import { defineCommand } from '../definition.ts';
import { fields } from '../encoding.ts';
import { notAnInteger, syntaxError, tooLow } from '../errors.ts';
import { unlessFound } from '../exit-rules.ts';
import { oneKey } from '../key-arguments.ts';
import { isWord } from '../keywords.ts';
import { fromStart, ranksBetween } from '../ranks.ts';
import { ReplyList } from '../reply-list.ts';
import {
  listOf,
  openList,
  READ_UNITS,
  reading,
  store,
  WRITE_UNITS,
  writing,
} from './list-command.ts';

/** Commands about the elements at any position of a list. */

// The cost of one element that a search passes (kv/work.ts).
const PASSED_UNITS = 0.1;

const NO_SUCH_KEY = error('ERR no such key');
const OUT_OF_RANGE = error('ERR index out of range');
const NO_RANK = error(
  "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to start from the end of the list",
);
const NEGATIVE_COUNT = error("ERR COUNT can't be negative");
const NEGATIVE_LENGTH = error("ERR MAXLEN can't be negative");

export const llen = defineCommand({
  ...reading,
  ...oneKey('llen'),
  syntax: 'LLEN key',
  summary: 'Returns how many elements a list has.',
  examples: ['llen jobs'],
  access: METADATA,
  flags: ['readonly', 'fast'],
  opcode: 222,
  apply: (state, { key }) => integer(listOf(state, key).count),
});

/** Parses "key start stop". */
function parsePositions(
  args: readonly Uint8Array[],
): { readonly start: Int64; readonly stop: Int64; readonly key: Uint8Array } | ErrorReply {
  const [start, stop] = [args[2]!, args[3]!].map((text) => parseInt64(byteString(text)));
  return start == null || stop == null ? notAnInteger : { start, stop, key: args[1]! };
}

const positions = fields({ start: 'i64', stop: 'i64', key: 'rest' });

export const lrange = defineCommand({
  ...reading,
  name: 'lrange',
  syntax: 'LRANGE key start stop',
  summary: 'Returns part of a list. Negative positions count from the end.',
  examples: ['lrange jobs 0 -1'],
  complexity: 'O(log N + M) for M returned elements of a list of N.',
  opcode: 223,
  encoding: positions,
  parse(args, limits) {
    const range = parsePositions(args);
    if ('kind' in range) return range;
    return keyError(range.key, limits) ?? { kind: 'lrange', ...range };
  },
  apply(state, { key, start, stop }) {
    const list = listOf(state, key);
    const { from, to } = ranksBetween(list.count, start, stop);
    state.spend(READ_UNITS * (to - from));
    return new ReplyList(state, 'array').addNames(list.elements(from, to)).finish();
  },
});

export const ltrim = defineCommand({
  ...writing,
  name: 'ltrim',
  syntax: 'LTRIM key start stop',
  summary: 'Removes all elements outside of a range. Negative positions count from the end.',
  examples: ['ltrim log -1000 -1'],
  access: WRITE,
  flags: ['write'],
  needsMemory: false,
  complexity: 'O(N) where N is the number of removed elements, or of the others if they are fewer.',
  opcode: 224,
  encoding: positions,
  events: { set: 'ltrim', del: 'del' },
  parse(args, limits) {
    const range = parsePositions(args);
    if ('kind' in range) return range;
    return keyError(range.key, limits) ?? { kind: 'ltrim', ...range };
  },
  apply(state, { key, start, stop }) {
    if (!state.keyspace.has(key)) return OK;
    const list = openList(state, key);
    const { count } = list;
    const { from, to } = ranksBetween(count, start, stop);
    if (from === 0 && to === count) state.events.notify('l', 'ltrim', key);
    else {
      state.work.surcharge((WRITE_UNITS * (count - (to - from))) / 10);
      if (to < count) list.remove(to, count);
      if (from > 0) list.remove(0, from);
      store(state, key, list);
    }
    return OK;
  },
});

const exists = ({ count }: List, rank: number): boolean => rank >= 0 && rank < count;

export const lindex = defineCommand({
  ...reading,
  name: 'lindex',
  syntax: 'LINDEX key index',
  summary: 'Returns an element of a list. A negative index counts from the end.',
  examples: ['lindex jobs 0'],
  exits: [unlessFound(null)],
  complexity: 'O(log N) where N is the length of the list.',
  remark: "An invalid index is an error even if the key doesn't exist.",
  opcode: 225,
  encoding: fields({ index: 'i64', key: 'rest' }),
  parse(args, limits) {
    const index = parseInt64(byteString(args[2]!));
    if (index === null) return notAnInteger;
    return keyError(args[1]!, limits) ?? { kind: 'lindex', index, key: args[1]! };
  },
  apply(state, { key, index }) {
    const list = listOf(state, key);
    const rank = fromStart(index, list.count);
    return exists(list, rank) ? bulk(list.at(rank).name) : NULL;
  },
});

export const lset = defineCommand({
  ...writing,
  name: 'lset',
  syntax: 'LSET key index element',
  summary: 'Replaces an element of a list. A negative index counts from the end.',
  examples: ['lset jobs 0 build'],
  exits: [unlessFound(NO_SUCH_KEY.text)],
  access: WRITE,
  flags: ['write'],
  complexity: 'O(log N) where N is the length of the list.',
  remark: "An invalid index is an error even if the key doesn't exist.",
  opcode: 226,
  encoding: fields({ index: 'i64', key: 'bytes', element: 'rest' }),
  events: { set: 'lset', del: 'del' },
  parse(args, limits) {
    const [, key, indexText, element] = args as [Uint8Array, Uint8Array, Uint8Array, Uint8Array];
    const index = parseInt64(byteString(indexText));
    if (index === null) return notAnInteger;
    return elementsError(args, limits) ?? { kind: 'lset', index, key, element };
  },
  apply(state, { key, index, element }) {
    if (!state.keyspace.has(key)) return NO_SUCH_KEY;
    const list = openList(state, key);
    const rank = fromStart(index, list.count);
    if (!exists(list, rank)) return OUT_OF_RANGE;
    list.replace(rank, element);
    store(state, key, list);
    return OK;
  },
});

/**
 * The ranks of the elements that equal the wanted one, searching from one end of the list.
 * @param lengthMax the most elements to compare
 */
function* ranksOf(
  state: CommandContext,
  list: List,
  element: Uint8Array,
  fromEnd: boolean,
  lengthMax = list.count,
) {
  const { count } = list;
  const length = Math.min(count, lengthMax);
  let passed = 0;
  for (const entry of fromEnd ? list.reversed(count - length) : list.elements(0, length)) {
    state.work.surcharge(PASSED_UNITS);
    if (entry.isNamed(element)) yield fromEnd ? count - 1 - passed : passed;
    passed++;
  }
}

export const linsert = defineCommand({
  ...writing,
  name: 'linsert',
  syntax: 'LINSERT key <BEFORE | AFTER> pivot element',
  summary: 'Adds an element next to another one. Returns the new length, -1 without the other one.',
  examples: ['linsert jobs BEFORE test lint'],
  access: WRITE,
  flags: ['write'],
  complexity: 'O(N) where N is the number of elements before the other one.',
  opcode: 227,
  encoding: fields({ isAfter: 'flag', key: 'bytes', pivot: 'bytes', element: 'rest' }),
  events: { set: 'linsert', del: 'del' },
  parse(args, limits) {
    const [key, where, pivot, element] = args.slice(1) as [
      Uint8Array,
      Uint8Array,
      Uint8Array,
      Uint8Array,
    ];
    const isAfter = isWord(where, 'after');
    if (!isAfter && !isWord(where, 'before')) return syntaxError;
    return elementsError(args, limits) ?? { kind: 'linsert', isAfter, key, pivot, element };
  },
  apply(state, { key, isAfter, pivot, element }) {
    if (!state.keyspace.has(key)) return integer(0);
    const list = openList(state, key);
    const [rank] = ranksOf(state, list, pivot, false);
    if (rank === undefined) return integer(-1);
    list.insert(isAfter ? rank + 1 : rank, element);
    store(state, key, list);
    return integer(list.count);
  },
});

export const lrem = defineCommand({
  ...writing,
  name: 'lrem',
  syntax: 'LREM key count element',
  summary: 'Removes equal elements: all, the first ones, or with a negative count the last ones.',
  examples: ['lrem jobs 1 test'],
  access: WRITE,
  flags: ['write'],
  needsMemory: false,
  complexity: 'O(N) where N is the number of elements that the search passes.',
  opcode: 228,
  encoding: fields({ count: 'i64', key: 'bytes', element: 'rest' }),
  events: { set: 'lrem', del: 'del' },
  parse(args, limits) {
    const [, key, countText, element] = args as [Uint8Array, Uint8Array, Uint8Array, Uint8Array];
    const count = parseInt64(byteString(countText));
    if (count === null) return notAnInteger;
    if (count === INT64_MIN) return tooLow;
    return elementsError(args, limits) ?? { kind: 'lrem', count, key, element };
  },
  apply(state, { key, count, element }) {
    if (!state.keyspace.has(key)) return integer(0);
    const list = openList(state, key);
    const countMax = count === 0 ? Number.POSITIVE_INFINITY : Math.abs(Number(count));
    const ranks = new RankList();
    for (const rank of ranksOf(state, list, element, count < 0)) {
      ranks.push(rank);
      if (ranks.length === countMax) break;
    }
    if (ranks.length === 0) return integer(0);
    state.work.surcharge(WRITE_UNITS * ranks.length);
    list.removeAll(ranks);
    store(state, key, list);
    return integer(ranks.length);
  },
});

export const lpos = defineCommand({
  ...reading,
  name: 'lpos',
  syntax: 'LPOS key element [RANK rank] [COUNT matches] [MAXLEN length]',
  summary: 'Returns the positions of equal elements in a list.',
  examples: ['lpos jobs test'],
  exits: [unlessFound(null, "Exits with 3 if the list doesn't have the element.")],
  complexity: 'O(N) where N is the length of the list.',
  opcode: 229,
  encoding: fields({
    rank: 'i64',
    hasCount: 'flag',
    count: 'u64',
    lengthMax: 'u64',
    key: 'bytes',
    element: 'rest',
  }),
  parse(args, limits) {
    let rank: Int64 = 1;
    let count: number | null = null;
    let lengthMax = 0;
    for (let i = 3; i < args.length; i += 2) {
      const operand = args[i + 1];
      if (operand === undefined) return syntaxError;
      const value = parseInt64(byteString(operand));
      const safe = Math.min(Number(value), Number.MAX_SAFE_INTEGER);
      if (isWord(args[i]!, 'rank')) {
        if (value === null) return notAnInteger;
        if (value === INT64_MIN) return tooLow;
        if (value === 0) return NO_RANK;
        rank = value;
      } else if (isWord(args[i]!, 'count')) {
        if (value === null || value < 0) return NEGATIVE_COUNT;
        count = safe;
      } else if (isWord(args[i]!, 'maxlen')) {
        if (value === null || value < 0) return NEGATIVE_LENGTH;
        lengthMax = safe;
      } else return syntaxError;
    }
    const [key, element, hasCount] = [args[1]!, args[2]!, count !== null];
    const wrong = elementsError(args, limits);
    return wrong ?? { kind: 'lpos', rank, hasCount, count: count ?? 1, lengthMax, key, element };
  },
  apply(state, { key, element, rank, hasCount, count, lengthMax }) {
    const list = listOf(state, key);
    const fromEnd = rank < 0;
    let left = Math.abs(Number(rank));
    const found = new ReplyList(state, 'array');
    for (const at of ranksOf(state, list, element, fromEnd, lengthMax || list.count)) {
      if (--left > 0) continue;
      found.add(integer(at));
      if (found.length === count) break;
    }
    return hasCount ? found.finish() : found.first;
  },
});
