import { UsageError, withKey } from '../errors.ts';
import { isRounded } from './exact-numbers.ts';

/*
 * A value that wouldn't be read back is refused. All JSON that the library stores for a program comes from
 * `jsonOf`, and is read by `valueIn`. Three conversions are JSON's known meaning, and stay: `toJSON`, as of
 * a Date, decides what is stored; an undefined property is left out; an instance becomes its fields.
 */

type Path = (string | number)[];

/** A part of a value that JSON can't hold, and what to store instead. */
interface Loss {
  readonly what: string;
  readonly advice: string;
  readonly path: Path;
}

const loss = (what: string, advice: string): Loss => ({ what, advice, path: [] });

const AS_DATA = 'Store its data as a plain object, or give it a method toJSON';
const ADVICE: Readonly<Record<string, string>> = {
  Map: 'Store Object.fromEntries(map)',
  Set: 'Store [...set]',
  Promise: 'Await it first',
  Error: 'Store its message',
};

/** Converts a value to JSON. @param subject names the value's owner in the error @throws UsageError */
export function jsonOf(value: unknown, key: string, subject: string): string {
  let found: Loss | null;
  try {
    found = lossIn(value, '', []);
    const text = found === null ? JSON.stringify(value) : undefined;
    if (text !== undefined) return text;
  } catch (cause) {
    const message = `the value of ${subject} can't be stored as JSON: ${String(cause)}`;
    throw withKey(key, new UsageError(message, { cause }));
  }
  const { advice, path, what } = found ?? loss('undefined', 'Store null, or delete the key');
  const problem = `${nameOf(path)} is ${what}. ${advice}.`;
  throw withKey(key, new UsageError(`the value of ${subject} can't be stored as JSON: ${problem}`));
}

const nameOf = (path: Path): string => ['value', ...path].join('.');

/** @param name of the field or item, as `toJSON` gets it @returns null if all is read back */
function lossIn(given: unknown, name: string | number, parents: object[]): Loss | null {
  if (typeof given === 'string' || typeof given === 'boolean') return null;
  if (typeof given === 'number')
    return Number.isFinite(given) ? null : loss(String(given), 'Store null or a string');
  const toJson = (given as { toJSON?: unknown } | null | undefined)?.toJSON;
  if (typeof toJson !== 'function') return lossInData(given, name, parents);
  if (tagOf(given) !== 'Date') return lossInData(toJson.call(given, String(name)), name, parents);
  return Number.isNaN(Number(given)) ? loss('an invalid Date', 'Store null') : null;
}

function lossInData(value: unknown, name: string | number, parents: object[]): Loss | null {
  if (value === undefined)
    return typeof name === 'number' ? loss('undefined, in a list', 'Store null') : null;
  if (typeof value === 'bigint') return loss('a bigint', 'Store a string');
  if (typeof value === 'function' || typeof value === 'symbol')
    return loss(`a ${typeof value}`, 'Leave it out');
  if (typeof value !== 'object') return lossIn(value, name, parents);
  if (value === null) return null;
  if (parents.includes(value)) return loss('a circular reference', 'Leave it out');
  const isList = Array.isArray(value);
  if (!isList && !hasOnlyFields(value)) return lossOfObject(value);
  parents.push(value);
  for (const part of isList ? value.keys() : Object.keys(value)) {
    const found = lossIn((value as Record<string, unknown>)[part], part, parents);
    found?.path.unshift(part);
    if (found !== null) return found;
  }
  parents.pop();
  return isList && hasProperties(value) ? loss('a list with properties', 'Store [...list]') : null;
}

function lossOfObject(value: object): Loss {
  const tag = tagOf(value);
  if (tag === 'Date') return loss('a Date that is invalid, or comes from toJSON', 'Store a string');
  const type = tag === 'Object' ? (value.constructor?.name ?? tag) : tag;
  const forBytes = ArrayBuffer.isView(value) ? 'Store it in Base64, or use db.bytes' : AS_DATA;
  return loss(`an instance of ${type}`, ADVICE[tag] ?? forBytes);
}

/** Whether a list has more than its items, as the result of `match` does. */
export const hasProperties = (list: readonly unknown[]): boolean =>
  Object.values(list).length > list.length;

const tagOf = (value: unknown): string => Object.prototype.toString.call(value).slice(8, -1);

/** Whether an object has all data in its own fields. It may come from another realm, as in Jest. */
export function hasOnlyFields(value: object): boolean {
  const prototype: object | null = Object.getPrototypeOf(value);
  if (prototype === Object.prototype || prototype === null) return true;
  const tag = tagOf(value);
  if (tag === 'Error' || tag === 'Promise' || Symbol.iterator in value) return false;
  for (const name in prototype)
    if (!Object.hasOwn(value, name) && typeof Reflect.get(value, name) !== 'function') return false;
  const isPlain = tag === 'Object' && Object.getPrototypeOf(prototype) === null;
  return isPlain || (Object.keys(value).length > 0 && !hasPrivateData(value, prototype));
}

/** Whether a getter of the class fails on a copy of the fields, as if it reads a private field. */
function hasPrivateData(value: object, prototype: object): boolean {
  const copy = Object.setPrototypeOf({ ...value }, prototype);
  const works = (get: () => unknown, target: object): boolean => {
    try {
      return get.call(target) !== undefined;
    } catch {
      return false;
    }
  };
  for (let one: object | null = prototype; one !== null; one = Object.getPrototypeOf(one)) {
    for (const { get } of Object.values(Object.getOwnPropertyDescriptors(one)))
      if (get !== undefined && !works(get, copy) && works(get, value)) return true;
  }
  return false;
}

const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

/**
 * Parses stored JSON.
 * @param subject names the value in the message of an error
 * @throws UsageError if the text isn't JSON, or has a number that JavaScript would change
 */
export function valueIn(text: string, key: string, subject: string): unknown {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    throw withKey(key, new UsageError(`${subject} has a value that isn't JSON`));
  }
  if (!hasLargeNumber(value)) return value;
  for (const [token] of text.matchAll(STRING_OR_NUMBER)) {
    if (token.startsWith('"') || !isChanged(token, Number(token))) continue;
    const place = nameOf(pathTo(Number(token), value) ?? []);
    const problem = `${subject} has ${token} in ${place}, which a JavaScript number can't hold`;
    throw withKey(key, new UsageError(`${problem}. Read it as text, and store it as a string.`));
  }
  return value;
}

/** Whether parsed JSON has a number of 2^53 or more. Searching its text would be slower. */
function hasLargeNumber(parsed: unknown): boolean {
  for (const left = [[parsed]]; left.length > 0;) {
    for (const part of left.pop()!) {
      if (typeof part === 'number' && Math.abs(part) > Number.MAX_SAFE_INTEGER) return true;
      if (typeof part === 'object' && part !== null)
        left.push(Array.isArray(part) ? part : Object.values(part));
    }
  }
  return false;
}

/** A number that JavaScript has written itself is right, and a fraction becomes the nearest one. */
const isChanged = (token: string, number: number): boolean =>
  !Number.isFinite(number) ||
  (/^-?\d+$/.test(token) && token !== String(number) && isRounded(token, number));

function pathTo(number: number, value: unknown): Path | null {
  if (typeof value !== 'object' || value === null) return value === number ? [] : null;
  for (const [name, part] of Object.entries(value)) {
    const path = pathTo(number, part);
    if (path !== null) return [name, ...path];
  }
  return null;
}
