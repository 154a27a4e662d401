import { byteString, bytesEqual } from '../../../base/bytes/bytes.ts';
import { array, bulk, integer, NULL, NULL_ARRAY } from '../../../base/replies/reply.ts';
import { READ_WRITE, WRITE } from '../../access/user.ts';
import { OWN_EVENTS } from '../../changes/key-events.ts';
import { ValueType } from '../../collections/value-type.ts';
import type { CommandContext } from '../../command-context.ts';
import { elementsError, keyError, parseFirstPop } from '../checks.ts';
import { TWO_KEYS } from '../command-info.ts';
import { defineAlias, defineCommand, type Parse } from '../definition.ts';
import { fields } from '../encoding.ts';
import { syntaxError, wrongArity, wrongType } from '../errors.ts';
import { unlessFound } from '../exit-rules.ts';
import { parsePop } from '../key-arguments.ts';
import { isWord } from '../keywords.ts';
import { ReplyList } from '../reply-list.ts';
import { openList, store, WRITE_UNITS, writing } from './list-command.ts';

/** Commands that add, remove or move elements at the ends of lists. */

interface PushFields {
  readonly atEnd: boolean;
  /** Whether the push does nothing if the key doesn't exist, as in LPUSHX and RPUSHX. */
  readonly mustExist: boolean;
  readonly key: Uint8Array;
  readonly elements: readonly Uint8Array[];
}

const parsePush =
  (atEnd: boolean, mustExist: boolean): Parse<{ readonly kind: 'lpush' } & PushFields> =>
  (args, limits) => {
    const [key, elements] = [args[1]!, args.slice(2)];
    return elementsError(args, limits) ?? { kind: 'lpush', atEnd, mustExist, key, elements };
  };

export const lpush = defineCommand({
  ...writing,
  name: 'lpush',
  syntax: 'LPUSH key element [element ...]',
  summary: 'Adds elements at the start of a list, the last one first. Returns the new length.',
  examples: ['lpush jobs build test'],
  access: WRITE,
  complexity: 'O(N) where N is the number of elements to add.',
  opcode: 220,
  encoding: fields({ atEnd: 'flag', mustExist: 'flag', key: 'bytes', elements: 'keys' }),
  parse: parsePush(false, false),
  apply(state, { atEnd, mustExist, key, elements }) {
    if (mustExist && !state.keyspace.has(key)) return integer(0);
    state.spend(WRITE_UNITS * elements.length);
    state.events.useNames({ set: atEnd ? 'rpush' : 'lpush', del: 'del' });
    const list = openList(state, key);
    for (const element of elements) list.insert(atEnd ? list.count : 0, element);
    store(state, key, list);
    return integer(list.count);
  },
});

export const rpush = defineAlias(lpush, {
  name: 'rpush',
  syntax: 'RPUSH key element [element ...]',
  summary: 'Adds elements at the end of a list. Returns the new length.',
  examples: ['rpush jobs build test'],
  parse: parsePush(true, false),
});

export const lpushx = defineAlias(lpush, {
  name: 'lpushx',
  syntax: 'LPUSHX key element [element ...]',
  summary: 'Adds elements at the start of a list that exists. Returns the new length.',
  examples: ['lpushx jobs build'],
  parse: parsePush(false, true),
});

export const rpushx = defineAlias(lpush, {
  name: 'rpushx',
  syntax: 'RPUSHX key element [element ...]',
  summary: 'Adds elements at the end of a list that exists. Returns the new length.',
  examples: ['rpushx jobs build'],
  parse: parsePush(true, true),
});

/** Removes elements from one end and returns them. */
function pop(state: CommandContext, key: Uint8Array, atEnd: boolean, countMax: number): ReplyList {
  const popped = new ReplyList(state, 'array');
  const list = openList(state, key);
  const count = Math.min(countMax, list.count);
  if (count === 0) return popped;
  state.work.surcharge(WRITE_UNITS * count);
  state.events.useNames({ set: atEnd ? 'rpop' : 'lpop', del: 'del' });
  const from = atEnd ? list.count - count : 0;
  popped.addNames(atEnd ? list.reversed(from) : list.elements(0, count));
  list.remove(from, from + count);
  store(state, key, list);
  return popped;
}

interface PopFields {
  readonly atEnd: boolean;
  readonly hasCount: boolean;
  readonly count: number;
  readonly key: Uint8Array;
}

const parseEndPop =
  (atEnd: boolean): Parse<{ readonly kind: 'lpop' } & PopFields> =>
  (args, limits) => {
    if (args.length > 3) return wrongArity(atEnd ? 'rpop' : 'lpop');
    const popped = parsePop(args, limits);
    return 'kind' in popped ? popped : { kind: 'lpop', atEnd, ...popped };
  };

const popping = {
  ...writing,
  exits: [unlessFound(null)],
  access: READ_WRITE,
  argumentsMax: 3,
  needsMemory: false,
  complexity: 'O(N) where N is the number of returned elements.',
} as const;

