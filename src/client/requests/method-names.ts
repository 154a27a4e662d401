import type { Argument } from './argument.ts';

type Command = readonly Argument[];

const methods = new WeakMap<Command, string>();

/**
 * Notes which method of the library sends a transaction or a script. Error messages name that method,
 * because `TRANSACTION` or `EVAL` would mean nothing to its caller.
 */
export function sentBy(method: string, command: Command): Command {
  methods.set(command, method);
  return command;
}

export const methodOf = (command: Command): string | undefined => methods.get(command);
