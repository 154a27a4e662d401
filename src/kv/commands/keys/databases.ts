import { byteString } from '../../../base/bytes/bytes.ts';
import { type CommandLimits, DATABASES } from '../../../base/limits.ts';
import { LEVEL_WITH } from '../../../base/log/feature-level.ts';
import { parseInt64 } from '../../../base/numbers/int64.ts';
import { type ErrorReply, integer, OK } from '../../../base/replies/reply.ts';
import { METADATA, WRITE } from '../../access/user.ts';
import { rulesAt } from '../../earlier/levels.ts';
import { NO_KEYS } from '../command-info.ts';
import { defineAlias, defineCommand, defineOperation } from '../definition.ts';
import { fields } from '../encoding.ts';
import {
  databaseOutOfRange,
  flushAfterRefusedSelect,
  flushdbNotAllowed,
  flushNotAllowed,
  intOutOfRange,
  notAnInteger,
  syntaxError,
  wrongArity,
} from '../errors.ts';
import { isWord } from '../keywords.ts';
import type { AnyCommand } from '../registry.ts';

/** Commands about whole databases. */

const INT_MAX = 2 ** 31 - 1;

/** Parses the number of a database. Whether the cluster has it is checked when the command is applied. */
export function parseDatabase(word: Uint8Array, { level }: CommandLimits): number | ErrorReply {
  const database = parseInt64(byteString(word));
  if (database === null) return notAnInteger;
  if (database > INT_MAX || database < -INT_MAX - 1) return intOutOfRange;
  const count = rulesAt(level).databases ? DATABASES : 1;
  return database < 0 || database >= count ? databaseOutOfRange : Number(database);
}

/** SELECT within a transaction, which checks all its databases before it begins. */
export const select = defineOperation({
  name: 'select',
  examples: [],
  featureLevel: LEVEL_WITH.databases,
  opcode: 45,
  encoding: fields({ database: 'u32' }),
  apply(state, { database }) {
    if (state.entry.runsTransaction) state.entry.select(database);
    return OK;
  },
});

interface Select {
  readonly kind: 'select';
  readonly database: number;
}

export const isSelect = (command: AnyCommand): command is Select => command.kind === 'select';

export function parseSelect(
  args: readonly Uint8Array[],
  limits: CommandLimits,
): Select | ErrorReply {
  const database = args.length === 2 ? parseDatabase(args[1]!, limits) : wrongArity('select');
  return typeof database === 'number' ? { kind: 'select', database } : database;
}

export const dbsize = defineCommand({
  name: 'dbsize',
  syntax: 'DBSIZE',
  summary: 'Returns how many keys the selected database has.',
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
  summary: 'Deletes all keys of all databases.',
  examples: ['flushall'],
  flags: ['write'],
  keys: NO_KEYS,
  group: 'server',
  remark:
    'Needs --allow-flushall. SYNC and ASYNC do the same. To undo it, see docs/operating/undo.md.',
  notes: ['`dkvs` exits with 7 if the node was started without --allow-flushall.'],
  exits: [],
  access: { allKeys: WRITE },
  needsMemory: false,
  featureLevel: 1,
  opcode: 41,
  encoding: fields({}),
  parse(args, limits) {
    if (!limits.allowFlushall) return flushNotAllowed;
    return hasFlushSyntax(args) ? { kind: 'flushall' } : syntaxError;
  },
  apply(state) {
    state.clear();
    return OK;
  },
});

function hasFlushSyntax(args: readonly Uint8Array[]): boolean {
  const word = args[1];
  return (
    word === undefined || (args.length === 2 && (isWord(word, 'async') || isWord(word, 'sync')))
  );
}

export const flushdb = defineAlias(flushall, {
  name: 'flushdb',
  syntax: 'FLUSHDB [ASYNC | SYNC]',
  summary: 'Deletes all keys of the selected database.',
  examples: ['flushdb'],
  remark:
    'Needs --allow-flushdb for this database, or --allow-flushall. SYNC and ASYNC do the same. ' +
    'To undo it, see docs/operating/undo.md.',
  notes: ['`dkvs` exits with 7 unless --allow-flushdb or --allow-flushall of the node allows it.'],
  parse(args, limits, database = 0, isSelectRefused = false) {
    if (isSelectRefused) return flushAfterRefusedSelect;
    if (!limits.allowFlushall && (limits.flushableDatabases & (1 << database)) === 0)
      return database === 0 && limits.flushableDatabases === 0
        ? flushNotAllowed
        : flushdbNotAllowed(database);
    if (!hasFlushSyntax(args)) return syntaxError;
    return rulesAt(limits.level).databases ? { kind: 'flushdb' } : { kind: 'flushall' };
  },
});

export const flushDatabase = defineOperation({
  name: 'flushdb',
  examples: ['flushdb'],
  featureLevel: LEVEL_WITH.databases,
  opcode: 46,
  encoding: fields({}),
  earlierForm: () => ({ kind: 'flushall' }),
  apply(state) {
    state.clearDatabase();
    return OK;
  },
});
