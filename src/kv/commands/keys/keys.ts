import { byteString, bytesEqual } from '../../../base/bytes.ts';
import { parseInt64 } from '../../../base/int64.ts';
import { error, integer, OK, simple } from '../../../base/reply.ts';
import { METADATA, READ, READ_WRITE, WRITE } from '../../access/user.ts';
import { OWN_EVENTS } from '../../changes/key-events.ts';
import { typeName } from '../../collections/value-type.ts';
import type { CommandContext } from '../../command-context.ts';
import type { KeptItem } from '../../memory/keyspace.ts';
import { keyError } from '../checks.ts';
import { NO_KEYS, TWO_KEYS } from '../command-info.ts';
import { defineAlias, defineCommand } from '../definition.ts';
import { fields } from '../encoding.ts';
import {
  databaseOutOfRange,
  flushNotAllowed,
  intOutOfRange,
  noSuchKey,
  notAnInteger,
  syntaxError,
} from '../errors.ts';
import { UNLESS_DONE, unlessFound } from '../exit-rules.ts';
import { keyAndNewKey, oneKey } from '../key-arguments.ts';
import { isWord } from '../keywords.ts';

/** Commands about keys, whatever their values. */

const SAME_OBJECT = error('ERR source and destination objects are the same');
const NONE = simple('none');

export const type = defineCommand({
  ...oneKey('type'),
  syntax: 'TYPE key',
  summary: 'Returns the type of a key, as "string" or "hash", and "none" if it does not exist.',
  examples: ['type greeting'],
  exits: [unlessFound('none')],
  access: METADATA,
  flags: ['readonly', 'fast'],
  group: 'generic',
  featureLevel: 1,
  opcode: 32,
  apply(state, { key }) {
    const type = state.keyspace.typeOf(key);
    return type === undefined ? NONE : simple(typeName(type));
  },
});

const twoKeys = {
  keys: TWO_KEYS,
  group: 'generic',
  complexity: 'O(N) where N is the length of the value.',
  featureLevel: 1,
  events: OWN_EVENTS,
} as const;

const renaming = {
  ...twoKeys,
  access: [READ_WRITE, WRITE],
  needsMemory: false,
} as const;

export const rename = defineCommand({
  ...renaming,
  ...keyAndNewKey('rename'),
  syntax: 'RENAME key newkey',
  summary: 'Renames a key, replacing any key of the new name.',
  examples: ['rename draft final'],
  exits: [unlessFound(noSuchKey.text)],
  flags: ['write'],
  opcode: 34,
  apply(state, { key, newKey }) {
    if (!state.keyspace.has(key)) return noSuchKey;
    if (!bytesEqual(key, newKey)) move(state, key, newKey);
    return OK;
  },
});

export const renamenx = defineCommand({
  ...renaming,
  ...keyAndNewKey('renamenx'),
  syntax: 'RENAMENX key newkey',
  summary: 'Renames a key unless the new name exists. Returns 1 or 0.',
  examples: ['renamenx draft final'],
  exits: [unlessFound(noSuchKey.text), UNLESS_DONE],
  flags: ['write', 'fast'],
  opcode: 35,
  apply(state, { key, newKey }) {
    if (!state.keyspace.has(key)) return noSuchKey;
    if (state.keyspace.has(newKey)) return integer(0);
    move(state, key, newKey);
    return integer(1);
  },
});

/** Renames a key. The new key gets the value and the deadline of the old one. */
function move(state: CommandContext, key: Uint8Array, newKey: Uint8Array): void {
  state.spendOnCell(key);
  const item = state.copyOf(key);
  state.delete(key);
  putCopy(state, newKey, item, () => {
    state.notifyKeyEvent('g', 'rename_from', key);
    state.notifyKeyEvent('g', 'rename_to', newKey);
  });
}

/** Gives a key the value and the deadline of another. As in Redis, the key counts as new even if it is
 *  overwritten. @param notify publishes the events of the command */
