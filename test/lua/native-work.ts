import { LuaTable } from '../../src/lua/runtime/table.ts';

/*
 * Counts the work that the interpreter gives to JavaScript's own functions and to its tables, in units of
 * about one step. Unlike a time, the count is the same on every machine. Copying memory counts nothing,
 * because no string can be created without it.
 */

type Method = (this: never, ...args: never[]) => unknown;
type Cost = (self: never, args: never[], result: never) => number;

/** A simple regular expression, or a search, passes this many bytes in the time of a step. */
const SCANNED_PER_UNIT = 2;

const one: Cost = () => 1;
const eachItem: Cost = (self: { length: number }) => self.length;
const eachResult: Cost = (_self, _args, result: { length: number }) => result.length;

/** A search for one byte is as fast as copying. A longer text may be compared at each position. */
const searched: Cost = (self: string, [wanted]: string[]) =>
  wanted!.length === 1 ? 1 : (self.length * wanted!.length) / 16;

const matched: Cost = (self: RegExp, [text]: string[], result: RegExpExecArray | null) => {
  if (result === null) return self.sticky ? 1 : text!.length / SCANNED_PER_UNIT;
  // The decoder of JSON passes a token in one piece, which is nearly as fast as copying it.
  if (self.sticky || self.global) return 1;
  return (result.index + result[0].length) / SCANNED_PER_UNIT;
};

const COSTS: readonly (readonly [object, Readonly<Record<string, Cost>>])[] = [
  [
    String.prototype,
    {
      charCodeAt: one,
      includes: searched,
      indexOf: searched,
      replace: eachItem,
      replaceAll: eachItem,
      slice: one,
      split: eachResult,
      startsWith: (_self, [start]: string[]) => start!.length,
      toLowerCase: eachItem,
      toUpperCase: eachItem,
      [Symbol.iterator]: eachItem,
    },
  ],
  [RegExp.prototype, { exec: matched }],
  [Array.prototype, { join: eachItem, reverse: eachItem, sort: eachItem }],
  [Object.getPrototypeOf(Uint8Array.prototype), { reverse: eachItem }],
  [DataView.prototype, { getInt32: () => 4 }],
  [Map.prototype, { get: one, set: one }],
  [Number, { parseInt: one }],
  [LuaTable.prototype, { get: one, set: one, visitReferences: one }],
];

/**
 * Runs an action while the work is counted.
 * @param action gets the function that it must call for each heartbeat
 * @returns the most work between two heartbeats
 */
export function longestSilence(action: (heartbeat: () => void) => void): number {
  let [work, longest] = [0, 0];
  const heartbeat = () => {
    longest = Math.max(longest, work);
    work = 0;
  };
  const originals: (readonly [Record<PropertyKey, Method>, PropertyKey, Method])[] = [];
  for (const [object, costs] of COSTS) {
    const methods = object as Record<PropertyKey, Method>;
    for (const name of Reflect.ownKeys(costs)) {
      const [original, cost] = [methods[name]!, costs[name as string]!];
      originals.push([methods, name, original]);
      methods[name] = function (...args) {
        const result = original.apply(this, args);
        work += cost(this, args, result as never);
        return result;
      };
    }
  }
  try {
    action(heartbeat);
  } finally {
    for (const [methods, name, original] of originals) methods[name] = original;
  }
  return Math.max(longest, work);
}
