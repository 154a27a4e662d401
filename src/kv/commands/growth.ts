import { type Command, definitionOf } from './definitions.ts';
import { commandIn } from './transaction.ts';

/**
 * Whether a command might increase the size of the data, going by the command alone. A node that is
 * short of disk space refuses such commands, but still lets clients renew locks, read and delete keys,
 * and set TTLs. Every script counts as growing unless it is read-only.
 */
export function mayGrow(command: Command): boolean {
  switch (command.kind) {
    case 'set':
    case 'setlease':
    case 'setex':
      return command.condition !== 'ifeq' || command.value.length > command.comparand.length;
    case 'transaction':
      return command.operations.some((operation) => {
        const inner = commandIn(operation);
        return inner !== null && mayGrow(inner as Command);
      });
    case 'eval':
    case 'evalsha':
      return !command.isReadOnly;
    default:
      return definitionOf(command).needsMemory;
  }
}
