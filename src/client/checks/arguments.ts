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
  if (typeof value === 'string') {
    if (value.isWellFormed()) return value;
    throw new UsageError(
      `${name} has half of a surrogate pair, which UTF-8 can't hold: call its toWellFormed()`,
    );
  }
  // Bytes are copied with the constructor, because the `slice` method of a Buffer doesn't copy.
  if (value instanceof Uint8Array) return new Uint8Array(value);
  if (typeof value === 'bigint' || (typeof value === 'number' && Number.isFinite(value))) {
    return String(value);
  }
  const given = shown(value);
  const forObject = given === 'an object' ? ': db.map() stores objects' : '';
  const hint = Array.isArray(value) ? ': pass its items one by one' : forObject;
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
export const isRecord = (value: unknown): value is object =>
  Object.prototype.toString.call(value) === '[object Object]';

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
