import type { ScriptLimits } from '../limits.ts';
import type { LuaSyntaxError } from '../runtime/errors.ts';
import { Lexer } from './lexer.ts';
import type { Token } from './tokens.ts';

/** The tokens of a source, with one token to look ahead. */
export class TokenReader {
  private readonly lexer: Lexer;
  current: Token;
  /** The line of the previous token. */
  previousLine = 1;
  private ahead: Token | undefined = undefined;

  constructor(source: string, limits: ScriptLimits) {
    this.lexer = new Lexer(source, limits);
    this.current = this.lexer.next();
  }

  is(kind: string): boolean {
    return this.current.kind === kind;
  }

  advance(): Token {
    const token = this.current;
    this.previousLine = token.line;
    this.current = this.ahead ?? this.lexer.next();
    this.ahead = undefined;
    return token;
  }

  peek(): Token {
    this.ahead ??= this.lexer.next();
    return this.ahead;
  }

  /** Advances if the current token is of this kind. */
  accept(kind: string): boolean {
    if (!this.is(kind)) return false;
    this.advance();
    return true;
  }

  expect(kind: string): Token {
    if (!this.is(kind)) throw this.error(`'${kind}' expected`);
    return this.advance();
  }

  /** Expects the token that closes `opening`, such as the `end` of an `if`. */
  expectClosing(kind: string, opening: Token): void {
    if (this.accept(kind)) return;
    if (opening.line === this.current.line) throw this.error(`'${kind}' expected`);
    throw this.error(`'${kind}' expected (to close '${opening.kind}' at line ${opening.line})`);
  }

  name(): string {
    return this.expect('<name>').text;
  }

  error(message: string): LuaSyntaxError {
    return this.lexer.error(message, this.current.text, this.current.line);
  }
}
