import { portableNative } from './native.ts';

// Every JavaScript host has TextEncoder and TextDecoder, but the language's own types don't declare them.
declare const TextEncoder: new () => {
  encode(text: string): Uint8Array;
  encodeInto(text: string, bytes: Uint8Array): { readonly read: number; readonly written: number };
};
declare const TextDecoder: new (
  label: string,
  options: { readonly ignoreBOM: boolean },
) => { decode(bytes: Uint8Array): string };

const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

/** Up to this length, a loop converts ASCII faster than a call of native code. */
const LOOP_LENGTH_MAX = 64;
const SHORT_LENGTH_MAX = 256;
/** A buffer for short texts. A UTF-16 code unit needs up to three bytes, and a surrogate pair four. */
const short = new Uint8Array(3 * SHORT_LENGTH_MAX);

/** Encodes text as UTF-8. Half of a surrogate pair becomes U+FFFD. */
export function utf8Encode(text: string): Uint8Array {
  if (text.length > SHORT_LENGTH_MAX) return encoder.encode(text);
  if (text.length <= LOOP_LENGTH_MAX) {
    const bytes = new Uint8Array(text.length);
    if (writeIfAscii(bytes, 0, text)) return bytes;
  }
  // Encoding into the shared buffer and copying takes a third of the time of `encode`.
  return short.slice(0, encoder.encodeInto(text, short).written);
}

/**
 * Writes a text at `at` if it is ASCII. There must be room for one byte per character.
 * @returns false for any other text, after which that room has undefined content
 */
export function writeIfAscii(into: Uint8Array, at: number, text: string): boolean {
  const { length } = text;
  if (length > LOOP_LENGTH_MAX)
    return encoder.encodeInto(text, into.subarray(at, at + length)).read === length;
  for (let i = 0; i < length; i++) {
    const unit = text.charCodeAt(i);
    if (unit >= 0x80) return false;
    into[at + i] = unit;
  }
  return true;
}

/** Decodes any bytes. Each maximal part of an invalid sequence becomes U+FFFD. A leading BOM is kept. */
export function utf8Decode(bytes: Uint8Array): string {
  if (bytes.length > LOOP_LENGTH_MAX) return decoder.decode(bytes);
  for (let at = 0; at < bytes.length; at++) if (bytes[at]! >= 0x80) return decoder.decode(bytes);
  return portableNative.byteString(bytes, 0, bytes.length);
}
