import { unreachable } from '../../base/assert.ts';
import { byteString } from '../../base/bytes.ts';
import { formatDouble } from '../../base/double.ts';
import { unpack } from '../../base/packed-reply.ts';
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
      return luaValueOf(machine, unpack(reply));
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

function list(machine: Machine, items: readonly Reply[]): LuaTable {
  machine.allocate(TABLE_BYTES + TABLE_ITEM_BYTES * items.length);
  return machine.newTable(items.map((item) => luaValueOf(machine, item)));
}
