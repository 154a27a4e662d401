import { byteString, bytesOf } from '../../../base/bytes/bytes.ts';
import { type Int64, parseInt64 } from '../../../base/numbers/int64.ts';
import {
  bulk,
  type ErrorReply,
  error,
  integer,
  NULL,
  type Reply,
} from '../../../base/replies/reply.ts';
import { READ, WRITE } from '../../access/user.ts';
import type { Element } from '../../collections/element.ts';
import { List } from '../../collections/list.ts';
import { SCORE_BYTES } from '../../collections/sort-keys.ts';
import { Sorter } from '../../collections/sorter.ts';
import { typeName, ValueType } from '../../collections/value-type.ts';
import type { CommandContext } from '../../command-context.ts';
import { valuesBytesMax } from '../../earlier/replies.ts';
import { elementsError, keyError } from '../checks.ts';
import type { KeyPositions } from '../command-info.ts';
import { defineCommand } from '../definition.ts';
import { fields } from '../encoding.ts';
import { notAnInteger, syntaxError, valuesTooLong, wrongType } from '../errors.ts';
import { fieldOf, hashOf } from '../hashes/hash-command.ts';
import { isWord } from '../keywords.ts';
import { listOf } from '../lists/list-command.ts';
import type { Ranks } from '../ranks.ts';
import { ReplyList } from '../reply-list.ts';
import { setOf } from '../sets/single-set.ts';
import { digitsIn, parseScoreText } from '../sorted-sets/scores.ts';
import { sortedSetOf } from '../sorted-sets/single-sorted-set.ts';

/** SORT returns the elements of a collection, sorted by themselves or by the values of other keys. */

// The cost of one element, and of one key that is read for it (kv/work.ts).
const ELEMENT_UNITS = 1;
const LOOKUP_UNITS = 1;

const notNumbers = error("ERR One or more scores can't be converted into double");
const denied = (option: 'BY' | 'GET'): ErrorReply =>
  error(`ERR ${option} option of SORT denied due to insufficient ACL permissions`);

interface Options {
  /** The pattern of the keys whose values are compared, or null. If it has no asterisk, nothing is
   *  sorted. */
  readonly by: string | null;
  /** Whether any BY pattern has no asterisk, even one that a later BY replaces. */
  readonly hasConstantBy: boolean;
  /** What to return of each element: patterns of keys, and "#" for the element. */
  readonly gets: readonly string[];
  readonly start: Int64;
  /** How many elements to return; negative: all. */
  readonly count: Int64;
  readonly isDescending: boolean;
  /** Whether to compare bytes instead of numbers. */
  readonly isAlphabetic: boolean;
  /** The position of the destination key among the options; -1: the result is returned. */
  readonly storeAt: number;
}

/** Parses the options of SORT. @param words the arguments after the key */
function parseOptions(words: readonly Uint8Array[]): Options | ErrorReply {
  const gets: string[] = [];
  const patterns: string[] = [];
  let [start, count]: [Int64, Int64] = [0, -1];
  let [isDescending, isAlphabetic, storeAt] = [false, false, -1];
  for (let i = 0; i < words.length; i++) {
    const word = words[i]!;
    const left = words.length - i - 1;
    if (isWord(word, 'asc')) isDescending = false;
    else if (isWord(word, 'desc')) isDescending = true;
    else if (isWord(word, 'alpha')) isAlphabetic = true;
    else if (isWord(word, 'limit') && left >= 2) {
      const limits = [words[i + 1]!, words[i + 2]!].map((text) => parseInt64(byteString(text)));
      const [first, most] = limits as [Int64 | null, Int64 | null];
      if (first === null || most === null) return notAnInteger;
      [start, count] = [first, most];
      i += 2;
    } else if (isWord(word, 'store') && left >= 1) storeAt = ++i;
    else if (isWord(word, 'by') && left >= 1) patterns.push(byteString(words[++i]!));
    else if (isWord(word, 'get') && left >= 1) gets.push(byteString(words[++i]!));
    else return syntaxError;
  }
  const by = patterns.at(-1) ?? null;
  const hasConstantBy = patterns.some((pattern) => !pattern.includes('*'));
  return { by, hasConstantBy, gets, start, count, isDescending, isAlphabetic, storeAt };
}

/** The keys of SORT: its first argument, and the one after STORE. */
const KEYS: KeyPositions = {
  first: 1,
  last: 1,
  step: 1,
  after: {
    word: 'STORE',
    from: 2,
    keys: 1,
    find(args) {
      const options = parseOptions(args.slice(2));
      return 'kind' in options || options.storeAt === -1 ? -1 : options.storeAt + 1;
    },
  },
};

