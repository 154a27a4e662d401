import type { OptionSpec } from '../../nodejs/settings/options.ts';
import { commonOptions } from '../../nodejs/settings/settings.ts';
import type { CliCommand } from '../command.ts';
import type { CommandTable } from '../commands.ts';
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
export async function commandPosition(
  words: readonly string[],
  table: CommandTable,
  nameless: string,
): Promise<number> {
  const at = await bestPosition(words, table, nameless);
  // Otherwise the password could be taken for the command, and shown in an error.
  for (const word of words.slice(0, at).filter(isFlag)) {
    const refused = refusedPasswordFlag(word.slice(2));
    if (refused !== null) throw refused;
  }
  return at;
}

/** Loading all commands doubles the time of a short one. So they are loaded only if no command has all
 *  the flags. */
async function bestPosition(
  words: readonly string[],
  table: CommandTable,
  nameless: string,
): Promise<number> {
  const named: CliCommand[] = [];
  const fitOf = (command: CliCommand, all: readonly CliCommand[]) => {
    const { at, lacking } = skipFlags(words, command, all);
    const { name } = command;
    const fits =
      at < words.length ? words[at]!.toLowerCase() === name : name === nameless && lacking === 0;
    return fits ? [{ at, lacking }] : [];
  };
  for (const [place, word] of [...words, nameless].entries()) {
    const command = isFlag(word) ? undefined : await table.find(word.toLowerCase());
    if (command === undefined) continue;
    const [fit] = fitOf(command, []);
    if (fit?.lacking === 0 && (fit.at === place || place === words.length)) return fit.at;
    named.push(command);
  }
  const all = await table.all();
  const [best] = named
    .flatMap((command) => fitOf(command, all))
    .sort((one, other) => one.lacking - other.lacking || one.at - other.at);
  return (best ?? skipFlags(words, null, all)).at;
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
