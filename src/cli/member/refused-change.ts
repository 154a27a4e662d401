import { ReplyError, UnknownOutcomeError } from '../../client/errors.ts';
import { CliError, ExitCode } from '../../nodejs/exit.ts';
import { reasonIn } from '../../protocol/errors.ts';
import { unknownOutcome } from '../output/client-errors.ts';

const LOOK_FIRST = 'The change may still happen. See "dkvs status" before you retry the command.';

/** Explains why the cluster has refused to change its members or its leader, or hasn't confirmed it.
 *  Returns other errors unchanged. */
export function refusedChange(error: unknown): unknown {
  if (error instanceof UnknownOutcomeError) return unknownOutcome(error, LOOK_FIRST);
  if (!(error instanceof ReplyError) || error.replyCode !== 'ERR') return error;
  return new CliError(ExitCode.Other, reasonIn(error.message));
}
