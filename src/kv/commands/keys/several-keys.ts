import { byteString } from '../../../base/bytes/bytes.ts';
import type { CommandLimits } from '../../../base/limits.ts';
import { loopStep } from '../../../base/long-loops.ts';
import { parseInt64 } from '../../../base/numbers/int64.ts';
import {
  bulk,
  type ErrorReply,
  error,
  integer,
  NULL,
  OK,
  type Reply,
} from '../../../base/replies/reply.ts';
import { METADATA, READ, WRITE } from '../../access/user.ts';
import { ValueType } from '../../collections/value-type.ts';
import type { CommandContext } from '../../command-context.ts';
import { boundedMget } from '../../earlier/bounded-reads.ts';
import { keysError } from '../checks.ts';
import { ALL_KEYS, KEYS_AND_VALUES, NO_KEYS } from '../command-info.ts';
import { defineAlias, defineCommand } from '../definition.ts';
import { fields, type Pair } from '../encoding.ts';
import { outOfMemory, syntaxError, wrongArity } from '../errors.ts';
import { UNLESS_DONE, unlessFound } from '../exit-rules.ts';
import { anyKeys } from '../key-arguments.ts';
import { isWord } from '../keywords.ts';
import { ReplyList } from '../reply-list.ts';
import { type ExpiryFields, ExpiryOptions, expiryAfter, NEVER } from './expiry-options.ts';

/** Commands that take any number of keys. */

/** The work (kv/work.ts) of writing or deleting one key. */
const WRITE_UNITS = 2;

const severalKeys = {
  keys: ALL_KEYS,
  group: 'generic',
  complexity: 'O(N) where N is the number of keys.',
} as const;

export const mget = defineCommand({
  ...severalKeys,
  ...anyKeys('mget'),
  syntax: 'MGET key [key ...]',
  summary: 'Returns the values of several keys.',
  examples: ['mget a b c', 'mget --json a b c'],
  exits: [],
  access: READ,
  flags: ['readonly', 'fast'],
  group: 'string',
  complexity: 'O(N) where N is the number of keys to retrieve.',
  featureLevel: 1,
  returnsValues: true,
  opcode: 16,
  apply(state, { keys }) {
    if (!state.rules.oneReplyBudget) return boundedMget(state, keys);
    const values = new ReplyList(state, 'array');
    state.spend(keys.length);
    for (const key of keys) {
      const item = state.keyspace.get(key);
      values.add(item?.type === ValueType.String ? bulk(item.value) : NULL);
    }
    return values.finish();
  },
});

const settingSeveral = {
  ...severalKeys,
  access: WRITE,
  flags: ['write'],
  keys: KEYS_AND_VALUES,
  group: 'string',
  complexity: 'O(N) where N is the number of keys to set.',
  featureLevel: 1,
  encoding: fields({ pairs: 'pairs' }),
} as const;

export const mset = defineCommand({
  ...settingSeveral,
  name: 'mset',
  syntax: 'MSET key value [key value ...]',
  summary: 'Sets several keys atomically.',
  examples: ['mset a 1 b 2'],
  exits: [],
  opcode: 17,
  parse(args, limits) {
    const pairs = parsePairs('mset', args, limits);
    return 'kind' in pairs ? pairs : { kind: 'mset', pairs };
  },
  apply(state, { pairs }) {
    return setAll(state, pairs);
  },
});

export const msetnx = defineCommand({
  ...settingSeveral,
  name: 'msetnx',
  syntax: 'MSETNX key value [key value ...]',
  summary: 'Sets several keys atomically if none of them exists. Returns 1 or 0.',
  examples: ['msetnx a 1 b 2'],
  exits: [UNLESS_DONE],
  opcode: 18,
  parse(args, limits) {
    const pairs = parsePairs('msetnx', args, limits);
    return 'kind' in pairs ? pairs : { kind: 'msetnx', pairs };
  },
  apply(state, { pairs }) {
    state.spend(pairs.length);
    for (const { key } of pairs) if (state.keyspace.has(key)) return integer(0);
    const reply = setAll(state, pairs);
    return reply === OK ? integer(1) : reply;
  },
});

const INT_MAX = 2 ** 31 - 1;
const badPairCount = error('ERR invalid numkeys value');
const tooFewPairs = error('ERR wrong number of key-value pairs');

