import { unreachable } from '../../../base/assert.ts';
import { byteString, EMPTY_BYTES, readU32, writeU32 } from '../../../base/bytes/bytes.ts';
import type { CommandLimits } from '../../../base/limits.ts';
import { LEVEL_WITH } from '../../../base/log/feature-level.ts';
import { bulk, type ErrorReply, NULL, OK, type Reply } from '../../../base/replies/reply.ts';
import { type KeyAccess, READ_WRITE, WRITE } from '../../access/user.ts';
import { ValueType } from '../../collections/value-type.ts';
import type { CommandContext } from '../../command-context.ts';
import { rulesAt } from '../../earlier/levels.ts';
import { keyError, valueError } from '../checks.ts';
import {
  defineAlias,
  defineCommand,
  defineOperation,
  type SetExpiring,
  type SetFields,
} from '../definition.ts';
import {
  CONDITIONS,
  type Comparison,
  type Encoding,
  fields,
  type SetCondition,
  slice,
} from '../encoding.ts';
import { syntaxError, wrongType } from '../errors.ts';
import type { ExitRule } from '../exit-rules.ts';
import {
  EX,
  type ExpiryFields,
  ExpiryOptions,
  expiryAfter,
  NEVER,
  PX,
  parsePositiveTime,
  type TimeOption,
} from '../keys/expiry-options.ts';
import { isWord } from '../keywords.ts';
import { comparedValue, compares, comparisonOf, parseComparand } from './conditions.ts';

/** SET and its relatives. A SET with a TTL, KEEPTTL or IFREV is stored as SETEX, because the
 *  encoding of SET can't change. */

const FIRST_COMPARISON = CONDITIONS.indexOf('ifeq');

const HEADER_BYTES = 10;
const FLAG_GET = 1;

/**
 * condition u8 · flags u8 (1: GET) · key length u32 · value length u32 · key · value · comparand
 *
 * SET is the most frequent command, so `PlainSet` can find key and value without decoding.
 */
const encoding: Encoding<SetFields> = {
  fields: null,
  bytes: ({ key, value, comparand }) => HEADER_BYTES + key.length + value.length + comparand.length,
  write(record, at, { key, value, condition, comparand, get }) {
    record[at] = CONDITIONS.indexOf(condition);
    record[at + 1] = get ? FLAG_GET : 0;
    writeU32(record, at + 2, key.length);
    writeU32(record, at + 6, value.length);
    const valueAt = at + HEADER_BYTES + key.length;
    record.set(key, at + HEADER_BYTES);
    record.set(value, valueAt);
    if (comparand.length > 0) record.set(comparand, valueAt + value.length);
  },
  read(kind, bytes, at) {
    if (bytes.length - at < HEADER_BYTES) return null;
    const code = bytes[at]!;
    const condition = CONDITIONS[code];
    const flags = bytes[at + 1]!;
    const keyAt = at + HEADER_BYTES;
    const valueAt = keyAt + readU32(bytes, at + 2);
    const comparandAt = valueAt + readU32(bytes, at + 6);
    if (condition === undefined || flags > FLAG_GET || comparandAt > bytes.length) return null;
    if (condition === 'ifrev') return null; // A SET with IFREV is always stored as SETEX.
    const hasComparand = code >= FIRST_COMPARISON;
    if (!hasComparand && comparandAt !== bytes.length) return null;
    return {
      kind,
      key: slice(bytes, keyAt, valueAt),
      value: slice(bytes, valueAt, comparandAt),
      condition,
      comparand: hasComparand ? slice(bytes, comparandAt, bytes.length) : EMPTY_BYTES,
      get: flags === FLAG_GET,
    };
  },
};

const SET_OPCODE = 1;

/** Finds key and value of a SET without options, without creating an object. */
export class PlainSet {
  keyFrom = 0;
  /** The value starts where the key ends, and goes on to the end of the bytes. */
  keyTo = 0;

  /**
   * Locates the key and value of an encoded SET without options.
   * @param at the offset of the operation code
   * @returns false for any other command, and for a malformed SET
   */
  read(bytes: Uint8Array, at: number): boolean {
    if (bytes[at] !== SET_OPCODE || bytes.length - at <= HEADER_BYTES) return false;
    if (bytes[at + 1] !== 0 || bytes[at + 2] !== 0) return false;
    this.keyFrom = at + 1 + HEADER_BYTES;
    this.keyTo = this.keyFrom + readU32(bytes, at + 3);
    return this.keyTo + readU32(bytes, at + 7) === bytes.length;
  }
}

/** The exit code for a SET whose condition fails. With GET, the reply is the old value instead, so `dkvs`
 *  evaluates the condition on that value. */
const SET_EXIT: ExitRule = {
  code: 4,
  reply: null,
  note: "Exits with 4 if the condition doesn't hold; nothing is changed then.",
};

