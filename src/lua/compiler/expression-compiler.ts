import { unreachable } from '../../base/assert.ts';
import { TABLE_BYTES } from '../limits.ts';
import type { Machine } from '../runtime/machine.ts';
import { index } from '../runtime/operations.ts';
import type { LuaTable } from '../runtime/table.ts';
import { type LuaValue, type LuaValues, NOTHING } from '../runtime/values.ts';
import type { Call, Expression, Field, FunctionBody } from '../syntax/ast.ts';
import {
  type CompiledCall,
  functionCall,
  listTable,
  methodCall,
  type OperandList,
  type Results,
  valueList,
} from './calls.ts';
import type { Evaluate, EvaluateAll, Frame } from './frame.ts';
import { Leaf, type Operand } from './operand.ts';
import { binary, unary } from './operators.ts';
import { siteOf } from './sites.ts';
import type { StackFrames } from './stack-frames.ts';

type LeafExpression = Extract<Expression, { kind: 'constant' | 'local' | 'upvalue' }>;

const isLeaf = (expression: Expression): expression is LeafExpression =>
  expression.kind === 'constant' || expression.kind === 'local' || expression.kind === 'upvalue';

/**
 * Turns expressions into JavaScript functions. Each one passes its value to `Memory.hold`
 * (runtime/memory.ts), so that the value still counts as used memory if a later part of the statement
 * drops all other references to it. Constants, and variables that only this function can change, don't
 * need that.
 */
export abstract class ExpressionCompiler {
  /** The cost, in steps, of the code that has been compiled so far in the current block. */
  protected cost = 0;
  /** How many names, constants, operations and statements have been compiled: in total, and in the
   *  current statement without its nested blocks. */
  parts = 0;
  protected statementParts = 0;
  protected readonly frames: StackFrames;

  constructor(frames: StackFrames) {
    this.frames = frames;
  }

  protected abstract closure(body: FunctionBody): Evaluate;

  protected addParts(count: number): void {
    this.parts += count;
    this.statementParts += count;
  }

  protected expression(expression: Expression): Evaluate {
    if (isLeaf(expression)) return this.leaf(expression).toClosure();
    this.cost++;
    this.addParts(1);
    this.frames.enter();
    try {
      switch (expression.kind) {
        case 'parentheses':
          return this.expression(expression.inner);
        case 'global': {
          const { name, line } = expression;
          const site = { line, names: [] };
          return ({ machine }) => index(machine, machine.environment.globals, name, site);
        }
        case 'index': {
          const object = this.operand(expression.object);
          const key = this.operand(expression.key);
          const site = siteOf(expression.line, expression.object);
          return (frame) => {
            const from = typeof object === 'function' ? object(frame) : object.read(frame);
            const at = typeof key === 'function' ? key(frame) : key.read(frame);
            return frame.machine.memory.hold(index(frame.machine, from, at, site));
          };
        }
        case 'varargs':
          return (frame) => frame.varargs[0];
        case 'call':
          return this.call(expression, 'first');
        case 'function':
          return this.closure(expression.body);
        case 'binary': {
          const { operator, line, left, right } = expression;
          const site = siteOf(line, left, right);
          return binary(operator, this.expression(left), this.expression(right), site);
        }
        case 'unary': {
          const { operator, line, operand } = expression;
          return unary(operator, this.expression(operand), siteOf(line, operand));
        }
        case 'table':
          return this.table(expression.fields, expression.line);
        default:
          return unreachable(expression);
      }
    } finally {
      this.frames.leave();
    }
  }

  private leaf(expression: LeafExpression): Leaf {
    this.cost++;
    this.addParts(1);
    if (expression.kind === 'constant') return new Leaf('constant', 0, expression.value);
    if (expression.kind === 'upvalue') return new Leaf('upvalue', expression.index);
    const { slot, isCaptured } = expression.variable;
    return new Leaf(isCaptured ? 'captured' : 'local', slot);
  }

  private operand(expression: Expression): Operand {
    return isLeaf(expression) ? this.leaf(expression) : this.expression(expression);
  }

  /** Compiles a list of expressions that yields all their values. Only the last expression can yield more
   *  than one. */
  protected values(list: readonly Expression[]): EvaluateAll {
    return valueList(this.operands(list));
  }

  protected call<K extends keyof Results>(
    { callee, method, args, line }: Call,
    wanted: K,
  ): CompiledCall<K> {
    this.addParts(1);
    const site = siteOf(line, callee);
    return method === undefined
      ? functionCall(this.operand(callee), this.operands(args), site, wanted)
      : methodCall(this.expression(callee), method, this.operands(args), site, wanted);
  }

  private operands(list: readonly Expression[]): OperandList {
    const last = list.at(-1);
    const rest = last && this.severalValues(last);
    const singles = rest === undefined ? list : list.slice(0, -1);
    return { singles: singles.map((each) => this.operand(each)), rest };
  }

  private severalValues(expression: Expression): EvaluateAll | undefined {
    if (expression.kind === 'varargs') return (frame) => frame.varargs;
    if (expression.kind !== 'call') return undefined;
    this.frames.enter();
    const call = this.call(expression, 'all');
    this.frames.leave();
    return call;
  }

  private table(fields: readonly Field[], line: number): Evaluate {
    if (fields.every(({ key }) => key === undefined)) {
      return listTable(this.operands(fields.map(({ value }) => value)));
    }
    const last = fields.at(-1)!;
    const rest = last.key === undefined ? this.severalValues(last.value) : undefined;
    const compiled = (rest === undefined ? fields : fields.slice(0, -1)).map(({ key, value }) => ({
      key: key && this.expression(key),
      value: this.expression(value),
    }));
    return (frame) => {
      const table = new TableBuilder(frame, line);
      for (let i = 0; i < compiled.length; i++) {
        if (compiled[i]!.key === undefined) table.add(compiled[i]!.value(frame));
        else table.set(compiled[i]!.key!(frame), compiled[i]!.value(frame));
      }
      return table.finish(rest === undefined ? NOTHING : rest(frame));
    };
  }
}

/** The table of a constructor with keys, while its fields are evaluated. */
class TableBuilder {
  private readonly machine: Machine;
  private readonly line: number;
  private readonly table: LuaTable;
  private readonly items: LuaValue[] = [];

  constructor({ machine }: Frame, line: number) {
    machine.allocate(TABLE_BYTES);
    this.machine = machine;
    this.line = line;
    this.table = machine.memory.hold(machine.newTable());
  }

  add(item: LuaValue): void {
    this.items.push(item);
  }

  set(key: LuaValue, value: LuaValue): void {
    this.machine.goTo(this.line);
    this.machine.set(this.table, key, value);
  }

  finish(lastItems: LuaValues): LuaTable {
    const { items, machine, table } = this;
    // There may be too many values to spread them into one call of `push`.
    for (const item of lastItems) items.push(item);
    machine.copyValues(items.length);
    // As in Lua, positional items override fields with the same numeric key.
    for (let i = 0; i < items.length; i++) machine.set(table, i + 1, items[i]);
    return table;
  }
}
