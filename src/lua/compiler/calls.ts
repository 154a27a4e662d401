// Compiles the expressions that contain a list of others. Each evaluates its list itself, to take only
// one frame of the JavaScript stack (operand.ts).

import { TABLE_BYTES, TABLE_ITEM_BYTES } from '../limits.ts';
import { callHandlerOf, index, type Site } from '../runtime/operations.ts';
import type { LuaTable } from '../runtime/table.ts';
import type { LuaFunction, LuaValue, LuaValues } from '../runtime/values.ts';
import type { Evaluate, EvaluateAll, Frame } from './frame.ts';
import type { Operand } from './operand.ts';

export interface OperandList {
  readonly singles: readonly Operand[];
  /** The last expression, if it can have any number of values. */
  readonly rest: EvaluateAll | undefined;
}

/** The result of a compiled call, by how many of the function's results its place needs. */
export interface Results {
  all: LuaValues;
  first: LuaValue;
  none: undefined;
}

export type CompiledCall<K extends keyof Results> = (frame: Frame) => Results[K];

/** Compiles a list, as in `return a, b`. */
export function valueList({ singles, rest }: OperandList): EvaluateAll {
  if (rest !== undefined && singles.length === 0) return rest;
  return (frame) => {
    let values = new Array<LuaValue>(singles.length);
    for (let i = 0; i < singles.length; i++) {
      const each = singles[i]!;
      values[i] = typeof each === 'function' ? each(frame) : each.read(frame);
    }
    if (rest !== undefined) values = joined(rest(frame), values, frame);
    return values;
  };
}

/** Compiles a table without keys, as in `{a, b}`. */
export function listTable({ singles, rest }: OperandList): Evaluate {
  return (frame) => {
    let values = new Array<LuaValue>(singles.length);
    for (let i = 0; i < singles.length; i++) {
      const each = singles[i]!;
      values[i] = typeof each === 'function' ? each(frame) : each.read(frame);
    }
    if (rest !== undefined) values = joined(rest(frame), values, frame);
    return newList(frame, rest === undefined ? values : values.slice());
  };
}

/** Compiles a call, as in `f(a, b)`. */
export function functionCall<K extends keyof Results>(
  callee: Operand,
  { singles, rest }: OperandList,
  site: Site,
  wanted: K,
): CompiledCall<K> {
  return (frame) => {
    const target = typeof callee === 'function' ? callee(frame) : callee.read(frame);
    let values = new Array<LuaValue>(singles.length);
    for (let i = 0; i < singles.length; i++) {
      const each = singles[i]!;
      values[i] = typeof each === 'function' ? each(frame) : each.read(frame);
    }
    if (rest !== undefined) values = joined(rest(frame), values, frame);
    return pick(beginCall(frame, target, site)(frame.machine, values), wanted, frame);
  };
}

/** Compiles the call of a method, as in `text:find(a, b)`. */
export function methodCall<K extends keyof Results>(
  object: Evaluate,
  name: string,
  { singles, rest }: OperandList,
  site: Site,
  wanted: K,
): CompiledCall<K> {
  const methodSite = { line: site.line, names: [`method '${name}'`] };
  return (frame) => {
    const self = object(frame);
    const target = index(frame.machine, self, name, site);
    frame.machine.memory.hold(target);
    let values = new Array<LuaValue>(singles.length);
    for (let i = 0; i < singles.length; i++) {
      const each = singles[i]!;
      values[i] = typeof each === 'function' ? each(frame) : each.read(frame);
    }
    if (rest !== undefined) values = joined(rest(frame), values, frame);
    values = withSelf(self, values);
    return pick(
      beginCall(frame, target, methodSite, 'method')(frame.machine, values),
      wanted,
      frame,
    );
  };
}

/** Appends the values of a list's last expression. @returns `more` itself if there are no others */
function joined(more: LuaValues, values: LuaValue[], { machine }: Frame): LuaValue[] {
  if (values.length === 0) return more as LuaValue[];
  machine.step(more.length);
  for (let i = 0; i < more.length; i++) values.push(more[i]);
  return values;
}

function withSelf(self: LuaValue, args: LuaValues): LuaValue[] {
  const values = new Array<LuaValue>(1 + args.length);
  values[0] = self;
  for (let i = 0; i < args.length; i++) values[i + 1] = args[i];
  return values;
}

function newList({ machine }: Frame, items: LuaValue[]): LuaTable {
  machine.allocate(TABLE_BYTES + TABLE_ITEM_BYTES * items.length);
  return machine.memory.hold(machine.newTable(items));
}

/** Records the position of a call. @returns the function to run */
function beginCall({ machine }: Frame, target: LuaValue, site: Site, kind?: 'method'): LuaFunction {
  const run = typeof target === 'function' ? target : callHandlerOf(machine, target, site);
  machine.goTo(site.line, kind);
  return run;
}

function pick<K extends keyof Results>(results: LuaValues, wanted: K, frame: Frame): Results[K] {
  if (wanted === 'first') return frame.machine.memory.hold(results[0]) as Results[K];
  return (wanted === 'all' ? results : undefined) as Results[K];
}
