import { byteString, EMPTY_BYTES } from '../../base/bytes/bytes.ts';
import { FEATURE_LEVEL, type FeatureLevel } from '../../base/log/feature-level.ts';
import type { KeyAccess } from '../access/user.ts';
import type { ExitRule } from './exit-rules.ts';

/** The description of a command. Help, completion, `COMMAND`, permissions and the docs are made from
 *  it. */
export interface CommandInfo {
  /** The command's name in lower case. A subcommand is written as "client|capa". */
  readonly name: string;
  /** How to write the command, in the notation of Redis's documentation. */
  readonly syntax: string;
  readonly summary: string;
  /** The number of arguments including the name. Negative: at least this many. By default it follows from
   *  the syntax (`arityOf`). */
  readonly arity: number;
  /**
   * The most arguments, including the name, of a command with a negative `arity`; 0 means no limit. As in
   * Redis, excess arguments fail only when the command runs, so MULTI still queues such a command.
   */
  readonly argumentsMax: number;
  /** Redis's flags, as COMMAND INFO returns them. Permissions depend on them too. */
  readonly flags: readonly CommandFlag[];
  /** Whether the command leaves the data unchanged, so that a client can safely retry it. */
  readonly isRead: boolean;
  readonly keys: KeyPositions;
  readonly access: Access;
  readonly group: CommandGroup;
  /** The time complexity, worded as in Redis's documentation. */
  readonly complexity: string;
  /** Markdown for docs/reference/commands.md: the differences from Redis, if any. For a command that
   *  Redis lacks, it explains the arguments and the reply. */
  readonly remark: string;
  /** Example invocations: the words after `dkvs` in a shell. */
  readonly examples: readonly string[];
  /** What `dkvs help` says besides the summary. */
  readonly notes: readonly string[];
  /** Replies that aren't errors, but make `dkvs` exit with another code than 0. */
  readonly exits: readonly ExitRule[];
}

/** What a command does with keys and channels. A user needs the permission for it. */
export type Access =
  /** The command needs the same access to all of its keys. */
  | KeyAccess
  /** The access to the first key, the second, and so on. The last one counts for all further keys. */
  | readonly KeyAccess[]
  /** The access that the command needs to its keys depends on its options. */
  | ((args: readonly Uint8Array[], level: FeatureLevel) => KeyAccess)
  /** The command accesses every key in the store, although it names none. */
  | { readonly allKeys: KeyAccess }
  /** The arguments in this range are channels. */
  | { readonly channels: readonly [from: number, to: number] }
  /** All arguments are patterns of channels. */
  | 'patterns'
  /** The command accesses no key, or checks each key itself. */
  | 'none';

/** Redis's names for groups of commands. */
export type CommandGroup =
  | 'string'
  | 'bitmap'
  | 'hyperloglog'
  | 'hash'
  | 'set'
  | 'sorted-set'
  | 'geo'
  | 'list'
  | 'stream'
  | 'generic'
  | 'transactions'
  | 'connection'
  | 'server'
  | 'cluster'
  | 'scripting'
  | 'pubsub';

/** Redis's names for the flags of commands. */
export type CommandFlag =
  | 'write'
  | 'readonly'
  | 'denyoom'
  | 'admin'
  | 'noscript'
  | 'loading'
  | 'stale'
  | 'fast'
  | 'no_auth'
  | 'allow_busy'
  | 'blocking'
  | 'movablekeys'
  | 'pubsub';

/** Which arguments are keys. `first` is 0 if no key has a fixed place; a negative `last` counts from the
 *  end. */
export interface KeyPositions {
  readonly first: number;
  readonly last: number;
  readonly step: number;
  /** The position of the argument that says how many keys follow it, if the command has one. */
  readonly countAt?: number;
  /** The distance between the keys that follow a count: 2 if each has a value after it. The default is
   *  1. */
  readonly countedStep?: number;
  /** A keyword, such as STREAMS or STORE, that is followed by further keys. */
  readonly after?: WordBeforeKeys;
}

export interface WordBeforeKeys {
  /** The keyword that precedes the keys, in capitals. */
  readonly word: string;
  /** The first position among the arguments at which the word can be. */
  readonly from: number;
  /** Finds the position of the keyword, skipping operands that happen to equal it. Returns -1 if the
   *  keyword is missing, or comes after an option that this feature level lacks. */
  find(args: readonly Uint8Array[], level: FeatureLevel): number;
  /** How many keys follow the keyword. By default, the first half of the remaining arguments are keys. */
  readonly keys?: number;
}

export const hasKeys = ({ first, countAt, after }: KeyPositions): boolean =>
  first > 0 || countAt !== undefined || after !== undefined;

/** Where the keys of a request are among its arguments. If there are too few arguments, the last place
 *  is after their end. */
export function keyPlaces(
  { first, last, step, countAt, countedStep = 1, after }: KeyPositions,
  args: readonly Uint8Array[],
  level: FeatureLevel = FEATURE_LEVEL,
): readonly number[] {
  const places: number[] = [];
  const end = last < 0 ? args.length + last : last;
  if (first > 0) for (let at = first; at <= end; at += step) places.push(at);
  const wordAt = after?.find(args, level) ?? -1;
  if (wordAt !== -1) {
    const count = after!.keys ?? Math.floor((args.length - wordAt - 1) / 2);
    for (let at = wordAt + 1; at <= wordAt + count; at++) places.push(at);
  }
  if (countAt === undefined) return places;
  const count = Number(byteString(args[countAt] ?? EMPTY_BYTES));
  const counted = Number.isInteger(count) ? countAt + count * countedStep : countAt;
  for (let at = countAt + 1; at <= Math.min(counted, args.length); at += countedStep)
    places.push(at);
  return places;
}

export const NO_KEYS: KeyPositions = { first: 0, last: 0, step: 0 };
export const ONE_KEY: KeyPositions = { first: 1, last: 1, step: 1 };
export const TWO_KEYS: KeyPositions = { first: 1, last: 2, step: 1 };
export const ALL_KEYS: KeyPositions = { first: 1, last: -1, step: 1 };
export const KEYS_AND_VALUES: KeyPositions = { first: 1, last: -1, step: 2 };

/** Derives `CommandInfo.arity` from a syntax, by counting the words that aren't optional. */
export function arityOf(syntax: string): number {
  let words = syntax;
  while (words.includes('[')) words = words.replace(/\[[^[\]]*\]/g, '');
  let isFixed = words === syntax;
  const shortest = (_: string, group: string): string => {
    const choices = group.split('|').sort((a, b) => countWords(a) - countWords(b));
    if (countWords(choices[0]!) < countWords(choices.at(-1)!)) isFixed = false;
    return choices[0]!;
  };
  while (words.includes('<')) words = words.replace(/<([^<>]*)>/g, shortest);
  return isFixed ? countWords(words) : -countWords(words);
}

const countWords = (text: string): number => text.match(/\S+/g)?.length ?? 0;

/** Whether the command's arity allows this many arguments, including the name. */
export function arityFits({ arity }: CommandInfo, count: number): boolean {
  return arity >= 0 ? count === arity : count >= -arity;
}

/** Whether this many arguments, including the name, exceed the command's `argumentsMax`. */
export const hasTooMany = ({ argumentsMax }: CommandInfo, count: number): boolean =>
  argumentsMax > 0 && count > argumentsMax;