interface Collection {
  readonly count: number;
  elements(from?: number, to?: number): Iterable<Element>;
}

/** Opens the list, set or sorted set of a key. @returns null if the key has another type */
function collectionOf(state: CommandContext, key: Uint8Array, type: string): Collection | null {
  if (type === 'list') return listOf(state, key);
  if (type === 'set') return setOf(state, key);
  return type === 'zset' ? sortedSetOf(state, key) : null;
}

function* namesOf(entries: Iterable<Element>): Iterable<string> {
  for (const { name } of entries) yield name;
}

/** Looks up a pattern such as "weight_*" or "user:*->name" for an element; null: there is no such
 *  value. */
function lookUp(state: CommandContext, pattern: string, element: string): string | null {
  if (pattern === '#') return element;
  state.work.measureBytes(pattern.length);
  const star = pattern.indexOf('*');
  if (star === -1) return null;
  const arrow = pattern.indexOf('->', star + 1);
  const hasField = arrow !== -1 && arrow + 2 < pattern.length;
  const keyPattern = hasField ? pattern.slice(0, arrow) : pattern;
  const key = bytesOf(keyPattern.slice(0, star) + element + keyPattern.slice(star + 1));
  state.spend(LOOKUP_UNITS);
  if (!hasField) {
    return state.hasOtherType(key, ValueType.String) ? null : (state.keyspace.value(key) ?? null);
  }
  if (!state.keyspace.has(key) || state.hasOtherType(key, ValueType.Hash)) return null;
  return fieldOf(state, hashOf(state, key), bytesOf(pattern.slice(arrow + 2)))?.value ?? null;
}

/** Encodes a text as a sort key that keeps its order whatever bytes are appended. Null sorts first. */
const textKey = (text: string | null): string =>
  text === null ? '\0' : `\x01${text.replaceAll('\0', '\0\xff')}\0\0`;

/** As in Redis, a missing or empty value counts as 0, and spaces may come first. */
const numberIn = (text: string | null): number | null =>
  text ? parseScoreText(text.trimStart()) : 0;

const numberInName = (entry: Element): number | null =>
  digitsIn(entry.bytes, entry.nameFrom, entry.valueFrom) ?? numberIn(entry.name);

/**
 * Sorts elements by the values that the BY pattern finds for them, and then by their own bytes.
 * @returns the elements in the given range of ranks
 */
function sorted(
  state: CommandContext,
  elements: Collection,
  { by, isAlphabetic, isDescending }: Options,
  { from, to }: Ranks,
): Iterable<string> | ErrorReply {
  const sorter = new Sorter(state.treeContext, isDescending, to);
  const bytesMax = valuesBytesMax(state);
  let bytes = 0;
  let areNumbers = true;
  for (const entry of elements.elements()) {
    state.work.measure(ELEMENT_UNITS / 2);
    const text = by === null ? null : lookUp(state, by, entry.name);
    bytes += text?.length ?? 0;
    if (bytes > bytesMax) return valuesTooLong(bytesMax);
    if (isAlphabetic) {
      if (by === null) sorter.add(entry.nameBytes);
      else sorter.add(bytesOf(textKey(text) + entry.name), entry.nameBytes);
      continue;
    }
    const number = by === null ? numberInName(entry) : numberIn(text);
    if (number === null) areNumbers = false;
    else if (areNumbers) sorter.addByScore(number, entry);
  }
  if (!areNumbers) return notNumbers;
  return (function* () {
    for (const entry of sorter.elements(from)) {
      if (!isAlphabetic)
        yield byteString(entry.bytes, entry.keyFrom + SCORE_BYTES, entry.valueFrom);
      else yield by === null ? entry.name : entry.value;
    }
  })();
}

/** The elements that SORT selects, in its order. */
function selected(
  state: CommandContext,
  key: Uint8Array,
  options: Options,
): Iterable<string> | ErrorReply {
  const { by, count, isDescending, start, storeAt } = options;
  const type = typeName(state.keyspace.typeOf(key) ?? ValueType.List);
  const elements = collectionOf(state, key, type);
  if (elements === null) return wrongType;
  const size = elements.count;
  state.spend(ELEMENT_UNITS * size);
  const from = Math.min(size, Math.max(0, Number(start)));
  const to = count < 0 ? size : Math.min(size, from + Number(count));
  const sorts = state.rules.anyConstantBy
    ? !options.hasConstantBy
    : by === null || by.includes('*');
  if (sorts) return sorted(state, elements, options, { from, to });
  if (type === 'zset' && isDescending)
    return namesOf(sortedSetOf(state, key).reversed(size - to, size - from));
  if (type === 'list' && isDescending && state.rules.reversesUnsortedLists)
    return namesOf(listOf(state, key).reversed(size - to, size - from));
  // A set has no defined order, so it is sorted anyway if the result is stored or goes to a script.
  if (type === 'set' && (storeAt !== -1 || state.entry.runsScript))
    return sorted(state, elements, { ...options, by: null, isAlphabetic: true }, { from, to });
  return namesOf(elements.elements(from, to));
}

