import { byteString } from '../../../base/bytes/bytes.ts';
import type { CommandLimits } from '../../../base/limits.ts';
import { addInt64, type Int64, parseInt64 } from '../../../base/numbers/int64.ts';
import {
  blob,
  bulk,
  type ErrorReply,
  error,
  integer,
  limitError,
  NULL,
  type Reply,
} from '../../../base/replies/reply.ts';
import { METADATA, READ, READ_WRITE, WRITE } from '../../access/user.ts';
import type { CommandContext } from '../../command-context.ts';
import { BYTES_PER_UNIT } from '../../work.ts';
import { keyError, valueError } from '../checks.ts';
import { defineAlias, defineCommand, defineOperation } from '../definition.ts';
import { type Comparison, fields } from '../encoding.ts';
import {
  delexCondition,
  notAnInteger,
  offsetOutOfRange,
  REDIS_STRING_BYTES_MAX,
  wrongArity,
} from '../errors.ts';
import { UNLESS_DONE, unlessFound } from '../exit-rules.ts';
import { oneKey } from '../key-arguments.ts';
import { isWord } from '../keywords.ts';
import {
  comparedValue,
  compares,
  comparisonOf,
  parseComparand,
  parseRevision,
} from './conditions.ts';
import { beginEdit, EDIT_COMPLEXITY } from './editing.ts';
import { xxh3Hex } from './xxh3.ts';

/** Commands that read or change the value of one key. */

/*
 * The error for a string that would grow too long. The limit is stored in the command (`valueBytesMax`),
 * because nodes may be configured with different limits but must all come to the same result.
 */
export const TOO_LONG = limitError(
  'valueBytesMax',
  'ERR string exceeds maximum allowed size (proto-max-bulk-len)',
);
const LIMITED = "Limited to --value-bytes-max, with Redis's error.";
const EMPTY = bulk('');

/** A longer value is sent as bytes. As a string, it would be copied twice, and stay in memory until a
 *  full garbage collection. */
const TEXT_BYTES_MAX = 256 * 1024;

export const get = defineCommand({
  ...oneKey('get'),
  syntax: 'GET key',
  summary: 'Returns the value of a key.',
  examples: ['get greeting', 'get --json greeting'],
  notes: [
    '`dkvs get` writes the exact value and a newline to a pipe or file, and quotes it on a terminal.',
  ],
  exits: [unlessFound(null)],
  access: READ,
  flags: ['readonly', 'fast'],
  group: 'string',
  featureLevel: 1,
  returnsValues: true,
  opcode: 2,
  apply(state, { key }) {
    const { entry, keyspace } = state;
    const isInner = entry.runsScript || entry.runsTransaction;
    const value = keyspace.value(key, isInner ? Number.POSITIVE_INFINITY : TEXT_BYTES_MAX);
    if (value === undefined) return NULL;
    const bytes = value === '' ? keyspace.storedItem(key)!.valueBytes : null;
    return bytes === null || bytes.length === 0 ? bulk(value) : blob(bytes.slice());
  },
});

export const setnx = defineCommand({
  name: 'setnx',
  syntax: 'SETNX key value',
  summary: "Sets the value of a key if the key doesn't exist. Returns 1 or 0.",
  examples: ['setnx lock me'],
  exits: [UNLESS_DONE],
  access: WRITE,
  flags: ['write', 'fast'],
  group: 'string',
  featureLevel: 1,
  valueType: null,
  storesOneString: true,
  opcode: 19,
  encoding: fields({ key: 'bytes', value: 'rest' }),
  parse(args, limits) {
    const [, key, value] = args as [Uint8Array, Uint8Array, Uint8Array];
    const wrong = keyError(key, limits) ?? valueError('value', value, limits);
    return wrong ?? { kind: 'setnx', key, value };
  },
  apply(state, { key, value }) {
    if (state.keyspace.has(key)) return integer(0);
    state.set(key, value);
    return integer(1);
  },
});

export const getdel = defineCommand({
  ...oneKey('getdel'),
  syntax: 'GETDEL key',
  summary: 'Returns the value of a key and deletes the key.',
  examples: ['getdel job:next'],
  exits: [unlessFound(null)],
  access: READ_WRITE,
  flags: ['write', 'fast'],
  group: 'string',
  needsMemory: false,
  featureLevel: 1,
  returnsValues: true,
  opcode: 20,
  apply(state, { key }) {
    const before = state.keyspace.value(key);
    state.delete(key);
    return before === undefined ? NULL : bulk(before);
  },
});

