import { type ErrorReply, error, type Reply } from '../../base/replies/reply.ts';
import type { CommandContext } from '../command-context.ts';
import { run } from '../commands/definition.ts';
import { commandFailed, outOfMemory } from '../commands/errors.ts';
import { HeldReplies } from '../commands/held-replies.ts';
import { type AnyCommand, operationsByKind } from '../commands/registry.ts';
import { replyBytes } from '../commands/reply-size.ts';
import { OWN_BYTES_MAX } from './replies.ts';
import { ITEM_MEASURE, textBytes } from './reply-measure.ts';

/** A command may always have a reply of this length. So none fails that has changed something besides
 *  keys, such as a setting, which a failed command wouldn't take back. */
const REPLY_BUDGET_MIN = 64 * 1024;

const NOT_RUN = error(
  `ERR not run: the earlier replies of the transaction are longer than ${OWN_BYTES_MAX} bytes`,
);

/**
 * Runs a transaction below feature level 9, where a limit fails only single commands.
 * @param isGuarded whether it runs above `maxmemory`, within `undoIfDataGrows`
 */
export function runSplitTransaction(
  state: CommandContext,
  commands: readonly AnyCommand[],
  isAtomic: boolean,
  isGuarded: boolean,
): Reply {
  const { limitOnAllReplies, transactionReplySizes } = state.rules;
  const sizeOf = transactionReplySizes ? ITEM_MEASURE.reply : textBytes;
  const bytesMax = limitOnAllReplies ? state.entry.replyBudget : Number.POSITIVE_INFINITY;
  const replies = new HeldReplies();
  let failure: ErrorReply | null = null;
  const runAll = (): boolean => {
    state.spend(commands.length);
    let bytes = 0;
    for (const command of commands) {
      const operation = operationsByKind.get(command.kind)!;
      const returnsValues = operation.returnsValues || ('get' in command && command.get === true);
      const isRefused = bytes > bytesMax || (bytes > OWN_BYTES_MAX && returnsValues);
      const room = Math.min(Math.max(bytesMax - bytes, REPLY_BUDGET_MIN), state.entry.replyBudget);
      const reply = isRefused ? NOT_RUN : run(operation, state, command, room);
      bytes += limitOnAllReplies ? replyBytes(reply, state.work) : sizeOf(reply);
      if ((isAtomic || isGuarded) && state.entry.isUndoTooLarge) failure = outOfMemory;
      else if (isAtomic && reply.kind === 'error')
        failure = commandFailed(replies.length + 1, reply);
      if (failure !== null) return false;
      replies.add(reply, transactionReplySizes ? bytes : 0);
    }
    return true;
  };
  if (isAtomic) state.entry.attempt(runAll);
  else runAll();
  return failure ?? replies.finish();
}
