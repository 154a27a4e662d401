import { byteString } from './bytes.ts';

// Every JavaScript host has TextEncoder and TextDecoder, but the language's own types don't declare them.
declare const TextEncoder: new () => {
  encode(text: string): Uint8Array;
  encodeInto(text: string, bytes: Uint8Array): { readonly written: number };
};
declare const TextDecoder: new (
  label: string,
  options: { readonly ignoreBOM: boolean },
) => { decode(bytes: Uint8Array): string };

const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

const SHORT_LENGTH_MAX = 256;
/** A buffer for short texts. A UTF-16 code unit needs up to three bytes, and a surrogate pair four. */
const short = new Uint8Array(3 * SHORT_LENGTH_MAX);

/** Encodes text as UTF-8. Half of a surrogate pair becomes U+FFFD. */
export function utf8Encode(text: string): Uint8Array {
  if (text.length > SHORT_LENGTH_MAX) return encoder.encode(text);
  // Encoding into the shared buffer and copying takes a third of the time of `encode`.
  return short.slice(0, encoder.encodeInto(text, short).written);
}

/** Decodes any bytes. Each maximal part of an invalid sequence becomes U+FFFD. A leading BOM is kept. */
export function utf8Decode(bytes: Uint8Array): string {
  // Most text is short and ASCII, and a loop converts that faster than TextDecoder.
  for (let at = 0; at < bytes.length; at++) if (bytes[at]! >= 0x80) return decoder.decode(bytes);
  return byteString(bytes);
}
