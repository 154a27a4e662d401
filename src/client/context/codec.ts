import { utf8Decode } from '../../base/bytes/utf8.ts';
import type { Argument } from '../requests/argument.ts';
import { argumentOf, type Plain } from './arguments.ts';

/** Converts between stored bytes and the program's values, which are text or bytes. */
export interface Codec<V> {
  /** @param name describes the value in the error message @throws UsageError */
  encode(value: Plain, name: string): Argument;
  decode(bytes: Uint8Array): V;
}

export const asText: Codec<string> = { encode: argumentOf, decode: utf8Decode };

export const asBytes: Codec<Uint8Array> = { encode: argumentOf, decode: (bytes) => bytes };
