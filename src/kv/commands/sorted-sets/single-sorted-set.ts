import { loopStep } from '../../../base/long-loops.ts';
import { formatDouble } from '../../../base/numbers/double.ts';
import {
  array,
  bulk,
  double,
  error,
  integer,
  NULL,
  NULL_ARRAY,
  type Reply,
} from '../../../base/replies/reply.ts';
import { METADATA, READ, READ_WRITE, WRITE } from '../../access/user.ts';
import type { Element } from '../../collections/element.ts';
import { SortedSet, scoreIn } from '../../collections/sorted-set.ts';
import { ValueType } from '../../collections/value-type.ts';
import type { CommandContext } from '../../command-context.ts';
import { elementsError, keyError } from '../checks.ts';
import { defineAlias, defineCommand, type Parse } from '../definition.ts';
import { draw, parseDraws } from '../draws.ts';
import { parseScan, SCAN_REMARK, scanEncoding, scanReply } from '../element-scan.ts';
import { fields, type Pair } from '../encoding.ts';
import { notAFloat, syntaxError } from '../errors.ts';
import { unlessFound } from '../exit-rules.ts';
import { oneKey, parsePop } from '../key-arguments.ts';
import { isWord } from '../keywords.ts';
import { ReplyList } from '../reply-list.ts';
import { parseScore } from './scores.ts';

/** Commands about members of one sorted set. ranges.ts has those about ranges of them. */

// The cost of one member (kv/work.ts).
const READ_UNITS = 0.5;
const WRITE_UNITS = 2;

/** The sorted set of a key, to be read; empty if the key doesn't exist. */
export const sortedSetOf = (state: CommandContext, key: Uint8Array): SortedSet =>
  new SortedSet(state.treeContext, state.elements(key));

/** The sorted set of a key, to be changed and then stored. */
export const openSortedSet = (state: CommandContext, key: Uint8Array): SortedSet =>
  new SortedSet(state.treeContext, state.openElements(key));

export const storeSortedSet = (state: CommandContext, key: Uint8Array, set: SortedSet): void =>
  state.saveCollection(key, ValueType.SortedSet, set);

function addScored(list: ReplyList, entry: Element): void {
  list.addName(entry);
  list.addDouble(scoreIn(entry));
}

/** How a reply lists members: alone, or with their scores in a flat list, as pairs, or as arrays of
 *  two. */
type Layout = 'members' | 'flat' | 'pairs' | 'arrays';

/** Builds a reply that lists members of a sorted set. */
export function membersReply(
  state: CommandContext,
  entries: Iterable<Element>,
  layout: Layout,
): Reply {
  const list = new ReplyList(state, layout === 'pairs' ? 'pairs' : 'array');
  list.prepareFor(entries, layout === 'members' ? 1 : 2);
  for (const entry of entries) {
    if (layout === 'members') {
      list.addAbsent(1);
      list.addName(entry);
    } else if (layout === 'arrays') {
      list.addAbsent(-1);
      list.add(array([bulk(entry.name), double(scoreIn(entry))]));
    } else addScored(list, entry);
  }
  return list.finish();
}

const sortedSet = { group: 'sorted-set', featureLevel: 7, exits: [] } as const;
export const writing = { ...sortedSet, flags: ['write', 'fast'] } as const;
export const reading = { ...sortedSet, flags: ['readonly', 'fast'], access: READ } as const;

/** The options of ZADD, as bits. */
const OPTIONS = ['nx', 'xx', 'gt', 'lt', 'ch', 'incr'] as const;
const [NX, XX, GT, LT, CH, INCR] = [1, 2, 4, 8, 16, 32] as const;

const NX_AND_XX = error('ERR XX and NX options at the same time are not compatible');
const GT_AND_LT = error('ERR GT, LT, and/or NX options at the same time are not compatible');
const INCR_ONE = error('ERR INCR option supports a single increment-element pair');
const NOT_A_NUMBER = error('ERR resulting score is not a number (NaN)');

/**
 * Creates a parser for ZADD.
 * @param preset the options implied by the command's name, as INCR by ZINCRBY
 */