export const lpop = defineCommand({
  ...popping,
  name: 'lpop',
  syntax: 'LPOP key [count]',
  summary: 'Removes the first elements of a list and returns them.',
  examples: ['lpop jobs', 'lpop jobs 10'],
  opcode: 221,
  encoding: fields({ atEnd: 'flag', hasCount: 'flag', count: 'u64', key: 'rest' }),
  parse: parseEndPop(false),
  apply(state, { atEnd, hasCount, count, key }) {
    if (!state.keyspace.has(key)) return hasCount ? NULL_ARRAY : NULL;
    const popped = pop(state, key, atEnd, count);
    return hasCount ? popped.finish() : popped.first;
  },
});

export const rpop = defineAlias(lpop, {
  name: 'rpop',
  syntax: 'RPOP key [count]',
  summary: 'Removes the last elements of a list and returns them.',
  examples: ['rpop jobs', 'rpop jobs 10'],
  parse: parseEndPop(true),
});

interface MoveFields {
  readonly fromEnd: boolean;
  readonly toEnd: boolean;
  readonly source: Uint8Array;
  readonly destination: Uint8Array;
}

export const moving = {
  ...writing,
  exits: [unlessFound(null)],
  access: [READ_WRITE, WRITE],
  flags: ['write'],
  keys: TWO_KEYS,
} as const;

export const lmove = defineCommand({
  ...moving,
  name: 'lmove',
  syntax: 'LMOVE source destination <LEFT | RIGHT> <LEFT | RIGHT>',
  summary: 'Moves an element from one end of a list to an end of the same or another list.',
  examples: ['lmove waiting running LEFT RIGHT'],
  opcode: 230,
  encoding: fields({ fromEnd: 'flag', toEnd: 'flag', source: 'bytes', destination: 'rest' }),
  events: OWN_EVENTS,
  parse(args, limits) {
    const [source, destination, from, to] = args.slice(1) as [
      Uint8Array,
      Uint8Array,
      Uint8Array,
      Uint8Array,
    ];
    const [fromEnd, toEnd] = [isWord(from, 'right'), isWord(to, 'right')];
    if (!(fromEnd || isWord(from, 'left')) || !(toEnd || isWord(to, 'left'))) return syntaxError;
    const wrong = keyError(source, limits) ?? keyError(destination, limits);
    return wrong ?? { kind: 'lmove', fromEnd, toEnd, source, destination };
  },
  apply(state, { fromEnd, toEnd, source, destination }: MoveFields) {
    if (!state.keyspace.has(source)) return NULL;
    const isWrong = [source, destination].some((key) => state.hasOtherType(key, ValueType.List));
    if (isWrong) return wrongType;
    state.spend(2 * WRITE_UNITS);
    const popping = { set: fromEnd ? 'rpop' : 'lpop', del: 'del' };
    const from = openList(state, source);
    const rank = fromEnd ? from.count - 1 : 0;
    const element = from.at(rank).nameBytes;
    from.remove(rank);
    state.events.useNames({ set: toEnd ? 'rpush' : 'lpush', del: 'del' });
    if (bytesEqual(source, destination)) {
      from.insert(toEnd ? from.count : 0, element);
      store(state, source, from);
      state.events.notify('l', popping.set, source);
    } else {
      const to = openList(state, destination);
      to.insert(toEnd ? to.count : 0, element);
      store(state, destination, to);
      state.events.useNames(popping);
      store(state, source, from);
    }
    return bulk(byteString(element));
  },
});

export const rpoplpush = defineAlias(lmove, {
  ...moving,
  name: 'rpoplpush',
  syntax: 'RPOPLPUSH source destination',
  summary: 'Moves the last element of a list to the start of another: an old form of LMOVE.',
  examples: ['rpoplpush waiting running'],
  parse(args, limits) {
    const [, source, destination] = args as [Uint8Array, Uint8Array, Uint8Array];
    const wrong = keyError(source, limits) ?? keyError(destination, limits);
    return wrong ?? { kind: 'lmove', fromEnd: true, toEnd: false, source, destination };
  },
});

export const lmpop = defineCommand({
  ...writing,
  name: 'lmpop',
  syntax: 'LMPOP numkeys key [key ...] <LEFT | RIGHT> [COUNT count]',
  summary: 'Removes elements from the first of these lists that exists and returns them.',
  examples: ['lmpop 2 urgent normal LEFT COUNT 10'],
  access: READ_WRITE,
  flags: ['write'],
  keys: { first: 0, last: 0, step: 0, countAt: 1 },
  needsMemory: false,
  complexity: 'O(N + M) for N keys and M returned elements.',
  opcode: 231,
  encoding: fields({ atEnd: 'flag', count: 'u64', keys: 'keys' }),
  parse(args, limits) {
    const popped = parseFirstPop(args, ['left', 'right'], limits);
    if ('kind' in popped) return popped;
    const { keys, count, isSecond: atEnd } = popped;
    return { kind: 'lmpop', atEnd, count, keys };
  },
  apply(state, { atEnd, count, keys }) {
    for (const key of keys) {
      if (state.hasOtherType(key, ValueType.List)) return wrongType;
      if (!state.keyspace.has(key)) continue;
      return array([bulk(byteString(key)), pop(state, key, atEnd, count).finish()]);
    }
    return NULL_ARRAY;
  },
});