/** Options that return or compare the old value. */
const REVEALING = ['get', 'ifeq', 'ifne', 'ifdeq', 'ifdne'];

const accessOfSet = (args: readonly Uint8Array[]): KeyAccess =>
  args.length > 3 && args.slice(3).some((arg) => REVEALING.some((word) => isWord(arg, word)))
    ? READ_WRITE
    : WRITE;

export const set = defineCommand({
  name: 'set',
  syntax:
    'SET key value [NX | XX | IFEQ value | IFNE value | IFDEQ digest | IFDNE digest | ' +
    'IFREV revision] [GET] [EX seconds | PX ms | EXAT seconds | PXAT ms | KEEPTTL] [LEASE]',
  summary: 'Sets the value of a key, optionally only if a condition holds.',
  examples: [
    'set greeting hello',
    'set lock me NX',
    'set session alice EX 3600',
    'set config new IFEQ old',
    'set photo --stdin < photo.jpg',
  ],
  notes: [
    "NX: only if the key doesn't exist. XX: only if it exists. IFEQ: only if it has this value.",
    "IFNE: only if it doesn't. IFDEQ, IFDNE: the same with the DIGEST of the value.",
    'IFREV: only if the key still has this revision, which GETREV returns.',
    "If the condition doesn't hold, nothing changes, and the reply is null instead of OK.",
    'GET: returns the old value, whether or not the condition holds.',
    'LEASE, which Redis lacks: marks a lock, which may exceed `maxmemory` a little. It needs a TTL.',
  ],
  exits: [SET_EXIT],
  access: accessOfSet,
  flags: ['write'],
  group: 'string',
  featureLevel: 1,
  valueType: null,
  storesOneString: true,
  opcode: SET_OPCODE,
  encoding,
  parse(args, limits) {
    const key = args[1]!;
    const value = args[2]!;
    const wrong = keyError(key, limits) ?? valueError('value', value, limits);
    if (wrong !== null) return wrong;
    if (args.length === 3) return commandOf(key, value, 'none', EMPTY_BYTES, false);
    const options = parseOptions(args, limits);
    if (options === null) return syntaxError;
    const { condition, operand, get } = options;
    const time = options.expiry.result(NEVER);
    if ('kind' in time) return time;
    const comparand = comparing(condition)
      ? parseComparand(condition, operand, limits)
      : EMPTY_BYTES;
    if ('kind' in comparand) return comparand;
    if (options.isLease) {
      const isValid = time !== NEVER && time.expiry !== 'keep';
      return isValid
        ? { kind: 'setlease', condition, get, ...time, key, value, comparand }
        : syntaxError;
    }
    if (time === NEVER && condition !== 'ifrev')
      return commandOf(key, value, condition, comparand, get);
    return { kind: 'setex', condition, get, ...time, key, value, comparand };
  },
  // A SET without options usually never gets here: `StateMachine.runOperation` applies it through
  // `PlainSet`. test/service/connections/plain-set.test.ts checks that both have the same effects.
  apply: (state, command) => applySet(state, command, NEVER),
});

function applySet(state: CommandContext, command: SetFields, time: ExpiryFields): Reply {
  const { key, value, condition, comparand } = command;
  if (condition === 'none' && !command.get) {
    write(state, key, value, time);
    return OK;
  }
  const needsString = command.get || (comparing(condition) && condition !== 'ifrev');
  if (needsString && state.hasOtherType(key, ValueType.String)) return wrongType;
  const hasRevision =
    condition !== 'ifrev' || state.revisionOf(key) === Number(byteString(comparand));
  const before = comparedValue(state, key, condition, comparand, command.get);
  const exists = before !== undefined || state.keyspace.has(key);
  const previous = command.get && before !== undefined ? bulk(byteString(before)) : NULL;
  if (!hasRevision || !holds(command, before, exists)) return previous;
  write(state, key, value, time);
  return command.get ? previous : OK;
}

function write(
  state: CommandContext,
  key: Uint8Array,
  value: Uint8Array,
  time: ExpiryFields,
): void {
  if (time.expiry === 'keep') state.setKeepingTtl(key, value);
  else state.setExpiring(key, value, expiryAfter(state, key, time));
}

export const setex = defineCommand({
  name: 'setex',
  syntax: 'SETEX key seconds value',
  summary: 'Sets the value of a key and its time to live in seconds.',
  examples: ['setex session 3600 alice'],
  exits: [],
  access: WRITE,
  flags: ['write'],
  group: 'string',
  featureLevel: 2,
  valueType: null,
  storesOneString: true,
  opcode: 50,
  encoding: fields({
    condition: 'condition',
    get: 'flag',
    expiry: 'expiry',
    ms: 'u64',
    key: 'bytes',
    value: 'bytes',
    comparand: 'rest',
  }),
  parse: (args, limits) => parseSetex('setex', EX, args, limits),
  apply: (state, command) => applySet(state, command, command),
});

