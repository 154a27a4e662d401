import type { CommandLimits } from '../../../base/limits.ts';
import { type ErrorReply, integer, OK } from '../../../base/replies/reply.ts';
import { METADATA, WRITE } from '../../access/user.ts';
import { elementsError } from '../checks.ts';
import { defineAlias, defineCommand } from '../definition.ts';
import { fields, type Pair } from '../encoding.ts';
import { wrongArity } from '../errors.ts';
import { UNLESS_DONE, unlessFound } from '../exit-rules.ts';
import {
  fieldOf,
  hashOf,
  openHash,
  READ_UNITS,
  reading,
  setField,
  store,
  valueReply,
  valuesOf,
  WRITE_UNITS,
  writing,
} from './hash-command.ts';

/** Commands that read or change fields by their names. */

function parsePairs(
  name: string,
  args: readonly Uint8Array[],
  limits: CommandLimits,
): readonly Pair[] | ErrorReply {
  if (args.length % 2 === 1) return wrongArity(name);
  const wrong = elementsError(args, limits);
  if (wrong !== null) return wrong;
  const pairs: Pair[] = [];
  for (let i = 2; i < args.length; i += 2) pairs.push({ key: args[i]!, value: args[i + 1]! });
  return pairs;
}

export const hset = defineCommand({
  ...writing,
  name: 'hset',
  syntax: 'HSET key field value [field value ...]',
  summary: 'Sets fields of a hash. Returns how many are new.',
  examples: ['hset user:7 name Ann city Rome'],
  exits: [],
  access: WRITE,
  complexity: 'O(N) where N is the number of fields to set.',
  opcode: 140,
  encoding: fields({ returnsCount: 'flag', key: 'bytes', pairs: 'pairs' }),
  events: { set: 'hset', del: 'del' },
  parse(args, limits) {
    const pairs = parsePairs('hset', args, limits);
    return 'kind' in pairs ? pairs : { kind: 'hset', returnsCount: true, key: args[1]!, pairs };
  },
  apply(state, { key, pairs, returnsCount }) {
    state.spend(WRITE_UNITS * pairs.length);
    const hash = openHash(state, key);
    let added = 0;
    for (const { key: field, value } of pairs) if (setField(state, hash, field, value)) added++;
    store(state, key, hash);
    return returnsCount ? integer(added) : OK;
  },
});

export const hmset = defineAlias(hset, {
  name: 'hmset',
  syntax: 'HMSET key field value [field value ...]',
  summary: 'Sets fields of a hash: the old form of HSET.',
  examples: ['hmset user:7 name Ann city Rome'],
  parse(args, limits) {
    const pairs = parsePairs('hmset', args, limits);
    return 'kind' in pairs ? pairs : { kind: 'hset', returnsCount: false, key: args[1]!, pairs };
  },
});

export const hsetnx = defineCommand({
  ...writing,
  name: 'hsetnx',
  syntax: 'HSETNX key field value',
  summary: "Sets a field of a hash if it doesn't exist. Returns 1 or 0.",
  examples: ['hsetnx user:7 name Ann'],
  exits: [UNLESS_DONE],
  access: WRITE,
  opcode: 141,
  encoding: fields({ key: 'bytes', field: 'bytes', value: 'rest' }),
  events: { set: 'hset', del: 'del' },
  parse(args, limits) {
    const [, key, field, value] = args as [Uint8Array, Uint8Array, Uint8Array, Uint8Array];
    return elementsError(args, limits) ?? { kind: 'hsetnx', key, field, value };
  },
  apply(state, { key, field, value }) {
    const hash = openHash(state, key);
    if (fieldOf(state, hash, field) !== undefined) return integer(0);
    hash.set(field, value);
    store(state, key, hash);
    return integer(1);
  },
});

const oneField = <const K extends string>(kind: K) => ({
  name: kind,
  encoding: fields({ key: 'bytes', field: 'rest' }),
  parse(args: readonly Uint8Array[], limits: CommandLimits) {
    const [, key, field] = args as [Uint8Array, Uint8Array, Uint8Array];
    return elementsError(args, limits) ?? { kind, key, field };
  },
});

export const hget = defineCommand({
  ...reading,
  ...oneField('hget'),
  syntax: 'HGET key field',
  summary: 'Returns the value of a field of a hash.',
  examples: ['hget user:7 name'],
  exits: [unlessFound(null, "Exits with 3 if the field doesn't exist.")],
  opcode: 142,
  apply: (state, { key, field }) => valueReply(fieldOf(state, hashOf(state, key), field)),
});

export const hmget = defineCommand({
  ...reading,
  name: 'hmget',
  syntax: 'HMGET key field [field ...]',
  summary: 'Returns the values of several fields of a hash.',
  examples: ['hmget user:7 name city'],
  exits: [],
  complexity: 'O(N) where N is the number of fields to return.',
  opcode: 143,
  encoding: fields({ key: 'bytes', names: 'keys' }),
  parse: (args, limits) =>
    elementsError(args, limits) ?? { kind: 'hmget', key: args[1]!, names: args.slice(2) },
  apply(state, { key, names }) {
    state.spend(READ_UNITS * names.length);
    return valuesOf(state, key, hashOf(state, key), names);
  },
});

export const hdel = defineCommand({
  ...writing,
  name: 'hdel',
  syntax: 'HDEL key field [field ...]',
  summary: 'Deletes fields of a hash, and the key with the last one. Returns how many existed.',
  examples: ['hdel user:7 city'],
  exits: [],
  access: WRITE,
  complexity: 'O(N) where N is the number of fields to delete.',
  needsMemory: false,
  opcode: 144,
  encoding: fields({ key: 'bytes', names: 'keys' }),
  events: { set: 'hdel', del: 'del' },
  parse: (args, limits) =>
    elementsError(args, limits) ?? { kind: 'hdel', key: args[1]!, names: args.slice(2) },
  apply(state, { key, names }) {
    state.spend(WRITE_UNITS * names.length);
    if (!state.keyspace.has(key)) return integer(0);
    const hash = openHash(state, key);
    let deleted = 0;
    for (const name of names) {
      if (fieldOf(state, hash, name) === undefined) continue;
      hash.delete(name);
      deleted++;
    }
    if (deleted > 0) store(state, key, hash);
    return integer(deleted);
  },
});

export const hexists = defineCommand({
  ...reading,
  ...oneField('hexists'),
  syntax: 'HEXISTS key field',
  summary: 'Returns 1 if a field of a hash exists, otherwise 0.',
  examples: ['hexists user:7 name'],
  exits: [unlessFound(0, "Exits with 3 if the field doesn't exist.")],
  access: METADATA,
  opcode: 149,
  apply: (state, { key, field }) =>
    integer(fieldOf(state, hashOf(state, key), field) === undefined ? 0 : 1),
});

export const hstrlen = defineCommand({
  ...reading,
  ...oneField('hstrlen'),
  syntax: 'HSTRLEN key field',
  summary: 'Returns the length of the value of a field, 0 if the field is missing.',
  examples: ['hstrlen user:7 name'],
  exits: [],
  access: METADATA,
  opcode: 150,
  apply: (state, { key, field }) =>
    integer(fieldOf(state, hashOf(state, key), field)?.valueLength ?? 0),
});
