import { byteString, bytesOf } from '../../base/bytes/bytes.ts';
import { knownCommands } from '../../kv/access/rules.ts';
import { arityFits, keyPlaces } from '../../kv/commands/command-info.ts';
import { type ReplicatedCommand, replicatedCommands } from '../../kv/commands/definitions.ts';
import { keySlot } from '../../kv/hash-slot.ts';
import {
  type ErrorReply,
  leftOutCommand,
  unknownCommand,
  unknownSubcommand,
  unsupportedSubcommand,
  wrongArity,
} from '../errors.ts';
import { type ConnectionCommand, connectionCommands, lacksSubcommand } from './connection.ts';
import { whyLeftOut } from './left-out.ts';
import { isWord, wordHash } from './word-hash.ts';

export type CommandSpec = ReplicatedCommand | ConnectionCommand;

/** All commands, in the order of `dkvs help`. */
export const commands: readonly CommandSpec[] = [...replicatedCommands, ...connectionCommands];

/**
 * Finds the command of a request and checks the number of arguments. Errors are those of Redis.
 * Allocates nothing for a valid request.
 */
export function resolveCommand(args: readonly Uint8Array[]): CommandSpec | ErrorReply {
  const entry = lookup(index, args[0]!);
  if (entry === null) return noSuchCommand(args);
  let spec = entry.spec;
  if (entry.subcommands !== null && args.length > 1) {
    const subcommand = lookup(entry.subcommands, args[1]!);
    if (subcommand === null) return noSuchSubcommand(entry.word, args[1]!);
    spec = subcommand.spec;
  }
  if (spec === null) return wrongArity(entry.word);
  return arityFits(spec, args.length) ? spec : wrongArity(spec.name);
}

/** Like `resolveCommand`, given only the name and the number of words. Null if they don't suffice, or are
 *  wrong. */
export function resolveByName(name: Uint8Array, words: number): CommandSpec | null {
  const entry = lookup(index, name);
  if (entry === null || entry.subcommands !== null || entry.spec === null) return null;
  return arityFits(entry.spec, words) ? entry.spec : null;
}

/**
 * Finds a command by its name.
 * @returns null if there is no such command, or if it needs a subcommand.
 */
export function findCommand(name: Uint8Array): CommandSpec | null {
  return lookup(index, name)?.spec ?? null;
}

function firstKey({ keys }: CommandSpec, args: readonly Uint8Array[]): Uint8Array | undefined {
  const at = keys.first > 0 ? keys.first : keyPlaces(keys, args).at(0);
  return at !== undefined && at < args.length ? args[at] : undefined;
}

export const hasKey = (spec: CommandSpec, args: readonly Uint8Array[]): boolean =>
  firstKey(spec, args) !== undefined;

/** The hash slot of the first key; 0 for a command without keys. */
export function commandSlot(spec: CommandSpec, args: readonly Uint8Array[]): number {
  const key = firstKey(spec, args);
  return key === undefined ? 0 : keySlot(key);
}

/** A length that exceeds the name of every command and subcommand. */
const NAME_BYTES_MAX = 32;

const nameIn = (word: Uint8Array): string => byteString(word.subarray(0, NAME_BYTES_MAX));

function noSuchCommand(args: readonly Uint8Array[]): ErrorReply {
  const name = nameIn(args[0]!);
  const reason = whyLeftOut(name);
  return reason === undefined ? unknownCommand(args) : leftOutCommand(name, reason);
}

function noSuchSubcommand(command: string, subcommand: Uint8Array): ErrorReply {
  const reason = whyLeftOut(`${command}|${nameIn(subcommand)}`);
  if (reason !== undefined) return unsupportedSubcommand(command, subcommand, reason);
  return lacksSubcommand(command, subcommand)
    ? unsupportedSubcommand(command, subcommand)
    : unknownSubcommand(command, subcommand);
}

/** A command or a subcommand. `spec` is null if a subcommand has to follow. */
interface IndexEntry {
  readonly word: string;
  spec: CommandSpec | null;
  subcommands: WordIndex | null;
}

/** The commands by the `wordHash` of their names. Names with the same hash share a list. */
type WordIndex = Map<number, IndexEntry[]>;

const index: WordIndex = new Map();
for (const spec of commands) {
  const [first, second] = spec.name.split('|') as [string, string | undefined];
  knownCommands.add(first).add(spec.name);
  const entry = entryOf(index, first);
  if (second === undefined) entry.spec = spec;
  else entryOf((entry.subcommands ??= new Map()), second).spec = spec;
}

/** Finds the entry of a word, or creates it. */
function entryOf(words: WordIndex, word: string): IndexEntry {
  const bytes = bytesOf(word);
  const found = lookup(words, bytes);
  if (found !== null) return found;
  const entry: IndexEntry = { word, spec: null, subcommands: null };
  const hash = wordHash(bytes);
  words.set(hash, [...(words.get(hash) ?? []), entry]);
  return entry;
}

function lookup(words: WordIndex, bytes: Uint8Array): IndexEntry | null {
  const entries = words.get(wordHash(bytes));
  if (entries === undefined) return null;
  for (const entry of entries) if (isWord(bytes, entry.word)) return entry;
  return null;
}
