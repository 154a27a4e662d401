import { byteString } from '../../../base/bytes/bytes.ts';
import { type Int64, parseInt64 } from '../../../base/numbers/int64.ts';
import { type ErrorReply, error, integer, type Reply } from '../../../base/replies/reply.ts';
import { READ, WRITE } from '../../access/user.ts';
import { SCORE_BYTES } from '../../collections/sort-keys.ts';
import { SortedSet } from '../../collections/sorted-set.ts';
import { TreeBuilder } from '../../collections/tree-builder.ts';
import { ValueType } from '../../collections/value-type.ts';
import type { CommandContext } from '../../command-context.ts';
import { elementsError, keyError } from '../checks.ts';
import { TWO_KEYS } from '../command-info.ts';
import { defineAlias, defineCommand, type Parse } from '../definition.ts';
import { fields } from '../encoding.ts';
import { notAnInteger, syntaxError, wrongType } from '../errors.ts';
import { isWord } from '../keywords.ts';
import { type Ranks, ranksBetween } from '../ranks.ts';
import { isRange, ranksByMember, ranksByScore } from './scores.ts';
import {
  membersReply,
  openSortedSet,
  reading,
  sortedSetOf,
  storeSortedSet,
  writing,
} from './single-sorted-set.ts';

/** Commands about ranges of a sorted set: by rank, by score, or by member if all scores are equal. */

// The cost of one member (kv/work.ts).
const READ_UNITS = 0.3;
const WRITE_UNITS = 2;

const NOT_SCORES = error('ERR min or max is not a float');
const NOT_MEMBERS = error('ERR min or max not valid string range item');
const LIMIT_BY_RANK = error(
  'ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX',
);
const SCORES_BY_MEMBER = error(
  'ERR syntax error, WITHSCORES not supported in combination with BYLEX',
);

/** Whether the ends of a range are ranks, scores or members. */
const [RANK, SCORE, MEMBER] = [0, 1, 2] as const;

/** Validates both ends of a range. @returns an error if one is invalid, otherwise null */
function rangeError(kind: number, min: Uint8Array, max: Uint8Array): ErrorReply | null {
  if (kind === SCORE) return isRange('score', min, max) ? null : NOT_SCORES;
  if (kind === MEMBER) return isRange('member', min, max) ? null : NOT_MEMBERS;
  const areIntegers = parseInt64(byteString(min)) !== null && parseInt64(byteString(max)) !== null;
  return areIntegers ? null : notAnInteger;
}

/** The ranks of a valid range. @param isReversed ranks count from the last member */
function ranksOf(
  set: SortedSet,
  kind: number,
  min: Uint8Array,
  max: Uint8Array,
  isReversed = false,
): Ranks {
  if (kind === SCORE) return ranksByScore(set, min, max);
  if (kind === MEMBER) return ranksByMember(set, min, max);
  const { count } = set;
  const [start, end] = [parseInt64(byteString(min))!, parseInt64(byteString(max))!];
  const { from, to } = ranksBetween(count, start, end);
  return isReversed ? { from: count - to, to: count - from } : { from, to };
}

interface RangeFields {
  readonly by: number;
  readonly isReversed: boolean;
  readonly withScores: boolean;
  /** LIMIT: how many members to skip, and how many to return. A negative offset selects nothing, a
   *  negative limit all. */
  readonly offset: Int64;
  readonly limit: Int64;
  readonly key: Uint8Array;
  readonly min: Uint8Array;
  readonly max: Uint8Array;
}

/** The options that the name of a command implies, such as REV for ZREVRANGE. */
interface Preset {
  readonly by?: number;
  readonly isReversed?: boolean;
  readonly stores?: true;
}

