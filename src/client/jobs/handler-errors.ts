import { type Duration, delayMsOf } from '../duration.ts';

/** A handler throws this to fail its job for good, however many attempts are left. */
export class PermanentError extends Error {
  override readonly name: string = 'PermanentError';
  readonly code = 'JOB_PERMANENT';
}

/** A handler throws this to run again after a delay. That uses no attempt, and `tx` writes nothing. */
export class PostponeError extends Error {
  override readonly name: string = 'PostponeError';
  readonly code = 'JOB_POSTPONED';
  readonly delayMs: number;

  /** @throws UsageError if the delay is not a duration */
  constructor(delay: Duration) {
    const delayMs = delayMsOf(delay, 'the delay');
    super(`postponed by ${delayMs} ms`);
    this.delayMs = delayMs;
  }
}

// A program may have this library twice, as a module and as CommonJS, so `instanceof` wouldn't do.
const codeOf = (thrown: unknown): unknown => (thrown as { code?: unknown } | null)?.code;

export const isPermanent = (thrown: unknown): boolean => codeOf(thrown) === 'JOB_PERMANENT';

export const isPostponement = (thrown: unknown): thrown is PostponeError =>
  codeOf(thrown) === 'JOB_POSTPONED';
