import { errorCode } from '../protocol/errors.ts';
import type { Finding } from './nodes/findings.ts';

/** The stable codes of what `Client` rejects with. Programs test these, never the message. */
export type ErrorCode = 'UNAVAILABLE' | 'UNKNOWN' | 'REPLY' | 'USAGE' | 'APPLIED';

/** What became of the write of a call that has failed. `unknown`: all or a part of it may be applied. */
export type WriteOutcome = 'not-applied' | 'applied' | 'unknown';

/** Every error of the client says by its `outcome` what became of the write. */
export abstract class DkvsError extends Error {
  /** The name of the class, even if a tool has renamed it. */
  static readonly kind: string = 'DkvsError';
  abstract readonly code: ErrorCode;
  /** Only after `not-applied` is it always safe to retry the call. */
  readonly outcome: WriteOutcome = 'not-applied';
  /** The name of the command that failed, if the error is about one. */
  declare readonly command?: string;
  /** The first key of the command that failed. */
  declare readonly key?: string;
  /** The node that was asked last, as `host:port`. */
  declare readonly node?: string;

  /** A program may have this library twice, as a module and as CommonJS. `instanceof` works with both. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    // biome-ignore lint/complexity/noThisInStatic: each class asks for its own kind.
    return isInstance(this, value);
  }
}

/** Sets the field `key` of an error. */
export const withKey = <E extends DkvsError>(key: string, error: E): E =>
  Object.assign(error, { key });

/** Sets the field `outcome` of an error whose class doesn't tell it. */
export const withOutcome = <E extends DkvsError>(outcome: WriteOutcome, error: E): E =>
  Object.assign(error, { outcome });

interface ErrorClass {
  readonly kind?: string;
}

function isInstance(type: ErrorClass, value: unknown): boolean {
  // A subclass that the program has defined has no `kind`, so the normal `instanceof` applies.
  if (!Object.hasOwn(type, 'kind')) return Function.prototype[Symbol.hasInstance].call(type, value);
  let found: ErrorClass | null = value instanceof Error ? (value.constructor as ErrorClass) : null;
  while (found !== null && found.kind !== type.kind) found = Object.getPrototypeOf(found);
  return found !== null;
}

/** The command was **not applied**, and never will be: it may be sent again. */
export class UnavailableError extends DkvsError {
  static override readonly kind: string = 'UnavailableError';
  override readonly name: string = 'UnavailableError';
  readonly code = 'UNAVAILABLE';
  /** What the client knew of the nodes, if they are the reason. */
  declare readonly nodes?: readonly Finding[];
}

/** Whether the command was applied can't be known from here. The client never sends it again. */
export class UnknownOutcomeError extends DkvsError {
  static override readonly kind = 'UnknownOutcomeError';
  override readonly name = 'UnknownOutcomeError';
  readonly code = 'UNKNOWN';
  override readonly outcome: WriteOutcome = 'unknown';
}

/**
 * The cluster understood the command and refused it; nothing changed. Only a script that returns an
 * error keeps what it has written.
 */
export class ReplyError extends DkvsError {
  static override readonly kind: string = 'ReplyError';
  override readonly name = 'ReplyError';
  readonly code = 'REPLY';

  /** The first word of the error reply: ERR, WRONGTYPE, NOPERM, … */
  get replyCode(): string {
    return errorCode(this.message);
  }
}

/** The client was asked for something that makes no sense; nothing was sent. */
export class UsageError extends DkvsError {
  static override readonly kind = 'UsageError';
  override readonly name = 'UsageError';
  readonly code = 'USAGE';
  /** For an invalid value in a feed of changes: the revision of its change. */
  declare readonly revision?: number;
  /** For an invalid value in a feed of changes: pass this as `from` to continue after it. */
  declare readonly next?: number;
  /** For a listed key, a change or a message that isn't UTF-8: its bytes. */
  declare readonly bytes?: Uint8Array;
}

/** An increment was **applied**, but a JavaScript number can't hold its sum. Don't retry it. */
export class InexactSumError extends DkvsError {
  static override readonly kind = 'InexactSumError';
  override readonly name = 'InexactSumError';
  readonly code = 'APPLIED';
  override readonly outcome: WriteOutcome = 'applied';
  /** The exact sum in decimal digits, as the key has it. */
  declare readonly sum: string;
}

/** A value was **removed**, but it isn't JSON or the schema rejects it. This error has the only copy. */
export class RemovedValueError extends DkvsError {
  static override readonly kind = 'RemovedValueError';
  override readonly name = 'RemovedValueError';
  readonly code = 'USAGE';
  override readonly outcome: WriteOutcome = 'applied';
  /** The value as it was stored, as text. */
  declare readonly raw: string;
  /** The same as bytes, in case it isn't UTF-8. */
  declare readonly bytes: Uint8Array;
}

/** Other clients changed the same keys again and again; nothing was written. */
export class ConflictError extends UnavailableError {
  static override readonly kind = 'ConflictError';
  override readonly name = 'ConflictError';
}

/** Another client holds the lock, and the time to wait for it is over. */
export class LockedError extends UnavailableError {
  static override readonly kind = 'LockedError';
  override readonly name = 'LockedError';
}

/** The reason of the signal of a lock that this process no longer holds. From `withLock`, its `outcome` is
 *  `unknown`, because the function has run. */
export class LockLostError extends Error {
  override readonly name = 'LockLostError';
  readonly code = 'LOCK_LOST';
  readonly outcome: WriteOutcome = 'not-applied';
}
