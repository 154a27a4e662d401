import type { OptionSpec } from '../../nodejs/settings/options.ts';
import { commonOptions } from '../../nodejs/settings/settings.ts';
import type { CliCommand } from '../command.ts';
import { refusedPasswordFlag } from '../login/password-flag.ts';
import { takesNextArgument } from './arguments.ts';

/**
 * Finds the name of the command after flags, as in `dkvs --keep 7d backup`. Only a command knows which of
 * its flags take a value: `--keep` of `demo` takes none. So each command reads the flags in its own way,
 * and fits if it then arrives at its name. The one that lacks the fewest of the flags wins.
 * @param nameless the command that runs if there are only flags
 * @returns the position of the name; at least `words.length` if there are only flags
 * @throws CliError for a flag with a password
 */
export function commandPosition(
  words: readonly string[],
  all: readonly CliCommand[],
  nameless: string,
): number {
  const names = [nameless, ...words.map((word) => word.toLowerCase())];
  const [best] = all
    .filter(({ name }) => names.includes(name))
    .map((command) => ({ name: command.name, ...skipFlags(words, command, all) }))
    .filter(({ name, at, lacking }) =>
      at < words.length ? words[at]!.toLowerCase() === name : name === nameless && lacking === 0,
    )
    .sort((one, other) => one.lacking - other.lacking || one.at - other.at);
  const { at } = best ?? skipFlags(words, null, all);
  // Otherwise the password could be taken for the command, and shown in an error.
  for (const word of words.slice(0, at).filter(isFlag)) {
    const refused = refusedPasswordFlag(word.slice(2));
    if (refused !== null) throw refused;
  }
  return at;
}

export const isFlag = (word: string | undefined): boolean => word?.startsWith('--') === true;

/** Passes the flags at the start as this command reads them, and counts those that it lacks. Such a flag
 *  is an error in any case; its value is guessed, so that the error names the flag. */
function skipFlags(
  words: readonly string[],
  command: CliCommand | null,
  all: readonly CliCommand[],
): { readonly at: number; readonly lacking: number } {
  let [at, lacking] = [0, 0];
  while (isFlag(words[at])) {
    const word = words[at++]!;
    if (word === '--') break;
    const isNamed = ({ name }: OptionSpec) => `--${name}` === word.split('=', 1)[0];
    let specs = [...(command?.options ?? []), ...commonOptions].filter(isNamed);
    if (specs.length === 0) {
      lacking++;
      specs = all.flatMap(({ options }) => options.filter(isNamed));
    }
    const next = words[at]?.toLowerCase();
    const hasValue =
      specs.length > 0
        ? specs.some(takesNextArgument)
        : command !== null && !isFlag(next) && next !== command.name;
    if (hasValue && !word.includes('=')) at++;
  }
  return { at, lacking };
}
