import { unreachable } from '../../base/assert.ts';
import { TABLE_BYTES, TABLE_ITEM_BYTES } from '../limits.ts';
import { callHandlerOf, index, type Site } from '../runtime/operations.ts';
import { type LuaValue, type LuaValues, NOTHING } from '../runtime/values.ts';
import type { Call, Expression, Field, FunctionBody } from '../syntax/ast.ts';
import type { Evaluate, EvaluateAll, Frame } from './frame.ts';
import { binary, unary } from './operators.ts';
import { siteOf } from './sites.ts';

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

  protected abstract closure(body: FunctionBody): Evaluate;

  protected addParts(count: number): void {
    this.parts += count;
    this.statementParts += count;
  }

  protected expression(expression: Expression): Evaluate {
    this.cost++;
    this.addParts(1);
    switch (expression.kind) {
      case 'constant': {
        const { value } = expression;
        return () => value;
      }
      case 'local': {
        const { slot, isCaptured } = expression.variable;
        if (!isCaptured) return (frame) => frame.locals[slot];
        return ({ machine, boxes }) => machine.memory.hold(boxes[slot]!.value);
      }
      case 'upvalue': {
        const { index: at } = expression;
        return ({ machine, upvalues }) => machine.memory.hold(upvalues[at]!.value);
      }
      case 'global': {
        const { name, line } = expression;
        const site = { line, names: [] };
        return ({ machine }) => index(machine, machine.environment.globals, name, site);
      }
      case 'index': {
        const object = this.expression(expression.object);
        const key = this.expression(expression.key);
        const site = siteOf(expression.line, expression.object);
        return (frame) => {
          const { machine } = frame;
          return machine.memory.hold(index(machine, object(frame), key(frame), site));
        };
      }
      case 'varargs':
        return (frame) => frame.varargs[0];
      case 'call': {
        const call = this.call(expression);
        return (frame) => frame.machine.memory.hold(call(frame)[0]);
      }
      case 'function':
        return this.closure(expression.body);
      case 'parentheses':
        return this.expression(expression.inner);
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
  }

  /** Compiles a list of expressions that yields all their values. Only the last expression can yield more
   *  than one. */
  protected values(list: readonly Expression[]): EvaluateAll {
    const last = list.at(-1);
    if (last === undefined) return () => NOTHING;
    const rest = this.severalValues(last);
    if (rest !== undefined) {
      if (list.length === 1) return rest;
      const first = list.slice(0, -1).map((expression) => this.expression(expression));
      return (frame) => joined(frame, first, rest);
    }
    const all = list.map((expression) => this.expression(expression));
    const [a, b] = all as [Evaluate, Evaluate];
    if (all.length === 1) return (frame) => [a(frame)];
    if (all.length === 2) return (frame) => [a(frame), b(frame)];
    return (frame) => all.map((evaluate) => evaluate(frame));
  }

  protected call({ callee, method, args, line }: Call): EvaluateAll {
    this.addParts(1);
    const object = this.expression(callee);
    const values = this.values(args);
    if (method !== undefined) return methodCall(object, method, values, siteOf(line, callee));
    const site = siteOf(line, callee);
    return (frame) => {
      const { machine } = frame;
      const target = object(frame);
      const given = values(frame);
      const run = typeof target === 'function' ? target : callHandlerOf(machine, target, site);
      machine.goTo(line);
      return run(machine, given);
    };
  }

  private severalValues(expression: Expression): EvaluateAll | undefined {
    if (expression.kind === 'call') return this.call(expression);
    return expression.kind === 'varargs' ? (frame) => frame.varargs : undefined;
  }

  private table(fields: readonly Field[], line: number): Evaluate {
    if (fields.every(({ key }) => key === undefined)) {
      return this.list(fields.map(({ value }) => value));
    }
    const last = fields.at(-1)!;
    const rest = last.key === undefined ? this.severalValues(last.value) : undefined;
    const compiled = (rest === undefined ? fields : fields.slice(0, -1)).map(({ key, value }) => ({
      key: key && this.expression(key),
      value: this.expression(value),
    }));
    return (frame) => {
      const { machine } = frame;
      machine.allocate(TABLE_BYTES);
      const table = machine.memory.hold(machine.newTable());
      const items: LuaValue[] = [];
      for (const { key, value } of compiled) {
        if (key === undefined) items.push(value(frame));
        else {
          const [at, item] = [key(frame), value(frame)];
          machine.goTo(line);
          machine.set(table, at, item);
        }
      }
      // There may be too many values to spread them into one call of `push`.
      if (rest !== undefined) for (const item of rest(frame)) items.push(item);
      machine.copyValues(items.length);
      // As in Lua, positional items override fields with the same numeric key.
      for (const [i, item] of items.entries()) machine.set(table, i + 1, item);
      return table;
    };
  }

  private list(items: readonly Expression[]): Evaluate {
    const values = this.values(items);
    return (frame) => {
      const list = [...values(frame)];
      const { machine } = frame;
      machine.allocate(TABLE_BYTES + TABLE_ITEM_BYTES * list.length);
      return machine.memory.hold(machine.newTable(list));
    };
  }
}

function methodCall(object: Evaluate, name: string, values: EvaluateAll, site: Site): EvaluateAll {
  const methodSite = { line: site.line, names: [`method '${name}'`] };
  return (frame) => {
    const { machine } = frame;
    const self = object(frame);
    const target = machine.memory.hold(index(machine, self, name, site));
    const given = [self, ...values(frame)];
    const run = typeof target === 'function' ? target : callHandlerOf(machine, target, methodSite);
    machine.goTo(site.line, 'method');
    return run(machine, given);
  };
}

function joined(frame: Frame, first: readonly Evaluate[], rest: EvaluateAll): LuaValues {
  const values: LuaValue[] = first.map((evaluate) => evaluate(frame));
  const more = rest(frame);
  frame.machine.step(more.length);
  for (const value of more) values.push(value);
  return values;
}