/** Parses "key start stop" and the options after them. @param at where the key is */
function parseRange(
  args: readonly Uint8Array[],
  at: number,
  { by: presetBy, isReversed: presetReversed, stores }: Preset,
): RangeFields | ErrorReply {
  const key = args[at]!;
  const start = args[at + 1]!;
  const stop = args[at + 2]!;
  let by = presetBy;
  let isReversed = presetReversed;
  let withScores = false;
  let offset: Int64 = 0;
  let limit: Int64 = -1;
  for (let i = at + 3; i < args.length; i++) {
    const word = args[i]!;
    if (stores !== true && isWord(word, 'withscores')) withScores = true;
    else if (isWord(word, 'limit') && args.length - i > 2) {
      const first = parseInt64(byteString(args[i + 1]!));
      const second = parseInt64(byteString(args[i + 2]!));
      if (first === null || second === null) return notAnInteger;
      offset = first;
      limit = second;
      i += 2;
    } else if (isReversed === undefined && isWord(word, 'rev')) isReversed = true;
    else if (by === undefined && isWord(word, 'bylex')) by = MEMBER;
    else if (by === undefined && isWord(word, 'byscore')) by = SCORE;
    else return syntaxError;
  }
  by ??= RANK;
  isReversed ??= false;
  if (limit !== -1 && by === RANK) return LIMIT_BY_RANK;
  if (withScores && by === MEMBER) return SCORES_BY_MEMBER;
  const [min, max] = isReversed && by !== RANK ? [stop, start] : [start, stop];
  const wrong = rangeError(by, min, max);
  return wrong ?? { by, isReversed, withScores, offset, limit, key, min, max };
}

/** The ranks that a range command selects. */
function selected(set: SortedSet, range: RangeFields): Ranks | ErrorReply {
  const { by, isReversed, offset, limit, min, max } = range;
  const wrong = rangeError(by, min, max);
  if (wrong !== null) return wrong;
  const { from, to } = ranksOf(set, by, min, max, isReversed);
  const length = to - from;
  const skipped = offset < 0 ? length : Math.min(length, Number(offset));
  const taken = limit < 0 ? length - skipped : Math.min(length - skipped, Number(limit));
  return isReversed
    ? { from: to - skipped - taken, to: to - skipped }
    : { from: from + skipped, to: from + skipped + taken };
}

const rangeFields = {
  by: 'u32',
  isReversed: 'flag',
  withScores: 'flag',
  offset: 'i64',
  limit: 'i64',
  key: 'bytes',
  min: 'bytes',
  max: 'bytes',
} as const;

const parseZrange =
  (preset: Preset): Parse<{ readonly kind: 'zrange' } & RangeFields> =>
  (args, limits) => {
    const range = parseRange(args, 1, preset);
    if ('kind' in range) return range;
    // Spreading the range would take longer than parsing it.
    const { by, isReversed, withScores, offset, limit, key, min, max } = range;
    const wrong = elementsError(args, limits);
    return wrong ?? { kind: 'zrange', by, isReversed, withScores, offset, limit, key, min, max };
  };

export const zrange = defineCommand({
  ...reading,
  name: 'zrange',
  syntax: 'ZRANGE key start stop [BYSCORE | BYLEX] [REV] [LIMIT offset count] [WITHSCORES]',
  summary: 'Returns the members in a range of ranks, scores or members.',
  examples: ['zrange scores 0 -1 WITHSCORES', 'zrange scores 5 +inf BYSCORE LIMIT 0 10'],
  flags: ['readonly'],
  complexity: 'O(log N + M) for M returned members of a sorted set of N.',
  opcode: 200,
  encoding: fields(rangeFields),
  parse: parseZrange({}),
  apply(state, range) {
    const set = sortedSetOf(state, range.key);
    const ranks = selected(set, range);
    if ('kind' in ranks) return ranks;
    const { from, to } = ranks;
    state.spend(READ_UNITS * (to - from));
    const entries = range.isReversed ? set.reversed(from, to) : set.elements(from, to);
    return membersReply(state, entries, range.withScores ? 'pairs' : 'members');
  },
});

