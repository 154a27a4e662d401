import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { ReplyError } from '../errors.ts';
import type { CommandOptions } from '../options.ts';
import type { Argument } from './argument.ts';

/** A condition of a transaction: a key must still have the revision that `getWithRevision` has
 *  returned. */
export interface Guard {
  readonly key: Argument;
  readonly revision: number;
}

/** A condition of a transaction: a read of one element must still have the same reply. */
export interface ElementGuard {
  /** The name of the command, the key and the element. */
  readonly read: readonly Argument[];
  readonly reply: Argument | null;
}

/** The options of `transaction`. */
export interface TransactionOptions extends CommandOptions {
  /** The transaction does nothing unless all of these guards hold. */
  readonly guards?: readonly Guard[];
}

/** The value of a key, null if it doesn't exist, and its revision. */
export interface ValueAndRevision {
  readonly value: Uint8Array | null;
  readonly revision: number;
}

/** The whole transaction as one command. */
export function transactionRequest(
  commands: readonly (readonly Argument[])[],
  guards: readonly Guard[] = [],
  elements: readonly ElementGuard[] = [],
): readonly Argument[] {
  // Loops, because `flatMap` would take a quarter of the time of a client with many leases.
  const words: Argument[] = ['TRANSACTION'];
  for (const { key, revision } of guards) words.push('IFREV', key, String(revision));
  for (const { read, reply } of elements) {
    if (reply === null) words.push('IFNULL', ...read);
    else words.push('IFREPLY', ...read, reply);
  }
  for (const command of commands) {
    words.push(String(command.length));
    for (const word of command) words.push(word);
  }
  return words;
}

/** The replies to the commands of a transaction; null if a guard didn't hold. */
export function repliesOf(reply: RespValue): readonly RespValue[] | null {
  if (reply.kind === 'null') return null;
  if (reply.kind === 'array') return reply.items;
  throw new ReplyError(`ERR TRANSACTION answered ${reply.kind}`);
}

export function valueAndRevisionOf(reply: RespValue): ValueAndRevision {
  const [value, revision] = reply.kind === 'array' ? reply.items : [];
  if (revision?.kind !== 'integer') throw new ReplyError(`ERR GETREV answered ${reply.kind}`);
  return {
    value: value?.kind === 'bulk' ? value.bytes : null,
    revision: Number(revision.value),
  };
}
