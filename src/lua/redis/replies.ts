import { unreachable } from '../../base/assert.ts';
import { byteString } from '../../base/bytes.ts';
import { formatDouble } from '../../base/double.ts';
import { unpack } from '../../base/packed-reply.ts';
import { array, type Reply } from '../../base/reply.ts';
import {
  REPLY_BYTES_MAX,
  REPLY_NESTING_MAX,
  TABLE_BYTES,
  TABLE_ENTRY_BYTES,
  TABLE_ITEM_BYTES,
} from '../limits.ts';
import type { Machine } from '../runtime/machine.ts';
import { LuaTable } from '../runtime/table.ts';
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
    case 'double': {
      const text = formatDouble(reply.value);
      machine.allocateString(text.length);
      return text;
    }
    case 'bulk':
    case 'verbatim':
      machine.allocateString(reply.bytes.length);
      return reply.bytes;
    case 'blob':
      machine.allocateString(reply.bytes.length);
      return byteString(reply.bytes);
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

function field(machine: Machine, name: string, text: string): LuaTable {
  machine.allocate(TABLE_BYTES + TABLE_ENTRY_BYTES);
  machine.allocateString(text.length);
  return LuaTable.of({ [name]: text });
}

function list(machine: Machine, items: readonly Reply[]): LuaTable {
  machine.allocate(TABLE_BYTES + TABLE_ITEM_BYTES * items.length);
  return new LuaTable(items.map((item) => luaValueOf(machine, item)));
}

/** The reply of a script that returned `value`, by Redis's rules for RESP2. */
export function replyOf(value: LuaValue): Reply {
  return new ReplyConverter().convert(value, 0);
}

const TOO_LARGE: Reply = { kind: 'error', text: 'ERR the reply of the script is too large' };

/** A small table can have a huge reply, if it contains the same table many times. */
class ReplyConverter {
  private bytes = 0;

  convert(value: LuaValue, nesting: number): Reply {
    this.bytes += TABLE_ITEM_BYTES;
    if (typeof value === 'number') return { kind: 'integer', value: integerOf(value) };
    if (value === true) return { kind: 'integer', value: 1 };
    if (typeof value === 'string') {
      this.bytes += value.length;
      return this.bytes > REPLY_BYTES_MAX ? TOO_LARGE : { kind: 'bulk', bytes: value };
    }
    if (!(value instanceof LuaTable)) return { kind: 'null' };
    const error = value.get('err');
    if (typeof error === 'string') return { kind: 'error', text: oneLine(error) };
    const status = value.get('ok');
    if (typeof status === 'string') return { kind: 'simple', text: oneLine(status) };
    return this.array(value, nesting);
  }

  /** The items up to the first nil. */
  private array(table: LuaTable, nesting: number): Reply {
    if (nesting >= REPLY_NESTING_MAX) return TOO_LARGE;
    const items: Reply[] = [];
    for (let i = 1; ; i++) {
      const item = table.get(i);
      if (item === undefined) return { kind: 'array', items };
      if (this.bytes > REPLY_BYTES_MAX) return TOO_LARGE;
      items.push(this.convert(item, nesting + 1));
    }
  }
}

const INTEGER_MIN = -(2n ** 63n);

/** Numbers lose their fractions. Those out of range become the smallest integer, as on x86. */
function integerOf(value: number): number | bigint {
  if (!(Math.abs(value) < 2 ** 63)) return INTEGER_MIN;
  const whole = Math.trunc(value) + 0;
  return Number.isSafeInteger(whole) ? whole : BigInt(whole);
}

/** A status or an error has only one line. */
export const oneLine = (text: string): string => text.replace(/[\r\n]/g, ' ');