export const zrevrange = defineAlias(zrange, {
  name: 'zrevrange',
  syntax: 'ZREVRANGE key start stop [WITHSCORES]',
  summary: 'Returns the members in a range of ranks, the highest score first.',
  examples: ['zrevrange scores 0 9'],
  parse: parseZrange({ by: RANK, isReversed: true }),
});

export const zrangebyscore = defineAlias(zrange, {
  name: 'zrangebyscore',
  syntax: 'ZRANGEBYSCORE key min max [WITHSCORES] [LIMIT offset count]',
  summary: 'Returns the members in a range of scores.',
  examples: ['zrangebyscore scores 5 +inf'],
  parse: parseZrange({ by: SCORE, isReversed: false }),
});

export const zrevrangebyscore = defineAlias(zrange, {
  name: 'zrevrangebyscore',
  syntax: 'ZREVRANGEBYSCORE key max min [WITHSCORES] [LIMIT offset count]',
  summary: 'Returns the members in a range of scores, the highest first.',
  examples: ['zrevrangebyscore scores +inf 5'],
  parse: parseZrange({ by: SCORE, isReversed: true }),
});

export const zrangebylex = defineAlias(zrange, {
  name: 'zrangebylex',
  syntax: 'ZRANGEBYLEX key min max [LIMIT offset count]',
  summary: 'Returns the members between two, if all have the same score.',
  examples: ['zrangebylex names [a (b'],
  parse: parseZrange({ by: MEMBER, isReversed: false }),
});

export const zrevrangebylex = defineAlias(zrange, {
  name: 'zrevrangebylex',
  syntax: 'ZREVRANGEBYLEX key max min [LIMIT offset count]',
  summary: 'Returns the members between two, if all have one score, the last one first.',
  examples: ['zrevrangebylex names (b [a'],
  parse: parseZrange({ by: MEMBER, isReversed: true }),
});

export const zrangestore = defineCommand({
  ...writing,
  name: 'zrangestore',
  syntax: 'ZRANGESTORE destination source start stop [BYSCORE | BYLEX] [REV] [LIMIT offset count]',
  summary: 'Stores the members in a range in a new sorted set. Returns how many there are.',
  examples: ['zrangestore top scores 0 9 REV'],
  access: [WRITE, READ],
  flags: ['write'],
  keys: TWO_KEYS,
  complexity: 'O(log N + M log M) for M members of a sorted set of N.',
  opcode: 201,
  encoding: fields({ destination: 'bytes', ...rangeFields }),
  events: { set: 'zrangestore', del: 'del' },
  valueType: null,
  parse(args, limits) {
    const range = parseRange(args, 2, { stores: true });
    if ('kind' in range) return range;
    const wrong = keyError(range.key, limits) ?? elementsError(args, limits);
    return wrong ?? { kind: 'zrangestore', destination: args[1]!, ...range };
  },
  apply(state, { destination, ...range }) {
    if (state.hasOtherType(range.key, ValueType.SortedSet)) return wrongType;
    const set = sortedSetOf(state, range.key);
    const ranks = selected(set, range);
    if ('kind' in ranks) return ranks;
    const { from, to } = ranks;
    state.spend(WRITE_UNITS * (to - from));
    const copy = new TreeBuilder(state.treeContext);
    for (const entry of set.elements(from, to)) copy.add(entry.bytes, entry.from, entry.to);
    return replaceSortedSet(
      state,
      destination,
      SortedSet.of(state.treeContext, copy.finish(SCORE_BYTES)),
    );
  },
});

/** Stores a set as the key's new value, and removes the key's TTL. */
export function replaceSortedSet(state: CommandContext, key: Uint8Array, set: SortedSet): Reply {
  if (set.count === 0) state.delete(key);
  else state.saveCollection(key, ValueType.SortedSet, set, false);
  return integer(set.count);
}