export const msetex = defineCommand({
  ...settingSeveral,
  name: 'msetex',
  syntax:
    'MSETEX numkeys key value [key value ...] [NX | XX] ' +
    '[EX seconds | PX ms | EXAT seconds | PXAT ms | KEEPTTL]',
  summary: 'Sets several keys and their time to live atomically. Returns 1 or 0.',
  examples: ['msetex 2 a 1 b 2 EX 3600'],
  notes: ['NX: only if none of the keys exists. XX: only if all of them exist.'],
  exits: [UNLESS_DONE],
  flags: ['write'],
  keys: { ...NO_KEYS, countAt: 1, countedStep: 2 },
  featureLevel: 8,
  remark: 'A time that has passed deletes the keys at once.',
  opcode: 135,
  events: { set: null, del: 'del' },
  encoding: fields({ condition: 'condition', expiry: 'expiry', ms: 'u64', pairs: 'pairs' }),
  parse(args, limits) {
    const count = parseInt64(byteString(args[1]!));
    if (count === null || count < 1 || count > INT_MAX) return badPairCount;
    const end = 2 + 2 * Number(count);
    if (end > args.length) return tooFewPairs;
    const expiry = new ExpiryOptions('msetex', 'keepttl');
    let condition: 'none' | 'nx' | 'xx' = 'none';
    for (let at = end; at < args.length;) {
      const wanted = (['nx', 'xx'] as const).find((word) => isWord(args[at]!, word));
      const taken = wanted === undefined ? expiry.take(args, at) : 1;
      const contradicts = wanted !== undefined && condition !== 'none' && condition !== wanted;
      if (taken === 0 || contradicts) return syntaxError;
      condition = wanted ?? condition;
      at += taken;
    }
    const time = expiry.result(NEVER);
    if ('kind' in time) return time;
    const pairs = parsePairs('msetex', args.slice(1, end), limits);
    return 'kind' in pairs ? pairs : { kind: 'msetex', condition, ...time, pairs };
  },
  apply(state, command) {
    const { condition, pairs } = command;
    const exists = ({ key }: Pair) => state.keyspace.has(key);
    if (condition === 'nx' && pairs.some(exists)) return integer(0);
    if (condition === 'xx' && !pairs.every(exists)) return integer(0);
    state.spend(WRITE_UNITS * pairs.length);
    for (const pair of pairs) {
      if (state.entry.isUndoTooLarge) return outOfMemory;
      setWithTime(state, pair, command);
    }
    return integer(1);
  },
});

/** Sets one key of MSETEX. Unlike SET, it publishes `expire` before `set`, as in Redis. */
function setWithTime(state: CommandContext, { key, value }: Pair, time: ExpiryFields): void {
  const before = state.keyspace.typeOf(key);
  const expiresAtMs = expiryAfter(state, key, time);
  state.setExpiring(key, value, expiresAtMs);
  if (expiresAtMs !== null && expiresAtMs <= state.clockMs) return; // The key has expired at once.
  state.events.notifyOverwritten(key, before, ValueType.String);
  if (expiresAtMs !== null && time.expiry !== 'keep') state.events.notify('g', 'expire', key);
  state.events.notify('$', 'set', key);
}

/** Parses the keys and values after the first argument. */
function parsePairs(
  name: string,
  args: readonly Uint8Array[],
  limits: CommandLimits,
): readonly Pair[] | ErrorReply {
  if (args.length % 2 === 0) return wrongArity(name);
  const wrong = keysError(args.slice(1), 2, limits);
  if (wrong !== null) return wrong;
  const pairs: Pair[] = [];
  for (let i = 1; i < args.length; i += 2) {
    loopStep();
    pairs.push({ key: args[i]!, value: args[i + 1]! });
  }
  return pairs;
}

/** Sets all keys to their values. A key that is named twice gets its last value, as in Redis. */
function setAll(state: CommandContext, pairs: readonly Pair[]): Reply {
  state.spend(WRITE_UNITS * pairs.length);
  for (const { key, value } of pairs) {
    if (state.entry.isUndoTooLarge) return outOfMemory;
    state.set(key, value);
  }
  return OK;
}

export const del = defineCommand({
  ...severalKeys,
  ...anyKeys('del'),
  syntax: 'DEL key [key ...]',
  summary: 'Deletes keys atomically. Returns how many existed.',
  examples: ['del greeting', 'del a b c'],
  exits: [],
  access: WRITE,
  flags: ['write'],
  needsMemory: false,
  featureLevel: 1,
  opcode: 3,
  apply(state, { keys }) {
    let deleted = 0;
    state.spend(WRITE_UNITS * keys.length);
    for (const key of keys) if (state.delete(key)) deleted++;
    return integer(deleted);
  },
});

export const unlink = defineAlias(del, {
  name: 'unlink',
  syntax: 'UNLINK key [key ...]',
  summary: 'Deletes keys, as DEL does.',
  examples: ['unlink greeting'],
  flags: ['write', 'fast'],
});

export const exists = defineCommand({
  ...severalKeys,
  ...anyKeys('exists'),
  syntax: 'EXISTS key [key ...]',
  summary: 'Returns how many of the keys exist.',
  examples: ['exists greeting', 'exists lock && echo taken'],
  exits: [unlessFound(0, 'Exits with 3 if none exists.')],
  access: METADATA,
  flags: ['readonly', 'fast'],
  featureLevel: 1,
  opcode: 4,
  /** A key that is named twice counts twice, as in Redis. */
  apply(state, { keys }) {
    let found = 0;
    state.spend(keys.length);
    for (const key of keys) if (state.keyspace.has(key)) found++;
    return integer(found);
  },
});

export const touch = defineAlias(exists, {
  name: 'touch',
  syntax: 'TOUCH key [key ...]',
  summary: 'Returns how many of the keys exist, as EXISTS does.',
  examples: ['touch greeting'],
});
