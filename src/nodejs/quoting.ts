import { isUtf8 } from 'node:buffer';
import { utf8Decode, utf8Encode } from '../base/bytes/utf8.ts';

// Makes untrusted text safe to print on a terminal, or to paste into a shell.

/** Longer bytes are checked before they are decoded, because invalid ones take long to decode. */
const SHORT_BYTES_MAX = 256;

const ESCAPES = new Map([
  ['\\', '\\\\'],
  ['"', '\\"'],
  ['\n', '\\n'],
  ['\r', '\\r'],
  ['\t', '\\t'],
]);

/** Quotes the first `charsMax` characters. If there are more, the total length follows. */
export function quoteStart(bytes: Uint8Array, charsMax: number): string {
  const text = textOf(bytes);
  const chars = text === null ? null : [...text];
  if ((chars ?? bytes).length <= charsMax) return quote(bytes);
  const start = chars?.slice(0, charsMax).join('');
  const shown = start === undefined ? bytes.subarray(0, charsMax) : utf8Encode(start);
  return `${quote(shown)}… (${bytes.length} bytes)`;
}

/** Quotes bytes. Escapes everything that could control the terminal; other text stays readable. */
export function quote(bytes: Uint8Array): string {
  const text = textOf(bytes) ?? Array.from(bytes, (byte) => String.fromCharCode(byte)).join('');
  const isText = textOf(bytes) !== null;
  let quoted = '"';
  for (const char of text) {
    const code = char.codePointAt(0)!;
    const isPlain = (code >= 0x20 && code < 0x7f) || (isText && code > 0x9f && !isInvisible(char));
    const escaped = ESCAPES.get(char);
    if (escaped !== undefined) quoted += escaped;
    else if (isPlain) quoted += char;
    else for (const byte of isText ? utf8Encode(char) : [code]) quoted += hexEscape(byte);
  }
  return `${quoted}"`;
}

/** Escapes control characters, because an error can contain text from another client. */
export function harmless(text: string): string {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: these are escaped.
  return text.replace(/[\x00-\x09\x0b-\x1f\x7f-\x9f]/g, (char) => hexEscape(char.charCodeAt(0)));
}

const hexEscape = (byte: number): string => `\\x${byte.toString(16).padStart(2, '0')}`;

/** Format and separator characters, which could reorder or hide the text around them. */
const isInvisible = (char: string): boolean => /[\p{Cf}\p{Zl}\p{Zp}\p{Co}\p{Cn}]/u.test(char);

/** Decodes UTF-8. Null if the bytes aren't valid. */
export function textOf(bytes: Uint8Array): string | null {
  if (bytes.length > SHORT_BYTES_MAX) return isUtf8(bytes) ? utf8Decode(bytes) : null;
  const text = utf8Decode(bytes);
  return !text.includes('\ufffd') || isUtf8(bytes) ? text : null;
}

/** The text as one word for a POSIX shell, quoted only if necessary. */
export const shellWord = (text: string): string =>
  /^[\w@%+=:,./-]+$/.test(text) ? text : shellQuoted(text);

export function shellQuoted(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`;
}
