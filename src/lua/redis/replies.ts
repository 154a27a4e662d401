import { unreachable } from '../../base/assert.ts';
import { byteString } from '../../base/bytes.ts';
import { formatDouble } from '../../base/double.ts';
import { ReplyCursor } from '../../base/packed-reply.ts';
import { array, type Reply } from '../../base/reply.ts';
import { TABLE_BYTES, TABLE_ENTRY_BYTES, TABLE_ITEM_BYTES } from '../limits.ts';
import type { Machine } from '../runtime/machine.ts';
import type { LuaTable } from '../runtime/table.ts';
import type { LuaValue } from '../runtime/values.ts';

/** What a script gets for the reply of a command. Redis's rules for RESP2. */
export function luaValueOf(machine: Machine, reply: Reply): LuaValue {
  switch (reply.kind) {
    case 'simple':
      return field(machine, 'ok', reply.text);
    case 'error':
      return field(machine, 'err', reply.text);
    case 'integer':
      return Number(reply.value);
    case 'double':
      return string(machine, formatDouble(reply.value));
    case 'bulk':
    case 'verbatim':
      return string(machine, reply.bytes);
    case 'blob':
      return string(machine, byteString(reply.bytes));
    case 'null':
    case 'null-array':
      return false;
    case 'array':
    case 'set':
      return list(machine, reply.items);
    case 'map':
    case 'pairs':
      return list(machine, reply.entries.flat());
    case 'by-key':
      return list(machine, reply.entries.map(array));
    case 'packed':
      return nextValue(machine, ReplyCursor.of(reply));
    case 'push':
      return list(machine, reply.messages.flat());
    default:
      return unreachable(reply);
  }
}

function string(machine: Machine, text: string): string {
  machine.allocateString(text.length);
  return machine.memory.own(text);
}

function field(machine: Machine, name: string, text: string): LuaTable {
  machine.allocate(TABLE_BYTES + TABLE_ENTRY_BYTES);
  return machine.newRecord(name, string(machine, text));
}

const list = (machine: Machine, items: readonly Reply[]): LuaTable =>
  table(machine, items.length, (i) => luaValueOf(machine, items[i]!));

/** Converts the next value of a packed reply, without making objects of its lists first. */
function nextValue(machine: Machine, cursor: ReplyCursor): LuaValue {
  cursor.next();
  if (cursor.list === null) return luaValueOf(machine, cursor.leaf);
  const next = () => nextValue(machine, cursor);
  return cursor.list === 'by-key'
    ? table(machine, cursor.count, () => table(machine, 2, next))
    : table(machine, cursor.itemCount, next);
}

/** Converts a list to a table. The table's memory is counted before its items are converted. */
function table(machine: Machine, length: number, item: (index: number) => LuaValue): LuaTable {
  machine.allocate(TABLE_BYTES + TABLE_ITEM_BYTES * length);
  const items = new Array<LuaValue>(length);
  const result = machine.newTable(items);
  for (let i = 0; i < length; i++) items[i] = item(i);
  return result;
}
