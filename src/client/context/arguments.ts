import { byteString } from '../../base/bytes/bytes.ts';
import { utf8Encode } from '../../base/bytes/utf8.ts';
import { UsageError } from '../errors.ts';
import type { Argument } from '../requests/argument.ts';
import { shown } from '../shown.ts';

/** A key, or a value that is stored as it is. Text is stored as UTF-8, a number as its digits. */
export type Plain = string | number | bigint | Uint8Array;

/**
 * Checks and converts an argument of the program. Bytes are copied, because the program may change them
 * after the call.
 * @throws UsageError
 */
export function argumentOf(value: unknown, name: string): Argument {
  if (typeof value === 'string') return value;
  // Bytes are copied with the constructor, because the `slice` method of a Buffer doesn't copy.
  if (value instanceof Uint8Array) return new Uint8Array(value);
  if (typeof value === 'bigint' || (typeof value === 'number' && Number.isFinite(value))) {
    return String(value);
  }
  const given = shown(value);
  const hint = given === 'an object' ? ': db.map() stores objects' : '';
  throw new UsageError(`${name} must be text, a number or bytes, not ${given}${hint}`);
}

/** Checks and converts a key. @throws UsageError if it is empty or has a wrong type */
export function keyOf(key: unknown, name = 'the key'): Argument {
  const found = argumentOf(key, name);
  if (found.length === 0) throw new UsageError(`${name} must not be empty`);
  return found;
}

/** A key as text with one character for each byte, to look it up in a `Map`. */
export const nameOf = (key: Argument): string =>
  byteString(typeof key === 'string' ? utf8Encode(key) : key);

/** Converts an argument to text. @throws UsageError if it is bytes or has a wrong type */
export function textOf(value: unknown, name: string): string {
  const found = argumentOf(value, name);
  if (typeof found === 'string') return found;
  throw new UsageError(`${name} must be text, not bytes`);
}

/** Checks a name from which keys are made. @throws UsageError if it is empty or has a wrong type */
export const textKeyOf = (key: unknown, name: string): string => textOf(keyOf(key, name), name);

/** Checks that an argument is a whole number of at least 1. @throws UsageError */
export function countOf(value: unknown, name: string): number {
  if (typeof value === 'number' && Number.isSafeInteger(value) && value >= 1) return value;
  throw new UsageError(`${name} must be a whole number of at least 1, not ${shown(value)}`);
}

/** Checks that an argument is an array. @throws UsageError */
export function listOf<T>(value: readonly T[], name: string): readonly T[] {
  if (Array.isArray(value)) return value;
  throw new UsageError(`${name} must be a list, not ${shown(value)}`);
}

/** Unlike a list, a Map or a promise, such an object has its contents in its properties. */
const isRecord = (value: unknown): value is object =>
  Object.prototype.toString.call(value) === '[object Object]';

/** Checks that an argument is a plain object. @throws UsageError */
export function checkRecord(value: unknown, name: string): void {
  if (!isRecord(value)) throw new UsageError(`${name} must be a plain object, not ${shown(value)}`);
}

/** Names with values: an object, a Map, or any other iterable of pairs. @inline */
export type Pairs<T> = Readonly<Record<string, T>> | Iterable<readonly [string, T]>;

/** Copies the names and values into a list. @throws UsageError */
export function pairsOf<T>(value: Pairs<T>, name: string): (readonly [string, T])[] {
  const rule = `${name} must be a plain object, a Map or a list of pairs`;
  if (typeof value === 'object' && value !== null && Symbol.iterator in value) {
    return Array.from(value as Iterable<readonly [string, T]>, (pair) => {
      if (Array.isArray(pair) && pair.length === 2) return [pair[0], pair[1]] as const;
      throw new UsageError(`${rule}, but one element is not a pair`);
    });
  }
  if (isRecord(value) && !(Symbol.asyncIterator in value)) return Object.entries(value);
  throw new UsageError(`${rule}, not ${shown(value)}`);
}

/** Checks that an argument is a function. @throws UsageError */
export function checkFunction(value: unknown, name: string): void {
  if (typeof value !== 'function') {
    throw new UsageError(`${name} must be a function, not ${shown(value)}`);
  }
}

/** Maps the option names that other Redis clients use for `set` to this library's names. Using one is an
 *  error, because ignoring it could make a key live forever. */
const OTHER_NAMES: Readonly<Record<string, string>> = {
  ex: 'ttl',
  px: 'ttl',
  expiration: 'ttl',
  ttl: 'ttl',
  nx: 'ifAbsent',
  keepttl: 'keepTtl',
};

/** The conditions of a write in other libraries, in lower case and without separators, each with this
 *  library's way. Ignoring one would overwrite what the program wants to keep. */
const OTHER_CONDITIONS: ReadonlyMap<string, string> = new Map(
  Object.entries({
    ifAbsent:
      'nx setnx ifabsent ifmissing ifnew ifnotexist ifnotexists onlyifabsent onlyifnew onlyifnotexists',
    'ifRevision, or update of a map': 'xx ifexist ifexists ifpresent onlyifexists onlyifpresent',
    'ifAbsent, ifValue or ifRevision':
      'condition ifeq ifmatch ifnonematch ifrev ifrevision ifvalue',
  }).flatMap(([ours, names]) => names.split(' ').map((name) => [name, ours] as const)),
);

/** The first of these options that turns on a condition by a name that isn't `known`; null if none. */
export function otherConditionIn(
  options: object,
  known: object = {},
): { readonly name: string; readonly ours: string } | null {
  for (const [name, value] of Object.entries(options)) {
    if (!value || Object.hasOwn(known, name)) continue;
    const ours = OTHER_CONDITIONS.get(name.toLowerCase().replaceAll(/[-_]/g, ''));
    if (ours !== undefined) return { name, ours };
  }
  return null;
}

/**
 * Checks an object of options.
 * @throws UsageError if it isn't an object, or has an option of another Redis client
 */
export function checkOptions(options: object, known: object): void {
  if (typeof options !== 'object' || options === null) {
    throw new UsageError(
      `the options must be an object such as { ttl: '30m' }, not ${shown(options)}`,
    );
  }
  for (const name in options) {
    const ours = OTHER_NAMES[name.toLowerCase()];
    if (ours !== undefined && ours !== name) {
      throw new UsageError(`there is no option ${name}: use ${ours}`);
    }
  }
  const other = otherConditionIn(options, known);
  if (other !== null) throw new UsageError(`there is no option ${other.name}: use ${other.ours}`);
}
