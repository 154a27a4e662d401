import { assert } from '../../base/assert.ts';
import { ByteReader, byteString, readU32, writeU32, writeU64 } from '../../base/bytes/bytes.ts';
import { type CommandLimits, DATABASES } from '../../base/limits.ts';
import { FEATURE_LEVEL } from '../../base/log/feature-level.ts';
import { loopStep } from '../../base/long-loops.ts';
import {
  array,
  type ErrorReply,
  error,
  integer,
  limitError,
  NULL,
  OK,
} from '../../base/replies/reply.ts';
import { databaseRefusal } from '../access/refusal.ts';
import { METADATA, READ } from '../access/user.ts';
import { ValueType } from '../collections/value-type.ts';
import { rulesAt } from '../earlier/levels.ts';
import { runSplitTransaction } from '../earlier/split-transaction.ts';
import { ALL_KEYS, arityFits, NO_KEYS } from './command-info.ts';
import { type Definition, defineCommand, defineOperation, run } from './definition.ts';
import { type Encoding, fields as fieldsOf, slice } from './encoding.ts';
import {
  limitReachedByGuard,
  notAnInteger,
  syntaxError,
  tooLong,
  tooManyKeys,
  wrongArity,
} from './errors.ts';
import {
  type Guard,
  guardsIn,
  ifreply,
  isUnchanged,
  parseElementGuard,
  parseRevisionGuard,
  revisionWord,
} from './guards.ts';
import { anyKeys, oneKey } from './key-arguments.ts';
import { isSelect, parseSelect } from './keys/databases.ts';
import { isWord } from './keywords.ts';
import {
  type AnyCommand,
  isError,
  operationsByCode,
  operationsByKind,
  replicatedCommand,
} from './registry.ts';
import { runTransaction } from './run-transaction.ts';
import { parseRevision } from './strings/conditions.ts';

/** Transactions, and the revisions that guard them. */

export interface TransactionFields {
  readonly guards: readonly Guard[];
  /** The guards on elements and then the commands, each as its operation's code and its fields. */
  readonly operations: readonly Uint8Array[];
}

/** The most bytes that the encoding adds for each guard, for each operation, and for the entry itself. */
const ITEM_OVERHEAD = 12;
const ENTRY_OVERHEAD = 256;

/** The highest byte of a guard's key length is 0, or its database plus 1. */
const DATABASE_BYTE = 3;
const KEY_LENGTHS = 2 ** 24;

/** A transaction is encoded as: guards u32 · (key length u32 · key · revision u64)* · (length u32 ·
 *  operation u8 · fields)* */
const encoding: Encoding<TransactionFields> = {
  fields: null,
  bytes: transactionBytes,
  write(record, from, { guards, operations }) {
    writeU32(record, from, guards.length);
    let at = from + 4;
    for (const { database, key, revision } of guards) {
      loopStep();
      writeU32(record, at, key.length);
      if (database !== undefined) record[at + DATABASE_BYTE] = database + 1;
      record.set(key, at + 4);
      writeU64(record, at + 4 + key.length, revision);
      at += ITEM_OVERHEAD + key.length;
    }
    for (const operation of operations) {
      loopStep();
      writeU32(record, at, operation.length);
      record.set(operation, at + 4);
      at += 4 + operation.length;
    }
  },
  read(kind, bytes, from) {
    const reader = new ByteReader(bytes, from, bytes.length);
    const guards: Guard[] = [];
    for (let left = reader.u32(); reader.ok && left > 0; left--) {
      const head = reader.u32();
      const guard = { key: takeSlice(reader, head % KEY_LENGTHS), revision: reader.u64() };
      const database = Math.floor(head / KEY_LENGTHS) - 1;
      if (database >= DATABASES) return null;
      guards.push(database < 0 ? guard : { ...guard, database });
    }
    const operations: Uint8Array[] = [];
    while (reader.ok && reader.remaining > 0) {
      const operation = takeSlice(reader);
      if (operation.length === 0) return null;
      operations.push(operation);
    }
    return reader.ok ? { kind, guards, operations } : null;
  },
};

