import type { Edition } from '../edition.ts';
import type { LuaError } from '../runtime/errors.ts';
import type { Machine } from '../runtime/machine.ts';
import { toNumber, toText } from '../runtime/operations.ts';
import { LuaTable } from '../runtime/table.ts';
import { type LuaFunction, type LuaValue, type LuaValues, typeOf } from '../runtime/values.ts';

/** A call of a library function, with methods that read and check its arguments. Argument positions start
 *  at 1, as in Lua's error messages. */
export class NativeCall {
  readonly machine: Machine;
  readonly args: LuaValues;
  private readonly name: string;

  constructor(machine: Machine, args: LuaValues, name: string) {
    this.machine = machine;
    this.args = args;
    this.name = name;
  }

  has(position: number): boolean {
    return this.args[position - 1] !== undefined;
  }

  /** Reads an argument of any type. It may be nil, but not missing. */
  value(position: number): LuaValue {
    if (position > this.args.length) throw this.badArgument(position, 'value expected');
    return this.args[position - 1];
  }

  number(position: number): number {
    this.machine.heartbeat.count(1);
    return toNumber(this.machine, this.args[position - 1]) ?? this.wrongType(position, 'number');
  }

  /** Reads a number argument and drops its fraction. As in C on x86, a value out of range becomes the
   *  smallest 64-bit integer. */
  integer(position: number): number {
    const value = this.number(position);
    return Math.abs(value) < 2 ** 63 ? Math.trunc(value) : -(2 ** 63);
  }

  /** Reads an integer argument, and keeps only its lowest 32 bits. */
  int32(position: number): number {
    return this.integer(position) | 0;
  }

  /** An integer argument, or `missing` if it is nil or absent. */
  optionalInteger(position: number, missing: number): number {
    return this.has(position) ? this.integer(position) : missing;
  }

  string(position: number): string {
    return toText(this.machine, this.args[position - 1]) ?? this.wrongType(position, 'string');
  }

  table(position: number): LuaTable {
    const value = this.args[position - 1];
    return value instanceof LuaTable ? value : this.wrongType(position, 'table');
  }

  function(position: number): LuaFunction {
    const value = this.args[position - 1];
    return typeof value === 'function' ? value : this.wrongType(position, 'function');
  }

  badArgument(position: number, reason: string): LuaError {
    const { machine } = this;
    const { callKind } = machine;
    // Lua takes the function's name from the calling source code, so a function that a library calls has
    // no name in the error.
    const name = callKind === 'callback' ? '?' : this.name;
    const shown = callKind === 'method' ? position - 1 : position;
    if (callKind === 'method' && shown === 0)
      return machine.error(`calling '${name}' on bad self (${reason})`);
    return machine.error(`bad argument #${shown} to '${name}' (${reason})`);
  }

  private wrongType(position: number, expected: string): never {
    const isMissing = position > this.args.length;
    const actual = isMissing ? 'no value' : typeOf(this.args[position - 1]);
    throw this.badArgument(position, `${expected} expected, got ${actual}`);
  }
}

export type Native = (call: NativeCall) => LuaValues;

/**
 * Wraps JavaScript code as a function that scripts can call.
 * @param name the function's name in error messages
 */
export function nativeFunction(name: string, run: Native): LuaFunction {
  return (machine, args) => {
    machine.holdList(args);
    return run(new NativeCall(machine, args, name));
  };
}

/** Builds a library for each edition.
 *  @param later the functions that edition 2 adds or replaces */
export function libraries(
  functions: Readonly<Record<string, Native>>,
  constants: Readonly<Record<string, LuaValue>>,
  later: Readonly<Record<string, Native>>,
): Readonly<Record<Edition, LuaTable>> {
  const second = library({ ...functions, ...later }, constants);
  return { 1: library(functions, constants), 2: second, 3: second };
}

/** A table of functions that scripts can't change. */
export function library(
  functions: Readonly<Record<string, Native>>,
  constants: Readonly<Record<string, LuaValue>> = {},
): LuaTable {
  const table = LuaTable.of(constants);
  for (const [name, run] of Object.entries(functions)) table.set(name, nativeFunction(name, run));
  table.isReadonly = true;
  return table;
}
