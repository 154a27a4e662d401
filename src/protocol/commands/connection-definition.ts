import { arityOf, type CommandInfo, NO_KEYS } from '../../kv/commands/command-info.ts';

/** A command that the node answers itself, whether or not it leads. Its behaviour is in
 *  service/commands/handlers.ts, under the same name. */
export interface ConnectionDefinition<N extends string> extends CommandInfo {
  readonly where: 'connection';
  readonly name: N;
  /** Whether the command waits until the connection has the replies to all earlier ones, because it
   *  changes the form of replies or depends on those commands. The others run at once. */
  readonly inOrder: boolean;
}

type Description = Pick<CommandInfo, 'syntax' | 'summary' | 'flags' | 'group'> &
  Partial<ConnectionDefinition<string>>;

export function defineConnectionCommands<const N extends string>(
  commands: readonly (Description & { readonly name: N })[],
): readonly ConnectionDefinition<N>[] {
  return commands.map((command) => ({
    where: 'connection',
    arity: arityOf(command.syntax),
    argumentsMax: 0,
    isRead: true,
    keys: NO_KEYS,
    access: 'none',
    complexity: 'O(1)',
    remark: '',
    examples: [],
    notes: [],
    exits: [],
    inOrder: false,
    ...command,
  }));
}

/** The subcommand HELP of a command. */
export const helpAbout = <const C extends string>(container: C) => ({
  name: `${container}|help` as const,
  summary: `Lists the subcommands of ${container.toUpperCase()}.`,
  syntax: `${container.toUpperCase()} HELP`,
});

/** The most arguments of a connection command that does work for each argument. Redis has no such
 *  limit. */
export const WORDS_MAX = 128;
export const LIST_MAX = 8192;
