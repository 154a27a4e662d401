import { FRACTION_STEPS, METATABLE_CHAIN_MAX, SLICE_LENGTH } from '../limits.ts';
import { numberToString } from '../numbers/number-format.ts';
import { compare } from '../text/slices.ts';
import type { LuaError } from './errors.ts';
import type { CallKind, Machine } from './machine.ts';
import { LuaTable } from './table.ts';
import { isTrue, type LuaFunction, type LuaValue, typeOf } from './values.ts';

/** The position of an operation in the source, for error messages. */
export interface Site {
  readonly line: number;
  /** The names of the operands in error messages, such as "local 'x'". The text is empty for an operand
   *  without a name. */
  readonly names: readonly string[];
}

/** The site of an operation that a library function performs. It has no line. */
export const NO_SITE: Site = { line: 0, names: [] };

/** Converts a value to a number where Lua needs one. Numeric strings are converted too. */
export function toNumber(machine: Machine, value: LuaValue): number | undefined {
  if (typeof value === 'number') return value;
  return typeof value === 'string' ? machine.numberOf(value) : undefined;
}

export function metatableOf(machine: Machine, value: LuaValue): LuaTable | undefined {
  if (value instanceof LuaTable) return value.metatable;
  return typeof value === 'string' ? machine.environment.stringMetatable : undefined;
}

export function metamethod(machine: Machine, value: LuaValue, event: string): LuaValue {
  return metatableOf(machine, value)?.get(event);
}

/** An error like "attempt to index local 'x' (a nil value)". */
function typeError(
  machine: Machine,
  action: string,
  value: LuaValue,
  site: Site,
  operand = 0,
): LuaError {
  const name = site.names[operand] ?? '';
  const what = name === '' ? `a ${typeOf(value)} value` : `${name} (a ${typeOf(value)} value)`;
  return errorAt(machine, site, `attempt to ${action} ${what}`);
}

/** Reads `object[key]`, and follows metamethods. */
export function index(machine: Machine, object: LuaValue, key: LuaValue, site: Site): LuaValue {
  if (typeof key === 'string') machine.read(key);
  if (!(object instanceof LuaTable) || object.metatable !== undefined)
    return indexWithMetatable(machine, object, key, site);
  machine.compareKeys(object, key);
  return object.get(key);
}

function indexWithMetatable(
  machine: Machine,
  object: LuaValue,
  key: LuaValue,
  site: Site,
): LuaValue {
  let from = object;
  for (let i = 0; i < METATABLE_CHAIN_MAX; i++) {
    let handler: LuaValue;
    if (from instanceof LuaTable) {
      machine.compareKeys(from, key);
      const value = from.get(key);
      if (value !== undefined || from.metatable === undefined) return value;
      handler = from.metatable.get('__index');
      if (handler === undefined) return undefined;
    } else {
      handler = metamethod(machine, from, '__index');
      if (handler === undefined) throw typeError(machine, 'index', from, site);
    }
    if (typeof handler === 'function') {
      goTo(machine, site);
      return machine.call(handler, [from, key], callKindAt(site))[0];
    }
    from = handler;
  }
  throw machine.error('loop in gettable');
}

/** Performs `object[key] = value`, and follows metamethods. */
export function setIndex(
  machine: Machine,
  object: LuaValue,
  key: LuaValue,
  value: LuaValue,
  site: Site,
): void {
  let into = object;
  for (let i = 0; i < METATABLE_CHAIN_MAX; i++) {
    let handler: LuaValue;
    if (into instanceof LuaTable) {
      handler = into.metatable?.get('__newindex');
      if (handler !== undefined) machine.compareKeys(into, key);
      if (handler === undefined || into.get(key) !== undefined) {
        goTo(machine, site);
        machine.set(into, key, value);
        return;
      }
    } else {
      handler = metamethod(machine, into, '__newindex');
      if (handler === undefined) throw typeError(machine, 'index', into, site);
    }
    if (typeof handler === 'function') {
      goTo(machine, site);
      machine.call(handler, [into, key, value], callKindAt(site));
      return;
    }
    into = handler;
  }
  throw machine.error('loop in settable');
}

/** Finds the metamethod of a binary operator. The left operand's metamethod is preferred. */
function binaryHandler(machine: Machine, a: LuaValue, b: LuaValue, event: string): LuaValue {
  return metamethod(machine, a, event) ?? metamethod(machine, b, event);
}

/** Performs an arithmetic operation whose operands aren't both numbers, by conversion or through a
 *  metamethod. */
export function arithmetic(
  machine: Machine,
  event: string,
  compute: (a: number, b: number) => number,
  a: LuaValue,
  b: LuaValue,
  site: Site,
): LuaValue {
  const x = toNumber(machine, a);
  const y = toNumber(machine, b);
  if (x !== undefined && y !== undefined) return compute(x, y);
  const handler = binaryHandler(machine, a, b, event);
  if (handler !== undefined) return callHandler(machine, handler, a, b, site);
  const wrong = x === undefined ? 0 : 1;
  throw typeError(machine, 'perform arithmetic on', wrong === 0 ? a : b, site, wrong);
}

