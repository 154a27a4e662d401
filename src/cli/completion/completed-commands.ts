import type { OptionSpec } from '../../nodejs/settings/options.ts';
import { commonOptions } from '../../nodejs/settings/settings.ts';
import { type CliCommand, dataSyntax } from '../command.ts';

export interface CompletedCommand {
  readonly name: string;
  readonly summary: string;
  readonly flags: readonly OptionSpec[];
  /** The fixed words that can follow the command's name, such as `dump` and `verify`, or NX and XX. */
  readonly words: readonly string[];
}

export function completedCommands(commands: readonly CliCommand[]): readonly CompletedCommand[] {
  const names = commands.map(({ name }) => name);
  const known = commands.map((command) => ({
    name: command.name,
    summary: command.summary,
    flags: [...command.options, ...commonOptions],
    // In the syntax of data commands, words in capitals are typed as they are.
    words: command.actions ?? capitals(dataSyntax(command)),
  }));
  const help = {
    name: 'help',
    summary: 'Explains a command.',
    flags: [],
    words: [...names, 'data'],
  };
  return [...known, help];
}

/** The flags of a plain `dkvs` without a command, which opens the prompt. */
export function promptFlags(commands: readonly CompletedCommand[]): readonly OptionSpec[] {
  return commands.find(({ name }) => name === 'prompt')?.flags ?? [];
}

/** The flags of all commands, without duplicates. Any of them can precede the command. */
export function allFlags(commands: readonly CompletedCommand[]): readonly OptionSpec[] {
  const flags = commands.flatMap((command) => command.flags);
  return [...new Map(flags.map((flag) => [flag.name, flag])).values()];
}

function capitals(syntax: string): readonly string[] {
  return [...new Set(syntax.split(/[\s[\]|]+/).filter((word) => /^[A-Z][A-Z-]*$/.test(word)))];
}
