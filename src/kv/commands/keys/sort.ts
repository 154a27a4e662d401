import { byteString, bytesOf } from '../../../base/bytes.ts';
import { type Int64, parseInt64 } from '../../../base/int64.ts';
import {
  array,
  bulk,
  type ErrorReply,
  error,
  integer,
  NULL,
  type Reply,
} from '../../../base/reply.ts';
import { READ, WRITE } from '../../access/user.ts';
import { List } from '../../collections/list.ts';
import { typeName, ValueType } from '../../collections/value-type.ts';
import type { State } from '../../state.ts';
import { elementsError, keyError } from '../checks.ts';
import type { KeyPositions } from '../command-info.ts';
import { defineCommand } from '../definition.ts';
import { fields } from '../encoding.ts';
import { notAnInteger, syntaxError, wrongType } from '../errors.ts';
import { fieldOf, hashOf } from '../hashes/hash-command.ts';
import { listOf } from '../lists/list-command.ts';
import { ITEM_BYTES, itemsFor, REPLY_BYTES_MAX, REPLY_TOO_LONG } from '../reply-size.ts';
import { setOf } from '../sets/members.ts';
import { sortedSetOf } from '../sorted-sets/members.ts';
import { parseScore } from '../sorted-sets/scores.ts';
import { isWord } from '../words.ts';

/** SORT returns the elements of a collection, sorted by themselves or by the values of other keys. */

// The cost of one element, and of one key that is read for it (kv/work.ts).
const ELEMENT_UNITS = 1;
const LOOKUP_UNITS = 1;

const notNumbers = error("ERR One or more scores can't be converted into double");
const denied = (option: 'BY' | 'GET'): ErrorReply =>
  error(`ERR ${option} option of SORT denied due to insufficient ACL permissions`);

interface Options {
  /** A pattern of keys whose values decide, or null. Without an asterisk, nothing is sorted. */
  readonly by: string | null;
  /** What to return of each element: patterns of keys, and "#" for the element. */
  readonly gets: readonly string[];
  readonly start: Int64;
  /** Negative: all. */
  readonly count: Int64;
  readonly isDescending: boolean;
  /** By bytes instead of numbers. */
  readonly isAlphabetic: boolean;
  /** The place of the key that gets the result; -1: it is returned. */
  readonly storeAt: number;
}

/** @param words what follows the key */
function parseOptions(words: readonly Uint8Array[]): Options | ErrorReply {
  const gets: string[] = [];
  let by: string | null = null;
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
    else if (isWord(word, 'by') && left >= 1) by = byteString(words[++i]!);
    else if (isWord(word, 'get') && left >= 1) gets.push(byteString(words[++i]!));
    else return syntaxError;
  }
  return { by, gets, start, count, isDescending, isAlphabetic, storeAt };
}

/** The first key, and that after STORE. */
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

/** The elements in the order in which they are stored; null if the key has another type. */
function elementsOf(state: State, key: Uint8Array): string[] | null {
  const type = state.keyspace.typeOf(key);
  if (type === undefined) return [];
  const collections: Readonly<Record<string, () => Iterable<{ readonly name: string }>>> = {
    list: () => listOf(state, key).entries(),
    set: () => setOf(state, key).entries(),
    zset: () => sortedSetOf(state, key).entries(),
  };
  const entries = collections[typeName(type)];
  return entries === undefined ? null : Array.from(entries(), ({ name }) => name);
}

