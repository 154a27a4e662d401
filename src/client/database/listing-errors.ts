import { errorFrom } from '../context/caller.ts';
import { isOutage } from '../context/outage.ts';
import { DkvsError, UsageError, withKey } from '../errors.ts';

/**
 * Gives the error of an invalid value the field `key`.
 * @param isResumable whether the program may continue after that key. An error that can't take the field
 *   then becomes the `cause` of one that has it
 */
export function naming(key: string, error: unknown, isResumable: boolean): unknown {
  // A schema may call the cluster.
  if (isOutage(error)) return isResumable ? withoutKey(error) : error;
  if (typeof error === 'object' && error !== null) {
    if ('key' in error ? error.key === key : Reflect.set(error, 'key', key)) return error;
  }
  if (!isResumable) return error;
  return withKey(key, new UsageError(`${key}: ${errorFrom(error).message}`, { cause: error }));
}

/** A failed read names its first key. A program that continued after it would skip a valid entry. */
export async function* failingWithoutKey<T>(pages: AsyncIterable<T>): AsyncGenerator<T, void> {
  try {
    yield* pages;
  } catch (error) {
    throw withoutKey(error);
  }
}

function withoutKey(error: unknown): unknown {
  if (error instanceof DkvsError) Reflect.deleteProperty(error, 'key');
  return error;
}
