import { byteString } from '../../../base/bytes/bytes.ts';
import type { CommandLimits } from '../../../base/limits.ts';
import { oneLine } from '../../../base/replies/one-line.ts';
import { bulk, type ErrorReply, error, integer, NULL } from '../../../base/replies/reply.ts';
import { READ, READ_WRITE, WRITE } from '../../access/user.ts';
import type { CommandContext } from '../../command-context.ts';
import { keyError } from '../checks.ts';
import { defineAlias, defineCommand } from '../definition.ts';
import { fields } from '../encoding.ts';
import { syntaxError } from '../errors.ts';
import { UNLESS_DONE, unlessFound } from '../exit-rules.ts';
import { oneKey } from '../key-arguments.ts';
import { isWord } from '../keywords.ts';
import {
  CONDITION_WORDS,
  type Conditions,
  EX,
  EXAT,
  type ExpiryFields,
  ExpiryOptions,
  expiryAfter,
  holds,
  KEEP,
  newExpiry,
  PX,
  PXAT,
  parseTime,
  type TimeOption,
} from './expiry-options.ts';

/** Commands that set, remove or return the expiry time of a key. */

const NX_INCOMPATIBLE = error(
  'ERR NX and XX, GT or LT options at the same time are not compatible',
);
const GT_INCOMPATIBLE = error('ERR GT and LT options at the same time are not compatible');

export const expire = defineCommand({
  name: 'expire',
  syntax: 'EXPIRE key seconds [NX | XX | GT | LT]',
  summary: "Sets a key's time to live in seconds. Returns 1 or 0.",
  examples: ['expire session 3600'],
  flags: ['write', 'fast'],
  group: 'generic',
  exits: [UNLESS_DONE],
  access: WRITE,
  featureLevel: 2,
  needsMemory: false,
  opcode: 51,
  encoding: fields({ ...newExpiry, key: 'rest' }),
  parse: (args, limits) => parseExpire('expire', EX, args, limits),
  apply(state, command) {
    const { key } = command;
    if (!state.keyspace.has(key)) return integer(0);
    const expiresAtMs = expiryAfter(state, key, command);
    if (!holds(command, state.expiryOf(key), expiresAtMs)) return integer(0);
    if (!state.rules.expiriesInPlace) state.spendOnCell(key);
    state.setExpiry(key, expiresAtMs);
    return integer(1);
  },
});

export const pexpire = defineAlias(expire, {
  name: 'pexpire',
  syntax: 'PEXPIRE key ms [NX | XX | GT | LT]',
  summary: "Sets a key's time to live in ms. Returns 1 or 0.",
  examples: ['pexpire session 500'],
  parse: (args, limits) => parseExpire('pexpire', PX, args, limits),
});

export const expireat = defineAlias(expire, {
  name: 'expireat',
  syntax: 'EXPIREAT key seconds [NX | XX | GT | LT]',
  summary: 'Sets when a key expires, in seconds of Unix time. Returns 1 or 0.',
  examples: ['expireat session 1900000000'],
  parse: (args, limits) => parseExpire('expireat', EXAT, args, limits),
});

export const pexpireat = defineAlias(expire, {
  name: 'pexpireat',
  syntax: 'PEXPIREAT key ms [NX | XX | GT | LT]',
  summary: 'Sets when a key expires, in ms of Unix time. Returns 1 or 0.',
  examples: ['pexpireat session 1900000000000'],
  parse: (args, limits) => parseExpire('pexpireat', PXAT, args, limits),
});

/** Parses EXPIRE and its variants. It checks the options before the time, as Redis does. */
function parseExpire(
  name: string,
  option: TimeOption,
  args: readonly Uint8Array[],
  limits: CommandLimits,
):
  | ({ readonly kind: 'expire'; readonly key: Uint8Array } & Conditions & ExpiryFields)
  | ErrorReply {
  const key = args[1]!;
  const conditions: Conditions = { nx: false, xx: false, gt: false, lt: false };
  for (const arg of args.slice(3)) {
    const condition = CONDITION_WORDS.find((word) => isWord(arg, word));
    if (condition === undefined) return unsupportedOption(arg);
    conditions[condition] = true;
  }
  const { nx, xx, gt, lt } = conditions;
  if (nx && (xx || gt || lt)) return NX_INCOMPATIBLE;
  if (gt && lt) return GT_INCOMPATIBLE;
  const time = parseTime(name, option, args[2]!);
  if ('kind' in time) return time;
  return keyError(key, limits) ?? { kind: 'expire', ...conditions, ...time, key };
}

/** The error for an unknown option. Line breaks in the option are replaced, because an error is one
 *  line. */
const unsupportedOption = (option: Uint8Array): ErrorReply =>
  error(`ERR Unsupported option ${oneLine(byteString(option))}`);

