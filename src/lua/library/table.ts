import { NEXT_STEPS } from '../limits.ts';
import type { Machine } from '../runtime/machine.ts';
import { toText } from '../runtime/operations.ts';
import type { LuaTable } from '../runtime/table.ts';
import { type LuaFunction, type LuaValue, typeOf } from '../runtime/values.ts';
import { libraries, type Native, type NativeCall } from './native-call.ts';
import { sort } from './sort.ts';

const functions: Readonly<Record<string, Native>> = {
  concat: (call) => {
    const separator = call.has(2) ? call.string(2) : '';
    const table = call.table(1);
    const from = call.optionalInteger(3, 1);
    const to = call.has(4) ? call.integer(4) : table.length;
    const parts: string[] = [];
    for (let i = from; i <= to; i++) {
      const value = table.get(i);
      const text = toText(call.machine, value);
      if (text === undefined) {
        const problem = `invalid value (${typeOf(value)}) at index ${i} in table for 'concat'`;
        throw call.machine.error(problem);
      }
      call.machine.step(1);
      call.machine.allocateString(text.length + separator.length);
      if (typeof value === 'number') call.machine.memory.addString(text.length);
      parts.push(text);
    }
    return [call.machine.memory.join(parts, separator)];
  },
  getn: (call) => [call.table(1).length],
  insert: (call) => {
    const table = call.table(1);
    const { machine, args } = call;
    const end = table.length + 1;
    if (args.length === 2) machine.set(table, end, args[1]);
    else if (args.length !== 3) throw machine.error("wrong number of arguments to 'insert'");
    else {
      const position = call.integer(2);
      machine.step(Math.max(end - position, 0));
      for (let i = end; i > position; i--) move(machine, table, i - 1, i);
      machine.set(table, position, args[2]);
    }
    return [];
  },
  maxn: (call) => {
    const table = call.table(1);
    let largest = 0;
    forEach(table, call.machine, (key) => {
      if (typeof key === 'number' && key > largest) largest = key;
    });
    return [largest];
  },
  remove: (call) => {
    const table = call.table(1);
    const { machine } = call;
    const end = table.length;
    const position = call.optionalInteger(2, end);
    if (position < 1 || position > end) return [];
    machine.step(end - position);
    const value = table.get(position);
    for (let i = position; i < end; i++) move(machine, table, i + 1, i);
    machine.set(table, end, undefined);
    return [value];
  },
  sort: (call) => {
    sort(call.machine, call.table(1), call.has(2) ? call.function(2) : undefined);
    return [];
  },
};

/** The deprecated table functions, which exist from edition 2 on. Those that loop end when the callback
 *  returns a value. */
const later: Readonly<Record<string, Native>> = {
  foreach: (call) => {
    const [table, visit] = tableAndFunction(call);
    const { machine } = call;
    let entry = table.next(undefined, machine);
    while (entry) {
      machine.step(NEXT_STEPS);
      const [result] = machine.call(visit, entry);
      if (result !== undefined) return [result];
      entry = table.next(entry[0], machine);
    }
    return [];
  },
  foreachi: (call) => {
    const [table, visit] = tableAndFunction(call);
    const { machine } = call;
    const { length } = table;
    for (let i = 1; i <= length; i++) {
      machine.step(NEXT_STEPS);
      const [result] = machine.call(visit, [i, table.get(i)]);
      if (result !== undefined) return [result];
    }
    return [];
  },
  setn: (call) => {
    call.table(1);
    throw call.machine.error("'setn' is obsolete");
  },
};

/** Moves one item of a list. The caller has paid the steps for all items in advance. */
function move(machine: Machine, table: LuaTable, from: number, to: number): void {
  machine.heartbeat.count(1);
  machine.set(table, to, table.get(from));
}

const tableAndFunction = (call: NativeCall): [LuaTable, LuaFunction] => {
  const table = call.table(1);
  return [table, call.function(2)];
};

export const tableLibraries = libraries(functions, {}, later);

function forEach(table: LuaTable, machine: Machine, visit: (key: LuaValue) => void): void {
  let entry = table.next(undefined, machine);
  while (entry) {
    machine.step(1);
    visit(entry[0]);
    entry = table.next(entry[0], machine);
  }
}
