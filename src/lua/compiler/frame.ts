import type { Machine } from '../runtime/machine.ts';
import type { Box, LuaValue, LuaValues } from '../runtime/values.ts';
import type { Variable } from '../syntax/ast.ts';

/** The variables of one call of a function. */
export class Frame {
  readonly machine: Machine;
  /** The local variables by slot. Those that an inner function captures are in `boxes` instead. */
  readonly locals: LuaValue[];
  readonly boxes: Box[] = [];
  readonly upvalues: readonly Box[];
  /** The extra arguments of the call, which the expression `...` yields. */
  readonly varargs: LuaValues;

  constructor(machine: Machine, locals: LuaValue[], upvalues: readonly Box[], varargs: LuaValues) {
    this.machine = machine;
    this.locals = locals;
    this.upvalues = upvalues;
    this.varargs = varargs;
  }

  /** Creates a variable. Each run of a declaration creates a new one, so closures don't share it. */
  declare({ slot, isCaptured }: Variable, value: LuaValue): void {
    if (isCaptured) this.boxes[slot] = { value };
    else this.locals[slot] = value;
  }

  assign({ slot, isCaptured }: Variable, value: LuaValue): void {
    if (isCaptured) this.boxes[slot]!.value = value;
    else this.locals[slot] = value;
  }
}

/** A compiled expression. */
export type Evaluate = (frame: Frame) => LuaValue;
/** A compiled expression or list of them that can have any number of values. */
export type EvaluateAll = (frame: Frame) => LuaValues;
/** A compiled statement. The result is undefined, BREAK, or the values of `return`. */
export type Run = (frame: Frame) => LuaValues | undefined;

/** The result of a `break` statement. Loops recognize it by its identity. */
export const BREAK: LuaValues = [];
