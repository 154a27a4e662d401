import { UsageError } from '../errors.ts';

/**
 * The part that this library needs of [Standard Schema](https://standardschema.dev), which Zod, Valibot,
 * ArkType and others implement.
 */
export interface StandardSchema<T> {
  readonly '~standard': {
    validate(value: unknown): SchemaResult<T> | Promise<SchemaResult<T>>;
  };
}

type SchemaResult<T> =
  | { readonly value: T; readonly issues?: undefined }
  | { readonly issues: readonly { readonly message: string; readonly path?: unknown }[] };

/** A schema of such a library, or a function that returns the value, or throws. */
export type Schema<T> = StandardSchema<T> | ((value: unknown) => T);

/**
 * The value of a stored text, as the schema returns it. It is a promise only if the schema is
 * asynchronous.
 * @param key for the error
 * @throws UsageError if the text isn't JSON or doesn't fit; what a function throws
 */
export function parsed<T>(
  schema: Schema<T> | undefined,
  text: string,
  key: string,
): T | Promise<T> {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    throw new UsageError(`${key} has a value that isn't JSON`);
  }
  if (schema === undefined) return value as T;
  // The schemas of ArkType are functions, too, but they return their errors.
  if (!('~standard' in schema)) return schema(value);
  const accepted = (result: SchemaResult<T>): T => {
    if (result.issues === undefined) return result.value;
    const messages = Array.from(result.issues, ({ message }) => message);
    throw new UsageError(`${key}: ${messages.join('; ')}`);
  };
  const result = schema['~standard'].validate(value);
  return isPromise(result) ? result.then(accepted) : accepted(result);
}

export const isPromise = <T>(value: T | Promise<T>): value is Promise<T> =>
  typeof (value as Partial<Promise<T>> | null)?.then === 'function';
