import { bytesEqual } from '../../../base/bytes/bytes.ts';
import { LEVEL_WITH } from '../../../base/log/feature-level.ts';
import { error, integer, OK, type Reply, simple } from '../../../base/replies/reply.ts';
import { databaseRefusal } from '../../access/refusal.ts';
import { METADATA, READ, READ_WRITE, WRITE } from '../../access/user.ts';
import { OWN_EVENTS } from '../../changes/key-events.ts';
import { typeName } from '../../collections/value-type.ts';
import type { CommandContext } from '../../command-context.ts';
import type { KeptItem } from '../../memory/keyspace-parts.ts';
import { keyError } from '../checks.ts';
import { TWO_KEYS } from '../command-info.ts';
import { type CopyFields, defineCommand, defineOperation } from '../definition.ts';
import { fields } from '../encoding.ts';
import { memoryFull, noSuchKey, syntaxError } from '../errors.ts';
import { UNLESS_DONE, unlessFound } from '../exit-rules.ts';
import { keyAndNewKey, oneKey } from '../key-arguments.ts';
import { isWord } from '../keywords.ts';
import { parseDatabase } from './databases.ts';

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
    return bytesEqual(key, newKey) || renameKey(state, key, newKey) ? OK : memoryFull;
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
    return renameKey(state, key, newKey) ? integer(1) : memoryFull;
  },
});

/** Renames a key. The new key gets the value and the expiry time of the old one.
 *  @returns false if the nodes have no memory for a longer name */
function renameKey(state: CommandContext, key: Uint8Array, newKey: Uint8Array): boolean {
  const isAdded = state.entry.limitsAllGrowth && !state.keyspace.has(newKey);
  if (isAdded && !state.entry.admitAddition(newKey.length - key.length, false)) return false;
  const notify = () => {
    state.events.notify('g', 'rename_from', key);
    state.events.notify('g', 'rename_to', newKey);
  };
  state.move(key, (item) => putCopy(state, newKey, item, notify));
  return true;
}

/** Gives a key the value and the expiry time of another. As in Redis, the key counts as new even if it is
 *  overwritten. @param notify publishes the events of the command */
function putCopy(state: CommandContext, key: Uint8Array, item: KeptItem, notify: () => void): void {
  const hasCompleteKeyEvents = state.events.areComplete;
  const before = hasCompleteKeyEvents ? state.keyspace.typeOf(key) : undefined;
  state.put(key, item, item.expiresAtMs);
  if (!hasCompleteKeyEvents || before !== undefined) state.events.notify('n', 'new', key);
  notify();
  state.events.notifyOverwritten(key, before, item.type);
}

export const copy = defineCommand({
  ...twoKeys,
  name: 'copy',
  syntax: 'COPY source destination [DB database] [REPLACE]',
  summary: 'Copies a key. Replaces an existing one only with REPLACE. Returns 1 or 0.',
  examples: ['copy config backup REPLACE'],
  exits: [UNLESS_DONE],
  access: [READ, WRITE],
  flags: ['write'],
  opcode: 36,
  encoding: fields({ replace: 'flag', source: 'bytes', destination: 'rest' }),
  parse(args, limits, selected = 0) {
    const [, source, destination] = args as [Uint8Array, Uint8Array, Uint8Array];
    let replace = false;
    let database = selected;
    for (let i = 3; i < args.length; i++) {
      const operand = args[i + 1];
      if (isWord(args[i]!, 'replace')) replace = true;
      else if (isWord(args[i]!, 'db') && operand !== undefined) {
        const parsed = parseDatabase(operand, limits);
        if (typeof parsed !== 'number') return parsed;
        database = parsed;
        i++;
      } else return syntaxError;
    }
    const wrong = keyError(source, limits) ?? keyError(destination, limits);
    if (database === selected) return wrong ?? { kind: 'copy', replace, source, destination };
    return wrong ?? { kind: 'copyto', database, replace, source, destination };
  },
  apply: (state, command) => copyKey(state, command, state.entry.database),
});

/** COPY into another database. */
export const copyTo = defineOperation({
  name: 'copyto',
  examples: ['copy config config DB 1'],
  featureLevel: LEVEL_WITH.databases,
  needsMemory: true,
  events: OWN_EVENTS,
  opcode: 47,
  encoding: fields({ database: 'u32', replace: 'flag', source: 'bytes', destination: 'rest' }),
  apply: (state, command) =>
    databaseRefusal(state, command.database) ?? copyKey(state, command, command.database),
});

function copyKey(
  state: CommandContext,
  { source, destination, replace }: CopyFields,
  database: number,
): Reply {
  if (database === state.entry.database && bytesEqual(source, destination)) return SAME_OBJECT;
  if (!state.keyspace.has(source)) return integer(0);
  if (existsIn(state, database, destination) && !replace) return integer(0);
  state.spendOnCell(source);
  const item = state.copyOf(source);
  const notify = () => state.events.notify('g', 'copy_to', destination);
  state.entry.inDatabase(database, () => putCopy(state, destination, item, notify));
  return integer(1);
}

const existsIn = (state: CommandContext, database: number, key: Uint8Array): boolean =>
  state.entry.inDatabase(database, () => state.keyspace.has(key));

export const move = defineCommand({
  name: 'move',
  syntax: 'MOVE key database',
  summary: 'Moves a key to another database, unless it exists there. Returns 1 or 0.',
  examples: ['move greeting 1'],
  exits: [UNLESS_DONE],
  access: READ_WRITE,
  flags: ['write', 'fast'],
  group: 'generic',
  complexity: twoKeys.complexity,
  needsMemory: false,
  events: OWN_EVENTS,
  featureLevel: LEVEL_WITH.databases,
  opcode: 48,
  encoding: fields({ database: 'u32', key: 'rest' }),
  parse([, key, word], limits) {
    const database = parseDatabase(word!, limits);
    if (typeof database !== 'number') return database;
    return keyError(key!, limits) ?? { kind: 'move', database, key: key! };
  },
  apply(state, { database, key }) {
    const refusal = databaseRefusal(state, database);
    if (refusal !== null) return refusal;
    if (database === state.entry.database) return SAME_OBJECT;
    if (!state.keyspace.has(key) || existsIn(state, database, key)) return integer(0);
    state.move(key, (item) => {
      state.entry.inDatabase(database, () => state.put(key, item, item.expiresAtMs));
    });
    state.events.notify('g', 'move_from', key);
    state.entry.inDatabase(database, () => state.events.notify('g', 'move_to', key));
    return integer(1);
  },
});
