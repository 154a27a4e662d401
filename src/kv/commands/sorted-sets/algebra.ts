import { byteString, bytesOf } from '../../../base/bytes/bytes.ts';
import type { CommandLimits } from '../../../base/limits.ts';
import { mapLong } from '../../../base/long-loops.ts';
import { parseInt64 } from '../../../base/numbers/int64.ts';
import {
  array,
  bulk,
  type ErrorReply,
  error,
  integer,
  NULL_ARRAY,
} from '../../../base/replies/reply.ts';
import { READ, READ_WRITE, WRITE } from '../../access/user.ts';
import type { BlockTree } from '../../collections/block-tree.ts';
import { Element } from '../../collections/element.ts';
import { merge } from '../../collections/merge.ts';
import { HASH_BYTES, SCORE_BYTES } from '../../collections/sort-keys.ts';
import { indexedScoreIn, SortedSet } from '../../collections/sorted-set.ts';
import { Sorter } from '../../collections/sorter.ts';
import { ValueType } from '../../collections/value-type.ts';
import type { CommandContext } from '../../command-context.ts';
import type { Work } from '../../work.ts';
import { keyError, keysError, parseFirstPop } from '../checks.ts';
import { defineAlias, defineCommand, type Parse } from '../definition.ts';
import { fields, type Pair } from '../encoding.ts';
import { notAnInteger, syntaxError, wrongType } from '../errors.ts';
import { keysWithLimit } from '../key-arguments.ts';
import { isWord } from '../keywords.ts';
import { spendOnSources, takeSources } from '../sets/algebra.ts';
import { setOf } from '../sets/single-set.ts';
import { replaceSortedSet } from './ranges.ts';
import { parseScore } from './scores.ts';
import { membersReply, popEntries, reading, sortedSetOf, writing } from './single-sorted-set.ts';

/** Commands that take several sorted sets. Sets count as well: their members have the score 1. */

/** The cost of looking at a member (kv/work.ts). */
const MEMBER_UNITS = 1;

const NOT_A_WEIGHT = error('ERR weight value is not a float');

/** The operations and aggregates, in the order of their codes in the log. */
const OPERATIONS = ['union', 'inter', 'diff'] as const;
const [UNION, INTER, DIFF] = [0, 1, 2] as const;
const AGGREGATES = ['sum', 'min', 'max'] as const;

interface CombineFields {
  readonly operation: number;
  readonly aggregate: number;
  readonly withScores: boolean;
  /** Keys, with their weights as the client has written them. */
  readonly pairs: readonly Pair[];
}

const combineFields = {
  operation: 'u32',
  aggregate: 'u32',
  withScores: 'flag',
  pairs: 'pairs',
} as const;

const ONE = bytesOf('1');

/** Validates the number of keys. @param countAt its position among the arguments */
function countError(args: readonly Uint8Array[], countAt: number): ErrorReply | null {
  const count = parseInt64(byteString(args[countAt]!));
  if (count === null) return notAnInteger;
  const name = byteString(args[0]!).toLowerCase();
  if (count < 1) return error(`ERR at least 1 input key is needed for '${name}' command`);
  return count > args.length - countAt - 1 ? syntaxError : null;
}

/** Parses ZUNION, ZINTER, ZDIFF and their variants. @param countAt the position of the number of keys */
function parseCombine(
  args: readonly Uint8Array[],
  countAt: number,
  operation: number,
  limits: CommandLimits,
): CombineFields | ErrorReply {
  const wrong = countError(args, countAt);
  if (wrong !== null) return wrong;
  const first = countAt + 1;
  const keys = args.slice(first, first + Number(byteString(args[countAt]!)));
  let weights: readonly Uint8Array[] = keys.map(() => ONE);
  let aggregate = 0;
  let withScores = false;
  for (let i = first + keys.length; i < args.length; i++) {
    const word = args[i]!;
    const left = args.length - i - 1;
    if (operation !== DIFF && left >= keys.length && isWord(word, 'weights')) {
      weights = args.slice(i + 1, i + 1 + keys.length);
      if (mapLong(weights, (weight) => parseScore(weight)).includes(null)) return NOT_A_WEIGHT;
      i += keys.length;
    } else if (operation !== DIFF && left >= 1 && isWord(word, 'aggregate')) {
      aggregate = AGGREGATES.findIndex((one) => isWord(args[i + 1]!, one));
      if (aggregate === -1) return syntaxError;
      i++;
    } else if (countAt === 1 && isWord(word, 'withscores')) withScores = true;
    else return syntaxError;
  }
  const pairs = mapLong(keys, (key, i) => ({ key, value: weights[i]! }));
  return keysError(keys, 1, limits) ?? { operation, aggregate, withScores, pairs };
}

/** A set with a weight for its scores. */
interface Source {
  readonly count: number;
  readonly weight: number;
  /** The members in the order of their hashes, which is the same in all sets. So a union is a merge, and
   *  each search for a member continues after the last one. */
  readonly members: BlockTree;
  scoreIn(member: Element): number;
}

