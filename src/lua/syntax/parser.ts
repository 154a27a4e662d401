import type { Edition } from '../edition.ts';
import type { ScriptLimits } from '../limits.ts';
import { LuaSyntaxError } from '../runtime/errors.ts';
import type { Assignable, Block, Branch, Expression, FunctionBody, Statement } from './ast.ts';
import { ExpressionParser } from './expression-parser.ts';

/**
 * Parses a script, which is the body of a function with variable arguments.
 * @throws LuaSyntaxError
 */
export function parse(source: string, limits: ScriptLimits, edition: Edition): FunctionBody {
  if (source.length > limits.sourceBytesMax) {
    throw new LuaSyntaxError(`the script is longer than ${limits.sourceBytesMax} bytes`);
  }
  return new Parser(source, limits, edition).script();
}

/** A block counts as this many nesting levels, because it takes more of the JavaScript stack than an
 *  expression. */
const BLOCK_LEVELS = 2;
/** Tokens after which a block can't go on. */
const BLOCK_ENDS: ReadonlySet<string> = new Set(['else', 'elseif', 'end', 'until', '<eof>']);

class Parser extends ExpressionParser {
  script(): FunctionBody {
    return this.function([], true, () => this.tokens.expect('<eof>'));
  }

  protected override block(): Block {
    return this.scope.block(() => this.nested(() => this.statements(), BLOCK_LEVELS));
  }

  private statements(): Statement[] {
    const { tokens } = this;
    const statements: Statement[] = [];
    while (!BLOCK_ENDS.has(tokens.current.kind)) {
      // In older editions, each call or field access adds a nesting level that lasts until the end of its
      // block.
      const statement =
        this.edition > 2 ? this.nested(() => this.statement(), 0) : this.statement();
      statements.push(statement);
      tokens.accept(';');
      if (statement.kind === 'return' || statement.kind === 'break') break;
    }
    return statements;
  }

  private statement(): Statement {
    const { tokens } = this;
    switch (tokens.current.kind) {
      case 'if':
        return this.if();
      case 'while':
        return this.while();
      case 'do':
        return this.do();
      case 'for':
        return this.for();
      case 'repeat':
        return this.repeat();
      case 'function':
        return this.functionStatement();
      case 'local':
        tokens.advance();
        return tokens.is('function') ? this.localFunction() : this.local();
      case 'return':
        return this.return();
      case 'break':
        tokens.advance();
        if (this.scope.loops === 0) throw tokens.error('no loop to break');
        return { kind: 'break' };
      default:
        return this.callOrAssignment();
    }
  }

  private if(): Statement {
    const { tokens } = this;
    const opening = tokens.current;
    const branches: Branch[] = [];
    while (tokens.accept('if') || tokens.accept('elseif')) {
      const condition = this.expression();
      tokens.expect('then');
      branches.push({ condition, body: this.block() });
      if (!tokens.is('elseif')) break;
    }
    const otherwise = tokens.accept('else') ? this.block() : [];
    tokens.expectClosing('end', opening);
    return { kind: 'if', branches, otherwise };
  }

  private while(): Statement {
    const opening = this.tokens.advance();
    const condition = this.expression();
    this.tokens.expect('do');
    const body = this.loop(() => this.block());
    this.tokens.expectClosing('end', opening);
    return { kind: 'while', condition, body };
  }

  private do(): Statement {
    const opening = this.tokens.advance();
    const body = this.block();
    this.tokens.expectClosing('end', opening);
    return { kind: 'do', body };
  }

  private repeat(): Statement {
    const opening = this.tokens.advance();
    // The condition of `repeat … until` is parsed inside the body's scope, because it can use the body's
    // variables.
    return this.scope.block(() => {
      const body = this.loop(() => this.nested(() => this.statements(), BLOCK_LEVELS));
      this.tokens.expectClosing('until', opening);
      return { kind: 'repeat', body, condition: this.expression() };
    });
  }

  private for(): Statement {
    const { tokens } = this;
    const opening = tokens.advance();
    const names = [tokens.name()];
    if (tokens.accept('=')) return this.numericFor(names[0]!, opening);
    while (tokens.accept(',')) names.push(tokens.name());
    if (names.length === 1 && !tokens.is('in')) throw tokens.error("'=' or 'in' expected");
    tokens.expect('in');
    const values = this.expressions();
    const { variables, body } = this.forBody(names, opening);
    return { kind: 'generic for', variables, values, body, line: opening.line };
  }

  private numericFor(name: string, opening: typeof this.tokens.current): Statement {
    const { tokens } = this;
    const start = this.expression();
    tokens.expect(',');
    const limit = this.expression();
    const one: Expression = { kind: 'constant', value: 1 };
    const step = tokens.accept(',') ? this.expression() : one;
    const { variables, body } = this.forBody([name], opening);
    const variable = variables[0]!;
    return { kind: 'numeric for', variable, start, limit, step, body, line: opening.line };
  }

  private forBody(names: readonly string[], opening: typeof this.tokens.current) {
    this.tokens.expect('do');
    const result = this.scope.block(() => {
      const variables = names.map((name) => this.scope.declare(name));
      return { variables, body: this.loop(() => this.block()) };
    });
    this.tokens.expectClosing('end', opening);
    return result;
  }

  private loop(parse: () => Block): Block {
    this.scope.loops++;
    const body = parse();
    this.scope.loops--;
    return body;
  }

  /** `function a.b:c() … end` assigns a function to a field. */
  private functionStatement(): Statement {
    const { tokens } = this;
    const opening = tokens.advance();
    const { text, line } = tokens.expect('<name>');
    let target: Assignable = this.scope.resolve(text, line);
    let isMethod = false;
    while (!isMethod && (tokens.is('.') || tokens.is(':'))) {
      isMethod = tokens.advance().kind === ':';
      const key: Expression = { kind: 'constant', value: tokens.name() };
      target = { kind: 'index', object: target, key, line };
    }
    const body = this.functionBody(opening, isMethod);
    return { kind: 'assignment', targets: [target], values: [{ kind: 'function', body }] };
  }

  private localFunction(): Statement {
    const opening = this.tokens.advance();
    // The name is declared before the body is parsed, so that the function can call itself.
    const variable = this.scope.declare(this.tokens.name());
    return { kind: 'local function', variable, body: this.functionBody(opening) };
  }

  private local(): Statement {
    const { tokens } = this;
    const names = [tokens.name()];
    while (tokens.accept(',')) names.push(tokens.name());
    const values = tokens.accept('=') ? this.expressions() : [];
    return { kind: 'local', variables: names.map((name) => this.scope.declare(name)), values };
  }

  private return(): Statement {
    const { tokens } = this;
    tokens.advance();
    const isEmpty = BLOCK_ENDS.has(tokens.current.kind) || tokens.is(';');
    return { kind: 'return', values: isEmpty ? [] : this.expressions() };
  }

  private callOrAssignment(): Statement {
    const { tokens } = this;
    const first = this.suffixed();
    if (first.kind === 'call') return { kind: 'call statement', call: first };
    const targets = [this.assignable(first)];
    while (tokens.accept(',')) targets.push(this.assignable(this.suffixed()));
    tokens.expect('=');
    return { kind: 'assignment', targets, values: this.expressions() };
  }

  private assignable(expression: Expression): Assignable {
    switch (expression.kind) {
      case 'local':
      case 'upvalue':
      case 'global':
      case 'index':
        return expression;
      default:
        throw this.tokens.error('syntax error');
    }
  }
}
