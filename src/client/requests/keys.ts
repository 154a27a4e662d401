import { utf8Decode } from '../../base/bytes/utf8.ts';
import type { Argument } from './argument.ts';
import * as lists from './command-lists.ts';
import { firstKey, words } from './known-commands.ts';

/** Finds the keys among the arguments of a command, which begin with its name. */
type KeyFinder = (args: readonly Argument[]) => readonly Argument[];

export const textOf = (arg: Argument = ''): string =>
  typeof arg === 'string' ? arg : utf8Decode(arg);
export const lowerCase = (arg: Argument | undefined): string => textOf(arg).toLowerCase();
const isWord = (arg: Argument | undefined, word: string): boolean =>
  arg?.length === word.length && lowerCase(arg) === word;

/** The keys after the argument that has their number. @param step 2 if a value follows each key */
function counted(args: readonly Argument[], countAt: number, step = 1): readonly Argument[] {
  const count = Number(textOf(args[countAt]));
  const following = count > 0 ? args.slice(countAt + 1, countAt + 1 + count * step) : [];
  return following.filter((_, at) => at % step === 0);
}

/** The first argument, and the destination that STORE or STOREDIST names. */
const withDestination: KeyFinder = (args) =>
  args.filter(
    (_, at) => at === 1 || isWord(args[at - 1], 'store') || isWord(args[at - 1], 'storedist'),
  );

/**
 * The keys of XREAD or XREADGROUP: the first half of the arguments after STREAMS.
 * @param from where the search for STREAMS starts, because a group can have that name, too
 */
function streams(args: readonly Argument[], from: number): readonly Argument[] {
  const at = args.findIndex((arg, i) => i >= from && isWord(arg, 'streams'));
  return at === -1 ? [] : args.slice(at + 1, at + 1 + (args.length - at - 1) / 2);
}

/** Splits a TRANSACTION. Its guards come first, and then the commands, each after its number of
 *  arguments. */
export function partsOfTransaction(args: readonly Argument[]): {
  readonly guarded: Argument[];
  readonly commands: (readonly Argument[])[];
} {
  const guarded: Argument[] = [];
  const commands: (readonly Argument[])[] = [];
  for (let at = 1; at < args.length;) {
    const length = Number(textOf(args[at]));
    if (isWord(args[at], 'ifrev')) {
      guarded.push(...args.slice(at + 1, at + 2));
      at += 3;
    } else if (isWord(args[at], 'ifreply') || isWord(args[at], 'ifnull')) {
      guarded.push(...args.slice(at + 2, at + 3));
      at += isWord(args[at], 'ifnull') ? 4 : 5;
    } else if (Number.isInteger(length) && length > 0) {
      commands.push(args.slice(at + 1, at + 1 + length));
      at += 1 + length;
    } else at++;
  }
  return { guarded, commands };
}

function inTransaction(args: readonly Argument[]): readonly Argument[] {
  const { commands, guarded: keys } = partsOfTransaction(args);
  for (const command of commands) {
    const name = lowerCase(command[0]);
    if (name !== 'transaction') for (const key of keysOf(name, command)) keys.push(key);
  }
  return keys;
}

const BLOCKING = words(lists.BLOCKING);

const each = (names: string, find: KeyFinder): (readonly [string, KeyFinder])[] =>
  [...words(names)].map((name) => [name, find]);

/** The commands that have other keys than `firstKey` finds. A later row overrides an earlier one. A test
 *  compares them with the server's table. */
const FINDERS: ReadonlyMap<string, KeyFinder> = new Map([
  ...each(lists.ALL_KEYS, (args) => args.slice(1)),
  ...each(lists.KEYS_AND_VALUES, (args) => args.filter((_, at) => at % 2 === 1)),
  ...each(lists.TWO_KEYS, (args) => args.slice(1, 3)),
  ...each(lists.COUNTED_FIRST, (args) => counted(args, 1)),
  ...each(lists.COUNTED, (args) => counted(args, 2)).filter(([name]) => !BLOCKING.has(name)),
  ...each(lists.KEY_AND_COUNTED, (args) => [...args.slice(1, 2), ...counted(args, 2)]),
  // Only a command whose keys fit none of the generated lists needs a row of its own.
  ...each('msetex', (args) => counted(args, 1, 2)),
  ...each('bitop', (args) => args.slice(2)),
  ...each('xinfo object memory', (args) => args.slice(2, 3)),
  ...each('sort georadius georadiusbymember', withDestination),
  ...each('xread', (args) => streams(args, 1)),
  ...each('xreadgroup', (args) => streams(args, 4)),
  ...each('transaction', inTransaction),
]);

/**
 * The keys of a command that doesn't block, each once. Bytes are decoded, so that they equal the
 * same key as text.
 * @param name in lower case
 */
export function keysOf(name: string, args: readonly Argument[]): readonly string[] {
  const find = FINDERS.get(name);
  if (find !== undefined) return [...new Set(find(args).map((key) => textOf(key)))];
  const key = firstKey(name, args);
  return key === null ? [] : [textOf(key)];
}
