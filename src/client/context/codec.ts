import { bytesEqual } from '../../base/bytes/bytes.ts';
import { utf8Decode, utf8Encode } from '../../base/bytes/utf8.ts';
import { argumentOf, type Plain } from '../checks/arguments.ts';
import { UsageError, withKey } from '../errors.ts';
import type { Argument } from '../requests/argument.ts';
import { textOf } from '../requests/keys.ts';

/* Bytes become text only if they are UTF-8. Otherwise the program would get other data than is stored,
 * and might write that back. */

/** Converts between stored bytes and the program's values, which are text or bytes. */
export interface Codec<V> {
  /** @param name describes the value in the error message @throws UsageError */
  encode(value: Plain, name: string): Argument;
  /** @throws UsageError */
  decode(bytes: Uint8Array, key: Argument): V;
  /** Decodes a key of a listing. @throws UsageError */
  decodeKey(key: Uint8Array): V;
}

/** Text if the bytes are UTF-8, and otherwise a copy of them. */
export function textOrBytes(bytes: Uint8Array): string | Uint8Array {
  const text = utf8Decode(bytes);
  return !text.includes('\ufffd') || bytesEqual(utf8Encode(text), bytes)
    ? text
    : new Uint8Array(bytes);
}

/** Decodes what a key holds. @throws UsageError */
export function storedText(bytes: Uint8Array, key: Argument, what = 'a value'): string {
  const text = textOrBytes(bytes);
  if (typeof text === 'string') return text;
  const message = `${textOf(key)} has ${what} that isn't UTF-8: read it as bytes, with db.bytes or db.command`;
  throw withKey(textOf(key), new UsageError(message));
}

/** Decodes a key. Its error has `bytes` and no `key`, because that text would name another key. */
export function keyText(key: Uint8Array): string {
  const text = textOrBytes(key);
  if (typeof text === 'string') return text;
  const message =
    `the key ${JSON.stringify(textOf(key))} isn't UTF-8: list it with db.bytes.keys, ` +
    "or skip it by passing this error's bytes as the option after";
  throw Object.assign(new UsageError(message), { bytes: text });
}

/**
 * Gives an object a field with these bytes as text. If they aren't UTF-8, reading the field throws, so a
 * program that needs only the other fields keeps working.
 * @param owner the key or channel that the error names
 */
export function withText<T extends object, Name extends string, Bytes extends Uint8Array | null>(
  object: T,
  name: Name,
  bytes: Bytes,
  owner: Argument,
): T & Record<Name, string | Extract<Bytes, null>> {
  const value = bytes === null ? null : textOrBytes(bytes);
  if (value === null || typeof value === 'string') Reflect.set(object, name, value);
  else {
    const get = (): never => {
      const message = `the ${name} for ${textOf(owner)} isn't UTF-8: this error has its bytes`;
      throw Object.assign(new UsageError(message), { bytes: value });
    };
    Object.defineProperty(object, name, { enumerable: true, get });
  }
  return object as never;
}

export const asText: Codec<string> = { encode: argumentOf, decode: storedText, decodeKey: keyText };

const same = (bytes: Uint8Array): Uint8Array => bytes;

export const asBytes: Codec<Uint8Array> = { encode: argumentOf, decode: same, decodeKey: same };
