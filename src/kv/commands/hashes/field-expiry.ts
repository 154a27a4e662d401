import { byteString } from '../../../base/bytes/bytes.ts';
import type { CommandLimits } from '../../../base/limits.ts';
import { parseInt64 } from '../../../base/numbers/int64.ts';
import { oneLine } from '../../../base/replies/one-line.ts';
import { array, type ErrorReply, error, integer } from '../../../base/replies/reply.ts';
import { METADATA, READ_WRITE, WRITE } from '../../access/user.ts';
import { type Element, NO_EXPIRY } from '../../collections/element.ts';
import type { Fields } from '../../collections/fields.ts';
import type { CommandContext } from '../../command-context.ts';
import { elementsError } from '../checks.ts';
import { defineAlias, defineCommand } from '../definition.ts';
import { fields, type Pair } from '../encoding.ts';
import { invalidExpireTime, notAnInteger, wrongArity } from '../errors.ts';
import {
  CONDITION_WORDS,
  type Conditions,
  EX,
  EXAT,
  type ExpiryFields,
  holds,
  KEEP,
  NEVER,
  newExpiry,
  PX,
  PXAT,
  type TimeOption,
  timeOptionOf,
} from '../keys/expiry-options.ts';
import { isWord } from '../keywords.ts';
import { ReplyList } from '../reply-list.ts';
import {
  addValue,
  fieldOf,
  hashCommand,
  hashOf,
  openHash,
  setField,
  store,
  valuesOf,
} from './hash-command.ts';

/** Commands about the expiry times of single fields, as in Redis 8. */

// The codes that a reply has for each field.
const NO_FIELD = -2;
const NO_TIME = -1;
const UNCHANGED = 0;
const CHANGED = 1;
const DELETED = 2;

/** The latest expiry time of a field, in ms since 1970: about the year 4199. */
export const EXPIRY_MAX = 2 ** 46 - 1;
/** Parsers have no clock. To check a relative time for overflow, they add this time, which is surely
 *  past. */
const PRESENT_MS = 1_700_000_000_000;
/** Replaces the expiry time 0, which in a stored field would mean NO_EXPIRY. Older builds store the 0,
 *  and so make the field permanent. */
const LONG_AGO = -1;
const WRITE_UNITS = 1;
const UNITS_PER_READ = 0.2;

const negativeTime = error('ERR invalid expire time, must be >= 0');
const noFields = error('ERR Mandatory argument FIELDS is missing or not at the right position');
const wrongCount = error('ERR The `numfields` parameter must match the number of arguments');
const noNumber = error('ERR Number of fields must be a positive integer');
const noNumberToExpire = error('ERR Parameter `numFields` should be greater than 0');
const noCount = error('ERR invalid number of fields');
const noTime = error('ERR missing expire time');
const oneCondition = error('ERR Only one of FXX or FNX arguments can be specified');
const oneExpiry = error('ERR Only one of EX, PX, EXAT, PXAT or KEEPTTL arguments can be specified');

/** Parses the expiry time of hash fields. @param command the name for error messages, in lower case */
function parseFieldTime(
  command: string,
  { expiry, unitMs }: TimeOption,
  operand: Uint8Array,
): ExpiryFields | ErrorReply {
  const amount = parseInt64(byteString(operand));
  if (amount === null) return notAnInteger;
  if (amount < 0) return negativeTime;
  const ms = Number(amount) * unitMs;
  const latest = expiry === 'after' ? EXPIRY_MAX - PRESENT_MS : EXPIRY_MAX;
  return ms > latest ? invalidExpireTime(command) : { expiry, ms };
}

/** The names in `FIELDS count field …`, with which the request ends. */
function parseNames(
  args: readonly Uint8Array[],
  at: number,
  limits: CommandLimits,
  notPositive = noNumber,
): readonly Uint8Array[] | ErrorReply {
  if (args[at] === undefined || !isWord(args[at], 'fields')) return noFields;
  const count = parseInt64(byteString(args[at + 1] ?? args[at]));
  if (count === null || count < 1) return notPositive;
  if (count !== args.length - at - 2) return wrongCount;
  return elementsError(args, limits) ?? args.slice(at + 2);
}

