import { isTooNew, notAnInteger } from '../../protocol/errors.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { type Caller, commandError } from '../context/caller.ts';
import { type PlainReply, plainReply } from '../context/plain-reply.ts';
import { isFenced } from '../context/script.ts';
import { ReplyError } from '../errors.ts';
import type { Argument } from '../requests/argument.ts';
import { repliesOf, transactionRequest } from '../requests/transaction.ts';

type Command = readonly Argument[];

/** Matches the error of an undone TRANSACTION … ATOMIC, and captures the failed command's number and
 *  error. */
const UNDONE = /^EXECABORT command (\d+) [^:]*: (.*) \(TRANSACTION/s;

/**
 * Sends a TRANSACTION in which a failing command undoes the others.
 * @param commands the commands in the request
 * @param fences for each command that checks a lock or job, the error to throw if it fails with FENCED
 * @returns null if the cluster is below feature level 8, and nothing was applied
 */
export async function atomic(
  caller: Caller,
  request: Command,
  commands: readonly Command[],
  fences?: ReadonlyMap<Command, () => Error>,
): Promise<RespValue | null> {
  try {
    return await caller.command([...request, 'ATOMIC']);
  } catch (error) {
    if (!(error instanceof ReplyError)) throw error;
    const { message } = error;
    // An older build misreads ATOMIC as the length of a command.
    if (isTooNew(message, 'ATOMIC') || message.startsWith(`${notAnInteger.text} (TRANSACTION`)) {
      return null;
    }
    const [, place, text] = UNDONE.exec(message) ?? [];
    if (text === undefined) throw error;
    const command = commands[Number(place) - 1]!;
    const failure = commandError(command, text, '; nothing was written');
    throw (isFenced(failure) && fences?.get(command)?.()) || failure;
  }
}

export const belowLevel8 = (feature: string): ReplyError =>
  new ReplyError(
    `ERR ${feature} needs feature level 8, so nothing was written: upgrade all nodes of the cluster`,
  );

/** Runs a command only if the cluster has atomic transactions. The type of its reply isn't checked. */
export async function callAtLevel8<R = PlainReply>(
  caller: Caller,
  feature: string,
  command: Command,
): Promise<R> {
  const reply = await atomic(caller, transactionRequest([command]), [command]);
  if (reply === null) throw belowLevel8(feature);
  return plainReply(repliesOf(reply)![0]!) as R;
}
