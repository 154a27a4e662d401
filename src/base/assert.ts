/** A broken assertion is a bug in DKVS, never bad input or a bad disk: the process stops. */
export class AssertionError extends Error {
  override readonly name = 'AssertionError';
}

/**
 * Stops with a message if `ok` is false.
 * @param message only called if the assertion fails
 * @throws AssertionError
 */
export function assert(ok: boolean, message: () => string): asserts ok {
  if (!ok) throw new AssertionError(message());
}

/** Ends an exhaustive switch. It doesn't compile if a case is missing. */
export function unreachable(value: never): never {
  throw new AssertionError(`unreachable: ${String(value)}`);
}

/**
 * Returns a value that the caller knows to exist.
 * @throws AssertionError if it doesn't
 */
export function present<T>(value: T | null | undefined, what: string): T {
  if (value === null || value === undefined) throw new AssertionError(`${what} is missing`);
  return value;
}