/** What a pattern such as "weight_*" or "user:*->name" means for an element; null: there is nothing. */
function lookUp(state: State, pattern: string, element: string): string | null {
  if (pattern === '#') return element;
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

const compareText = (a: string | null, b: string | null): number => {
  if (a === b) return 0;
  return a === null || (b !== null && a < b) ? -1 : 1;
};

/** Sorts elements by what `by` finds for them. */
function sorted(
  state: State,
  elements: readonly string[],
  { isAlphabetic, isDescending }: Options,
  by: string | null,
): readonly string[] | ErrorReply {
  const items: { element: string; text: string | null; number: number | null }[] = [];
  let bytes = 0;
  for (const element of elements) {
    const text = by === null ? element : lookUp(state, by, element);
    if (by !== null) bytes += text?.length ?? 0;
    if (bytes > REPLY_BYTES_MAX) return REPLY_TOO_LONG;
    // As C reads numbers: nothing is 0, and spaces may come first.
    const number = isAlphabetic || !text ? 0 : parseScore(bytesOf(text.trimStart()));
    items.push({ element, text, number });
  }
  if (items.some(({ number }) => number === null)) return notNumbers;
  const sign = isDescending ? -1 : 1;
  items.sort((a, b) => {
    const byText = isAlphabetic ? compareText(a.text, b.text) : 0;
    return sign * (byText || a.number! - b.number! || compareText(a.element, b.element));
  });
  return items.map(({ element }) => element);
}

/** @returns what SORT found, with null where a pattern has found nothing */
function sort(
  state: State,
  key: Uint8Array,
  options: Options,
): readonly (string | null)[] | ErrorReply {
  const { by, count, gets, isDescending, start, storeAt } = options;
  const mayReadAll = state.actor === null || state.actor.rights.mayAccessAllKeys(READ);
  if (!mayReadAll && by?.includes('*')) return denied('BY');
  if (!mayReadAll && gets.some((pattern) => pattern !== '#')) return denied('GET');
  const elements = elementsOf(state, key);
  if (elements === null) return wrongType;
  state.spend(ELEMENT_UNITS * elements.length);
  const type = typeName(state.keyspace.typeOf(key) ?? ValueType.List);
  let result: readonly string[] | ErrorReply = elements;
  if (by === null || by.includes('*')) result = sorted(state, elements, options, by);
  else if (type === 'zset' && isDescending) result = elements.reverse();
  // A set has no order of its own that a list or a script could rely on.
  else if (type === 'set' && (storeAt !== -1 || state.runsScript)) {
    result = sorted(state, elements, { ...options, isAlphabetic: true }, null);
  }
  if ('kind' in result) return result;
  const from = Math.max(0, Number(start));
  const found = result.slice(from, count < 0 ? undefined : from + Number(count));
  if (gets.length === 0) return found;
  const values: (string | null)[] = [];
  let bytes = 0;
  for (const element of found) {
    for (const pattern of gets) {
      const value = lookUp(state, pattern, element);
      bytes += ITEM_BYTES + (value?.length ?? 0);
      if (bytes > REPLY_BYTES_MAX) return REPLY_TOO_LONG;
      values.push(value);
    }
  }
  return values;
}

function store(state: State, destination: Uint8Array, values: readonly (string | null)[]): Reply {
  const list = new List(state.blockAge);
  for (const value of values) list.insert(list.count, bytesOf(value ?? ''));
  if (list.count === 0) state.delete(destination);
  else state.store(destination, ValueType.List, list, false);
  return integer(list.count);
}

/** @throws ReplyTooLong */
const reply = (values: readonly (string | null)[]): Reply =>
  array(itemsFor(values, (value) => (value === null ? NULL : bulk(value))));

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
  stored: '04000000 "ages" 04000000 04000000 "DESC" 05000000 "LIMIT" 01000000 "0" 02000000 "10"',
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
    const found = sort(state, key, options);
    if ('kind' in found) return found;
    return options.storeAt === -1 ? reply(found) : store(state, words[options.storeAt]!, found);
  },
});

export const sortReadOnly = defineCommand({
  ...sorting,
  name: 'sort_ro',
  syntax: `SORT_RO key ${OPTIONS}`,
  summary: 'Sorts a list, set or sorted set, and returns the result.',
  examples: ['sort_ro ages DESC'],
  access: READ,
  flags: ['readonly'],
  opcode: 68,
  stored: '04000000 "ages" 01000000 04000000 "DESC"',
  parse(args, limits) {
    const [, key, ...words] = args as [Uint8Array, Uint8Array, ...Uint8Array[]];
    const options = parseOptions(words);
    if ('kind' in options) return options;
    if (options.storeAt !== -1) return syntaxError;
    return elementsError(args, limits) ?? { kind: 'sort_ro', key, options: words };
  },
  apply(state, { key, options: words }) {
    const options = parseOptions(words);
    if ('kind' in options) return options;
    const found = sort(state, key, options);
    return 'kind' in found ? found : reply(found);
  },
});
