import { byteString } from '../../base/bytes/bytes.ts';
import type { CommandInfo } from '../../kv/commands/command-info.ts';
import { commands } from '../../protocol/commands/command-table.ts';
import { topicNames } from '../../protocol/commands/help.ts';
import { syntaxParts } from '../syntax-parts.ts';
import { lastWordOf, typedWord } from './quoting.ts';

/** The word that is being typed, and its possible completions, each followed by a space. */
export interface Completion {
  readonly candidates: readonly string[];
  readonly typed: string;
}

export interface CompletionSource {
  /** The names of the prompt's own commands, each with its leading dot. */
  readonly dotCommands: readonly string[];
  /** Finds some keys that start with these bytes. It must answer quickly, if necessary with an empty
   *  list. */
  readonly keys: (prefix: Uint8Array) => Promise<readonly Uint8Array[]>;
}

/** Completes the last word of a line: a command, a subcommand, a key or an option. */
export async function complete(text: string, source: CompletionSource): Promise<Completion> {
  const word = lastWordOf(text);
  if (word === null) return { candidates: [], typed: '' };
  const { typed } = word;
  const before = word.before.map((bytes) => byteString(bytes));
  if (before.length === 0) {
    const isDot = typed.startsWith('.');
    const names = isDot ? source.dotCommands : commandNames;
    return { candidates: matching(names, typed), typed };
  }
  if (/^\.?help$/i.test(before[0]!)) {
    const names = [...new Set([...topicNames, 'prompt', ...commandNames, ...source.dotCommands])];
    return { candidates: matching(names, typed), typed };
  }
  const subcommands = before.length === 1 ? secondWords(before[0]!) : [];
  if (subcommands.length > 0) return { candidates: matching(subcommands, typed), typed };
  const spec = specOf(before);
  if (spec === null) return { candidates: [], typed };
  if (isKey(spec, before.length)) {
    const keys = await source.keys(word.bytes);
    return { candidates: keys.map((key) => `${typedKey(key, typed)} `), typed };
  }
  // No options are offered for an empty word, because the hint already shows them.
  const options = typed === '' ? [] : optionWords(spec, before.length);
  return { candidates: matching(options, typed), typed };
}

/** The part of a command's syntax that can follow a text: "value [NX | XX]". */
export function hintFor(text: string): string {
  const word = lastWordOf(text);
  if (word === null) return '';
  const words = word.before.map((bytes) => byteString(bytes));
  // The word that is being typed already counts as an argument.
  if (word.typed !== '') words.push(byteString(word.bytes));
  const spec = specOf(words);
  if (spec === null) return '';
  const nameWords = spec.name.split('|').length;
  const parts = syntaxParts(spec.syntax).slice(nameWords);
  const hint = withoutTaken(parts, words.slice(nameWords)).join(' ');
  return hint === '' || word.typed === '' ? hint : ` ${hint}`;
}

/** The command that these words begin with, or null. */
export function specOf(words: readonly string[]): CommandInfo | null {
  const [first = '', second = ''] = words.map((word) => word.toLowerCase());
  const find = (name: string) => commands.find((spec) => spec.name === name) ?? null;
  return find(`${first}|${second}`) ?? find(first);
}

/** The distinct first words of all commands, such as CLIENT for CLIENT LIST. */
export const commandNames: readonly string[] = [
  ...new Set(commands.map(({ name }) => name.split('|')[0]!)),
];

function secondWords(first: string): readonly string[] {
  const start = `${first.toLowerCase()}|`;
  return commands
    .filter(({ name }) => name.startsWith(start))
    .map(({ name }) => name.slice(start.length));
}

/** The words with this start, in lower case if the typed text has lower-case letters. */
function matching(words: readonly string[], typed: string): readonly string[] {
  const isSmall = /[a-z]/.test(typed) || typed.startsWith('.');
  return words
    .map((word) => (isSmall ? word.toLowerCase() : word.toUpperCase()))
    .filter((word) => word.startsWith(typed))
    .map((word) => `${word} `);
}

function isKey({ keys: { first, last, step } }: CommandInfo, position: number): boolean {
  if (first === 0 || position < first || (position - first) % step !== 0) return false;
  return last < 0 || position <= last;
}

/** Formats a key as it must be typed, in quotes if the user began the word with a quote. */
function typedKey(key: Uint8Array, typed: string): string {
  const word = typedWord(key);
  return typed.startsWith('"') && !word.startsWith('"') ? `"${word}"` : word;
}

/** The words in capitals that the syntax allows at this position: NX, XX, GET. */
function optionWords({ name, syntax }: CommandInfo, position: number): readonly string[] {
  const nameWords = name.split('|').length;
  const parts = syntaxParts(syntax).slice(nameWords);
  const at = position - nameWords;
  const fixed = fixedCount(parts);
  const possible = at < fixed ? parts.slice(at, at + 1) : parts.slice(fixed);
  const words = possible.join(' ').split(/[\s[\]<>|]+/);
  return [...new Set(words.filter((word) => /^[A-Z][A-Z-]*$/.test(word)))];
}

/** The number of parts of a command's syntax before the first optional one. */
function fixedCount(parts: readonly string[]): number {
  const optional = parts.findIndex((part) => part.startsWith('['));
  return optional < 0 ? parts.length : optional;
}

/** The parts of a syntax that these arguments haven't used. Repeatable parts always remain. */
function withoutTaken(parts: readonly string[], args: readonly string[]): readonly string[] {
  const fixed = fixedCount(parts);
  const rest = args.slice(fixed).map((arg) => arg.toUpperCase());
  const options = parts.slice(fixed).filter((part) => {
    const words = part.split(/[\s[\]|]+/);
    return part.includes('...') || !rest.some((arg) => words.includes(arg));
  });
  return [...parts.slice(Math.min(args.length, fixed), fixed), ...options];
}
