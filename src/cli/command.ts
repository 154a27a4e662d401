import type { Argument } from '../client/client.ts';
import type { OptionSpec } from '../nodejs/settings/options.ts';
import type { Settings } from '../nodejs/settings/settings.ts';
import type { Io } from './output/io.ts';

export interface CliCommand {
  readonly name: string;
  readonly group: 'cluster' | 'data' | 'tools';
  /** The topic under which the help lists a command that the cluster runs, such as "hashes". */
  readonly topic?: string;
  readonly summary: string;
  /** The syntax after the name: "KEY VALUE [NX | XX]". */
  readonly usage: string;
  /** The lines that follow the usage line in the command's help. */
  readonly description: readonly string[];
  /** Complete command lines, ready to run. */
  readonly examples: readonly string[];
  readonly options: readonly OptionSpec[];
  /** The possible first arguments, if there are only a few: `dump`, `verify`. */
  readonly actions?: readonly string[];
  /** Whether the command accepts binary arguments, which it reads from `words`. For any other command, an
   *  argument that isn't valid UTF-8 is an error. */
  readonly takesBytes?: boolean;
  /**
   * Runs the command.
   * @returns the exit code.
   * @throws CliError or an error of the client library; `main` reports it and derives the exit code.
   */
  run(args: CommandArguments, io: Io): Promise<number>;
}

export interface CommandArguments {
  readonly settings: Settings;
  readonly positionals: readonly string[];
  /** The positional arguments, each as a string or, if it isn't valid UTF-8, as bytes. */
  readonly words: readonly Argument[];
  readonly allCommands: () => Promise<readonly CliCommand[]>;
}

/** Whether the command's syntax has a FILE, DIR or SOURCE other than as the value of a flag. */
export function takesPaths({ group, usage }: CliCommand): boolean {
  return group !== 'data' && /(?<!--[a-z-]+ )\b(FILE|DIR|SOURCE)\b/.test(usage);
}

/** The argument syntax of a command that the cluster runs; empty for any other command. */
export function dataSyntax({ group, name, usage }: CliCommand): string {
  return group === 'data' && name !== 'prompt' ? usage : '';
}

/** The syntax of the arguments that are data, which may look like flags; empty if there are none. */
export const parsedSyntax = (command: CliCommand): string =>
  command.name === 'explain' ? 'COMMAND [ARGUMENT …]' : dataSyntax(command);
