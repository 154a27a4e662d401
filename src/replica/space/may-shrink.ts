import { type Command, definitionOf } from '../../kv/commands/definitions.ts';
import { mayGrow } from '../../kv/commands/growth.ts';
import { commandIn } from '../../kv/commands/transaction.ts';

/** Commands that aren't reads, but delete nothing. (A script that can write counts as adding data.) */
const NO_DELETES: readonly Command['kind'][] = [
  'publish',
  'outcome',
  'ifreply',
  'select',
  'eval',
  'evalsha',
];

/**
 * Whether a command may use the log's last free space: it adds no data, but deletes some or lets it
 * expire. Renewing a lock and changing a user or a setting count too, because they may be needed for
 * deleting.
 */
export function mayShrink(command: Command): boolean {
  if (mayGrow(command)) return false;
  if (command.kind === 'transaction') {
    const inner = command.operations.flatMap((operation) => commandIn(operation) ?? []);
    return inner.some((each) => mayShrink(each as Command));
  }
  const definition = definitionOf(command);
  const isRead = 'isRead' in definition && definition.isRead === true;
  return !isRead && !NO_DELETES.includes(command.kind);
}

/** These may be needed for deleting, but not with long arguments. */
const ONLY_IF_SHORT: readonly Command['kind'][] = ['set', 'setex', 'setlease', 'script|load'];

/** How many of a command's `bytes` in the log delete nothing. */
export function ballastBytes(command: Command, bytes: number): number {
  if (command.kind !== 'transaction')
    return mayShrink(command) && !ONLY_IF_SHORT.includes(command.kind) ? 0 : bytes;
  return command.operations.reduce((sum, operation) => {
    const inner = commandIn(operation) as Command | null;
    return sum + (inner === null ? 0 : ballastBytes(inner, operation.length));
  }, 0);
}
