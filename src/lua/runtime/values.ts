import type { Machine } from './machine.ts';
import { LuaTable } from './table.ts';

/** A Lua value. Nil is represented as undefined, and a string has one character per byte
 *  (base/bytes/native.ts). */
export type LuaValue =
  undefined | boolean | number | string | LuaTable | LuaFunction | LightUserdata;

/** The values that a function gets or returns. */
export type LuaValues = readonly LuaValue[];

/** Functions of scripts and of libraries look the same to a caller. */
export interface LuaFunction {
  (machine: Machine, args: LuaValues): LuaValues;
  /** What the function keeps in memory; absent for functions that existed before the script ran. */
  closure?: Closure;
}

/** A variable that outlives its block, because an inner function uses it. */
export interface Box {
  value: LuaValue;
}

/** What a function keeps in memory (memory.ts). */
export interface Closure {
  readonly upvalues: readonly Box[];
  readonly heapBytes: number;
  lastCount: number;
}

/** A value that scripts can only compare, such as `cjson.null`. */
export class LightUserdata {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

export const NOTHING: LuaValues = [];

export function typeOf(value: LuaValue): string {
  if (value === undefined) return 'nil';
  if (value instanceof LuaTable) return 'table';
  return value instanceof LightUserdata ? 'userdata' : typeof value;
}

export const isTrue = (value: LuaValue): boolean => value !== undefined && value !== false;