const parseZadd =
  (preset: number): Parse<{ readonly kind: 'zadd' } & ZaddFields> =>
  (args, limits) => {
    let options = preset;
    let first = 2;
    for (; first < args.length; first++) {
      const at = OPTIONS.findIndex((word) => isWord(args[first]!, word));
      if (at === -1) break;
      options |= 1 << at;
    }
    const left = args.length - first;
    if (left === 0 || left % 2 === 1) return syntaxError;
    const has = (bits: number) => (options & bits) === bits;
    if (has(NX | XX)) return NX_AND_XX;
    if (has(GT | NX) || has(LT | NX) || has(GT | LT)) return GT_AND_LT;
    if (has(INCR) && left > 2) return INCR_ONE;
    const pairs: Pair[] = [];
    for (let i = first; i < args.length; i += 2) {
      loopStep();
      if (parseScore(args[i]!) === null) return notAFloat;
      pairs.push({ key: args[i]!, value: args[i + 1]! });
    }
    const key = args[1]!;
    return elementsError(args, limits) ?? { kind: 'zadd', options, key, pairs };
  };

interface ZaddFields {
  readonly options: number;
  readonly key: Uint8Array;
  /** Pairs of a score, as the client has written it, and a member. */
  readonly pairs: readonly Pair[];
}

export const zadd = defineCommand({
  ...writing,
  name: 'zadd',
  syntax: 'ZADD key [NX | XX] [GT | LT] [CH] [INCR] score member [score member ...]',
  summary: 'Adds members to a sorted set, or gives them other scores. Returns how many are new.',
  examples: ['zadd scores 10 ann 7 bob'],
  exits: [unlessFound(null, 'Exits with 3 if INCR changes nothing.')],
  access: WRITE,
  complexity: 'O(log N) for each member, N the size of the sorted set.',
  opcode: 190,
  encoding: fields({ options: 'u32', key: 'bytes', pairs: 'pairs' }),
  parse: parseZadd(0),
  apply(state, { options, key, pairs }) {
    state.spend(WRITE_UNITS * pairs.length);
    const adds = (options & INCR) !== 0;
    const nothing = adds ? NULL : integer(0);
    if ((options & XX) !== 0 && !state.keyspace.has(key)) return nothing;
    state.events.useNames({ set: adds ? 'zincr' : 'zadd', del: 'del' });
    const set = openSortedSet(state, key);
    let added = 0;
    let updated = 0;
    let last: Reply = NULL;
    for (const { key: text, value: member } of pairs) {
      const before = set.scoreOf(member);
      const given = parseScore(text);
      if (given === null) return notAFloat;
      const score = adds && before !== undefined ? before + given : given;
      if (Number.isNaN(score)) return NOT_A_NUMBER;
      if (!mayChange(options, before, score)) continue;
      last = double(score);
      if (before === score) continue;
      set.move(member, before, score);
      if (before === undefined) added++;
      else updated++;
    }
    if (added + updated > 0) storeSortedSet(state, key, set);
    if (adds) return last;
    return integer((options & CH) === 0 ? added : added + updated);
  },
});

function mayChange(options: number, before: number | undefined, score: number): boolean {
  if (before === undefined) return (options & XX) === 0;
  if ((options & NX) !== 0) return false;
  return ((options & GT) === 0 || score > before) && ((options & LT) === 0 || score < before);
}

export const zincrby = defineAlias(zadd, {
  ...writing,
  name: 'zincrby',
  syntax: 'ZINCRBY key increment member',
  summary: "Adds to the score of a member. A new member's score counts as 0.",
  examples: ['zincrby scores 5 ann'],
  complexity: 'O(log N) where N is the size of the sorted set.',
  parse: parseZadd(INCR),
});

export const zrem = defineCommand({
  ...writing,
  name: 'zrem',
  syntax: 'ZREM key member [member ...]',
  summary: 'Removes members from a sorted set. Returns how many were there.',
  examples: ['zrem scores bob'],
  access: WRITE,
  needsMemory: false,
  complexity: 'O(log N) for each member, N the size of the sorted set.',
  opcode: 191,
  encoding: fields({ key: 'bytes', members: 'keys' }),
  events: { set: 'zrem', del: 'del' },
  parse: (args, limits) =>
    elementsError(args, limits) ?? { kind: 'zrem', key: args[1]!, members: args.slice(2) },
  apply(state, { key, members }) {
    state.spend(WRITE_UNITS * members.length);
    if (!state.keyspace.has(key)) return integer(0);
    const set = openSortedSet(state, key);
    let removed = 0;
    for (const member of members) if (set.delete(member)) removed++;
    if (removed > 0) storeSortedSet(state, key, set);
    return integer(removed);
  },
});