/** When a field expires after the command; NO_EXPIRY: never. */
function expiryAfter(state: CommandContext, { expiry, ms }: ExpiryFields, before: number): number {
  if (expiry === 'never') return NO_EXPIRY;
  if (expiry === 'keep') return before;
  if (expiry === 'after') return Math.min(state.clockMs + ms, EXPIRY_MAX);
  return ms === NO_EXPIRY && state.rules.fieldExpiryAtZero ? LONG_AGO : ms;
}

/** Changes the expiry time of a field, or deletes the field if the new expiry time has passed. */
function setTime(state: CommandContext, hash: Fields, entry: Element, expiresAtMs: number) {
  const { nameBytes, valueBytes } = entry;
  if (expiresAtMs === NO_EXPIRY || expiresAtMs > state.clockMs) {
    hash.set(nameBytes, valueBytes, expiresAtMs);
    return CHANGED;
  }
  hash.delete(nameBytes);
  return DELETED;
}

/** Stores the hash if a field has changed. If a field was deleted, the key event reports the deletion. */
function storeChanged(
  state: CommandContext,
  key: Uint8Array,
  hash: Fields,
  results: readonly number[],
  event: string,
): void {
  const isDeleted = results.includes(DELETED);
  if (!isDeleted && !results.includes(CHANGED)) return;
  state.events.useNames({ set: isDeleted ? 'hdel' : event, del: 'del' });
  store(state, key, hash);
}

const writing = { ...hashCommand, flags: ['write', 'fast'], exits: [] } as const;

function parseExpire(
  name: string,
  option: TimeOption,
  args: readonly Uint8Array[],
  limits: CommandLimits,
) {
  const time = parseFieldTime(name, option, args[2]!);
  if ('kind' in time) return time;
  const condition = CONDITION_WORDS.find((word) => isWord(args[3]!, word));
  const names = parseNames(args, condition === undefined ? 3 : 4, limits, noNumberToExpire);
  if ('kind' in names) return names;
  const none: Conditions = { nx: false, xx: false, gt: false, lt: false };
  const conditions = condition === undefined ? none : { ...none, [condition]: true };
  return { kind: 'hexpire', ...conditions, ...time, key: args[1]!, names } as const;
}

export const hexpire = defineCommand({
  ...writing,
  name: 'hexpire',
  syntax: 'HEXPIRE key seconds [NX | XX | GT | LT] FIELDS numfields field [field ...]',
  summary: 'Sets the time to live of fields of a hash, in seconds.',
  examples: ['hexpire user:7 3600 FIELDS 1 token'],
  complexity: 'O(N) where N is the number of fields.',
  access: WRITE,
  opcode: 155,
  encoding: fields({ ...newExpiry, key: 'bytes', names: 'keys' }),
  parse: (args, limits) => parseExpire('hexpire', EX, args, limits),
  apply(state, command) {
    const { key, names } = command;
    state.spend(WRITE_UNITS * names.length);
    const hash = openHash(state, key);
    const results = names.map((name) => {
      const entry = fieldOf(state, hash, name);
      if (entry === undefined) return NO_FIELD;
      const before = entry.expiresAtMs;
      const after = expiryAfter(state, command, before);
      const isAllowed = holds(command, before === NO_EXPIRY ? null : before, after);
      return isAllowed ? setTime(state, hash, entry, after) : UNCHANGED;
    });
    storeChanged(state, key, hash, results, 'hexpire');
    return array(results.map(integer));
  },
});

export const hpexpire = defineAlias(hexpire, {
  name: 'hpexpire',
  syntax: 'HPEXPIRE key ms [NX | XX | GT | LT] FIELDS numfields field [field ...]',
  summary: 'Sets the time to live of fields of a hash, in ms.',
  examples: ['hpexpire user:7 500 FIELDS 1 token'],
  parse: (args, limits) => parseExpire('hpexpire', PX, args, limits),
});

export const hexpireat = defineAlias(hexpire, {
  name: 'hexpireat',
  syntax: 'HEXPIREAT key seconds [NX | XX | GT | LT] FIELDS numfields field [field ...]',
  summary: 'Sets when fields of a hash expire, in seconds of Unix time.',
  examples: ['hexpireat user:7 1900000000 FIELDS 1 token'],
  parse: (args, limits) => parseExpire('hexpireat', EXAT, args, limits),
});

