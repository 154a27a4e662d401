import { unreachable } from '../../base/assert.ts';
import { byteString } from '../../base/bytes/bytes.ts';
import { formatDouble } from '../../base/numbers/double.ts';
import { type ListKind, ReplyCursor, widthOf } from '../../base/replies/packed-reply.ts';
import type { Reply } from '../../base/replies/reply.ts';
import { TABLE_BYTES, TABLE_ENTRY_BYTES, TABLE_ITEM_BYTES } from '../limits.ts';
import type { Machine } from '../runtime/machine.ts';
import type { LuaTable } from '../runtime/table.ts';
import type { LuaValue } from '../runtime/values.ts';

/** The version of Redis's protocol whose rules convert values. A script chooses it with
 *  `redis.setresp`. */
export type RespVersion = 2 | 3;

/** Converts the reply of a command to the value that a script gets for it, by Redis's rules. */
export class ReplyConverter {
  private readonly machine: Machine;
  private readonly isResp3: boolean;

  constructor(machine: Machine, version: RespVersion) {
    this.machine = machine;
    this.isResp3 = version === 3;
  }

  convert(reply: Reply): LuaValue {
    switch (reply.kind) {
      case 'bulk':
      case 'verbatim':
        return this.string(reply.bytes);
      case 'integer':
        return Number(reply.value);
      case 'null':
      case 'null-array':
        return this.isResp3 ? undefined : false;
      case 'simple':
        return this.record('ok', () => this.string(reply.text));
      case 'error':
        return this.record('err', () => this.string(reply.text));
      case 'double':
        return this.isResp3
          ? this.record('double', () => reply.value)
          : this.string(formatDouble(reply.value));
      case 'blob':
        return this.string(byteString(reply.bytes));
      case 'array':
      case 'set':
        return this.replies(reply.kind, reply.items);
      case 'map':
      case 'pairs':
      case 'by-key':
        return this.pairs(reply.kind, reply.entries);
      case 'push':
        return this.replies('array', reply.messages.flat());
      case 'packed':
        return this.next(ReplyCursor.of(reply));
      default:
        return unreachable(reply);
    }
  }

  private string(text: string): string {
    this.machine.allocateString(text.length);
    return this.machine.memory.own(text);
  }

  /** Creates a table with one field. The table's memory is counted before the field's value is
   *  created. */
  private record(name: string, value: () => LuaValue): LuaTable {
    this.machine.allocate(TABLE_BYTES + TABLE_ENTRY_BYTES);
    return this.machine.newRecord(name, value());
  }

  /** Converts a list of replies to a table. */
  private replies(kind: 'array' | 'set', items: readonly Reply[]): LuaTable {
    let at = 0;
    return this.list(kind, items.length, () => this.convert(items[at++]!));
  }

  /** Like `replies`, but without `flat`, which takes longer than the conversion. */
  private pairs(kind: ListKind, pairs: readonly (readonly Reply[])[]): LuaTable {
    let at = 0;
    return this.list(kind, pairs.length, () => this.convert(pairs[at >> 1]![at++ & 1]!));
  }

  /** Converts the next value of a packed reply, without making objects of its lists first. */
  private next(cursor: ReplyCursor): LuaValue {
    cursor.next();
    if (cursor.isBulk) return this.string(byteString(cursor.bytes, cursor.from, cursor.to));
    if (cursor.list === null) return this.convert(cursor.leaf);
    return this.list(cursor.list, cursor.count, () => this.next(cursor));
  }

  /**
   * Converts a list, set or map to a table.
   * @param count the number of items, or of pairs
   * @param next converts the next item, or the next half of a pair
   */
  private list(kind: ListKind, count: number, next: () => LuaValue): LuaTable {
    if (kind === (this.isResp3 ? 'pairs' : 'by-key')) {
      return this.array(count, () => this.array(2, next));
    }
    if (!this.isResp3 || kind === 'array') return this.array(count * widthOf(kind), next);
    return kind === 'set'
      ? this.record('set', () => this.keyed(count, next, () => true))
      : this.record('map', () => this.keyed(count, next, next));
  }

  /** A table with the keys 1, 2, 3 and so on. Its memory is counted before its items are converted. */
  private array(length: number, item: () => LuaValue): LuaTable {
    this.machine.allocate(TABLE_BYTES + TABLE_ITEM_BYTES * length);
    const items = new Array<LuaValue>(length);
    const table = this.machine.newTable(items);
    for (let i = 0; i < length; i++) {
      this.machine.heartbeat.count(1);
      items[i] = item();
    }
    return table;
  }

  private keyed(count: number, key: () => LuaValue, value: () => LuaValue): LuaTable {
    const { machine } = this;
    machine.allocate(TABLE_BYTES);
    const table = machine.newTable();
    for (let i = 0; i < count; i++) machine.set(table, key(), value());
    return table;
  }
}
