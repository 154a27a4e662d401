import { unreachable } from '../../base/assert.ts';
import { TABLE_BYTES } from '../limits.ts';
import type { Machine } from '../runtime/machine.ts';
import { index, type Site } from '../runtime/operations.ts';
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

  /** This method, `call` and the code for a field recurse along chains, which are unlimited below feature
   *  level 12. If their stack frames grew, a replay could overflow where the released builds didn't. */
  protected expression(node: Expression): Evaluate {
    if (isLeaf(node)) return this.leaf(node).toClosure();
    this.cost++;
    this.addParts(1);
    this.frames.enter();
    let compiled: Evaluate;
    switch (node.kind) {
      case 'parentheses':
        compiled = this.expression(node.inner);
        break;
      case 'global':
        compiled = readGlobal(node.name, { line: node.line, names: [] });
        break;
      case 'index':
        compiled = readField(
          this.expression(node.object),
          this.expression(node.key),
          siteOf(node.line, node.object),
        );
        break;
      case 'varargs':
        compiled = (frame) => frame.varargs[0];
        break;
      case 'call':
        compiled = this.call(node, 'first');
        break;
      case 'function':
        compiled = this.closure(node.body);
        break;
      case 'binary':
        compiled = binary(
          node.operator,
          this.expression(node.left),
          this.expression(node.right),
          siteOf(node.line, node.left, node.right),
        );
        break;
      case 'unary':
        compiled = unary(
          node.operator,
          this.expression(node.operand),
          siteOf(node.line, node.operand),
        );
        break;
      case 'table':
        compiled = this.table(node.fields, node.line);
        break;
      default:
        unreachable(node);
    }
    this.frames.leave();
    return compiled;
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

  protected call<K extends keyof Results>(call: Call, wanted: K): CompiledCall<K> {
    this.addParts(1);
    const callee = isLeaf(call.callee) ? this.leaf(call.callee) : this.expression(call.callee);
    return callOf(call, callee, this.operands(call.args), wanted);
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

const readGlobal =
  (name: string, site: Site): Evaluate =>
  ({ machine }) =>
    index(machine, machine.environment.globals, name, site);

const readField =
  (object: Evaluate, key: Evaluate, site: Site): Evaluate =>
  (frame) =>
    frame.machine.memory.hold(index(frame.machine, object(frame), key(frame), site));

function callOf<K extends keyof Results>(
  call: Call,
  callee: Operand,
  args: OperandList,
  wanted: K,
): CompiledCall<K> {
  const site = siteOf(call.line, call.callee);
  if (call.method === undefined) return functionCall(callee, args, site, wanted);
  const object = typeof callee === 'function' ? callee : callee.toClosure();
  return methodCall(object, call.method, args, site, wanted);
}