export const hpexpireat = defineAlias(hexpire, {
  name: 'hpexpireat',
  syntax: 'HPEXPIREAT key ms [NX | XX | GT | LT] FIELDS numfields field [field ...]',
  summary: 'Sets when fields of a hash expire, in ms of Unix time.',
  examples: ['hpexpireat user:7 1900000000000 FIELDS 1 token'],
  parse: (args, limits) => parseExpire('hpexpireat', PXAT, args, limits),
});

export const hpersist = defineCommand({
  ...writing,
  name: 'hpersist',
  syntax: 'HPERSIST key FIELDS numfields field [field ...]',
  summary: 'Removes the time to live of fields of a hash.',
  examples: ['hpersist user:7 FIELDS 1 token'],
  access: WRITE,
  complexity: 'O(N) where N is the number of fields.',
  needsMemory: false,
  opcode: 156,
  encoding: fields({ key: 'bytes', names: 'keys' }),
  parse(args, limits) {
    const names = parseNames(args, 2, limits);
    return 'kind' in names ? names : { kind: 'hpersist', key: args[1]!, names };
  },
  apply(state, { key, names }) {
    state.spend(WRITE_UNITS * names.length);
    const hash = openHash(state, key);
    const results = names.map((name) => {
      const entry = fieldOf(state, hash, name);
      if (entry === undefined) return NO_FIELD;
      return entry.expiresAtMs === NO_EXPIRY ? NO_TIME : setTime(state, hash, entry, NO_EXPIRY);
    });
    storeChanged(state, key, hash, results, 'hpersist');
    return array(results.map(integer));
  },
});

function parseTimes(
  args: readonly Uint8Array[],
  limits: CommandLimits,
  inSeconds: boolean,
  isAbsolute: boolean,
) {
  const names = parseNames(args, 2, limits);
  if ('kind' in names) return names;
  return { kind: 'httl', inSeconds, isAbsolute, key: args[1]!, names } as const;
}

export const httl = defineCommand({
  ...hashCommand,
  name: 'httl',
  syntax: 'HTTL key FIELDS numfields field [field ...]',
  summary: 'Returns the remaining time to live of fields, in seconds; -1 if they do not expire.',
  examples: ['httl user:7 FIELDS 1 token'],
  flags: ['readonly', 'fast'],
  complexity: 'O(N) where N is the number of fields.',
  exits: [],
  access: METADATA,
  opcode: 157,
  encoding: fields({ inSeconds: 'flag', isAbsolute: 'flag', key: 'bytes', names: 'keys' }),
  parse: (args, limits) => parseTimes(args, limits, true, false),
  apply(state, { key, names, inSeconds, isAbsolute }) {
    state.spend(UNITS_PER_READ * names.length);
    const hash = hashOf(state, key);
    const results = names.map((name) => {
      const entry = fieldOf(state, hash, name);
      if (entry === undefined) return NO_FIELD;
      if (entry.expiresAtMs === NO_EXPIRY) return NO_TIME;
      const ms = isAbsolute ? entry.expiresAtMs : Math.max(0, entry.expiresAtMs - state.timeMs);
      return inSeconds ? Math.ceil(ms / 1000) : ms;
    });
    return array(results.map(integer));
  },
});

export const hpttl = defineAlias(httl, {
  name: 'hpttl',
  syntax: 'HPTTL key FIELDS numfields field [field ...]',
  summary: 'Returns the remaining time to live of fields, in ms; -1 if they do not expire.',
  examples: ['hpttl user:7 FIELDS 1 token'],
  parse: (args, limits) => parseTimes(args, limits, false, false),
});

export const hexpiretime = defineAlias(httl, {
  name: 'hexpiretime',
  syntax: 'HEXPIRETIME key FIELDS numfields field [field ...]',
  summary: 'Returns when fields expire, in seconds of Unix time; -1 if they do not.',
  examples: ['hexpiretime user:7 FIELDS 1 token'],
  parse: (args, limits) => parseTimes(args, limits, true, true),
});

