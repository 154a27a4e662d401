import { byteString } from '../../base/bytes/bytes.ts';
import { parseInt64 } from '../../base/numbers/int64.ts';
import { array, bulk, error, OK, PONG, type Reply } from '../../base/replies/reply.ts';
import { databaseRefusal } from '../access/refusal.ts';
import type { CommandContext } from '../command-context.ts';
import { wrongArity } from '../commands/errors.ts';
import { isWord } from '../commands/keywords.ts';

const wrongCount = error('ERR Wrong number of args calling Redis command from script');
const noIndex = error('ERR value is not an integer or out of range');
const NAME_BYTES_MAX = 32;

/** Commands whose reply depends on the node or the connection, so scripts can't use them. The
 *  list is part of the state machine: a new name needs a new feature level. */
const nodeCommands: ReadonlySet<string> = new Set(
  (
    'asking auth backup changes client cluster command config discard exec hello info lolwut multi ' +
    'once psubscribe pubsub punsubscribe quit readonly readwrite reset role script ssubscribe status ' +
    'subscribe sunsubscribe unsubscribe unwatch wait watch'
  ).split(' '),
);

const nameOf = (name: Uint8Array): string =>
  name.length > NAME_BYTES_MAX ? '' : byteString(name).toLowerCase();

export const isNodeCommand = (name: Uint8Array): boolean => nodeCommands.has(nameOf(name));

/** Answers TIME, PING, ECHO and SELECT, which aren't replicated commands but are allowed in scripts.
 *  @returns null for any other command */
export function plainCommand(args: readonly Uint8Array[], state: CommandContext): Reply | null {
  const name = args[0]!;
  if (isWord(name, 'time'))
    return args.length === 1 ? timeOf(state.entry.takeScriptTime()) : wrongCount;
  const operand = args[1] === undefined ? '' : byteString(args[1]);
  if (isWord(name, 'echo')) return args.length === 2 ? bulk(operand) : wrongCount;
  if (isWord(name, 'select')) return args.length === 2 ? select(state, operand) : wrongCount;
  if (!isWord(name, 'ping')) return null;
  if (args.length > 2) return wrongArity('ping');
  return args.length === 1 ? PONG : bulk(operand);
}

/** Changes the database for the rest of the script. */
function select(state: CommandContext, operand: string): Reply {
  const database = parseInt64(operand);
  if (database === null) return noIndex;
  const refusal = databaseRefusal(state, Number(database));
  if (refusal === null) state.entry.select(Number(database));
  return refusal ?? OK;
}

/** A time as Redis's TIME returns it: seconds, and microseconds in that second. */
const timeOf = (timeUs: bigint): Reply =>
  array([bulk(String(timeUs / 1_000_000n)), bulk(String(timeUs % 1_000_000n))]);
