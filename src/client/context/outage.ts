import { ConflictError, LockedError, UnavailableError, UnknownOutcomeError } from '../errors.ts';

/** Whether a call has failed because the cluster didn't answer. */
export const isOutage = (error: unknown): error is UnavailableError | UnknownOutcomeError =>
  error instanceof UnknownOutcomeError ||
  (error instanceof UnavailableError &&
    !(error instanceof ConflictError || error instanceof LockedError));

/** Turns an `UnknownOutcomeError` into an `UnavailableError`, for calls that have no lasting effect even
 *  if their command was applied. */
export function withoutDoubt(error: unknown): unknown {
  if (!(error instanceof UnknownOutcomeError)) return error;
  const { command, key, message, node } = error;
  return Object.assign(new UnavailableError(message, { cause: error }), { command, key, node });
}