function sourceOf(state: CommandContext, { key, value }: Pair): Source {
  const isSorted = !state.hasOtherType(key, ValueType.SortedSet);
  const members = (isSorted ? sortedSetOf(state, key) : setOf(state, key)).inHashOrder();
  const weight = parseScore(value) ?? 1;
  return { count: members.count, weight, members, scoreIn: isSorted ? indexedScoreIn : () => 1 };
}

/**
 * Opens the input sets with their weights.
 * @returns an error if a key is neither a sorted set nor a set
 */
function sourcesOf(state: CommandContext, pairs: readonly Pair[]): readonly Source[] | ErrorReply {
  // The parser refuses an empty list of keys, but a faulty leader could have logged one.
  if (pairs.length === 0) return syntaxError;
  const isWrong = pairs.some(
    ({ key }) =>
      state.hasOtherType(key, ValueType.SortedSet) && state.hasOtherType(key, ValueType.Set),
  );
  if (isWrong) return wrongType;
  takeSources(state, pairs.length);
  const sources = pairs.map((pair) => sourceOf(state, pair));
  spendOnSources(state, sources, MEMBER_UNITS);
  return sources;
}

/** Turns NaN into 0: as in Redis, infinity minus infinity is 0. */
const orZero = (score: number): number => (Number.isNaN(score) ? 0 : score);

function aggregated(aggregate: number, a: number, b: number): number {
  if (aggregate === 0) return orZero(a + b);
  if (Number.isNaN(b)) return a;
  return aggregate === 1 ? Math.min(a, b) : Math.max(a, b);
}

/** Sorts the smallest set first, as Redis does. The order changes how sums of scores are rounded. */
const bySize = (sources: readonly Source[]): readonly Source[] =>
  [...sources].sort((a, b) => a.count - b.count);

/** A callback that receives each member of the result. @returns whether more members are wanted */
type Found = (member: Element, score: number) => boolean;

function unite(work: Work, sources: readonly Source[], aggregate: number, found: Found): void {
  const sorted = bySize(sources);
  // The merge yields equal members in a row, so a member's score is final once a different member comes.
  const last = new Element(HASH_BYTES);
  let sum: number | null = null;
  merge(
    work,
    mapLong(sorted, ({ members }) => members.elements()),
    (member, index) => {
      const { weight, scoreIn } = sorted[index]!;
      const weighted = orZero(weight * scoreIn(member));
      if (sum !== null && member.compareTo(last) === 0) sum = aggregated(aggregate, sum, weighted);
      else {
        if (sum !== null) found(last, sum);
        last.read(member.bytes, member.from);
        sum = weighted;
      }
    },
  );
  if (sum !== null) found(last, sum);
}

function intersect(sources: readonly Source[], aggregate: number, found: Found): void {
  const [smallest, ...others] = bySize(sources) as [Source, ...Source[]];
  for (const member of smallest.members.elements()) {
    let sum = orZero(smallest.weight * smallest.scoreIn(member));
    let i = 0;
    for (; i < others.length; i++) {
      const { members, scoreIn, weight } = others[i]!;
      if (!members.findKeyOf(member)) break;
      sum = aggregated(aggregate, sum, weight * scoreIn(members.element));
    }
    if (i === others.length && !found(member, sum)) return;
  }
}

function subtract([first, ...others]: readonly Source[], found: Found): void {
  for (const member of first!.members.elements())
    if (!others.some(({ members }) => members.findKeyOf(member)))
      found(member, first!.scoreIn(member));
}

/** Computes the union, intersection or difference. @returns its members, as keys in the form `byScore` */
function combined(state: CommandContext, command: CombineFields): BlockTree | ErrorReply {
  const { operation, aggregate, pairs } = command;
  const sources = sourcesOf(state, pairs);
  if ('kind' in sources) return sources;
  const sorter = new Sorter(state.treeContext);
  const found: Found = (member, score) => {
    sorter.addByScore(score, member);
    return true;
  };
  if (operation === UNION) unite(state.work, sources, aggregate, found);
  else if (operation === INTER) intersect(sources, aggregate, found);
  else subtract(sources, found);
  return sorter.finish(SCORE_BYTES);
}

const algebra = {
  ...reading,
  flags: ['readonly'],
  keys: { first: 0, last: 0, step: 0, countAt: 1 },
  complexity: 'O(N log N) where N is the number of members in all sets.',
} as const;

const parseReading =
  (operation: number): Parse<{ readonly kind: 'zunion' } & CombineFields> =>
  (args, limits) => {
    const command = parseCombine(args, 1, operation, limits);
    return 'kind' in command ? command : { kind: 'zunion', ...command };
  };

const OPTIONS = '[WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX>]';

export const zunion = defineCommand({
  ...algebra,
  name: 'zunion',
  syntax: `ZUNION numkeys key [key ...] ${OPTIONS} [WITHSCORES]`,
  summary: 'Returns the members that any of these sorted sets has. Their scores are added.',
  examples: ['zunion 2 week:1 week:2 WITHSCORES'],
  opcode: 210,
  encoding: fields(combineFields),
  parse: parseReading(UNION),
  apply(state, command) {
    const set = combined(state, command);
    if ('kind' in set) return set;
    return membersReply(state, set.elements(), command.withScores ? 'pairs' : 'members');
  },
});

