import type { Edition } from '../edition.ts';
import { NEXT_STEPS, VALUES_MAX } from '../limits.ts';
import { LuaError } from '../runtime/errors.ts';
import type { Machine } from '../runtime/machine.ts';
import { callHandlerOf, metamethod, metatableOf, NO_SITE, toText } from '../runtime/operations.ts';
import { LuaTable } from '../runtime/table.ts';
import { isTrue, LightUserdata, type LuaValue, type LuaValues, typeOf } from '../runtime/values.ts';
import { firstOf } from '../text/slices.ts';
import { type Native, type NativeCall, nativeFunction } from './native-call.ts';

/** Converts a value to a string, as Lua's `tostring` does. */
export function toStringValue(machine: Machine, value: LuaValue): LuaValue {
  const handler = metamethod(machine, value, '__tostring');
  if (typeof handler === 'function') return machine.call(handler, [value])[0];
  if (typeof value === 'string') return value;
  if (typeof value === 'number') return machine.memory.own(toText(machine, value)!);
  if (value instanceof LightUserdata) return value.text;
  if (typeof value !== 'function' && !(value instanceof LuaTable)) return String(value ?? 'nil');
  // Lua shows a memory address here. A counter replaces it, so that all nodes get the same text.
  const address = machine.identityOf(value).toString(16).padStart(12, '0');
  return machine.memory.own(`${typeOf(value)}: 0x${address}`);
}

/** What `pcall` returns for an error. As in Redis, a command's error table becomes its text. */
function caught({ value }: LuaError): LuaValue {
  const text = value instanceof LuaTable ? value.get('err') : undefined;
  return typeof text === 'string' ? text : value;
}

function callValue(call: NativeCall, position: number, args: LuaValues): LuaValues {
  const value = call.args[position - 1];
  const { machine } = call;
  const callee = typeof value === 'function' ? value : callHandlerOf(machine, value, NO_SITE);
  return machine.call(callee, args);
}

const next = nativeFunction('next', (call) => {
  call.machine.step(NEXT_STEPS);
  const following = call.table(1).next(call.args[1], call.machine);
  if (following === undefined) throw call.machine.error("invalid key to 'next'", 0);
  return following ?? [undefined];
});

const nextIndex = nativeFunction('ipairs', (call) => {
  const index = (call.args[1] as number) + 1;
  const value = call.table(1).get(index);
  return value === undefined ? [undefined] : [index, value];
});

const functions: Readonly<Record<string, Native>> = {
  assert: (call) => {
    if (isTrue(call.value(1))) return call.args;
    throw call.machine.error(call.has(2) ? call.string(2) : 'assertion failed!');
  },
  error: ({ machine, args: [value, level] }) => {
    if (typeof value !== 'string') throw new LuaError(value, machine.line);
    throw machine.error(value, typeof level === 'number' ? level : 1);
  },
  getmetatable: (call) => {
    const metatable = metatableOf(call.machine, call.value(1));
    return [metatable?.get('__metatable') ?? metatable];
  },
  ipairs: (call) => [nextIndex, call.table(1), 0],
  pairs: (call) => [next, call.table(1), undefined],
  pcall: (call) => {
    if (call.args.length === 0) return [false];
    return call.machine.protect(
      () => [true, ...callValue(call, 1, call.args.slice(1))],
      (error) => [false, caught(error)],
    );
  },
  rawequal: (call) => {
    const [one, other] = [call.value(1), call.value(2)];
    if (typeof one === 'string') call.machine.search(one);
    return [one === other];
  },
  rawget: (call) => {
    const [table, key] = [call.table(1), call.value(2)];
    if (typeof key === 'string') call.machine.search(key);
    call.machine.compareKeys(table, key);
    return [table.get(key)];
  },
  rawset: (call) => {
    call.machine.set(call.table(1), call.value(2), call.value(3));
    return [call.args[0]];
  },
  select: (call) => {
    const count = call.args.length - 1;
    if (call.args[0] === '#') return [count];
    const from = call.int32(1);
    const start = from < 0 ? count + from + 1 : from;
    if (start < 1) throw call.badArgument(1, 'index out of range');
    call.machine.step(Math.max(count - start, 0));
    return call.args.slice(start);
  },
  setmetatable: (call) => {
    const table = call.table(1);
    const metatable = call.args[1];
    if (call.args.length < 2 || (metatable !== undefined && !(metatable instanceof LuaTable))) {
      throw call.badArgument(2, 'nil or table expected');
    }
    if (table.isReadonly) throw call.machine.error('Attempt to modify a readonly table');
    if (table.metatable?.get('__metatable') !== undefined) {
      throw call.machine.error('cannot change a protected metatable');
    }
    table.metatable = metatable;
    return [table];
  },
  tonumber: (call) => {
    const value = call.value(1);
    const base = call.optionalInteger(2, 10);
    if (base === 10) {
      return [typeof value === 'string' ? call.machine.numberOf(value) : numberOrNil(value)];
    }
    const text = call.string(1);
    if (base < 2 || base > 36) throw call.badArgument(2, 'base out of range');
    call.machine.step(text.length);
    return [parseInteger(call.machine, text, base)];
  },
  tostring: (call) => [toStringValue(call.machine, call.value(1))],
  type: (call) => [typeOf(call.value(1))],
  unpack: (call) => {
    const table = call.table(1);
    const from = call.has(2) ? call.int32(2) : 1;
    const to = call.has(3) ? call.int32(3) : table.length;
    if (to - from >= VALUES_MAX) throw call.machine.error('too many results to unpack');
    call.machine.step(Math.max(to - from, 0));
    const values: LuaValue[] = [];
    for (let i = from; i <= to; i++) values.push(table.get(i));
    return values;
  },
  xpcall: (call) => {
    const handler = call.value(2);
    const { machine } = call;
    return machine.protect(
      () => [true, ...callValue(call, 1, [])],
      ({ value }) => [false, ...callHandler(machine, handler, value)],
    );
  },
};