export const delex = defineCommand({
  name: 'delex',
  syntax: 'DELEX key [IFEQ value | IFNE value | IFDEQ digest | IFDNE digest | IFREV revision]',
  summary: 'Deletes a key if its value or digest matches. Returns 1 or 0.',
  examples: ['delex lock IFEQ me'],
  exits: [UNLESS_DONE],
  access: READ_WRITE,
  flags: ['write', 'fast'],
  group: 'string',
  complexity: 'O(1) for IFEQ and IFNE, O(N) for IFDEQ and IFDNE, N the length of the value.',
  remark: "An invalid condition or digest is an error even if the key doesn't exist.",
  needsMemory: false,
  featureLevel: 1,
  opcode: 21,
  encoding: fields({ comparison: 'comparison', key: 'bytes', comparand: 'rest' }),
  parse(args, limits) {
    const key = args[1]!;
    const wrong = keyError(key, limits);
    if (wrong !== null) return wrong;
    if (args.length === 2) return { kind: 'del', keys: [key] };
    if (args.length !== 4) return wrongArity('delex');
    if (isWord(args[2]!, 'ifrev')) {
      const revision = parseRevision(args[3]!);
      return revision === null ? notAnInteger : { kind: 'delrev', revision, key };
    }
    const comparison = comparisonOf(args[2]!);
    if (comparison === undefined) return delexCondition;
    return deleteIf(key, comparison, args[3]!, limits);
  },
  apply(state, { key, comparison, comparand }) {
    const value = comparedValue(state, key, comparison, comparand);
    if (value === undefined || !compares(comparison, comparand, value)) return integer(0);
    state.delete(key);
    return integer(1);
  },
});

/** The log entry for DELEX with IFREV. */
export const delrev = defineOperation({
  name: 'delrev',
  examples: ['delex lock IFREV 9'],
  featureLevel: 2,
  opcode: 73,
  encoding: fields({ revision: 'u64', key: 'rest' }),
  apply(state, { key, revision }) {
    return integer(state.revisionOf(key) === revision && state.delete(key) ? 1 : 0);
  },
});

export const delifeq = defineAlias(delex, {
  name: 'delifeq',
  syntax: 'DELIFEQ key value',
  summary: 'Deletes a key if it has this value. Returns 1 or 0.',
  examples: ['delifeq lock me'],
  complexity: 'O(1)',
  remark: 'A command of Valkey 9. In Redis 8.4: DELEX key IFEQ value.',
  parse: ([, key, value], limits) =>
    keyError(key!, limits) ?? deleteIf(key!, 'ifeq', value!, limits),
});

function deleteIf(
  key: Uint8Array,
  comparison: Comparison,
  operand: Uint8Array,
  limits: CommandLimits,
) {
  const comparand: Uint8Array | ErrorReply = parseComparand(comparison, operand, limits);
  if ('kind' in comparand) return comparand;
  return { kind: 'delex', comparison, key, comparand } as const;
}

export const digest = defineCommand({
  ...oneKey('digest'),
  syntax: 'DIGEST key',
  summary: 'Returns the XXH3 digest of the value of a key, as 16 hexadecimal digits.',
  examples: ['digest config'],
  exits: [unlessFound(null)],
  access: READ,
  flags: ['readonly', 'fast'],
  group: 'string',
  complexity: 'O(N) where N is the length of the value.',
  featureLevel: 1,
  opcode: 27,
  apply(state, { key }) {
    const value = state.stringOf(key);
    if (value === undefined) return NULL;
    state.work.measureBytes(value.length);
    state.spend(value.length / BYTES_PER_UNIT);
    return bulk(xxh3Hex(value));
  },
});

export const append = defineCommand({
  name: 'append',
  syntax: 'APPEND key value',
  summary: 'Appends to the value of a key. Returns the new length.',
  examples: ['append log line', 'append log --stdin < more'],
  exits: [],
  access: WRITE,
  flags: ['write', 'fast'],
  group: 'string',
  complexity: EDIT_COMPLEXITY,
  remark: LIMITED,
  featureLevel: 1,
  opcode: 23,
  encoding: fields({ valueBytesMax: 'u32', key: 'bytes', value: 'rest' }),
  events: { set: 'append', del: 'del' },
  parse(args, limits) {
    const [, key, value] = args as [Uint8Array, Uint8Array, Uint8Array];
    const wrong = keyError(key, limits) ?? valueError('value', value, limits);
    return wrong ?? { kind: 'append', valueBytesMax: limits.valueBytesMax, key, value };
  },
  apply(state, { key, value, valueBytesMax }) {
    const item = state.keyspace.get(key);
    if (item === undefined) {
      state.set(key, value);
      return integer(value.length);
    }
    const start = item.valueLength;
    if (value.length === 0) {
      state.events.notify('$', 'append', key); // Redis publishes this even if nothing has changed.
      return integer(start);
    }
    if (start + value.length > valueBytesMax) return TOO_LONG;
    return overwrite(state, key, start, value);
  },
});

