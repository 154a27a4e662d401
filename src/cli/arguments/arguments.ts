import type { Argument } from '../../client/client.ts';
import { usageError } from '../../nodejs/exit.ts';
import { quote } from '../../nodejs/quoting.ts';
import { hasOptionalValue, type OptionSpec } from '../../nodejs/settings/options.ts';
import { didYouMean, editDistance, unknownSettingHint } from '../../nodejs/settings/suggest.ts';
import { refusedPasswordFlag } from '../login/password-flag.ts';

export interface ParsedArguments {
  /** The values of each flag, in order. A flag without a value has `true`. */
  readonly flags: ReadonlyMap<string, readonly string[]>;
  readonly positionals: readonly Argument[];
}

interface Word {
  readonly word: Argument;
  readonly flag: Flag | null;
  readonly isAfterDashes?: true;
}

interface Flag {
  readonly name: string;
  /** The definition of the flag; undefined if the flag is unknown. */
  readonly spec: OptionSpec | undefined;
  readonly value: Argument | undefined;
  /** Whether the flag's value is the next argument, as in `--name value`. */
  readonly isSeparate: boolean;
}

/** This flag takes the place of an argument: `dkvs set KEY --stdin`. */
const STDIN = 'stdin';

/**
 * Splits a command line into flags and other arguments. Flags can be anywhere before `--`. Only
 * `-h` is a flag with a single dash, because data can start with one, as in `dkvs incrby stock -5`.
 * @param syntax the syntax of a data command, for `flagsAsData`; empty for any other command.
 * @throws CliError for a flag that is unknown, lacks its value, or doesn't take one.
 */
export function parseArguments(
  argv: readonly Argument[],
  specs: readonly OptionSpec[],
  syntax = '',
): ParsedArguments {
  const words = splitWords(argv, specs);
  const data = flagsAsData(words, syntax);
  const flags = new Map<string, string[]>();
  const positionals: Argument[] = [];
  for (const item of words) {
    const { word, flag } = item;
    if (flag === null || data.has(item)) positionals.push(word);
    else flags.set(flag.name, [...(flags.get(flag.name) ?? []), flagValue(flag, specs, syntax)]);
  }
  if (!flags.has('help')) checkNoFlagAmongData(words, data, syntax);
  return { flags, positionals };
}

/**
 * Finds words that look like flags but are data, because the command would otherwise lack an
 * argument: `dkvs set flag --json` stores `--json`, while `dkvs set flag --json on` stores `on`.
 * Words directly after the name of the command are always flags.
 * @param syntax as for `isArgumentDue`.
 * @throws CliError for an ambiguous `-h`.
 */
function flagsAsData(words: readonly Word[], syntax: string): ReadonlySet<Word> {
  const data = new Set<Word>();
  if (syntax === '') return data;
  const plain = words.filter(({ flag }) => flag === null || flag.name === STDIN);
  const lacksArgument = isArgumentDue(syntax, plain.map(textOf));
  const given: string[] = [];
  let isFirst = true;
  for (const item of words) {
    const { word, flag } = item;
    if (flag === null || flag.name === STDIN) {
      given.push(textOf(item));
      isFirst &&= flag !== null;
      continue;
    }
    if (isFirst || flag.isSeparate) continue;
    // A misspelled `--stdin`, such as `--stdn`, must not be stored as the value.
    const isSlip = flag.spec === undefined && editDistance(flag.name, STDIN) <= 2;
    if (isArgumentDue(syntax, given) && (lacksArgument || flag.name === 'help') && !isSlip) {
      given.push(textOf(item));
      data.add(item);
    } else if (word === '-h' && isOpenEnded(syntax)) {
      throw usageError(
        '-h can mean help or data here',
        'write --help for help or --connect for a host, or put `--` before the arguments to pass it as data',
      );
    }
  }
  // If the command lacks an argument even with the flag-like words as data, they count as flags.
  return isArgumentDue(syntax, given) ? new Set() : data;
}

/**
 * Refuses a flag between two arguments if it could be one itself: an element of a list of any length, as
 * in `dkvs rpush k a --json b`, or the value before an option, as in `dkvs set k --json NX`.
 * @param data the words that only look like flags
 * @throws CliError
 */