function transactionBytes({ guards, operations }: TransactionFields): number {
  let bytes = 4;
  for (const { key } of guards) bytes += ITEM_OVERHEAD + key.length;
  for (const operation of operations) bytes += 4 + operation.length;
  return bytes;
}

/** Whether the encoded transaction at `from` has an operation with this code. It decodes nothing. */
export function hasOperation(bytes: Uint8Array, from: number, opcode: number): boolean {
  let at = from + 4;
  for (let left = readU32(bytes, from); left > 0 && at < bytes.length; left--)
    at += ITEM_OVERHEAD + (readU32(bytes, at) % KEY_LENGTHS);
  for (; at + 4 < bytes.length; at += 4 + readU32(bytes, at))
    if (bytes[at + 4] === opcode) return true;
  return false;
}

function takeSlice(reader: ByteReader, length = reader.u32()): Uint8Array {
  loopStep();
  const part = reader.slice(length);
  return slice(reader.bytes, reader.at - part.length, reader.at);
}

const operationOf = (command: AnyCommand) => operationsByKind.get(command.kind)!;

/** A command as it is stored within a transaction. */
export function encodeOperation<C extends AnyCommand>(command: C): Uint8Array {
  loopStep();
  const { opcode, encoding } = operationOf(command);
  const bytes = new Uint8Array(1 + encoding.bytes(command));
  bytes[0] = opcode;
  encoding.write(bytes, 1, command);
  return bytes;
}

const MALFORMED = error('ERR malformed command in the log: nothing was changed');

/**
 * A marker that ends an ATOMIC transaction, which is undone if one of its commands fails. Being an
 * operation, it gives the entry its feature level, and code that inspects transactions needs no special
 * case.
 */
export const atomic = defineOperation({
  name: 'atomic',
  opcode: 255,
  encoding: fieldsOf({}),
  examples: [],
  featureLevel: 8,
  apply: () => OK,
});

const isAtomic = ({ operations }: TransactionFields): boolean =>
  operations.at(-1)?.[0] === atomic.opcode;