export const strlen = defineCommand({
  ...oneKey('strlen'),
  syntax: 'STRLEN key',
  summary: 'Returns the length of the value of a key, 0 if the key is missing.',
  examples: ['strlen greeting'],
  exits: [],
  access: METADATA,
  flags: ['readonly', 'fast'],
  group: 'string',
  featureLevel: 1,
  opcode: 26,
  apply: (state, { key }) => integer(state.keyspace.get(key)?.valueLength ?? 0),
});

export const getrange = defineCommand({
  name: 'getrange',
  syntax: 'GETRANGE key start end',
  summary: 'Returns part of the value of a key. Negative positions count from the end.',
  examples: ['getrange greeting 0 3', 'getrange greeting -3 -1'],
  exits: [],
  access: READ,
  flags: ['readonly'],
  group: 'string',
  complexity: 'O(N) where N is the length of the returned part.',
  featureLevel: 1,
  returnsValues: true,
  opcode: 25,
  encoding: fields({ start: 'i64', end: 'i64', key: 'rest' }),
  parse(args, limits) {
    const key = args[1]!;
    const start = parseInt64(byteString(args[2]!));
    const end = parseInt64(byteString(args[3]!));
    if (start === null || end === null) return notAnInteger;
    return keyError(key, limits) ?? { kind: 'getrange', start, end, key };
  },
  apply(state, { key, start, end }) {
    const value = state.keyspace.get(key)?.valueBytes;
    if (value === undefined || (start < 0 && end < 0 && start > end)) return EMPTY;
    const from = fromStart(start, value.length);
    const to = fromStart(end, value.length);
    if (from > to) return EMPTY;
    const part = value.subarray(from, to + 1);
    state.spendOnBytes(part.length);
    return bulk(byteString(part));
  },
});

export const substr = defineAlias(getrange, {
  name: 'substr',
  syntax: 'SUBSTR key start end',
  summary: 'Returns part of the value of a key: the old name of GETRANGE.',
  examples: ['substr greeting 0 3'],
});

export const setrange = defineCommand({
  name: 'setrange',
  syntax: 'SETRANGE key offset value',
  summary: 'Overwrites part of the value of a key. Returns the new length.',
  examples: ['setrange greeting 1 ey'],
  exits: [],
  access: WRITE,
  flags: ['write'],
  group: 'string',
  complexity: EDIT_COMPLEXITY,
  remark: LIMITED,
  featureLevel: 1,
  opcode: 24,
  encoding: fields({ valueBytesMax: 'u32', offset: 'i64', key: 'bytes', value: 'rest' }),
  events: { set: 'setrange', del: 'del' },
  parse(args, limits) {
    const [, key, offsetText, value] = args as [Uint8Array, Uint8Array, Uint8Array, Uint8Array];
    const offset = parseInt64(byteString(offsetText));
    if (offset === null) return notAnInteger;
    if (offset < 0) return offsetOutOfRange;
    const wrong = keyError(key, limits) ?? valueError('value', value, limits);
    return wrong ?? { kind: 'setrange', valueBytesMax: limits.valueBytesMax, offset, key, value };
  },
  apply(state, { key, offset, value, valueBytesMax }) {
    if (value.length === 0) return integer(state.keyspace.get(key)?.valueLength ?? 0);
    // `parse` refuses negative offsets, and a bigint is above every limit.
    if (typeof offset !== 'number' || offset < 0 || offset + value.length > valueBytesMax) {
      return Number(offset) + value.length > REDIS_STRING_BYTES_MAX
        ? error(TOO_LONG.text)
        : TOO_LONG;
    }
    return overwrite(state, key, offset, value);
  },
});

/** Writes `part` over a key's string at `offset`, filling any gap with zeros. Replies with the new
 *  length. */
function overwrite(
  state: CommandContext,
  key: Uint8Array,
  offset: number,
  part: Uint8Array,
): Reply {
  const length = beginEdit(state, key, offset + part.length);
  if (!state.rules.editsCostTheirSize) state.spendOnBytes(length);
  state.editString(key, { length, patches: [{ offset, bytes: part }] });
  return integer(length);
}

/** Converts a position that may count from the end into one from the start, at least 0. */
function fromStart(position: Int64, length: number): number {
  const counted = position < 0 ? (addInt64(position, length) ?? 0) : position;
  return Math.max(0, Number(counted));
}
