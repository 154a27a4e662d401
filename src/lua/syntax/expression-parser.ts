import type { Edition } from '../edition.ts';
import type { ScriptLimits } from '../limits.ts';
import { TOO_MANY_LEVELS } from '../runtime/errors.ts';
import type {
  BinaryOperator,
  Block,
  Expression,
  Field,
  FunctionBody,
  UnaryOperator,
} from './ast.ts';
import { FunctionScope } from './scope.ts';
import { TokenReader } from './token-reader.ts';

/** How strongly operators bind to the left and to the right. */
const PRIORITIES: Readonly<Record<BinaryOperator, readonly [left: number, right: number]>> = {
  or: [1, 1],
  and: [2, 2],
  '<': [3, 3],
  '>': [3, 3],
  '<=': [3, 3],
  '>=': [3, 3],
  '~=': [3, 3],
  '==': [3, 3],
  '..': [5, 4],
  '+': [6, 6],
  '-': [6, 6],
  '*': [7, 7],
  '/': [7, 7],
  '%': [7, 7],
  '^': [10, 9],
};
const UNARY_PRIORITY = 8;
const UNARY: ReadonlySet<string> = new Set(['not', '-', '#']);

const isBinary = (kind: string): kind is BinaryOperator => Object.hasOwn(PRIORITIES, kind);

/** Parses expressions. The parser of statements extends it, because functions contain statements. */
export abstract class ExpressionParser {
  protected readonly tokens: TokenReader;
  /** The function that is being parsed. */
  protected scope: FunctionScope;
  private readonly nestingMax: number;
  protected readonly edition: Edition;
  private nesting = 0;

  constructor(source: string, limits: ScriptLimits, edition: Edition) {
    this.edition = edition;
    this.tokens = new TokenReader(source, limits);
    this.scope = new FunctionScope(this.tokens);
    this.nestingMax = limits.nestingMax;
  }

  protected abstract block(): Block;

  expression(limit = 0): Expression {
    return this.nested(() => {
      let left = this.operand();
      for (;;) {
        const operator = this.tokens.current.kind;
        if (!isBinary(operator)) return left;
        const [priority, rightLimit] = PRIORITIES[operator];
        if (priority <= limit) return left;
        const { line } = this.tokens.advance();
        const right = this.expression(rightLimit);
        left = { kind: 'binary', operator, left, right, line };
        // Each operator in a chain such as "a + b + c" nests the tree one level deeper, which counts
        // against the nesting limit.
        this.deepen();
      }
    });
  }

  protected expressions(): Expression[] {
    const list = [this.expression()];
    while (this.tokens.accept(',')) list.push(this.expression());
    return list;
  }

  /** Parses a variable, a field, a call or an expression in parentheses. */
  protected suffixed(): Expression {
    const { tokens } = this;
    let expression = this.primary();
    for (;;) {
      const { kind, line } = tokens.current;
      if (kind === '.' || kind === '[') {
        expression = { kind: 'index', object: expression, key: this.key(), line };
      } else if (kind === ':') {
        tokens.advance();
        const method = tokens.name();
        expression = { kind: 'call', callee: expression, method, args: this.args(), line };
      } else if (kind === '(' || kind === '<string>' || kind === '{') {
        expression = {
          kind: 'call',
          callee: expression,
          method: undefined,
          args: this.args(),
          line,
        };
      } else return expression;
      this.deepen();
    }
  }

  /** Parses the parameters and the body of a function, after its name. */
  protected functionBody(opening = this.tokens.current, isMethod = false): FunctionBody {
    const { tokens } = this;
    const names: string[] = isMethod ? ['self'] : [];
    let hasVarargs = false;
    tokens.expect('(');
    if (!tokens.is(')')) {
      do {
        if (tokens.accept('...')) hasVarargs = true;
        else if (tokens.is('<name>')) names.push(tokens.name());
        else throw tokens.error("<name> or '...' expected");
      } while (!hasVarargs && tokens.accept(','));
    }
    tokens.expect(')');
    const end = () => tokens.expectClosing('end', opening);
    return this.function(names, hasVarargs, end, opening.line);
  }