/**
 * Runs SORT.
 * @param emit is called with each value of the result, or null where a pattern found nothing
 */
function sort(
  state: CommandContext,
  key: Uint8Array,
  options: Options,
  emit: (value: string | null) => void,
): ErrorReply | null {
  const { by, gets } = options;
  const mayReadAll =
    state.entry.actor === null || state.entry.actor.permissions.mayAccessAllKeys(READ);
  if (!mayReadAll && by?.includes('*')) return denied('BY');
  if (!mayReadAll && gets.some((pattern) => pattern !== '#')) return denied('GET');
  const elements = selected(state, key, options);
  if ('kind' in elements) return elements;
  const bytesMax = valuesBytesMax(state);
  let bytes = 0;
  for (const element of elements) {
    if (gets.length === 0) emit(element);
    for (const pattern of gets) {
      const value = lookUp(state, pattern, element);
      bytes += state.rules.replyMeasure.bulk(value?.length ?? 0);
      if (bytes > bytesMax) return valuesTooLong(bytesMax);
      emit(value);
    }
  }
  return null;
}

function sortIntoKey(
  state: CommandContext,
  key: Uint8Array,
  options: Options,
  to: Uint8Array,
): Reply {
  const list = new List(state.treeContext);
  const wrong = sort(state, key, options, (value) => list.insert(list.count, bytesOf(value ?? '')));
  if (wrong !== null) return wrong;
  if (list.count === 0) state.delete(to);
  else state.saveCollection(to, ValueType.List, list, false);
  return integer(list.count);
}

function sortIntoReply(state: CommandContext, key: Uint8Array, options: Options): Reply {
  const found = new ReplyList(state, 'array');
  const wrong = sort(state, key, options, (value) =>
    found.add(value === null ? NULL : bulk(value)),
  );
  return wrong ?? found.finish();
}

const OPTIONS =
  '[BY pattern] [LIMIT offset count] [GET pattern [GET pattern ...]] [ASC | DESC] [ALPHA]';
const sorting = {
  group: 'generic',
  featureLevel: 7,
  exits: [],
  complexity: 'O(N+M*log(M)) where N is the number of elements and M that of returned elements.',
  encoding: fields({ key: 'bytes', options: 'keys' }),
} as const;

export const sortCommand = defineCommand({
  ...sorting,
  name: 'sort',
  syntax: `SORT key ${OPTIONS} [STORE destination]`,
  summary: 'Sorts a list, set or sorted set, and returns or stores the result.',
  examples: ['sort ages DESC LIMIT 0 10'],
  access: [READ, WRITE],
  flags: ['write'],
  keys: KEYS,
  remark: 'Text is sorted by its bytes.',
  opcode: 67,
  events: { set: 'sortstore', del: 'del' },
  parse(args, limits) {
    const [, key, ...words] = args as [Uint8Array, Uint8Array, ...Uint8Array[]];
    const options = parseOptions(words);
    if ('kind' in options) return options;
    const wrong = options.storeAt === -1 ? null : keyError(words[options.storeAt]!, limits);
    return wrong ?? elementsError(args, limits) ?? { kind: 'sort', key, options: words };
  },
  apply(state, { key, options: words }) {
    const options = parseOptions(words);
    if ('kind' in options) return options;
    if (options.storeAt === -1) return sortIntoReply(state, key, options);
    return sortIntoKey(state, key, options, words[options.storeAt]!);
  },
});

export const sortReadOnly = defineCommand({
  ...sorting,
  name: 'sort_ro',
  syntax: `SORT_RO key ${OPTIONS}`,
  summary: 'Sorts a list, set or sorted set, and returns the result.',
  examples: ['sort_ro ages DESC'],
  access: READ,
  flags: ['readonly', 'movablekeys'],
  opcode: 68,
  parse(args, limits) {
    const [, key, ...words] = args as [Uint8Array, Uint8Array, ...Uint8Array[]];
    const options = parseOptions(words);
    if ('kind' in options) return options;
    if (options.storeAt !== -1) return syntaxError;
    return elementsError(args, limits) ?? { kind: 'sort_ro', key, options: words };
  },
  apply(state, { key, options: words }) {
    const options = parseOptions(words);
    return 'kind' in options ? options : sortIntoReply(state, key, options);
  },
});