export const transaction: Definition<'transaction', TransactionFields> = defineCommand({
  name: 'transaction',
  syntax:
    'TRANSACTION [IFREV key revision ...] [IFREPLY read key element reply ...] ' +
    '[IFNULL read key element ...] [count command [argument ...] ...] [ATOMIC]',
  summary: 'Runs several commands at once if its guards hold. Returns all replies.',
  examples: [
    'transaction 2 DECR stock 2 INCR sold',
    'transaction IFREV stock 17 2 DECR stock 2 INCR sold',
  ],
  notes: ['Each command follows the number of its words, so quotes are rarely needed.'],
  exits: [],
  access: 'none',
  arity: -2,
  keys: NO_KEYS,
  flags: ['write'],
  group: 'transactions',
  complexity: 'O(N) where N is the number of commands, and what they take.',
  remark:
    'WATCH, MULTI and EXEC in one command. `count` is the number of words of the command after ' +
    'it. `IFREV` requires that a key has this [revision](#getrev). `IFREPLY` and `IFNULL` ' +
    'require that a `read` (HGET, HMGET, HEXISTS, SISMEMBER or ZSCORE) has this reply, or null. ' +
    "Returns an array with the reply of each command, or null if a guard doesn't hold. With " +
    '`ATOMIC`, a command that fails undoes the others, and the reply is `EXECABORT`. Exceeding ' +
    'a limit undoes any transaction.',
  featureLevel: 2,
  needsMemory: false,
  opcode: 70,
  encoding,
  parse(args, limits, selected = 0, isSelectRefused = false) {
    let database = selected;
    const guards: Guard[] = [];
    const operations: Uint8Array[] = [];
    const words = guardsIn(args, limits.level ?? FEATURE_LEVEL);
    for (const guard of words.guards) {
      loopStep();
      if ('read' in guard) {
        const parsed = parseElementGuard(guard.read, guard.expected, limits);
        if (isError(parsed)) return parsed;
        operations.push(encodeOperation(parsed));
        continue;
      }
      const parsed = parseRevisionGuard(guard.key, guard.revision, limits);
      if ('kind' in parsed) return parsed;
      guards.push(parsed);
    }
    if (words.end > args.length) return syntaxError;
    const elementGuards = operations.length;
    let at = words.end;
    while (at < args.length) {
      const isLast = at === args.length - 1;
      if (
        isLast &&
        isWord(args[at]!, 'atomic') &&
        (limits.level ?? FEATURE_LEVEL) >= atomic.featureLevel
      ) {
        if (operations.some(([opcode]) => operationsByCode[opcode!]!.changesSettings))
          return CANT_UNDO;
        operations.push(encodeOperation({ kind: atomic.name }));
        break;
      }
      const count = parseRevision(args[at]!);
      if (count === null) return notAnInteger;
      if (count === 0 || at + count >= args.length) return syntaxError;
      const command = parseInner(
        args.slice(at + 1, at + 1 + count),
        limits,
        database,
        isSelectRefused,
      );
      if (isError(command)) {
        const place = operations.length - elementGuards + 1;
        const text = `${command.text} (in command ${place} of the transaction)`;
        return refusalAt(command.limit, text, limits);
      }
      operations.push(encodeOperation(command));
      if (isSelect(command)) database = command.database;
      at += 1 + count;
    }
    const fields = { guards, operations };
    return transactionError(fields, limits) ?? { kind: 'transaction', ...fields };
  },
  apply(state, fields) {
    const { guards, operations } = fields;
    for (const guard of guards) {
      loopStep();
      const refusal = databaseRefusal(state, guard.database ?? 0);
      if (refusal !== null) return refusal;
      if (!isUnchanged(state, guard)) return NULL;
    }
    const commands = operations.map(commandIn).filter((command) => command !== null);
    if (commands.length < operations.length) return MALFORMED;
    let checked = 0;
    for (; commands[checked]?.kind === ifreply.name; checked++) {
      const reply = run(operationOf(commands[checked]!), state, commands[checked]!);
      if (reply.kind === 'error') return limitReachedByGuard(reply);
      if (reply.kind === 'null') return NULL;
    }
    commands.splice(0, checked);
    for (const command of commands) {
      loopStep();
      const refusal = isSelect(command) ? databaseRefusal(state, command.database) : null;
      if (refusal !== null) return refusal;
    }
    const needsMemory = commands.some((command) => operationOf(command).needsMemory);
    const isGuarded = needsMemory && state.cluster.isOutOfMemory;
    if (isGuarded && commands.some((command) => operationOf(command).changesSettings))
      return state.cluster.outOfMemory;
    if (isAtomic(fields)) commands.pop();
    const runAll = () =>
      state.rules.wholeTransactions
        ? runTransaction(state, commands, isAtomic(fields))
        : runSplitTransaction(state, commands, isAtomic(fields), isGuarded);
    return isGuarded ? state.entry.undoIfDataGrows(runAll) : runAll();
  },
});

const CANT_UNDO = error(
  "ERR an ATOMIC transaction can't change users, settings or stored scripts: that can't be undone",
);

/** Checks the number of commands and guards, and the length of the entry. */
export function transactionError(
  fields: TransactionFields,
  limits: CommandLimits,
): ErrorReply | null {
  const { guards, operations } = fields;
  const { entryBytesMax } = limits;
  const guardsMax = guardsMaxOf(limits);
  if (guards.length > guardsMax) return tooManyKeys(guards.length, guardsMax);
  const commandsMax = commandsMaxOf(limits);
  if (operations.length - Number(isAtomic(fields)) > commandsMax)
    return refusalAt('commandsMax', tooManyCommands(commandsMax).text, limits);
  const bytes = transactionBytes(fields) + ENTRY_OVERHEAD;
  return bytes > entryBytesMax ? tooLong('transaction', bytes, entryBytesMax) : null;
}

/** The error for a transaction that can't begin. If a limit is the cause and a script has sent the
 *  transaction, that also undoes the transaction around the script. */
const refusalAt = (
  limit: string | undefined,
  text: string,
  { level }: CommandLimits,
): ErrorReply =>
  limit !== undefined && rulesAt(level).nestedLimits ? limitError(limit, text) : error(text);

/** How many keys a transaction may watch. */
export const guardsMaxOf = (limits: CommandLimits): number =>
  Math.min(limits.commandKeysMax, rulesAt(limits.level).guardsMax);

