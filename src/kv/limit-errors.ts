import type { Reply } from '../base/replies/reply.ts';
import { AllowanceExceeded } from './allowance/work-memory.ts';
import { allowanceExceeded, ReplyTooLong, tooMuchWork } from './commands/errors.ts';
import { TooMuchWork } from './work.ts';

/** Runs a command. If it throws because it exceeds a limit, the exception becomes its error reply. */
export function catchLimitErrors(command: () => Reply, allowedBytes: number): Reply {
  try {
    return command();
  } catch (error) {
    if (error instanceof ReplyTooLong) return error.reply;
    if (error instanceof TooMuchWork) return tooMuchWork;
    if (error instanceof AllowanceExceeded) return allowanceExceeded(allowedBytes);
    throw error;
  }
}