function checkNoFlagAmongData(
  words: readonly Word[],
  data: ReadonlySet<Word>,
  syntax: string,
): void {
  if (syntax === '') return;
  /** How many words name what runs, and so come before the data. */
  const names = /^(SUB)?COMMAND /.test(syntax) ? 1 : 0;
  const options: readonly string[] = syntax.replace(/^[^[]*/, '').match(/\b[A-Z]+\b/g) ?? [];
  const given: string[] = [];
  let between: Flag | null = null;
  for (const item of words) {
    if (item.isAfterDashes) return;
    if (item.flag !== null && item.flag.name !== STDIN && !data.has(item)) {
      if (given.length > names) between ??= item.flag;
      continue;
    }
    const isOption = isArgumentDue(syntax, given) && options.includes(textOf(item));
    if (between !== null && (isOpenEnded(syntax) || isOption)) {
      throw usageError(
        `--${between.name} can mean a flag or data here`,
        'put flags before or after all arguments, and `--` before arguments that look like flags',
      );
    }
    between = null;
    given.push(textOf(item));
  }
}

const textOf = ({ word }: Word): string => argumentText(word);

function splitWords(argv: readonly Argument[], specs: readonly OptionSpec[]): readonly Word[] {
  const words: Word[] = [];
  for (let i = 0; i < argv.length; i++) {
    const word = argv[i]!;
    if (word === '--') {
      return [
        ...words,
        ...argv
          .slice(i + 1)
          .map((data) => ({ word: data, flag: null, isAfterDashes: true as const })),
      ];
    }
    const text = word === '-h' ? '--help' : argumentText(word);
    if (!text.startsWith('--')) {
      words.push({ word, flag: null });
      continue;
    }
    const equals = text.indexOf('=');
    const name = equals < 0 ? text.slice(2) : text.slice(2, equals);
    const spec = specs.find((known) => known.name === name);
    const isSeparate =
      equals < 0 && spec !== undefined && takesNextArgument(spec) && i + 1 < argv.length;
    const value = isSeparate ? argv[++i] : equals < 0 ? undefined : word.slice(equals + 1);
    words.push({ word, flag: { name, spec, value, isSeparate } });
  }
  return words;
}

/** The name of the first flag that `specs` lacks. The value of a known flag is never taken for one. */
export const firstUnknownFlag = (
  argv: readonly Argument[],
  specs: readonly OptionSpec[],
): string | undefined =>
  splitWords(argv, specs).find(({ flag }) => flag !== null && flag.spec === undefined)?.flag?.name;

/** The text of a word. Invalid UTF-8 becomes replacement characters. */
export function argumentText(word: Argument): string {
  return typeof word === 'string' ? word : Buffer.from(word).toString();
}

function flagValue(
  { name, spec, value }: Flag,
  specs: readonly OptionSpec[],
  syntax: string,
): string {
  if (spec === undefined) throw unknownFlag(name, specs, syntax !== '');
  if (value !== undefined && typeof value !== 'string') {
    throw usageError(`the value of --${name} isn't valid UTF-8: ${quote(value)}`);
  }
  if (spec.kind === 'flag' && value !== undefined) throw usageError(`--${name} takes no value`);
  if (!takesNextArgument(spec)) return value ?? 'true';
  if (value === undefined) throw usageError(`--${name} needs a value: ${spec.placeholder}`);
  return value;
}

/** Whether the value of a flag can be the next argument: `--name value`. */
export function takesNextArgument(spec: OptionSpec): boolean {
  return spec.kind !== 'flag' && !hasOptionalValue(spec);
}

function unknownFlag(name: string, specs: readonly OptionSpec[], takesData: boolean) {
  const names = specs.map((spec) => spec.name);
  const refused = names.includes('password-file') ? refusedPasswordFlag(name) : null;
  if (refused !== null) return refused;
  const hint = takesData
    ? didYouMean(name, names, '--') || 'to pass it as data, put `--` before it'
    : unknownSettingHint(name, names, '--') ||
      '--help lists the flags; words after `--` are never flags';
  return usageError(`unknown flag --${name}`, hint);
}

/**
 * Whether a command needs another argument after `words`. Then the next word is that argument, even
 * if it looks like a flag.
 * @param syntax as in the help: `key value [NX | IFEQ value]`, `key value [key value ...]`. Words
 *   in capitals are typed as they are.
 */
function isArgumentDue(syntax: string, words: readonly string[]): boolean {
  const required = wordsOf(syntax.split('[', 1)[0]!).length;
  if (words.length < required) return true;
  const repeated = /\[([^[\]]+) (?:\.\.\.|…)\]/.exec(syntax)?.[1];
  if (repeated !== undefined) return (words.length - required) % wordsOf(repeated).length !== 0;
  // An argument is also due if the last word is an option that takes a value, such as `IFEQ`.
  const last = words.length === required ? '' : words.at(-1)!.toUpperCase();
  return /^[A-Z]+$/.test(last) && new RegExp(`\\b${last} [a-z0-9]`).test(syntax);
}

/** Whether the command takes any number of arguments. */
function isOpenEnded(syntax: string): boolean {
  return /\.\.\.|…/.test(syntax);
}

const wordsOf = (text: string): readonly string[] => text.split(' ').filter((word) => word !== '');
