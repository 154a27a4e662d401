import { array, type Reply } from '../../../base/replies/reply.ts';
import { READ_WRITE } from '../../access/user.ts';
import { ValueType } from '../../collections/value-type.ts';
import { keysError } from '../checks.ts';
import { defineAlias, defineCommand, type Parse } from '../definition.ts';
import { fields } from '../encoding.ts';
import { unlessFound } from '../exit-rules.ts';
import { lmove, lmpop, moving, rpoplpush } from '../lists/ends.ts';
import { zmpop } from '../sorted-sets/algebra.ts';
import { parseBlocking, waitingFor } from './waiting.ts';

/** Commands that take elements of lists and sorted sets, and can wait for them. */

const blocking = {
  featureLevel: 7,
  exits: [unlessFound(null, 'Exits with 3 if the time is up.')],
} as const;

const popping = {
  ...blocking,
  access: READ_WRITE,
  flags: ['write', 'blocking'],
  needsMemory: false,
} as const;

/** The shared properties of commands whose arguments are "key [key ...] timeout". */
const ofFirstKey = { ...popping, keys: { first: 1, last: -2, step: 1 } } as const;

/** The shared properties of commands whose arguments are "timeout numkeys key [key ...] end [COUNT
 *  count]". */
const ofCountedKeys = {
  ...popping,
  keys: { first: 0, last: 0, step: 0, countAt: 2 },
} as const;

interface FirstPopFields {
  /** Whether to pop from the end of a list, or the highest scores of a sorted set. */
  readonly atEnd: boolean;
  readonly keys: readonly Uint8Array[];
}

const firstPop = fields({ atEnd: 'flag', keys: 'keys' });

const parseFirstPop = <const K extends string>(
  kind: K,
  atEnd: boolean,
): Parse<{ readonly kind: K } & FirstPopFields> =>
  parseBlocking((args, limits) => {
    const keys = args.slice(1);
    return keysError(keys, 1, limits) ?? { kind, atEnd, keys };
  }, -1);

/** Flattens the nested arrays of a reply into one. */
const flat = (reply: Reply): Reply => (reply.kind === 'array' ? array(collect(reply, [])) : reply);

function collect(reply: Reply, items: Reply[]): Reply[] {
  if (reply.kind === 'array') for (const item of reply.items) collect(item, items);
  else items.push(reply);
  return items;
}

export const blpop = defineCommand({
  ...ofFirstKey,
  name: 'blpop',
  syntax: 'BLPOP key [key ...] timeout',
  summary: 'Removes the first element of the first of these lists that exists, or waits for one.',
  examples: ['blpop urgent normal 5'],
  group: 'list',
  complexity: 'O(N) where N is the number of keys.',
  waiting: waitingFor(ValueType.List, -1),
  opcode: 232,
  encoding: firstPop,
  parse: parseFirstPop('blpop', false),
  apply: (state, { atEnd, keys }) => flat(lmpop.apply(state, { atEnd, count: 1, keys })),
});

export const brpop = defineAlias(blpop, {
  name: 'brpop',
  syntax: 'BRPOP key [key ...] timeout',
  summary: 'Removes the last element of the first of these lists that exists, or waits for one.',
  examples: ['brpop urgent normal 5'],
  parse: parseFirstPop('blpop', true),
});

export const blmpop = defineAlias(lmpop, {
  ...ofCountedKeys,
  name: 'blmpop',
  syntax: 'BLMPOP timeout numkeys key [key ...] <LEFT | RIGHT> [COUNT count]',
  summary: 'Removes elements from the first of these lists that exists, or waits for one.',
  examples: ['blmpop 5 2 urgent normal LEFT COUNT 10'],
  group: 'list',
  complexity: 'O(N + M) for N keys and M returned elements.',
  parse: parseBlocking(lmpop.parse, 1),
  waiting: waitingFor(ValueType.List, 1),
});

const blockingMove = {
  ...moving,
  ...blocking,
  flags: ['write', 'blocking'],
  waiting: waitingFor(ValueType.List, -1, 1),
} as const;

export const blmove = defineAlias(lmove, {
  ...blockingMove,
  name: 'blmove',
  syntax: 'BLMOVE source destination <LEFT | RIGHT> <LEFT | RIGHT> timeout',
  summary: 'Moves an element from one end of a list to an end of another, or waits for one.',
  examples: ['blmove waiting running LEFT RIGHT 5'],
  parse: parseBlocking(lmove.parse, -1),
});

export const brpoplpush = defineAlias(lmove, {
  ...blockingMove,
  name: 'brpoplpush',
  syntax: 'BRPOPLPUSH source destination timeout',
  summary: 'Moves the last element of a list to the start of another, or waits for one.',
  examples: ['brpoplpush waiting running 5'],
  parse: parseBlocking(rpoplpush.parse, -1),
});

export const bzpopmin = defineCommand({
  ...ofFirstKey,
  name: 'bzpopmin',
  syntax: 'BZPOPMIN key [key ...] timeout',
  summary: 'As ZPOPMIN for the first of these sorted sets that exists, or waits for one.',
  examples: ['bzpopmin urgent normal 5'],
  group: 'sorted-set',
  flags: ['write', 'blocking', 'fast'],
  complexity: 'O(log N) where N is the size of the sorted set.',
  waiting: waitingFor(ValueType.SortedSet, -1),
  opcode: 214,
  encoding: firstPop,
  parse: parseFirstPop('bzpopmin', false),
  apply: (state, { atEnd, keys }) => flat(zmpop.apply(state, { isMax: atEnd, count: 1, keys })),
});

export const bzpopmax = defineAlias(bzpopmin, {
  name: 'bzpopmax',
  syntax: 'BZPOPMAX key [key ...] timeout',
  summary: 'As ZPOPMAX for the first of these sorted sets that exists, or waits for one.',
  examples: ['bzpopmax urgent normal 5'],
  parse: parseFirstPop('bzpopmin', true),
});

export const bzmpop = defineAlias(zmpop, {
  ...ofCountedKeys,
  name: 'bzmpop',
  syntax: 'BZMPOP timeout numkeys key [key ...] <MIN | MAX> [COUNT count]',
  summary: 'Removes members from the first of these sorted sets that exists, or waits for one.',
  examples: ['bzmpop 5 2 urgent normal MIN COUNT 10'],
  group: 'sorted-set',
  complexity: 'O(K + M log N) for K keys and M members of a sorted set of N.',
  parse: parseBlocking(zmpop.parse, 1),
  waiting: waitingFor(ValueType.SortedSet, 1),
});