const parseCount =
  (by: number): Parse<{ readonly kind: 'zcount' } & CountFields> =>
  (args, limits) => {
    const [, key, min, max] = args as [Uint8Array, Uint8Array, Uint8Array, Uint8Array];
    const wrong = rangeError(by, min, max) ?? elementsError(args, limits);
    return wrong ?? { kind: 'zcount', by, key, min, max };
  };

type CountFields = Pick<RangeFields, 'by' | 'key' | 'min' | 'max'>;
const countFields = { by: 'u32', key: 'bytes', min: 'bytes', max: 'bytes' } as const;

export const zcount = defineCommand({
  ...reading,
  name: 'zcount',
  syntax: 'ZCOUNT key min max',
  summary: 'Returns how many members have scores in a range.',
  examples: ['zcount scores 5 +inf'],
  complexity: 'O(log N) where N is the size of the sorted set.',
  opcode: 202,
  encoding: fields(countFields),
  parse: parseCount(SCORE),
  apply(state, { by, key, min, max }) {
    const wrong = rangeError(by, min, max);
    if (wrong !== null) return wrong;
    const { from, to } = ranksOf(sortedSetOf(state, key), by, min, max);
    return integer(to - from);
  },
});

export const zlexcount = defineAlias(zcount, {
  name: 'zlexcount',
  syntax: 'ZLEXCOUNT key min max',
  summary: 'Returns how many members are between two, if all have the same score.',
  examples: ['zlexcount names [a (b'],
  parse: parseCount(MEMBER),
});

/** The name of the key event for each kind of range. */
const REMOVED = ['zremrangebyrank', 'zremrangebyscore', 'zremrangebylex'] as const;

const parseRemove =
  (by: number): Parse<{ readonly kind: 'zremrangebyscore' } & CountFields> =>
  (args, limits) => {
    const [, key, min, max] = args as [Uint8Array, Uint8Array, Uint8Array, Uint8Array];
    const wrong = rangeError(by, min, max) ?? elementsError(args, limits);
    return wrong ?? { kind: 'zremrangebyscore', by, key, min, max };
  };

export const zremrangebyscore = defineCommand({
  ...writing,
  name: 'zremrangebyscore',
  syntax: 'ZREMRANGEBYSCORE key min max',
  summary: 'Removes the members with scores in a range. Returns how many there were.',
  examples: ['zremrangebyscore scores -inf (5'],
  access: WRITE,
  flags: ['write'],
  needsMemory: false,
  complexity: 'O(M log N) for M removed members of a sorted set of N.',
  opcode: 203,
  encoding: fields(countFields),
  parse: parseRemove(SCORE),
  apply(state, { by, key, min, max }) {
    const wrong = rangeError(by, min, max);
    if (wrong !== null) return wrong;
    if (!state.keyspace.has(key)) return integer(0);
    const set = openSortedSet(state, key);
    const { from, to } = ranksOf(set, by, min, max);
    if (from === to) return integer(0);
    state.work.surcharge(WRITE_UNITS * (to - from));
    state.events.useNames({ set: REMOVED[by] ?? null, del: 'del' });
    set.remove(from, to);
    storeSortedSet(state, key, set);
    return integer(to - from);
  },
});

export const zremrangebyrank = defineAlias(zremrangebyscore, {
  name: 'zremrangebyrank',
  syntax: 'ZREMRANGEBYRANK key start stop',
  summary: 'Removes the members in a range of ranks. Returns how many there were.',
  examples: ['zremrangebyrank scores 0 9'],
  parse: parseRemove(RANK),
});

export const zremrangebylex = defineAlias(zremrangebyscore, {
  name: 'zremrangebylex',
  syntax: 'ZREMRANGEBYLEX key min max',
  summary: 'Removes the members between two, if all have the same score. Returns how many.',
  examples: ['zremrangebylex names [a (b'],
  parse: parseRemove(MEMBER),
});