export const hpexpiretime = defineAlias(httl, {
  name: 'hpexpiretime',
  syntax: 'HPEXPIRETIME key FIELDS numfields field [field ...]',
  summary: 'Returns when fields expire, in ms of Unix time; -1 if they do not.',
  examples: ['hpexpiretime user:7 FIELDS 1 token'],
  parse: (args, limits) => parseTimes(args, limits, false, true),
});

export const hgetex = defineCommand({
  ...writing,
  name: 'hgetex',
  syntax:
    'HGETEX key [EX seconds | PX ms | EXAT seconds | PXAT ms | PERSIST] ' +
    'FIELDS numfields field [field ...]',
  summary: 'Returns the values of fields, and sets or removes their time to live.',
  examples: ['hgetex user:7 EX 3600 FIELDS 1 token'],
  access: READ_WRITE,
  complexity: 'O(N) where N is the number of fields.',
  opcode: 158,
  encoding: fields({ expiry: 'expiry', ms: 'u64', key: 'bytes', names: 'keys' }),
  parse(args, limits) {
    const option = timeOptionOf(args[2]!);
    const isPersist = isWord(args[2]!, 'persist');
    const none = isPersist ? NEVER : KEEP;
    const time = option === undefined ? none : parseFieldTime('hgetex', option, args[3]!);
    if ('kind' in time) return time;
    const names = parseNames(args, option !== undefined ? 4 : isPersist ? 3 : 2, limits);
    return 'kind' in names ? names : { kind: 'hgetex', ...time, key: args[1]!, names };
  },
  apply(state, command) {
    const { key, names, expiry } = command;
    state.spend(WRITE_UNITS * names.length);
    const hash = openHash(state, key);
    const values = valuesOf(state, key, hash, names);
    if (values.kind === 'error' || expiry === 'keep') return values;
    const results: number[] = [];
    // The values are read again, because a field that is named twice may be deleted the first time.
    const replies = new ReplyList(state, 'array');
    for (const name of names) {
      const entry = fieldOf(state, hash, name);
      addValue(replies, entry);
      if (entry === undefined) continue;
      const after = expiryAfter(state, command, entry.expiresAtMs);
      const isSame = after === NO_EXPIRY && entry.expiresAtMs === NO_EXPIRY;
      results.push(isSame ? UNCHANGED : setTime(state, hash, entry, after));
    }
    storeChanged(state, key, hash, results, expiry === 'never' ? 'hpersist' : 'hexpire');
    return replies.finish();
  },
});

export const hgetdel = defineCommand({
  ...writing,
  name: 'hgetdel',
  syntax: 'HGETDEL key FIELDS numfields field [field ...]',
  summary: 'Returns the values of fields of a hash and deletes the fields.',
  examples: ['hgetdel user:7 FIELDS 1 token'],
  access: READ_WRITE,
  complexity: 'O(N) where N is the number of fields.',
  needsMemory: false,
  opcode: 159,
  encoding: fields({ key: 'bytes', names: 'keys' }),
  parse(args, limits) {
    const names = parseNames(args, 2, limits);
    return 'kind' in names ? names : { kind: 'hgetdel', key: args[1]!, names };
  },
  apply(state, { key, names }) {
    state.spend(WRITE_UNITS * names.length);
    const hash = openHash(state, key);
    const values = valuesOf(state, key, hash, names);
    if (values.kind === 'error') return values;
    const results: number[] = [];
    const replies = new ReplyList(state, 'array');
    for (const name of names) {
      const entry = fieldOf(state, hash, name);
      addValue(replies, entry);
      if (entry !== undefined && hash.delete(name)) results.push(DELETED);
    }
    storeChanged(state, key, hash, results, 'hdel');
    return replies.finish();
  },
});

interface SetOptions {
  readonly condition: 'none' | 'nx' | 'xx';
  readonly time: ExpiryFields;
  readonly pairs: readonly Pair[];
}