export const zinter = defineAlias(zunion, {
  name: 'zinter',
  syntax: `ZINTER numkeys key [key ...] ${OPTIONS} [WITHSCORES]`,
  summary: 'Returns the members that all of these sorted sets have. Their scores are added.',
  examples: ['zinter 2 week:1 week:2 WITHSCORES'],
  parse: parseReading(INTER),
});

export const zdiff = defineAlias(zunion, {
  name: 'zdiff',
  syntax: 'ZDIFF numkeys key [key ...] [WITHSCORES]',
  summary: 'Returns the members of the first sorted set that no other one has.',
  examples: ['zdiff 2 week:2 week:1'],
  parse: parseReading(DIFF),
});

const parseStoring =
  (
    operation: number,
  ): Parse<{ readonly kind: 'zunionstore'; readonly destination: Uint8Array } & CombineFields> =>
  (args, limits) => {
    const command = parseCombine(args, 2, operation, limits);
    if ('kind' in command) return command;
    const destination = args[1]!;
    return keyError(destination, limits) ?? { kind: 'zunionstore', destination, ...command };
  };

export const zunionstore = defineCommand({
  ...writing,
  name: 'zunionstore',
  syntax: `ZUNIONSTORE destination numkeys key [key ...] ${OPTIONS}`,
  summary: 'Stores the members that any of these sorted sets has. Returns how many there are.',
  examples: ['zunionstore month 2 week:1 week:2'],
  flags: ['write'],
  access: [WRITE, READ],
  keys: { first: 1, last: 1, step: 1, countAt: 2 },
  complexity: 'O(N log N) where N is the number of members in all sets.',
  opcode: 211,
  encoding: fields({ destination: 'bytes', ...combineFields }),
  parse: parseStoring(UNION),
  apply(state, { destination, ...command }) {
    const set = combined(state, command);
    if ('kind' in set) return set;
    state.events.useNames({ set: `z${OPERATIONS[command.operation]}store`, del: 'del' });
    return replaceSortedSet(state, destination, SortedSet.of(state.treeContext, set));
  },
});

export const zinterstore = defineAlias(zunionstore, {
  name: 'zinterstore',
  syntax: `ZINTERSTORE destination numkeys key [key ...] ${OPTIONS}`,
  summary: 'Stores the members that all of these sorted sets have. Returns how many there are.',
  examples: ['zinterstore both 2 week:1 week:2'],
  parse: parseStoring(INTER),
});

export const zdiffstore = defineAlias(zunionstore, {
  name: 'zdiffstore',
  syntax: 'ZDIFFSTORE destination numkeys key [key ...]',
  summary: 'Stores the members that only the first sorted set has. Returns how many there are.',
  examples: ['zdiffstore new 2 week:2 week:1'],
  parse: parseStoring(DIFF),
});

const commonKeys = keysWithLimit('zintercard');

export const zintercard = defineCommand({
  ...algebra,
  ...commonKeys,
  syntax: 'ZINTERCARD numkeys key [key ...] [LIMIT limit]',
  summary: 'Returns how many members all of these sorted sets have, at most the limit.',
  examples: ['zintercard 2 week:1 week:2'],
  complexity: 'O(N*M) where N is the size of the smallest set and M the number of sets.',
  opcode: 212,
  parse: (args, limits) => countError(args, 1) ?? commonKeys.parse(args, limits),
  apply(state, { keys, limit }) {
    const sources = sourcesOf(
      state,
      keys.map((key) => ({ key, value: ONE })),
    );
    if ('kind' in sources) return sources;
    let count = 0;
    intersect(sources, 0, () => ++count !== limit);
    return integer(count);
  },
});

export const zmpop = defineCommand({
  ...writing,
  name: 'zmpop',
  syntax: 'ZMPOP numkeys key [key ...] <MIN | MAX> [COUNT count]',
  summary: 'Removes members from the first of these sorted sets that exists and returns them.',
  examples: ['zmpop 2 urgent normal MIN COUNT 10'],
  access: READ_WRITE,
  flags: ['write'],
  keys: { first: 0, last: 0, step: 0, countAt: 1 },
  needsMemory: false,
  complexity: 'O(K + M log N) for K keys and M members of a sorted set of N.',
  opcode: 213,
  encoding: fields({ isMax: 'flag', count: 'u64', keys: 'keys' }),
  parse(args, limits) {
    const popped = parseFirstPop(args, ['min', 'max'], limits);
    return 'kind' in popped ? popped : { kind: 'zmpop', isMax: popped.isSecond, ...popped };
  },
  apply(state, { isMax, count, keys }) {
    for (const key of keys) {
      if (state.hasOtherType(key, ValueType.SortedSet)) return wrongType;
      if (!state.keyspace.has(key)) continue;
      return array([bulk(byteString(key)), popEntries(state, key, isMax, count, 'arrays')]);
    }
    return NULL_ARRAY;
  },
});
