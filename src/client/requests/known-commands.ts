import { wrongArity } from '../../protocol/errors.ts';
import type { Argument } from './argument.ts';
import * as lists from './command-lists.ts';

/*
 * What the client must know about commands. It doesn't import the nodes' table of commands, which
 * would be most of the library's size.
 */
export const words = (text: string): ReadonlySet<string> => new Set(text.trim().split(/\s+/));

const READS = words(lists.READS);
const FAST_READS = words(lists.FAST_READS);
const WRITES = words(lists.WRITES);
const BLOCKING = words(lists.BLOCKING);
const ANYWHERE = words(lists.ANYWHERE);
const KEYLESS = words(lists.KEYLESS);
const COUNTED = words(lists.COUNTED);
const COUNTED_FIRST = words(lists.COUNTED_FIRST);
const SUBCOMMANDS = words(lists.SUBCOMMANDS);
const STREAMS = words(lists.STREAMS);

/** Commands without arguments that change the state of a connection, which all callers share. */
const BARE = words('multi exec discard unwatch');
/** Commands that change the state of a connection and take at least one argument. */
const WITH_NAMES = words('watch subscribe psubscribe ssubscribe');
/** Commands that change the state of a connection and take any number of arguments. */
const WITH_ANY = words('unsubscribe punsubscribe sunsubscribe');

/** How a command is routed and retried. `other` commands go to the leader, once. */
export type CommandKind = 'read' | 'write' | 'anywhere' | 'other';

/** How a command is routed and retried. @param name in lower case */
export function kindOf(name: string): CommandKind {
  if (READS.has(name)) return 'read';
  if (WRITES.has(name)) return 'write';
  return ANYWHERE.has(name) ? 'anywhere' : 'other';
}

/** Whether a read takes little time, and returns at most a few values. @param name in lower case */
export const isPointRead = (name: string, args: readonly Argument[]): boolean =>
  args.length <= 4 && FAST_READS.has(name);

/** Whether a command may change keys or send messages, and doesn't wait for another client. */
export function isPromptWrite(args: readonly Argument[]): boolean {
  if (args[0] === 'GET' || args[0] === 'SET') return args[0] === 'SET';
  const name = String(args[0]).toLowerCase();
  return WRITES.has(name) && !BLOCKING.has(name);
}

/** The first key of a command on keys; null: it has none. @param name in lower case */
export function firstKey(name: string, args: readonly Argument[]): Argument | null {
  if (name === 'transaction') {
    // In a TRANSACTION, the guards come first, and then the commands, each after its number of arguments.
    if (args[1] === 'IFREV') return args[2] ?? null;
    if (args[1] === 'IFREPLY' || args[1] === 'IFNULL') return args[3] ?? null;
    return firstKey(String(args[2]).toLowerCase(), args.slice(2));
  }
  if (KEYLESS.has(name) || !(READS.has(name) || WRITES.has(name))) return null;
  const countAt = COUNTED_FIRST.has(name) ? 1 : COUNTED.has(name) ? 2 : 0;
  if (countAt > 0) return Number(args[countAt]) > 0 ? (args[countAt + 1] ?? null) : null;
  if (STREAMS.has(name)) {
    const at = args.findIndex((arg) => /^streams$/i.test(String(arg)));
    return at === -1 ? null : (args[at + 1] ?? null);
  }
  return args[SUBCOMMANDS.has(name) ? 2 : 1] ?? null;
}

/**
 * Why a command can't be sent over a connection that others share; null: it can.
 * @param name in lower case
 * @param argumentCount without the name
 */
export function connectionBoundRefusal(name: string, argumentCount: number): string | null {
  if (!BARE.has(name) && !WITH_NAMES.has(name) && !WITH_ANY.has(name)) return null;
  const isWrong = argumentCount === 0 ? WITH_NAMES.has(name) : BARE.has(name);
  if (isWrong) return wrongArity(name).text;
  const instead = name.endsWith('subscribe')
    ? '`dkvs subscribe` or a Redis client'
    : 'transaction()';
  return `ERR ${name.toUpperCase()} needs a connection of its own: use ${instead}`;
}