export const zcard = defineCommand({
  ...reading,
  ...oneKey('zcard'),
  syntax: 'ZCARD key',
  summary: 'Returns how many members a sorted set has.',
  examples: ['zcard scores'],
  access: METADATA,
  opcode: 192,
  apply: (state, { key }) => integer(sortedSetOf(state, key).count),
});

const scoreReply = (score: number | undefined): Reply =>
  score === undefined ? NULL : double(score);

export const zscore = defineCommand({
  ...reading,
  name: 'zscore',
  syntax: 'ZSCORE key member',
  summary: 'Returns the score of a member.',
  examples: ['zscore scores ann'],
  exits: [unlessFound(null, "Exits with 3 if the sorted set doesn't have the member.")],
  complexity: 'O(log N) where N is the size of the sorted set.',
  opcode: 193,
  encoding: fields({ key: 'bytes', member: 'rest' }),
  parse: (args, limits) =>
    elementsError(args, limits) ?? { kind: 'zscore', key: args[1]!, member: args[2]! },
  apply: (state, { key, member }) => scoreReply(sortedSetOf(state, key).scoreOf(member)),
});

export const zmscore = defineCommand({
  ...reading,
  name: 'zmscore',
  syntax: 'ZMSCORE key member [member ...]',
  summary: 'Returns the scores of several members.',
  examples: ['zmscore scores ann bob'],
  complexity: 'O(log N) for each member, N the size of the sorted set.',
  opcode: 194,
  encoding: fields({ key: 'bytes', members: 'keys' }),
  parse: (args, limits) =>
    elementsError(args, limits) ?? { kind: 'zmscore', key: args[1]!, members: args.slice(2) },
  apply(state, { key, members }) {
    state.spend(READ_UNITS * members.length);
    const set = sortedSetOf(state, key);
    return array(members.map((member) => scoreReply(set.scoreOf(member))));
  },
});

const parseRank =
  (isReversed: boolean): Parse<{ readonly kind: 'zrank' } & RankFields> =>
  (args, limits) => {
    const [, key, member, option] = args as [Uint8Array, Uint8Array, Uint8Array, Uint8Array?];
    if (option !== undefined && !isWord(option, 'withscore')) return syntaxError;
    const wrong = elementsError(args.slice(0, 3), limits);
    return wrong ?? { kind: 'zrank', isReversed, withScore: option !== undefined, key, member };
  };

interface RankFields {
  readonly isReversed: boolean;
  readonly withScore: boolean;
  readonly key: Uint8Array;
  readonly member: Uint8Array;
}

export const zrank = defineCommand({
  ...reading,
  name: 'zrank',
  syntax: 'ZRANK key member [WITHSCORE]',
  summary: 'Returns how many members sort before one.',
  examples: ['zrank scores ann'],
  exits: [unlessFound(null, "Exits with 3 if the sorted set doesn't have the member.")],
  argumentsMax: 4,
  complexity: 'O(log N) where N is the size of the sorted set.',
  opcode: 195,
  encoding: fields({ isReversed: 'flag', withScore: 'flag', key: 'bytes', member: 'rest' }),
  parse: parseRank(false),
  apply(state, { isReversed, withScore, key, member }) {
    const set = sortedSetOf(state, key);
    const rank = set.rankOf(member);
    if (rank === undefined) return withScore ? NULL_ARRAY : NULL;
    const shown = integer(isReversed ? set.count - 1 - rank : rank);
    return withScore ? array([shown, double(set.scoreOf(member)!)]) : shown;
  },
});

export const zrevrank = defineAlias(zrank, {
  name: 'zrevrank',
  syntax: 'ZREVRANK key member [WITHSCORE]',
  summary: 'Returns how many members sort after one.',
  examples: ['zrevrank scores ann'],
  parse: parseRank(true),
});

/** Removes members from one end and returns them. @param isMax the end with the highest scores */
export function popEntries(
  state: CommandContext,
  key: Uint8Array,
  isMax: boolean,
  countMax: number,
  layout: Layout,
): Reply {
  if (!state.keyspace.has(key)) return membersReply(state, [], layout);
  const set = openSortedSet(state, key);
  const count = Math.min(countMax, set.count);
  if (count === 0) return membersReply(state, [], layout);
  state.work.surcharge(WRITE_UNITS * count);
  state.events.useNames({ set: isMax ? 'zpopmax' : 'zpopmin', del: 'del' });
  const from = isMax ? set.count - count : 0;
  const entries = isMax ? set.reversed(from) : set.elements(0, count);
  const popped = membersReply(state, entries, layout);
  set.remove(from, from + count);
  storeSortedSet(state, key, set);
  return popped;
}