/** SET … LEASE, which may use a part of the margin above `maxmemory` (memory-margin.ts). */
export const setLease = defineOperation({
  name: 'setlease',
  examples: ['set lock me NX PX 10000 LEASE'],
  featureLevel: LEVEL_WITH.leaseWrites,
  needsMemory: true,
  opcode: 57,
  encoding: setex.encoding,
  apply: (state, command) => state.entry.writeLease(() => applySet(state, command, command)),
});

export const psetex = defineAlias(setex, {
  name: 'psetex',
  syntax: 'PSETEX key ms value',
  summary: 'Sets the value of a key and its time to live in ms.',
  examples: ['psetex session 500 alice'],
  parse: (args, limits) => parseSetex('psetex', PX, args, limits),
});

function parseSetex(
  name: string,
  option: TimeOption,
  args: readonly Uint8Array[],
  limits: CommandLimits,
): SetExpiring | ErrorReply {
  const [, key, operand, value] = args as [Uint8Array, Uint8Array, Uint8Array, Uint8Array];
  const wrong = keyError(key, limits) ?? valueError('value', value, limits);
  if (wrong !== null) return wrong;
  const time = parsePositiveTime(name, option, operand);
  if ('kind' in time) return time;
  const comparand = EMPTY_BYTES;
  return { kind: 'setex', condition: 'none', get: false, ...time, key, value, comparand };
}

export const getset = defineAlias(set, {
  name: 'getset',
  syntax: 'GETSET key value',
  summary: 'Sets the value of a key and returns the old value.',
  examples: ['getset greeting hi'],
  exits: [],
  access: READ_WRITE,
  flags: ['write', 'fast'],
  parse(args, limits) {
    const [, key, value] = args as [Uint8Array, Uint8Array, Uint8Array];
    const wrong = keyError(key, limits) ?? valueError('value', value, limits);
    return wrong ?? commandOf(key, value, 'none', EMPTY_BYTES, true);
  },
});

/** Creates a parsed SET. All of them are created here, so that V8 gives them the same hidden class. */
function commandOf(
  key: Uint8Array,
  value: Uint8Array,
  condition: SetCondition,
  comparand: Uint8Array,
  get: boolean,
): SetFields & { readonly kind: 'set' } {
  return { kind: 'set', key, value, condition, comparand, get };
}

const comparing = (condition: SetCondition): condition is Comparison | 'ifrev' =>
  CONDITIONS.indexOf(condition) >= FIRST_COMPARISON;

/** Whether the condition of a SET holds. As in Redis 8.4, IFEQ never creates a key, but IFNE does. */
function holds(
  { condition, comparand }: SetFields,
  before: Uint8Array | undefined,
  exists: boolean,
): boolean {
  switch (condition) {
    case 'none':
    case 'ifrev': // compared by `applySet`
      return true;
    case 'nx':
      return !exists;
    case 'xx':
      return exists;
    case 'ifeq':
    case 'ifdeq':
      return before !== undefined && compares(condition, comparand, before);
    case 'ifne':
    case 'ifdne':
      return before === undefined || compares(condition, comparand, before);
    default:
      return unreachable(condition);
  }
}

interface SetOptions {
  condition: SetCondition;
  /** The value, digest or revision that the condition compares with. */
  operand: Uint8Array;
  expiry: ExpiryOptions;
  get: boolean;
  isLease: boolean;
}

/**
 * Parses the options of SET, in any order: at most one condition and one expiry. As in Redis, NX, XX and
 * an expiry may be repeated.
 * @returns null for a syntax error
 */
function parseOptions(args: readonly Uint8Array[], limits: CommandLimits): SetOptions | null {
  const expiry = new ExpiryOptions('set', 'keepttl');
  const options: SetOptions = {
    condition: 'none',
    operand: EMPTY_BYTES,
    expiry,
    get: false,
    isLease: false,
  };
  for (let i = 3; i < args.length; i++) {
    const word = args[i]!;
    const operand = args[i + 1];
    const existence = isWord(word, 'nx') ? 'nx' : isWord(word, 'xx') ? 'xx' : null;
    const taken = expiry.take(args, i);
    if (taken > 0) {
      i += taken - 1;
    } else if (isWord(word, 'get')) {
      options.get = true;
    } else if (existence !== null) {
      if (options.condition !== 'none' && options.condition !== existence) return null;
      options.condition = existence;
    } else if (isWord(word, 'lease') && rulesAt(limits.level).leaseWrites) {
      options.isLease = true;
    } else {
      const comparison = isWord(word, 'ifrev') ? 'ifrev' : comparisonOf(word);
      if (comparison === undefined || options.condition !== 'none') return null;
      if (operand === undefined) return null;
      options.condition = comparison;
      options.operand = operand;
      i++;
    }
  }
  return options;
}