/** How many commands a transaction may have. */
export function commandsMaxOf(limits: CommandLimits): number {
  const { commandsMax, commandsPerGuard } = rulesAt(limits.level);
  return Math.min(commandsMax, commandsPerGuard * guardsMaxOf(limits));
}

export const tooManyCommands = (commandsMax: number): ErrorReply =>
  error(`ERR too many commands in the transaction; the limit is ${commandsMax}`);

function parseInner(
  args: readonly Uint8Array[],
  limits: CommandLimits,
  database: number,
  isSelectRefused: boolean,
): AnyCommand | ErrorReply {
  const name = byteString(args[0]!).toLowerCase();
  if (name === 'select' && rulesAt(limits.level).databases) return parseSelect(args, limits);
  const spec = replicatedCommand(args);
  const isUnknown = spec === undefined || spec.featureLevel > (limits.level ?? FEATURE_LEVEL);
  if (isUnknown || name === 'transaction') {
    return error(`ERR a transaction can't contain '${name.slice(0, 128).replace(/[\r\n]/g, ' ')}'`);
  }
  return arityFits(spec, args.length)
    ? spec.parse(args, limits, database, isSelectRefused)
    : wrongArity(name);
}

/** The command that `encodeOperation` has encoded; null if the bytes are malformed. */
export function commandIn(operation: Uint8Array): AnyCommand | null {
  loopStep();
  const definition = operationsByCode[operation[0]!];
  assert(definition !== undefined, () => {
    return `a transaction has operation ${operation[0]}, which this build doesn't know: upgrade this node`;
  });
  if (definition.name === 'transaction') return null;
  return definition.encoding.read(definition.name, operation, 1);
}

/** Builds the arguments of a TRANSACTION command, so that a MULTI block can be forwarded to the
 *  leader. */
export function transactionArguments(
  guards: readonly Guard[],
  commands: readonly (readonly Uint8Array[])[],
): readonly (string | Uint8Array)[] {
  const args: (string | Uint8Array)[] = ['TRANSACTION'];
  for (const guard of guards) args.push('IFREV', guard.key, revisionWord(guard));
  for (const command of commands) {
    loopStep();
    args.push(String(command.length));
    // The arguments are pushed one by one, because spreading very many would overflow the stack.
    for (const arg of command) args.push(arg);
  }
  return args;
}

export const getrev = defineCommand({
  ...oneKey('getrev'),
  valueType: ValueType.String,
  syntax: 'GETREV key',
  summary: 'Returns the value of a key and the revision that wrote it.',
  examples: ['getrev stock'],
  exits: [],
  access: READ,
  flags: ['readonly', 'fast'],
  group: 'transactions',
  remark:
    'A revision is a number that rises with each write of the cluster. Pass it to `IFREV` of ' +
    "SET, DELEX or TRANSACTION, to write only if the key hasn't changed since. Returns an array " +
    'of the value and the revision. For a missing key, these are null and the revision of the ' +
    'last removal in its hash slot.',
  featureLevel: 2,
  returnsValues: true,
  opcode: 71,
  apply(state, { key }) {
    const value = state.keyspace.value(key);
    const revision = integer(state.revisionOf(key));
    return array([value === undefined ? NULL : { kind: 'bulk', bytes: value }, revision]);
  },
});

export const keyrev = defineCommand({
  ...anyKeys('keyrev'),
  syntax: 'KEYREV key [key ...]',
  summary: 'Returns the revisions of keys, as GETREV does, without their values.',
  examples: ['keyrev stock sold'],
  exits: [],
  access: METADATA,
  keys: ALL_KEYS,
  flags: ['readonly', 'fast'],
  group: 'transactions',
  complexity: 'O(N) where N is the number of keys.',
  remark:
    "The keys can have any type. If two calls give the same revision for a key, it hasn't " +
    'changed in between. Returns an array with an integer for each key.',
  featureLevel: 2,
  opcode: 72,
  apply(state, { keys }) {
    state.spend(keys.length);
    return array(keys.map((key) => integer(state.revisionOf(key))));
  },
});