const parseEndPop =
  (isMax: boolean): Parse<{ readonly kind: 'zpopmin' } & PopFields> =>
  (args, limits) => {
    if (args.length > 3) return syntaxError;
    const popped = parsePop(args, limits);
    return 'kind' in popped ? popped : { kind: 'zpopmin', isMax, ...popped };
  };

interface PopFields {
  readonly isMax: boolean;
  readonly hasCount: boolean;
  readonly count: number;
  readonly key: Uint8Array;
}

export const zpopmin = defineCommand({
  ...writing,
  name: 'zpopmin',
  syntax: 'ZPOPMIN key [count]',
  summary: 'Removes the members with the lowest scores and returns them.',
  examples: ['zpopmin queue', 'zpopmin queue 10'],
  access: READ_WRITE,
  needsMemory: false,
  complexity: 'O(M log N) for M members of a sorted set of N.',
  opcode: 196,
  encoding: fields({ isMax: 'flag', hasCount: 'flag', count: 'u64', key: 'rest' }),
  parse: parseEndPop(false),
  apply: (state, { isMax, hasCount, count, key }) =>
    popEntries(state, key, isMax, count, hasCount ? 'pairs' : 'flat'),
});

export const zpopmax = defineAlias(zpopmin, {
  name: 'zpopmax',
  syntax: 'ZPOPMAX key [count]',
  summary: 'Removes the members with the highest scores and returns them.',
  examples: ['zpopmax queue', 'zpopmax queue 10'],
  parse: parseEndPop(true),
});

export const zrandmember = defineCommand({
  ...reading,
  name: 'zrandmember',
  syntax: 'ZRANDMEMBER key [count [WITHSCORES]]',
  summary: 'Returns random members of a sorted set. With a negative count, they can repeat.',
  examples: ['zrandmember scores', 'zrandmember scores 2 WITHSCORES'],
  exits: [unlessFound(null)],
  flags: ['readonly'],
  needsEntry: true,
  complexity: 'O(M log N) for M members of a sorted set of N.',
  remark: 'Every member is equally likely.',
  opcode: 197,
  encoding: fields({ isSingle: 'flag', withScores: 'flag', count: 'i64', key: 'rest' }),
  parse(args, limits) {
    const [, key, countText, option] = args as [Uint8Array, Uint8Array, Uint8Array?, Uint8Array?];
    const isSingle = countText === undefined;
    const count = isSingle ? 1 : parseDraws(countText);
    if (typeof count === 'object') return count;
    const withScores = option !== undefined;
    if (args.length > 4 || (withScores && !isWord(option, 'withscores'))) return syntaxError;
    return keyError(key, limits) ?? { kind: 'zrandmember', isSingle, withScores, count, key };
  },
  apply(state, { key, isSingle, withScores, count }) {
    const set = sortedSetOf(state, key);
    const kind = withScores ? 'pairs' : 'array';
    const drawn = draw(state, key, set.count, Number(count), kind, (list, rank) =>
      withScores ? addScored(list, set.at(rank)) : list.addName(set.at(rank)),
    );
    if (!(drawn instanceof ReplyList)) return drawn;
    return isSingle && !withScores ? drawn.first : drawn.finish();
  },
});

export const zscan = defineCommand({
  ...reading,
  name: 'zscan',
  syntax: 'ZSCAN key cursor [MATCH pattern] [COUNT count]',
  summary: 'Returns some members with their scores and the cursor for the next call; 0 at the end.',
  examples: ['zscan scores 0'],
  flags: ['readonly'],
  complexity: 'O(1) for every call, O(N) for a whole iteration, N the number of members.',
  remark: SCAN_REMARK,
  opcode: 198,
  encoding: scanEncoding,
  parse(args, limits) {
    const scan = parseScan(args, limits);
    return 'kind' in scan ? scan : { kind: 'zscan', ...scan };
  },
  apply(state, command) {
    const set = sortedSetOf(state, command.key);
    return scanReply(
      state,
      command,
      (cursor, count, visit) => set.scan(cursor, count, (name, score) => visit({ name, score })),
      ({ name, score }: { readonly name: string; readonly score: number }) => [
        bulk(name),
        bulk(formatDouble(score)),
      ],
    );
  },
});