  /**
   * Parses a function in a scope of its own.
   * @param line where it starts; undefined for the script itself
   */
  protected function(
    names: readonly string[],
    hasVarargs: boolean,
    end: () => void,
    line?: number,
  ): FunctionBody {
    const outer = this.scope;
    const outerNesting = this.nesting;
    const scope = new FunctionScope(this.tokens, outer, hasVarargs, line);
    this.scope = scope;
    const parameters = names.map((name) => scope.declare(name));
    const hasArg = hasVarargs && line !== undefined && this.edition > 1;
    const variable = hasArg ? scope.declare('arg') : null;
    const body = this.block();
    end();
    this.scope = outer;
    const nesting = scope.deepest - outerNesting + 1;
    const arg = variable && { variable, isTable: !scope.usesVarargs };
    const { slotCount, upvalues } = scope;
    return { parameters, hasVarargs, arg, slotCount, upvalues, body, nesting };
  }

  /** Runs `parse` at a deeper level of nesting, which is limited. */
  protected nested<T>(parse: () => T, levels = 1): T {
    const { nesting } = this;
    this.deepen(levels);
    const result = parse();
    this.nesting = nesting;
    return result;
  }

  private deepen(levels = 1): void {
    this.nesting += levels;
    this.scope.deepest = Math.max(this.scope.deepest, this.nesting);
    if (this.nesting > this.nestingMax) throw this.tokens.error(TOO_MANY_LEVELS);
  }

  private operand(): Expression {
    const { kind, line } = this.tokens.current;
    if (!UNARY.has(kind)) return this.simple();
    this.tokens.advance();
    const operand = this.expression(UNARY_PRIORITY);
    return { kind: 'unary', operator: kind as UnaryOperator, operand, line };
  }

  private simple(): Expression {
    const { tokens } = this;
    const token = tokens.current;
    switch (token.kind) {
      case '<number>':
      case '<string>':
        return { kind: 'constant', value: tokens.advance().value };
      case 'nil':
        tokens.advance();
        return { kind: 'constant', value: undefined };
      case 'true':
      case 'false':
        return { kind: 'constant', value: tokens.advance().kind === 'true' };
      case '...':
        if (!this.scope.hasVarargs)
          throw tokens.error("cannot use '...' outside a vararg function");
        tokens.advance();
        this.scope.usesVarargs = true;
        return { kind: 'varargs' };
      case '{':
        return this.table();
      case 'function':
        tokens.advance();
        return { kind: 'function', body: this.functionBody(token) };
      default:
        return this.suffixed();
    }
  }

  private primary(): Expression {
    const { tokens } = this;
    const token = tokens.current;
    if (token.kind === '<name>') {
      tokens.advance();
      return this.scope.resolve(token.text, token.line);
    }
    if (token.kind !== '(') throw tokens.error('unexpected symbol');
    tokens.advance();
    const inner = this.expression();
    tokens.expectClosing(')', token);
    return { kind: 'parentheses', inner };
  }

  /** Parses the key of a field access: `.name` or `[expression]`. */
  private key(): Expression {
    const { tokens } = this;
    if (tokens.accept('.')) return { kind: 'constant', value: tokens.name() };
    tokens.expect('[');
    const key = this.expression();
    tokens.expect(']');
    return key;
  }

  private args(): Expression[] {
    const { tokens } = this;
    const opening = tokens.current;
    if (opening.kind === '<string>') return [{ kind: 'constant', value: tokens.advance().value }];
    if (opening.kind === '{') return [this.table()];
    if (opening.kind !== '(') throw tokens.error('function arguments expected');
    if (opening.line !== tokens.previousLine) {
      throw tokens.error('ambiguous syntax (function call x new statement)');
    }
    tokens.advance();
    const args = tokens.is(')') ? [] : this.expressions();
    tokens.expectClosing(')', opening);
    return args;
  }

  private table(): Expression {
    const { tokens } = this;
    const opening = tokens.expect('{');
    const fields: Field[] = [];
    while (!tokens.is('}')) {
      fields.push(this.field());
      if (!tokens.accept(',') && !tokens.accept(';')) break;
    }
    tokens.expectClosing('}', opening);
    return { kind: 'table', fields, line: opening.line };
  }

  private field(): Field {
    const { tokens } = this;
    const isNamed = tokens.is('<name>') && tokens.peek().kind === '=';
    if (!isNamed && !tokens.is('[')) return { key: undefined, value: this.expression() };
    const key: Expression = isNamed ? { kind: 'constant', value: tokens.name() } : this.key();
    tokens.expect('=');
    return { key, value: this.expression() };
  }
}