export function concatenate(machine: Machine, a: LuaValue, b: LuaValue, site: Site): LuaValue {
  const left = toText(machine, a);
  const right = toText(machine, b);
  if (left !== undefined && right !== undefined) {
    machine.allocateString(left.length + right.length);
    const { memory } = machine;
    return memory.isLimited ? memory.hold(memory.concatenate(left, right)) : left + right;
  }
  const handler = binaryHandler(machine, a, b, '__concat');
  if (handler !== undefined) return callHandler(machine, handler, a, b, site);
  const wrong = left === undefined ? 0 : 1;
  throw typeError(machine, 'concatenate', wrong === 0 ? a : b, site, wrong);
}

/** Converts a value to a string where Lua needs one. Numbers are converted too. */
export function toText(machine: Machine, value: LuaValue): string | undefined {
  if (typeof value === 'string') return value;
  if (typeof value !== 'number') return undefined;
  if (!Number.isSafeInteger(value)) machine.step(FRACTION_STEPS);
  return numberToString(value);
}

export function lengthOf(machine: Machine, value: LuaValue, site: Site): LuaValue {
  if (typeof value === 'string' || value instanceof LuaTable) return value.length;
  throw typeError(machine, 'get length of', value, site);
}

export function equals(machine: Machine, a: LuaValue, b: LuaValue): boolean {
  if (typeof a === 'string' && typeof b === 'string') {
    if (a.length === b.length) machine.read(a);
    return a === b;
  }
  if (a === b || !(a instanceof LuaTable) || !(b instanceof LuaTable)) return a === b;
  const handler = sharedHandler(a, b, '__eq');
  return handler !== undefined && isTrue(callHandler(machine, handler, a, b, NO_SITE));
}

export function lessThan(machine: Machine, a: LuaValue, b: LuaValue, site: Site): boolean {
  if (typeof a === 'number' && typeof b === 'number') return a < b;
  if (typeof a === 'string' && typeof b === 'string') {
    machine.read(a);
    return a.length > SLICE_LENGTH ? compare(machine.heartbeat, a, b) < 0 : a < b;
  }
  const handler = sharedHandler(a, b, '__lt');
  if (handler === undefined) throw comparisonError(machine, a, b, site);
  return isTrue(callHandler(machine, handler, a, b, site));
}

export function lessOrEqual(machine: Machine, a: LuaValue, b: LuaValue, site: Site): boolean {
  if (typeof a === 'number' && typeof b === 'number') return a <= b;
  if (typeof a === 'string' && typeof b === 'string') {
    machine.read(a);
    return a.length > SLICE_LENGTH ? compare(machine.heartbeat, a, b) <= 0 : a <= b;
  }
  const handler = sharedHandler(a, b, '__le');
  if (handler !== undefined) return isTrue(callHandler(machine, handler, a, b, site));
  const reversed = sharedHandler(b, a, '__lt');
  if (reversed === undefined) throw comparisonError(machine, a, b, site);
  return !isTrue(callHandler(machine, reversed, b, a, site));
}

/** Comparisons use a metamethod only if both tables have the same one. */
function sharedHandler(a: LuaValue, b: LuaValue, event: string): LuaValue {
  if (!(a instanceof LuaTable) || !(b instanceof LuaTable)) return undefined;
  const handler = a.metatable?.get(event);
  return handler === b.metatable?.get(event) ? handler : undefined;
}

function comparisonError(machine: Machine, a: LuaValue, b: LuaValue, site: Site): LuaError {
  const [left, right] = [typeOf(a), typeOf(b)];
  const what = left === right ? `two ${left} values` : `${left} with ${right}`;
  return errorAt(machine, site, `attempt to compare ${what}`);
}

/** Makes a value that isn't a function callable through its `__call`, which gets it as first argument. */
export function callHandlerOf(machine: Machine, value: LuaValue, site: Site): LuaFunction {
  const handler = metamethod(machine, value, '__call');
  if (typeof handler !== 'function') throw typeError(machine, 'call', value, site);
  return (_, args) => handler(machine, [value, ...args]);
}

function callHandler(
  machine: Machine,
  handler: LuaValue,
  a: LuaValue,
  b: LuaValue,
  site: Site,
): LuaValue {
  goTo(machine, site);
  const callee = typeof handler === 'function' ? handler : callHandlerOf(machine, handler, site);
  return machine.memory.hold(machine.call(callee, [a, b], callKindAt(site))[0]);
}

/** Creates the error of an operation, with its position in the source. Operations inside libraries have
 *  no position. */
function errorAt(machine: Machine, site: Site, text: string): LuaError {
  goTo(machine, site);
  return machine.error(text, site === NO_SITE ? 0 : 1);
}

const callKindAt = (site: Site): CallKind => (site === NO_SITE ? 'callback' : 'function');

function goTo(machine: Machine, { line }: Site): void {
  if (line !== 0) machine.goTo(line);
}
