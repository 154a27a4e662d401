import type { Bytes } from './messages.ts';

/** Converts between bytes and what people read or type. */

const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

export function bytesOfText(text: string): Bytes {
  let bytes = '';
  for (const byte of new TextEncoder().encode(text)) bytes += String.fromCharCode(byte);
  return bytes;
}

function decoded(bytes: Bytes): string | null {
  if (!/[\x80-\xff]/.test(bytes)) return bytes;
  const array = new Uint8Array(bytes.length);
  for (let i = 0; i < bytes.length; i++) array[i] = bytes.charCodeAt(i);
  try {
    return decoder.decode(array);
  } catch {
    return null;
  }
}

/**
 * Decodes bytes as text.
 * @returns null for binary data: invalid UTF-8, or control characters other than tabs and line ends
 */
export function textOf(bytes: Bytes): string | null {
  const text = decoded(bytes);
  return text === null || /[^\P{Cc}\t\n\r]/u.test(text) ? null : text;
}

const hexOfByte = (byte: string): string => byte.charCodeAt(0).toString(16).padStart(2, '0');

/** Formats bytes as hexadecimal digits, as in `00 ff 41`. */
export const hexOf = (bytes: Bytes): string => Array.from(bytes, hexOfByte).join(' ');

/** Parses hexadecimal text. @returns null if the text isn't pairs of hexadecimal digits */
export function bytesOfHex(text: string): Bytes | null {
  const digits = text.replace(/\s+/g, '');
  if (digits.length % 2 !== 0 || /[^0-9a-f]/i.test(digits)) return null;
  return digits.replace(/../g, (pair) => String.fromCharCode(Number.parseInt(pair, 16)));
}

/** A part of a name as the page shows it. */
export interface Piece {
  readonly text: string;
  /** Whether the text is an escape, such as `\x00`, for bytes that can't be shown. */
  readonly isEscape: boolean;
}

/** Matches one valid UTF-8 character, or else a single byte. */
const CHARACTER = /[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|./gs;
/** Characters that are invisible, or that change the direction of the text around them. */
const INVISIBLE = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/u;
/** Spaces are invisible at the start and at the end of a name. */
const SPACE = /\p{Zs}/u;
const SHORT_ESCAPES: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };

/** Splits bytes into text and escapes for display on one line. No byte is invisible, so a hidden
 *  character can't make two keys look the same. */
export function piecesOf(bytes: Bytes): readonly Piece[] {
  const pieces: { text: string; isEscape: boolean }[] = [];
  for (const { 0: character, index } of bytes.matchAll(CHARACTER)) {
    const plain = decoded(character);
    const isAtEdge = index === 0 || index + character.length === bytes.length;
    const isEscape = plain === null || INVISIBLE.test(plain) || (isAtEdge && SPACE.test(plain));
    const text = isEscape
      ? (SHORT_ESCAPES[character] ?? character.replace(/./gs, (byte) => `\\x${hexOfByte(byte)}`))
      : plain;
    const last = pieces.at(-1);
    if (last?.isEscape === isEscape) last.text += text;
    else pieces.push({ text, isEscape });
  }
  return pieces;
}

/** Matches an escape in a search: `\xff` stands for one byte, and `\\` for a backslash. */
const SEARCH_ESCAPE = /\\\\|\\x[0-9a-fA-F]{2}/g;
const byteOfEscape = (text: string): Bytes => (text === '\\\\' ? '\\' : bytesOfHex(text.slice(2))!);

/** The bytes that a search names. */
export const bytesOfSearch = (text: string): Bytes =>
  bytesOfText(text).replace(SEARCH_ESCAPE, byteOfEscape);

/** A pattern that matches only these bytes. */
export const literal = (bytes: Bytes): Bytes => bytes.replace(/[*?[\]\\]/g, '\\$&');

/** Converts a search to a Redis pattern. A search with a `*` already is one. Any other matches the names
 *  that contain it. */
export function patternOf(search: string): Bytes {
  if (search === '') return '';
  if (!search.includes('*')) return `*${literal(bytesOfSearch(search))}*`;
  return bytesOfText(search).replace(SEARCH_ESCAPE, (text) => literal(byteOfEscape(text)));
}
