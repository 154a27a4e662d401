import { byteString } from '../../base/bytes/bytes.ts';
import type { Argument } from '../../client/client.ts';
import { CliError, ExitCode } from '../../nodejs/exit.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';

/**
 * Finds the failure in a reply that isn't an error itself: a transaction that didn't run, or an error
 * among the replies to its commands. What a script returns is only data.
 * @returns null if all of the work was done
 */
export function failureIn([first = '']: readonly Argument[], reply: RespValue): CliError | null {
  const name = (typeof first === 'string' ? first : byteString(first)).toLowerCase();
  if (name.startsWith('eval')) return null;
  if (reply.kind === 'null' && (name === 'exec' || name === 'transaction')) {
    return new CliError(
      ExitCode.ConditionFailed,
      "a watched key has changed, so the transaction didn't run",
    );
  }
  for (const [at, item] of ('items' in reply ? reply.items : []).entries()) {
    if (item.kind !== 'error') continue;
    const hint = 'An error undoes no other part of the command or transaction.';
    return new CliError(ExitCode.Other, `reply ${at + 1} is an error: ${item.text}`, hint);
  }
  return null;
}
