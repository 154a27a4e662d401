import type { ScriptLimits } from '../limits.ts';
import { parseNumber } from '../numbers/parse-number.ts';
import { CHUNK_NAME, LuaSyntaxError } from '../runtime/errors.ts';
import { isAlphanumeric, isDigit, isNamePart, isSpace } from '../text/characters.ts';
import { flatCopy } from '../text/flat-copy.ts';
import { KEYWORDS, type Token } from './tokens.ts';

/** The symbols that end with `=`, by their first character. */
const COMPARISONS = new Map(['==', '~=', '<=', '>='].map((symbol) => [symbol[0]!, symbol]));
const ESCAPES: Readonly<Record<string, string>> = {
  a: '\x07',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
};

/** Splits a source into tokens. */
export class Lexer {
  private readonly source: string;
  private readonly numberBytesMax: number;
  private at = 0;
  private line = 1;

  constructor(source: string, { numberBytesMax }: ScriptLimits) {
    this.source = source;
    this.numberBytesMax = numberBytesMax;
    // A first line like "#!lua flags=no-writes" is for the command that runs the script.
    if (source.startsWith('#!')) this.skipLine();
  }

  /**
   * Reads the next token.
   * @throws LuaSyntaxError
   */
  next(): Token {
    this.skipBlanks();
    const { source, at } = this;
    if (at >= source.length) return this.token('<eof>', '<eof>');
    const char = source[at]!;
    const code = source.charCodeAt(at);
    if (isDigit(code) || (char === '.' && isDigit(source.charCodeAt(at + 1)))) return this.number();
    if (isNamePart(code)) return this.name();
    if (char === '"' || char === "'") return this.quoted(char);
    if (char === '[') {
      const level = this.bracketLevel();
      if (level >= 0) return this.longString(level);
    }
    const symbol = symbolAt(source, at);
    this.at += symbol.length;
    return this.token(symbol, symbol);
  }

  /**
   * Creates a syntax error.
   * @param near the text of the token at which it was found
   */
  error(message: string, near: string, line = this.line): LuaSyntaxError {
    return new LuaSyntaxError(`${CHUNK_NAME}:${line}: ${message} near '${near}'`);
  }

  private token(kind: string, text: string, value: string | number = ''): Token {
    return { kind, text, line: this.line, value };
  }

  private skipBlanks(): void {
    const { source } = this;
    while (this.at < source.length) {
      if (isSpace(source.charCodeAt(this.at))) this.skipSpace();
      else if (source[this.at] === '-' && source[this.at + 1] === '-') this.skipComment();
      else return;
    }
  }

  /** Skips one white-space character, and counts lines. CR LF and LF CR each end one line. */
  private skipSpace(): void {
    const char = this.source[this.at++]!;
    if (char !== '\n' && char !== '\r') return;
    this.line++;
    const next = this.source[this.at];
    if ((next === '\n' || next === '\r') && next !== char) this.at++;
  }

  private skipComment(): void {
    this.at += 2;
    const level = this.source[this.at] === '[' ? this.bracketLevel() : -1;
    if (level >= 0) this.longText(level, 'comment');
    else this.skipLine();
  }

  private skipLine(): void {
    const { source } = this;
    while (this.at < source.length && source[this.at] !== '\n' && source[this.at] !== '\r') {
      this.at++;
    }
  }

  private name(): Token {
    const from = this.at;
    while (isNamePart(this.source.charCodeAt(this.at))) this.at++;
    const text = this.source.slice(from, this.at);
    return KEYWORDS.has(text) ? this.token(text, text) : this.token('<name>', text, flatCopy(text));
  }

  private number(): Token {
    const { source } = this;
    const from = this.at;
    while (isDigit(source.charCodeAt(this.at)) || source[this.at] === '.') this.at++;
    if (/[eE]/.test(source[this.at] ?? '')) {
      this.at++;
      if (/[+-]/.test(source[this.at] ?? '')) this.at++;
    }
    while (isAlphanumeric(source.charCodeAt(this.at)) || source[this.at] === '_') this.at++;
    const text = source.slice(from, this.at);
    const value = text.length > this.numberBytesMax ? undefined : parseNumber(text);
    if (value === undefined) throw this.error('malformed number', text);
    return this.token('<number>', text, value);
  }

  private quoted(quote: string): Token {
    const { source } = this;
    this.at++;
    // Error messages show the part of the string that has been read so far.
    let value = '';
    for (;;) {
      const char = source[this.at];
      if (char === undefined) throw this.error('unfinished string', '<eof>');
      if (char === '\n' || char === '\r') throw this.error('unfinished string', quote + value);
      this.at++;
      if (char === quote) break;
      value += char === '\\' ? this.escape(quote + value) : char;
    }
    return this.token('<string>', quote + value + quote, flatCopy(value));
  }

  private escape(read: string): string {
    const { source } = this;
    const char = source[this.at];
    // The caller reports the unfinished string when it reads the next character.
    if (char === undefined) return '';
    if (char === '\n' || char === '\r') {
      this.skipSpace();
      return '\n';
    }
    if (!isDigit(source.charCodeAt(this.at))) {
      this.at++;
      return ESCAPES[char] ?? char;
    }
    const digits = /^\d{1,3}/.exec(source.slice(this.at, this.at + 3))![0];
    this.at += digits.length;
    if (Number(digits) > 255) throw this.error('escape sequence too large', read);
    return String.fromCharCode(Number(digits));
  }

  /** The number of equals signs in an opening long bracket, such as `[==[`; -1 if there is no such
   *  bracket here. */
  private bracketLevel(): number {
    const { source } = this;
    let end = this.at + 1;
    while (source[end] === '=') end++;
    if (source[end] === '[') return end - this.at - 1;
    if (end > this.at + 1 && !source.startsWith('--', this.at - 2)) {
      throw this.error('invalid long string delimiter', source.slice(this.at, end));
    }
    return -1;
  }

  private longString(level: number): Token {
    const from = this.at;
    const value = this.longText(level, 'string');
    return this.token('<string>', this.source.slice(from, this.at), flatCopy(value));
  }

  /** Reads a long string or comment up to its closing bracket. Every line end becomes LF, and one right
   *  after the opening bracket is dropped. */
  private longText(level: number, what: 'string' | 'comment'): string {
    const { source } = this;
    const close = `]${'='.repeat(level)}]`;
    const start = this.at + level + 2;
    const end = source.indexOf(close, start);
    if (end < 0) {
      this.line += linesIn(source.slice(start));
      throw this.error(`unfinished long ${what}`, '<eof>');
    }
    const text = source.slice(start, end).replace(/\r\n|\n\r|\r/g, '\n');
    this.line += linesIn(text);
    this.at = end + close.length;
    return text.startsWith('\n') ? text.slice(1) : text;
  }
}

/** The longest symbol at a position. Any other character counts as one too, which the parser refuses. */
function symbolAt(source: string, at: number): string {
  const char = source[at]!;
  const next = source[at + 1];
  if (char === '.' && next === '.') return source[at + 2] === '.' ? '...' : '..';
  return (next === '=' ? COMPARISONS.get(char) : undefined) ?? char;
}

const linesIn = (text: string): number => text.match(/\r\n|\n\r|\n|\r/g)?.length ?? 0;
