import { byteString } from '../../base/bytes/bytes.ts';
import type { CommandLimits } from '../../base/limits.ts';
import type { FeatureLevel } from '../../base/log/feature-level.ts';
import { loopStep } from '../../base/long-loops.ts';
import { formatDouble } from '../../base/numbers/double.ts';
import { type ErrorReply, error, NULL, OK, type Reply } from '../../base/replies/reply.ts';
import type { CommandContext } from '../command-context.ts';
import { rulesAt } from '../earlier/levels.ts';
import { keyError } from './checks.ts';
import { defineOperation, run } from './definition.ts';
import { fields } from './encoding.ts';
import { notAnInteger } from './errors.ts';
import { parseDatabase } from './keys/databases.ts';
import { isWord } from './keywords.ts';
import { type AnyCommand, isError, operationsByKind, replicatedCommand } from './registry.ts';
import { parseRevision } from './strings/conditions.ts';

/*
 * The guards of TRANSACTION, which come before its commands:
 *
 *     IFREV key revision                the key has this revision
 *     IFREPLY read key element reply    a read of one element, such as HGET, has this reply
 *     IFNULL read key element           its reply is null
 *
 * A guard on an element repeats the client's read, so it needs the permissions of that read and no others.
 * It is stored as an operation before those of the commands, which gives the entry its feature level.
 */

/** The words of one guard. `expected` is null for IFNULL. */
export type GuardWords =
  | { readonly key: Uint8Array; readonly revision: Uint8Array }
  | { readonly read: readonly Uint8Array[]; readonly expected: Uint8Array | null };

/**
 * Splits off the guards of a TRANSACTION. `end` is where its commands begin, or beyond the arguments if the
 * last guard is incomplete.
 * @param from the place after the word TRANSACTION
 */
export function guardsIn(
  args: readonly Uint8Array[],
  level: FeatureLevel,
  from = 1,
  to: number = args.length,
): { readonly guards: readonly GuardWords[]; readonly end: number } {
  const guards: GuardWords[] = [];
  let end = from;
  while (end < to) {
    loopStep();
    const at = end;
    const word = args[at]!;
    end += wordCountOf(word, level);
    if (end === at || end > to) break;
    if (isWord(word, 'ifrev')) guards.push({ key: args[at + 1]!, revision: args[at + 2]! });
    else {
      const expected = isWord(word, 'ifnull') ? null : args[at + 4]!;
      guards.push({ read: args.slice(at + 1, at + 4), expected });
    }
  }
  return { guards, end };
}

/** The length of the guard that begins with this word; 0 if none does. */
function wordCountOf(word: Uint8Array, level: FeatureLevel): number {
  if (isWord(word, 'ifrev')) return 3;
  if (level < ifreply.featureLevel) return 0;
  if (isWord(word, 'ifnull')) return 4;
  return isWord(word, 'ifreply') ? 5 : 0;
}

/** A condition of a transaction: the key must still have this revision (`CommandContext.revisionOf`). */
export interface Guard {
  readonly key: Uint8Array;
  readonly revision: number;
  /** The key's database, if the transaction begins in another. It needs feature level 9. */
  readonly database?: number;
}

const COLON = 0x3a;

/** Parses the arguments of IFREV. @param word `revision` or `database:revision` */
export function parseRevisionGuard(
  key: Uint8Array,
  word: Uint8Array,
  limits: CommandLimits,
): Guard | ErrorReply {
  const colon = rulesAt(limits.level).databases ? word.indexOf(COLON) : -1;
  const revision = parseRevision(colon < 0 ? word : word.subarray(colon + 1));
  if (revision === null) return notAnInteger;
  if (colon < 0) return keyError(key, limits) ?? { key, revision };
  const database = parseDatabase(word.subarray(0, colon), limits);
  if (typeof database !== 'number') return database;
  return keyError(key, limits) ?? { key, revision, database };
}

/** The word after the key, as `parseRevisionGuard` reads it. */
export const revisionWord = ({ database, revision }: Guard): string =>
  database === undefined ? `${revision}` : `${database}:${revision}`;

export const isUnchanged = (state: CommandContext, { database, key, revision }: Guard): boolean =>
  state.entry.inDatabase(database ?? state.entry.database, () => state.revisionOf(key)) ===
  revision;

/** The reads that a guard can repeat, each with its command, which still lacks the key. */
const READS = new Map<string, (element: Uint8Array) => AnyCommand>([
  ['hget', (field) => ({ kind: 'hget', field })],
  ['hmget', (field) => ({ kind: 'hget', field })],
  ['hexists', (field) => ({ kind: 'hexists', field })],
  ['sismember', (member) => ({ kind: 'sismember', member })],
  ['zscore', (member) => ({ kind: 'zscore', member })],
]);

export const isElementRead = ({ name }: { readonly name: string }): boolean => READS.has(name);

const NO_READ = error('ERR IFREPLY and IFNULL need HGET, HMGET, HEXISTS, SISMEMBER or ZSCORE');

export function parseElementGuard(
  read: readonly Uint8Array[],
  expected: Uint8Array | null,
  limits: CommandLimits,
): AnyCommand | ErrorReply {
  const spec = replicatedCommand(read);
  if (spec === undefined || !isElementRead(spec)) return NO_READ;
  const parsed = spec.parse(read, limits);
  if (isError(parsed)) return parsed;
  const [name, key, element] = read;
  const reply = { isNull: expected === null, expected: expected ?? new Uint8Array(0) };
  const guard = { kind: ifreply.name, read: name, key, element, ...reply };
  return guard;
}

/** A guard on an element. It replies OK if it holds, null if not, and with an error only at a limit. */
export const ifreply = defineOperation({
  name: 'ifreply',
  opcode: 74,
  encoding: fields({
    isNull: 'flag',
    read: 'bytes',
    key: 'bytes',
    element: 'bytes',
    expected: 'rest',
  }),
  examples: [],
  featureLevel: 9,
  apply(state, { element, expected, isNull, key, read }): Reply {
    const command = READS.get(byteString(read).toLowerCase())?.(element);
    if (command === undefined) return NULL;
    state.spend(1);
    const reply = run(operationsByKind.get(command.kind)!, state, { ...command, key });
    if (reply.kind === 'error' && reply.limit !== undefined) return reply;
    return isReply(reply, isNull ? null : byteString(expected)) ? OK : NULL;
  },
});

/** Compares a reply with its text in RESP2. An error, as for a key of another type, equals nothing. */
function isReply(reply: Reply, expected: string | null): boolean {
  switch (reply.kind) {
    case 'null':
      return expected === null;
    case 'bulk':
      return reply.bytes === expected;
    case 'blob':
      return reply.bytes.length === expected?.length && byteString(reply.bytes) === expected;
    case 'integer':
      return String(reply.value) === expected;
    case 'double':
      return formatDouble(reply.value) === expected;
    default:
      return false;
  }
}