export const persist = defineCommand({
  ...oneKey('persist'),
  syntax: 'PERSIST key',
  summary: "Removes a key's time to live. Returns 1, or 0 if it had none.",
  examples: ['persist session'],
  exits: [UNLESS_DONE],
  access: WRITE,
  flags: ['write', 'fast'],
  group: 'generic',
  featureLevel: 2,
  needsMemory: false,
  opcode: 52,
  apply(state, { key }) {
    if (state.expiryOf(key) === null) return integer(0);
    if (!state.rules.expiriesInPlace) state.spendOnCell(key);
    state.setExpiry(key, null);
    return integer(1);
  },
});

export const getex = defineCommand({
  name: 'getex',
  syntax: 'GETEX key [EX seconds | PX ms | EXAT seconds | PXAT ms | PERSIST]',
  summary: 'Returns the value of a key, and sets or removes its time to live.',
  examples: ['getex session EX 3600'],
  exits: [unlessFound(null)],
  access: READ_WRITE,
  flags: ['write', 'fast'],
  group: 'string',
  remark: "An invalid time is an error even if the key doesn't exist.",
  featureLevel: 2,
  needsMemory: false,
  returnsValues: true,
  opcode: 53,
  encoding: fields({ expiry: 'expiry', ms: 'u64', key: 'rest' }),
  parse(args, limits) {
    const key = args[1]!;
    const options = new ExpiryOptions('getex', 'persist');
    for (let i = 2; i < args.length;) {
      const taken = options.take(args, i);
      if (taken === 0) return syntaxError;
      i += taken;
    }
    const time = options.result(KEEP);
    if ('kind' in time) return time;
    return keyError(key, limits) ?? { kind: 'getex', ...time, key };
  },
  apply(state, command) {
    const { key } = command;
    const value = state.keyspace.value(key);
    if (value === undefined) return NULL;
    const before = state.expiryOf(key);
    const after = expiryAfter(state, key, command);
    if (command.expiry !== 'keep' && (before !== null || after !== null)) {
      state.spendOnBytes(value.length);
      state.setExpiry(key, after);
    }
    return bulk(value);
  },
});

const returnsExpiry = {
  exits: [unlessFound(-2)],
  access: READ,
  flags: ['readonly', 'fast'],
  group: 'generic',
} as const;

/** The properties of the TTL queries that need feature level 2. Below that level no key has a
 *  expiry time, so the log stores TTL instead, which then has the same reply. */
const sinceLevelTwo = {
  ...returnsExpiry,
  featureLevel: 2,
  earlierForm: ({ key }: { readonly key: Uint8Array }) => ({ kind: 'ttl', key }) as const,
} as const;

/** As Redis, rounds to the nearest second. */
const toSeconds = (ms: number): number => Math.floor((ms + 500) / 1000);

function reply(state: CommandContext, key: Uint8Array, show: (expiresAtMs: number) => number) {
  const expiresAtMs = state.expiryOf(key);
  if (expiresAtMs !== null) return integer(show(expiresAtMs));
  return integer(state.keyspace.has(key) ? -1 : -2);
}

/** A key's remaining time to live, in ms. It is at least 0, because a read's own time may be past the
 *  expiry time of a key that still exists by the log's clock. */
const leftAt = (state: CommandContext, expiresAtMs: number): number =>
  Math.max(0, expiresAtMs - state.timeMs);

export const ttl = defineCommand({
  ...returnsExpiry,
  ...oneKey('ttl'),
  syntax: 'TTL key',
  summary: "Returns a key's remaining time to live in seconds; -1 if it doesn't expire.",
  examples: ['ttl lock'],
  featureLevel: 1,
  opcode: 33,
  apply: (state, { key }) => reply(state, key, (ms) => toSeconds(leftAt(state, ms))),
});

export const pttl = defineCommand({
  ...sinceLevelTwo,
  ...oneKey('pttl'),
  syntax: 'PTTL key',
  summary: "Returns a key's remaining time to live in ms; -1 if it doesn't expire.",
  examples: ['pttl lock'],
  opcode: 54,
  apply: (state, { key }) => reply(state, key, (ms) => leftAt(state, ms)),
});

export const expiretime = defineCommand({
  ...sinceLevelTwo,
  ...oneKey('expiretime'),
  syntax: 'EXPIRETIME key',
  summary: "Returns when a key expires, in seconds of Unix time; -1 if it doesn't.",
  examples: ['expiretime lock'],
  opcode: 55,
  apply: (state, { key }) => reply(state, key, toSeconds),
});

export const pexpiretime = defineCommand({
  ...sinceLevelTwo,
  ...oneKey('pexpiretime'),
  syntax: 'PEXPIRETIME key',
  summary: "Returns when a key expires, in ms of Unix time; -1 if it doesn't.",
  examples: ['pexpiretime lock'],
  opcode: 56,
  apply: (state, { key }) => reply(state, key, (ms) => ms),
});
