import type { ErrorReply, Reply } from '../../base/replies/reply.ts';
import type { CommandContext } from '../command-context.ts';
import { run } from './definition.ts';
import { commandFailed, limitReached, outOfMemory, replyTooLong } from './errors.ts';
import { HeldReplies } from './held-replies.ts';
import { type AnyCommand, operationsByKind } from './registry.ts';
import { RESP_MEASURE, replyBytes, replyMemoryBytes } from './reply-size.ts';

/**
 * Runs the commands of a transaction. If one of them reaches a limit that Redis doesn't have, all are
 * undone. A command's own error undoes them only in an ATOMIC transaction.
 */
export function runTransaction(
  state: CommandContext,
  commands: readonly AnyCommand[],
  isAtomic: boolean,
): Reply {
  const replies = new HeldReplies();
  let failure: ErrorReply | null = null;
  const { memory } = state.work;
  const { outerBytes } = memory;
  state.spend(commands.length);
  state.entry.attemptTransaction(() => {
    failure = runAll(state, commands, isAtomic, replies);
    return failure === null;
  });
  memory.outerBytes = outerBytes;
  return failure ?? replies.finish();
}

/** @returns why the transaction has to be undone; null if it stays */
function runAll(
  state: CommandContext,
  commands: readonly AnyCommand[],
  isAtomic: boolean,
  replies: HeldReplies,
): ErrorReply | null {
  const { limits, work } = state;
  const { replyBudget } = state.entry;
  const { outerBytes } = work.memory;
  let bytes = RESP_MEASURE.array(commands.length);
  let longestBytes = 0;
  for (const command of commands) {
    const place = replies.length + 1;
    const reply = run(operationsByKind.get(command.kind)!, state, command, replyBudget - bytes);
    if (state.entry.isUndoTooLarge) return outOfMemory;
    if (reply.kind === 'error' && reply.limit !== undefined) return atLimit(commands, place, reply);
    if (reply.kind === 'error' && isAtomic) return commandFailed(place, reply);
    const length = replyBytes(reply, work);
    bytes += length;
    longestBytes = Math.max(longestBytes, length);
    work.memory.outerBytes = outerBytes + replyMemoryBytes(bytes, longestBytes);
    if (bytes > replyBudget) return atLimit(commands, place, replyTooLong(limits.replyBytesMax));
    replies.add(reply, bytes);
  }
  return null;
}

/** The client library reads a page as a transaction of KEYREV and one command. Released versions ask
 *  for a shorter page only after that command's own error. */
function atLimit(commands: readonly AnyCommand[], place: number, cause: ErrorReply): ErrorReply {
  const isPage = commands.length === 2 && commands.some(({ kind }) => kind === 'keyrev');
  return isPage ? cause : limitReached(place, cause);
}