/** The global functions that edition 2 adds or replaces. In that edition, `error` treats a number as a
 *  message. */
const later: Readonly<Record<string, Native>> = {
  collectgarbage: (call) => {
    const option = call.has(1) ? call.string(1) : 'collect';
    if (!GARBAGE_OPTIONS.has(option)) throw call.badArgument(1, `invalid option '${option}'`);
    call.optionalInteger(2, 0);
    if (option === 'count') return [call.machine.allocatedBytes / 1024];
    return [GARBAGE_OPTIONS.get(option)];
  },
  error: (call) => {
    const level = call.optionalInteger(2, 1);
    const [value] = call.args;
    const isText = typeof value === 'string' || typeof value === 'number';
    if (!isText || level <= 0) throw new LuaError(value, call.machine.line);
    throw call.machine.error(toText(call.machine, value)!, level);
  },
  gcinfo: ({ machine }) => [Math.floor(machine.allocatedBytes / 1024)],
};

/** The results of `collectgarbage` for each option. They are fixed, because the function collects nothing
 *  here. "step" returns true, because a script may loop until it does. */
const GARBAGE_OPTIONS: ReadonlyMap<string, LuaValue> = new Map<string, LuaValue>([
  ['collect', 0],
  ['count', 0],
  ['restart', 0],
  ['setpause', 200],
  ['setstepmul', 200],
  ['step', true],
  ['stop', 0],
]);

const numberOrNil = (value: LuaValue): LuaValue => (typeof value === 'number' ? value : undefined);

/** The handler of `xpcall` gets the error and returns what the caller sees. */
function callHandler(machine: Machine, handler: LuaValue, error: LuaValue): LuaValues {
  return typeof handler === 'function' ? machine.call(handler, [error]) : [error];
}

const NOT_SPACE = /[^ \t-\r]/;
const NOT_DIGIT = /[^\da-z]/i;

/** Parses a whole number in any base, as C's `strtoul` does. */
function parseInteger({ heartbeat }: Machine, text: string, base: number): number | undefined {
  let at = firstOf(heartbeat, text, NOT_SPACE);
  const sign = text[at];
  if (sign === '+' || sign === '-') at++;
  if (base === 16 && /^0x[\da-f]/i.test(text.slice(at, at + 3))) at += 2;
  const end = firstOf(heartbeat, text, NOT_DIGIT, at);
  if (end === at || firstOf(heartbeat, text, NOT_SPACE, end) < text.length) return undefined;
  let value = 0;
  for (; at < end; at++) {
    heartbeat.count(1);
    const digit = Number.parseInt(text[at]!, 36);
    if (digit >= base) return undefined;
    value = value * base + digit;
  }
  // As with C's `strtoul`, a number that is too large becomes the maximum, and a negative one wraps
  // around.
  if (value >= 2 ** 64) return 2 ** 64;
  return sign === '-' && value !== 0 ? 2 ** 64 - value : value;
}

/** Adds the global functions. */
export function addBase(globals: LuaTable, edition: Edition): void {
  globals.set('_VERSION', 'Lua 5.1');
  globals.set('next', next);
  const all = edition === 1 ? functions : { ...functions, ...later };
  for (const [name, run] of Object.entries(all)) globals.set(name, nativeFunction(name, run));
}