function putCopy(state: CommandContext, key: Uint8Array, item: KeptItem, notify: () => void): void {
  const { hasCompleteKeyEvents } = state;
  const before = hasCompleteKeyEvents ? state.keyspace.typeOf(key) : undefined;
  state.put(key, item, item.deadlineMs);
  if (!hasCompleteKeyEvents || before !== undefined) state.notifyKeyEvent('n', 'new', key);
  notify();
  state.notifyOverwritten(key, before, item.type);
}

const INT_MAX = 2 ** 31 - 1;

export const copy = defineCommand({
  ...twoKeys,
  name: 'copy',
  syntax: 'COPY source destination [DB 0] [REPLACE]',
  summary: 'Copies a key. Replaces an existing one only with REPLACE. Returns 1 or 0.',
  examples: ['copy config backup REPLACE'],
  exits: [UNLESS_DONE],
  access: [READ, WRITE],
  flags: ['write'],
  remark: 'The only database is 0.',
  opcode: 36,
  encoding: fields({ replace: 'flag', source: 'bytes', destination: 'rest' }),
  parse(args, limits) {
    const [, source, destination] = args as [Uint8Array, Uint8Array, Uint8Array];
    let replace = false;
    for (let i = 3; i < args.length; i++) {
      const operand = args[i + 1];
      if (isWord(args[i]!, 'replace')) replace = true;
      else if (isWord(args[i]!, 'db') && operand !== undefined) {
        const database = parseInt64(byteString(operand));
        if (database === null) return notAnInteger;
        if (database > INT_MAX || database < -INT_MAX - 1) return intOutOfRange;
        if (database !== 0) return databaseOutOfRange;
        i++;
      } else return syntaxError;
    }
    const wrong = keyError(source, limits) ?? keyError(destination, limits);
    return wrong ?? { kind: 'copy', replace, source, destination };
  },
  apply(state, { source, destination, replace }) {
    if (bytesEqual(source, destination)) return SAME_OBJECT;
    if (!state.keyspace.has(source)) return integer(0);
    if (state.keyspace.has(destination) && !replace) return integer(0);
    state.spendOnCell(source);
    const notify = () => state.notifyKeyEvent('g', 'copy_to', destination);
    putCopy(state, destination, state.copyOf(source), notify);
    return integer(1);
  },
});

export const dbsize = defineCommand({
  name: 'dbsize',
  syntax: 'DBSIZE',
  summary: 'Returns how many keys there are.',
  examples: ['dbsize'],
  exits: [],
  access: { allKeys: METADATA },
  flags: ['readonly', 'fast'],
  keys: NO_KEYS,
  group: 'server',
  featureLevel: 1,
  opcode: 40,
  encoding: fields({}),
  parse: () => ({ kind: 'dbsize' }),
  apply: (state) => integer(state.keyspace.size),
});

export const flushall = defineCommand({
  name: 'flushall',
  syntax: 'FLUSHALL [ASYNC | SYNC]',
  summary: 'Deletes all keys.',
  examples: ['flushall'],
  flags: ['write'],
  keys: NO_KEYS,
  group: 'server',
  remark: 'Needs --allow-flushall. SYNC and ASYNC do the same.',
  notes: ['Exits with 7 if the node was started without --allow-flushall.'],
  exits: [],
  access: { allKeys: WRITE },
  needsMemory: false,
  featureLevel: 1,
  opcode: 41,
  encoding: fields({}),
  parse(args, limits) {
    if (!limits.allowFlushall) return flushNotAllowed;
    const word = args[1];
    const isKnown = word === undefined || isWord(word, 'async') || isWord(word, 'sync');
    return isKnown && args.length <= 2 ? { kind: 'flushall' } : syntaxError;
  },
  apply(state) {
    state.clear();
    return OK;
  },
});

export const flushdb = defineAlias(flushall, {
  name: 'flushdb',
  syntax: 'FLUSHDB [ASYNC | SYNC]',
  summary: 'Deletes all keys, as FLUSHALL does.',
  examples: ['flushdb'],
  notes: ['Exits with 7 if the node was started without --allow-flushall.'],
});
