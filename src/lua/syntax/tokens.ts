/** Names that can't be variables. */
export const KEYWORDS: ReadonlySet<string> = new Set([
  'and',
  'break',
  'do',
  'else',
  'elseif',
  'end',
  'false',
  'for',
  'function',
  'if',
  'in',
  'local',
  'nil',
  'not',
  'or',
  'repeat',
  'return',
  'then',
  'true',
  'until',
  'while',
]);

/** The kind of a keyword or a symbol is its text. */
export type TokenKind = '<name>' | '<string>' | '<number>' | '<eof>' | (string & {});

export interface Token {
  readonly kind: TokenKind;
  /** The source text, for error messages. */
  readonly text: string;
  /** The line where the token ends. */
  readonly line: number;
  /** The name, or the value of a string or number literal. */
  readonly value: string | number;
}
