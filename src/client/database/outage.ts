import { ConflictError, LockedError, UnavailableError, UnknownOutcomeError } from '../errors.ts';

/** Whether a call has failed because the cluster didn't answer. */
export const isOutage = (error: unknown): error is UnavailableError | UnknownOutcomeError =>
  error instanceof UnknownOutcomeError ||
  (error instanceof UnavailableError &&
    !(error instanceof ConflictError || error instanceof LockedError));

/** The error for a call that leaves nothing behind, whatever has become of its command. */
export function withoutDoubt(error: unknown): unknown {
  if (!(error instanceof UnknownOutcomeError)) return error;
  const { command, key, message, node } = error;
  return Object.assign(new UnavailableError(message, { cause: error }), { command, key, node });
}
