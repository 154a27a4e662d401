import { unreachable } from '../../base/assert.ts';
import { setIndex } from '../runtime/operations.ts';
import type { LuaValue } from '../runtime/values.ts';
import type { Assignable, Expression, Statement } from '../syntax/ast.ts';
import { ExpressionCompiler } from './expression-compiler.ts';
import type { Frame, Run } from './frame.ts';
import { siteOf } from './sites.ts';

/** Gives a variable or field a value. */
type Assign = (frame: Frame, value: LuaValue) => void;

type Field = Assignable & { readonly kind: 'index' };

/** Compiles everything that gives variables and fields their values. */
export abstract class AssignmentCompiler extends ExpressionCompiler {
  protected local({ variables, values }: Statement & { kind: 'local' }): Run {
    this.addParts(variables.length);
    if (variables.length === 1 && values.length === 1) {
      const variable = variables[0]!;
      const evaluate = this.expression(values[0]!);
      return (frame) => {
        frame.declare(variable, evaluate(frame));
        return undefined;
      };
    }
    const evaluate = this.values(values);
    return (frame) => {
      const results = evaluate(frame);
      frame.machine.copyValues(variables.length);
      for (let i = 0; i < variables.length; i++) frame.declare(variables[i]!, results[i]);
      return undefined;
    };
  }

  protected localFunction({ variable, body }: Statement & { kind: 'local function' }): Run {
    const closure = this.closure(body);
    return (frame) => {
      // A local function's variable is declared before the function is created, so that the function can
      // call itself.
      frame.declare(variable, undefined);
      frame.assign(variable, closure(frame));
      return undefined;
    };
  }

  protected assignment({ targets, values }: Statement & { kind: 'assignment' }): Run {
    this.addParts(targets.length);
    const [target] = targets;
    const [value] = values;
    if (targets.length === 1 && values.length === 1) {
      return target!.kind === 'index'
        ? this.oneField(target!, value!)
        : this.one(this.assign(target!), value!);
    }
    const places = targets.map((each) => this.place(each));
    const evaluate = this.values(values);
    return (frame) => {
      // In a multiple assignment, no variable changes until all expressions have been evaluated.
      const assigns = places.map((place) => place(frame));
      const results = evaluate(frame);
      frame.machine.holdList(results);
      frame.machine.copyValues(assigns.length);
      for (let i = assigns.length - 1; i >= 0; i--) assigns[i]!(frame, results[i]);
      return undefined;
    };
  }

  private one(assign: Assign, value: Expression): Run {
    const evaluate = this.expression(value);
    return (frame) => {
      assign(frame, evaluate(frame));
      return undefined;
    };
  }

  private oneField({ object, key, line }: Field, value: Expression): Run {
    const into = this.expression(object);
    const at = this.expression(key);
    const evaluate = this.expression(value);
    const site = siteOf(line, object);
    return (frame) => {
      setIndex(frame.machine, into(frame), at(frame), evaluate(frame), site);
      return undefined;
    };
  }

  /** Evaluates the table and the key of a field, and returns how to assign to it. */
  private place(target: Assignable): (frame: Frame) => Assign {
    if (target.kind !== 'index') {
      const assign = this.assign(target);
      return () => assign;
    }
    const object = this.expression(target.object);
    const key = this.expression(target.key);
    const site = siteOf(target.line, target.object);
    return (frame) => {
      const [into, at] = [object(frame), key(frame)];
      return ({ machine }, value) => setIndex(machine, into, at, value, site);
    };
  }

  private assign(target: Exclude<Assignable, Field>): Assign {
    switch (target.kind) {
      case 'local': {
        const { variable } = target;
        return (frame, value) => frame.assign(variable, value);
      }
      case 'upvalue': {
        const { index } = target;
        return (frame, value) => {
          frame.upvalues[index]!.value = value;
        };
      }
      case 'global': {
        const { name, line } = target;
        const site = siteOf(line);
        return ({ machine }, value) =>
          setIndex(machine, machine.environment.globals, name, value, site);
      }
      default:
        return unreachable(target);
    }
  }
}
