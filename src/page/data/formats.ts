import { hexOf } from './bytes.ts';
import type { Bytes } from './messages.ts';

/** A string, a punctuation mark, or a number or word of JSON. */
export const JSON_TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\],:]|[^\s{}[\],:"]+/g;
/** The longest JSON text that is indented. Indentation can make deeply nested JSON much longer. */
const FORMATTED_MAX = 8_000_000;

function jsonErrorIn(text: string): string | null {
  try {
    JSON.parse(text);
    return null;
  } catch (error) {
    return (error as Error).message;
  }
}

/**
 * The syntax error in an edited value that is meant to be JSON: it replaces JSON, or begins as JSON
 * does. Null if there is none, or if the old value only looked like JSON too.
 */
export function brokenJson(before: string, after: string): string | null {
  const start = /^\s*[{["]/;
  const isMeant = start.test(before) ? jsonErrorIn(before) === null : start.test(after);
  return isMeant ? jsonErrorIn(after) : null;
}

/**
 * Indents a JSON object or array. It copies each token, because `JSON.stringify` would round long
 * numbers, reorder fields and drop repeated ones.
 * @returns null for any other text
 */
export function formatJson(text: string): string | null {
  if (!/^\s*[{[]/.test(text) || jsonErrorIn(text) !== null) return null;
  let formatted = '';
  let depth = 0;
  let last = '';
  for (const [token] of text.matchAll(JSON_TOKEN)) {
    const followsOpening = last === '{' || last === '[';
    const isClosing = token === '}' || token === ']';
    depth += Number(followsOpening) - Number(isClosing);
    if (followsOpening !== isClosing || last === ',') formatted += `\n${'  '.repeat(depth)}`;
    formatted += token === ':' ? ': ' : token;
    if (formatted.length > FORMATTED_MAX) return null;
    last = token;
  }
  return formatted;
}

/**
 * Formats bytes as lines like those of `hexdump -C`.
 * @param offset the position of the first byte within its value
 */
export function hexDump(bytes: Bytes, offset: number, lineBytes: number): string {
  const lines: string[] = [];
  for (let at = 0; at < bytes.length; at += lineBytes) {
    const line = bytes.slice(at, at + lineBytes);
    const place = (offset + at).toString(16).padStart(6, '0');
    lines.push(`${place}  ${hexOf(line).padEnd(3 * lineBytes)} ${line.replace(/[^ -~]/g, '.')}`);
  }
  return lines.join('\n');
}

/** Splits a text into pages of at most `size` characters, at line ends where possible. */
export function pagesOf(text: string, size: number): readonly string[] {
  const pages: string[] = [];
  let at = 0;
  while (text.length - at > size) {
    const page = text.slice(at, at + size);
    // The two halves of a surrogate pair stay together.
    const length = page.lastIndexOf('\n') + 1 || size - Number(/[\ud800-\udbff]$/.test(page));
    pages.push(page.slice(0, length));
    at += length;
  }
  return [...pages, text.slice(at)];
}

/** Formats a duration in a single unit, as in `42 s`, `5 min`, `3 h` or `12 d`. */
export function formatDuration(ms: number): string {
  const seconds = Math.max(Math.ceil(ms / 1000), 0);
  if (seconds < 120) return `${seconds} s`;
  if (seconds < 7200) return `${Math.round(seconds / 60)} min`;
  return seconds < 172_800
    ? `${Math.round(seconds / 3600)} h`
    : `${Math.round(seconds / 86_400)} d`;
}
