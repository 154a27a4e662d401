import { LOCALS_MAX, UPVALUES_MAX } from '../limits.ts';
import { CHUNK_NAME, LuaSyntaxError } from '../runtime/errors.ts';
import type { Assignable, Upvalue, Variable } from './ast.ts';
import type { TokenReader } from './token-reader.ts';

/** The variables of one function while it is parsed. */
export class FunctionScope {
  readonly outer: FunctionScope | undefined;
  readonly hasVarargs: boolean;
  /** The function contains `...` as an expression. */
  usesVarargs = false;
  private readonly tokens: TokenReader;
  /** The line where the function starts; undefined for the script itself. */
  private readonly line: number | undefined;
  readonly upvalues: Upvalue[] = [];
  /** The visible variables, the innermost last. Each variable's slot is its index in this list. */
  private readonly visible: Variable[] = [];
  /** The number of loops around the current statement. */
  loops = 0;
  /** The deepest nesting of syntax within the function. */
  deepest = 0;
  /** The most variables that were visible at the same time. */
  slotCount = 0;

  constructor(tokens: TokenReader, outer?: FunctionScope, hasVarargs = true, line?: number) {
    this.tokens = tokens;
    this.outer = outer;
    this.hasVarargs = hasVarargs;
    this.line = line;
  }

  declare(name: string): Variable {
    const variable = { name, slot: this.visible.length, isCaptured: false };
    this.visible.push(variable);
    this.slotCount = Math.max(this.slotCount, this.visible.length);
    this.check(this.visible.length, LOCALS_MAX, 'local variables');
    return variable;
  }

  /** Runs `parse`; what it declares isn't visible afterwards. */
  block<T>(parse: () => T): T {
    const outside = this.visible.length;
    const result = parse();
    this.visible.length = outside;
    return result;
  }

  /** Resolves a name to a local variable, an upvalue or a global variable. */
  resolve(name: string, line: number): Assignable {
    const variable = this.find(name);
    if (variable !== undefined) return { kind: 'local', variable };
    const index = this.upvalue(name);
    return index < 0 ? { kind: 'global', name, line } : { kind: 'upvalue', name, index };
  }

  private find(name: string): Variable | undefined {
    return this.visible.findLast((variable) => variable.name === name);
  }

  /** The index of an upvalue, which is created if an outer function has the variable; else -1. */
  private upvalue(name: string): number {
    const known = this.upvalues.findIndex((upvalue) => upvalue.name === name);
    if (known >= 0 || this.outer === undefined) return known;
    const variable = this.outer.find(name);
    if (variable !== undefined) variable.isCaptured = true;
    const source = variable ?? this.outer.upvalue(name);
    if (source === -1) return -1;
    this.upvalues.push({ name, source });
    this.check(this.upvalues.length, UPVALUES_MAX, 'upvalues');
    return this.upvalues.length - 1;
  }

  private check(count: number, max: number, what: string): void {
    if (count <= max) return;
    const owner = this.line === undefined ? 'main function' : `function at line ${this.line}`;
    const place = `${CHUNK_NAME}:${this.tokens.previousLine}`;
    throw new LuaSyntaxError(`${place}: ${owner} has more than ${max} ${what}`);
  }
}
