import { byteString, EMPTY_BYTES } from '../../base/bytes/bytes.ts';

const BACKSLASH = 0x5c;
const DOUBLE_QUOTE = 0x22;
const SINGLE_QUOTE = 0x27;
const LOWER_X = 0x78;

/** Escapes between double quotes: \n \r \t \b \a. */
const ESCAPES = new Map<number, number>([
  [0x6e, 0x0a],
  [0x72, 0x0d],
  [0x74, 0x09],
  [0x62, 0x08],
  [0x61, 0x07],
]);

/**
 * Splits a typed line into arguments like Redis (`sdssplitargs`). White space separates arguments.
 * Double quotes allow the escapes \n \r \t \b \a \xHH, and a backslash before any other character
 * stands for that character. Single quotes allow only \'. White space or the end of the line must
 * follow a closing quote. Unlike in Redis, NUL is an ordinary character.
 * @param line without its line end. The arguments are copies.
 * @param out the memory for the arguments. The line's length is enough, because unescaping never makes a
 *   text longer.
 * @returns null if quotes are unbalanced.
 */
export function splitInline(
  line: Uint8Array,
  out: Uint8Array = new Uint8Array(line.length),
): Uint8Array[] | null {
  const args: Uint8Array[] = [];
  let length = 0;
  for (let at = 0; ;) {
    while (at < line.length && isSpace(line[at]!)) at++;
    if (at === line.length) return args;
    const start = length;
    while (at < line.length && !isSpace(line[at]!)) {
      const char = line[at]!;
      if (char !== DOUBLE_QUOTE && char !== SINGLE_QUOTE) {
        out[length++] = char;
        at++;
        continue;
      }
      const quoted = char === DOUBLE_QUOTE ? doubleQuoted : singleQuoted;
      const to = quoted(line, at + 1, out, length);
      if (to === null) return null;
      length += to.written;
      at = to.at;
      if (at < line.length && !isSpace(line[at]!)) return null;
    }
    args.push(start === length ? EMPTY_BYTES : out.subarray(start, length));
  }
}

/** Common reasons for unbalanced quotes. The advice never repeats the line, which may hold a password. */
const QUOTING_MISTAKES: readonly (readonly [RegExp, string])[] = [
  [/[{[,] *"/, `put JSON in single quotes, as in SET key '{"a":1}'`],
  [/\w'\w/, `put text with an apostrophe in double quotes, as in SET key "it's"`],
];

/** How to quote a line that `splitInline` has rejected; empty unless the mistake is a common one. */
export function quotingHint(line: Uint8Array): string {
  const text = byteString(line);
  return QUOTING_MISTAKES.find(([pattern]) => pattern.test(text))?.[1] ?? '';
}

/** A message about unbalanced quotes, followed by the line's `quotingHint`. */
export function withQuotingHint(message: string, line: Uint8Array): string {
  const hint = quotingHint(line);
  return hint === '' ? message : `${message}; ${hint}`;
}

/** The result of reading a quoted text: the position after the closing quote, and the number of unescaped
 *  bytes. */
interface Unquoted {
  readonly at: number;
  readonly written: number;
}

function doubleQuoted(
  line: Uint8Array,
  from: number,
  out: Uint8Array,
  start: number,
): Unquoted | null {
  let to = start;
  for (let at = from; at < line.length;) {
    const char = line[at]!;
    if (char === DOUBLE_QUOTE) return { at: at + 1, written: to - start };
    if (char !== BACKSLASH || at + 1 === line.length) {
      out[to++] = char;
      at++;
      continue;
    }
    const letter = line[at + 1]!;
    const high = letter === LOWER_X ? hexDigit(line[at + 2]) : -1;
    const low = high < 0 ? -1 : hexDigit(line[at + 3]);
    if (low >= 0) {
      out[to++] = high * 16 + low;
      at += 4;
    } else {
      out[to++] = ESCAPES.get(letter) ?? letter;
      at += 2;
    }
  }
  return null;
}

function singleQuoted(
  line: Uint8Array,
  from: number,
  out: Uint8Array,
  start: number,
): Unquoted | null {
  let to = start;
  for (let at = from; at < line.length; at++) {
    if (line[at] === SINGLE_QUOTE) return { at: at + 1, written: to - start };
    if (line[at] === BACKSLASH && line[at + 1] === SINGLE_QUOTE) at++;
    out[to++] = line[at]!;
  }
  return null;
}

/** A copy of the first word of a line, including quotes. Empty if there is none. */
export function firstWord(line: Uint8Array): Uint8Array {
  let from = 0;
  while (from < line.length && isSpace(line[from]!)) from++;
  let to = from;
  while (to < line.length && !isSpace(line[to]!)) to++;
  return line.slice(from, to);
}

/** C's isspace: space, and HT LF VT FF CR. */
export function isSpace(char: number): boolean {
  return char === 0x20 || (char >= 0x09 && char <= 0x0d);
}

/** The value of a hexadecimal digit; -1 if the character isn't one. */
function hexDigit(char: number | undefined): number {
  if (char === undefined) return -1;
  if (char >= 0x30 && char <= 0x39) return char - 0x30;
  const lower = char | 0x20;
  return lower >= 0x61 && lower <= 0x66 ? lower - 0x61 + 10 : -1;
}
