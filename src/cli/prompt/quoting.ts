import { utf8Encode } from '../../base/bytes/utf8.ts';
import { quote, textOf } from '../../nodejs/quoting.ts';
import { splitInline } from '../../protocol/resp/typed-line.ts';

/** The prompt gets this character for typed bytes that aren't UTF-8. */
export const NOT_UTF8 = '\ufffd';

/**
 * What a text still lacks to be a command: `quote`, because one is open; `backslash`, because its
 * last character continues it on the next line; or `nothing`.
 */
export type Missing = 'nothing' | 'quote' | 'backslash';

/** The last word of a text. It can be empty or have an open quote. */
export interface LastWord {
  readonly before: readonly Uint8Array[];
  /** The word as it was typed, including an opening quote. */
  readonly typed: string;
  /** The bytes that the word stands for so far. */
  readonly bytes: Uint8Array;
}

export function missingOf(text: string): Missing {
  const { openQuote } = scan(text);
  if (text.endsWith('\\') && openQuote !== "'" && !endsInEscape(text, openQuote)) {
    return 'backslash';
  }
  return openQuote === '' ? 'nothing' : 'quote';
}

/**
 * Appends the next line to an incomplete text. Between quotes, the line end is part of the value; a
 * backslash and the line end after it are removed.
 */
export function continued(text: string, line: string): string {
  return missingOf(text) === 'backslash' ? text.slice(0, -1) + line : `${text}\n${line}`;
}

/** The words of a text; null if its quotes are unbalanced. */
export function wordsOf(text: string): readonly Uint8Array[] | null {
  return splitInline(utf8Encode(text));
}

/** Finds the last word of a text. Returns null if the quotes before that word are unbalanced. */
export function lastWordOf(text: string): LastWord | null {
  const { openQuote, lastStart } = scan(text);
  const before = wordsOf(text.slice(0, lastStart));
  const typed = text.slice(lastStart);
  const [bytes = new Uint8Array(0)] = wordsOf(typed + openQuote) ?? [];
  return before === null ? null : { before, typed, bytes };
}

/** A word as it must be typed: on one line, and quoted if necessary. */
export function typedWord(bytes: Uint8Array): string {
  const text = textOf(bytes);
  const quoted = quote(bytes).replaceAll(NOT_UTF8, '\\xef\\xbf\\xbd');
  const isPlain = text !== null && text !== '' && quoted === `"${text}"` && !/[\s"'\\]/.test(text);
  return isPlain ? text : quoted;
}

/** Tracks the quotes of a text by the rules of `splitInline`. */
function scan(text: string): { readonly openQuote: '' | '"' | "'"; readonly lastStart: number } {
  let openQuote: '' | '"' | "'" = '';
  let lastStart = 0;
  for (let at = 0; at < text.length; at++) {
    const char = text[at]!;
    if (openQuote === '') {
      if (char === '"' || char === "'") openQuote = char;
      else if (isSpace(char)) lastStart = at + 1;
    } else if (char === openQuote) {
      openQuote = '';
    } else if (char === '\\' && (openQuote === '"' || text[at + 1] === "'")) {
      at++;
    }
  }
  return { openQuote, lastStart };
}

/** Whether the last backslash of a text is itself escaped, and so doesn't continue the line. That is the
 *  case between double quotes, if the number of final backslashes is even. */
function endsInEscape(text: string, openQuote: string): boolean {
  const count = text.length - text.replace(/\\+$/, '').length;
  return openQuote === '"' && count % 2 === 0;
}

const isSpace = (char: string): boolean => /[ \t\n\v\f\r]/.test(char);
