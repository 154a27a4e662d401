import { UsageError, withKey } from '../errors.ts';
import { shown } from '../shown.ts';
import { valueIn } from './json-text.ts';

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

/**
 * A Standard Schema, such as one of Zod, or a function that returns the checked value or throws. Reads
 * return the function's result, so `(user) => user.age > 0` is a mistake: it causes a
 * `UsageError`.
 */
export type Schema<T> = StandardSchema<T> | ((value: unknown) => T);

/** A Standard Schema that also declares the type of the values that it accepts. */
export interface SchemaWithInput<T, Input> {
  readonly '~standard': StandardSchema<T>['~standard'] & {
    readonly types?: { readonly input: Input } | undefined;
  };
}

/**
 * Options whose types come from a Standard Schema alone. A schema of ArkType is also a function, whose
 * result includes its errors.
 * @typeParam Kind what Zod and Valibot call the schema, such as `'pipe'`
 */
export type WithSchema<Options, T, Input, Kind = unknown> = Omit<Options, 'schema'> & {
  readonly schema:
    | SchemaWithInput<T, Input>
    | (SchemaWithInput<T, Input> & { readonly type: Kind });
};

/** What writes accept besides the output. An annotation such as `z.ZodType<T>` leaves both the input and
 *  the kind open, which must not allow every value. A coercion has a kind, and does take any input. */
export type KnownInput<Input, Kind = unknown> = unknown extends Input
  ? 'object' extends Kind
    ? never
    : Input
  : Input;

/** Checks the option `schema`. @throws UsageError */
export function schemaOf(schema: unknown): unknown {
  if (
    typeof schema === 'function' ||
    (schema as Partial<StandardSchema<unknown>> | null)?.['~standard']
  )
    return schema;
  throw new UsageError(`the schema must be a function or a Standard Schema, not ${shown(schema)}`);
}

/** Decodes all items, and makes promises only for an asynchronous schema. Every rejection is handled. */
export function decodeAll<Item, T>(
  items: readonly Item[],
  decode: (item: Item, at: number) => T | Promise<T>,
): T[] | Promise<T[]> {
  const results = items.map((item, at) => {
    try {
      return decode(item, at);
    } catch (error) {
      return Promise.reject(error);
    }
  });
  return results.some(isPromise) ? Promise.all(results) : (results as T[]);
}

/**
 * Parses stored JSON and applies the schema. The result is a promise only if the schema is asynchronous.
 * @param subject names the value in the message of an error
 * @throws UsageError if the text isn't JSON or doesn't fit the schema, or whatever a schema function
 *   throws
 */
export function parsed<T>(
  schema: Schema<T> | undefined,
  text: string,
  key: string,
  subject: string = key,
): T | Promise<T> {
  const value = valueIn(text, key, subject);
  if (schema === undefined) return value as T;
  // The schemas of ArkType are functions, too, but they return their errors.
  if (!('~standard' in schema)) return returnedBy(schema, value, key, subject);
  const accepted = (result: SchemaResult<T>): T => {
    if (result.issues === undefined) return result.value;
    const messages = Array.from(result.issues, ({ message, path }) => `${placeIn(path)}${message}`);
    throw withKey(key, new UsageError(`${subject}: ${messages.join('; ')}`));
  };
  const result = schema['~standard'].validate(value);
  return isPromise(result) ? result.then(accepted) : accepted(result);
}

/** Names the field of an issue, as in `items.0.price: `. A segment is a key, or an object with a key. */
function placeIn(path: unknown): string {
  if (!Array.isArray(path) || path.length === 0) return '';
  return `${Array.from(path, (segment) => String(segment?.key ?? segment)).join('.')}: `;
}

/**
 * Applies a schema function. It must return the value, but a common mistake is to pass one that only
 * checks it: a predicate returns a boolean, and an assertion nothing. A real conversion to boolean, such
 * as `Boolean`, differs from a predicate in that it keeps true and false.
 * @throws UsageError for such a mistake, or whatever the function throws
 */
function returnedBy<T>(
  schema: (value: unknown) => T,
  value: unknown,
  key: string,
  subject: string,
): T | Promise<T> {
  const checked = (result: T): T | Promise<T> => {
    const decide = (isValue: boolean): T => {
      if (isValue) return result;
      const rule = 'A function as schema must return the value, or throw.';
      throw withKey(key, new UsageError(`${subject}: its schema returned ${result}. ${rule}`));
    };
    if (typeof result !== 'boolean' || typeof value === 'boolean')
      return decide(result !== undefined || value === null);
    const converts = keepsBooleans(schema);
    return isPromise(converts) ? converts.then(decide) : decide(converts);
  };
  const result = schema(value);
  return isPromise<T>(result) ? result.then(checked) : checked(result);
}

function keepsBooleans(schema: (value: unknown) => unknown): boolean | Promise<boolean> {
  const areKept = ([yes, no]: readonly unknown[]) => yes === true && no === false;
  try {
    const results = [schema(true), schema(false)];
    return results.some(isPromise)
      ? Promise.all(results).then(areKept, () => false)
      : areKept(results);
  } catch {
    return false;
  }
}

export const isPromise = <T>(value: T | Promise<T>): value is Promise<T> =>
  typeof (value as Partial<Promise<T>> | null)?.then === 'function';