/** Parses the options of HSETEX, in any order, and then `FIELDS count field value …`. */
function parseSetOptions(args: readonly Uint8Array[]): SetOptions | ErrorReply {
  let condition: SetOptions['condition'] = 'none';
  let time: ExpiryFields | null = null;
  for (let i = 2; i < args.length; i++) {
    const word = args[i]!;
    const option = timeOptionOf(word);
    if (isWord(word, 'fields')) {
      if (i >= args.length - 3) return wrongArity('hsetex');
      const count = parseInt64(byteString(args[i + 1]!));
      if (count === null || count < 1) return noCount;
      const rest = args.slice(i + 2);
      if (rest.length !== 2 * Number(count)) return wrongArity('hsetex');
      const pairs: Pair[] = [];
      for (let at = 0; at < rest.length; at += 2)
        pairs.push({ key: rest[at]!, value: rest[at + 1]! });
      return { condition, time: time ?? NEVER, pairs };
    }
    if (option !== undefined || isWord(word, 'keepttl')) {
      if (time !== null) return oneExpiry;
      if (option === undefined) time = KEEP;
      else {
        const operand = args[++i];
        if (operand === undefined) return noTime;
        const parsed = parseFieldTime('hsetex', option, operand);
        if ('kind' in parsed) return parsed;
        time = parsed;
      }
    } else if (isWord(word, 'fnx') || isWord(word, 'fxx')) {
      if (condition !== 'none') return oneCondition;
      condition = isWord(word, 'fnx') ? 'nx' : 'xx';
    } else return error(`ERR unknown argument: ${oneLine(byteString(word))}`);
  }
  return wrongArity('hsetex');
}

export const hsetex = defineCommand({
  ...writing,
  name: 'hsetex',
  syntax:
    'HSETEX key [FNX | FXX] [EX seconds | PX ms | EXAT seconds | PXAT ms | KEEPTTL] ' +
    'FIELDS numfields field value [field value ...]',
  summary: 'Sets fields of a hash and their time to live. Returns 1 or 0.',
  examples: ['hsetex user:7 EX 3600 FIELDS 1 token abc'],
  access: WRITE,
  complexity: 'O(N) where N is the number of fields.',
  opcode: 160,
  encoding: fields({
    condition: 'condition',
    expiry: 'expiry',
    ms: 'u64',
    key: 'bytes',
    pairs: 'pairs',
  }),
  events: { set: 'hset', del: 'del' },
  parse(args, limits) {
    const options = parseSetOptions(args);
    if ('kind' in options) return options;
    const { condition, time, pairs } = options;
    return (
      elementsError(args, limits) ?? { kind: 'hsetex', condition, ...time, key: args[1]!, pairs }
    );
  },
  apply(state, command) {
    const { key, pairs, condition, expiry } = command;
    state.spend(2 * WRITE_UNITS * pairs.length);
    const hash = openHash(state, key);
    const exists = (pair: Pair) => fieldOf(state, hash, pair.key) !== undefined;
    if (condition === 'nx' && pairs.some(exists)) return integer(0);
    if (condition === 'xx' && !pairs.every(exists)) return integer(0);
    let isDeleted = false;
    for (const { key: name, value } of pairs) {
      const before = fieldOf(state, hash, name)?.expiresAtMs ?? NO_EXPIRY;
      const after = expiryAfter(state, command, before);
      if (after === NO_EXPIRY || after > state.clockMs) setField(state, hash, name, value, after);
      else isDeleted = hash.delete(name) || isDeleted;
    }
    const hasTime = expiry === 'after' || expiry === 'at';
    const isPast = hasTime && expiryAfter(state, command, NO_EXPIRY) <= state.clockMs;
    const hasKey = hash.count > 0 || isDeleted;
    if (isPast && state.events.areComplete) storeExpired(state, key, hasKey ? hash : null);
    else {
      if (hasKey) store(state, key, hash);
      if (hasTime) state.events.notify('h', 'hexpire', key);
    }
    return integer(1);
  },
});

/** Ends an HSETEX whose time has passed. As in Redis, the events say that the fields were set and then
 *  deleted. @param hash null: the key doesn't exist */
function storeExpired(state: CommandContext, key: Uint8Array, hash: Fields | null): void {
  if (hash === null) state.events.notify('n', 'new', key);
  state.events.notify('h', 'hset', key);
  state.events.useNames({ set: 'hdel', del: 'del' });
  if (hash !== null) store(state, key, hash);
  else {
    state.events.notify('h', 'hdel', key);
    state.events.notify('g', 'del', key);
  }
}
