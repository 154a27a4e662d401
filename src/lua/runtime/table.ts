import { HASHED_KEY_BYTES_MAX, HEAP, TABLE_ENTRY_BYTES, TABLE_ITEM_BYTES } from '../limits.ts';
import type { Heartbeat } from './heartbeat.ts';
import type { Machine } from './machine.ts';
import type { LuaValue } from './values.ts';

/** A key outside of the array part of a table, with its value. A removed key keeps its entry, so that a
 *  script can remove keys while it loops over the table. */
class Entry {
  readonly key: LuaValue;
  value: LuaValue;
  next: Entry | undefined = undefined;

  constructor(key: LuaValue, value: LuaValue) {
    this.key = key;
    this.value = value;
  }
}

/** A table drops its removed keys when they are more than this many, and more than half of its
 *  entries. */
const REMOVED_MIN = 8;
/** Most tables are small. Up to these sizes, a table has no index of its entries and no spare capacity
 *  for items, because each would double its memory. */
const UNINDEXED_ENTRIES_MAX = 8;
const EXACT_ITEMS_MAX = 4;

/**
 * A table without its metamethods. Keys are in a defined order: 1, 2, 3 and so on, then the others as
 * they were added.
 */
export class LuaTable {
  metatable: LuaTable | undefined = undefined;
  /** Whether scripts are forbidden to change the table. That protects the global variables and the
   *  libraries, which outlive a script. */
  isReadonly = false;
  /** The serial number of the last count of reachable memory that has visited this table (memory.ts). */
  lastCount = 0;
  /** The number of keys outside of the array part, including removed ones. Only the table itself changes
   *  it. */
  entryCount = 0;
  /** The array part: the values of the keys 1, 2, 3 and so on. Some may be nil. */
  private items: LuaValue[];
  private index: Map<LuaValue, Entry> | undefined = undefined;
  private first: Entry | undefined = undefined;
  private last: Entry | undefined = undefined;
  private removed = 0;

  /** @param items the values of the keys 1, 2, 3 and so on. The table owns the array from now on. */
  constructor(items: LuaValue[] = []) {
    this.items = items;
  }

  static of(fields: Readonly<Record<string, LuaValue>>): LuaTable {
    const table = new LuaTable();
    for (const [key, value] of Object.entries(fields)) table.set(key, value);
    return table;
  }

  get(key: LuaValue): LuaValue {
    if (typeof key === 'number' && key >= 1 && key <= this.items.length && Number.isInteger(key)) {
      return this.items[key - 1];
    }
    return this.find(key)?.value;
  }

  /**
   * Sets or removes a key, without metamethods.
   * @param key neither nil nor NaN
   * @param heartbeat is needed for a large table, because one new key may move all the others
   * @returns the bytes that the table has grown by
   */
  set(key: LuaValue, value: LuaValue, heartbeat?: Heartbeat): number {
    if (typeof key === 'number' && key >= 1 && Number.isInteger(key)) {
      const { items } = this;
      if (key <= items.length) {
        items[key - 1] = value;
        return 0;
      }
      if (key === items.length + 1) {
        if (value === undefined) return 0;
        this.addItem(value);
        this.moveToItems(heartbeat);
        return TABLE_ITEM_BYTES;
      }
    }
    return this.setEntry(key, value, heartbeat);
  }

  /** Lua's `#`: a number n such that the key n is present, and n + 1 isn't. */
  get length(): number {
    const { items } = this;
    let high = items.length;
    if (high === 0 || items[high - 1] !== undefined) return high;
    let low = 0;
    while (high - low > 1) {
      const middle = Math.floor((low + high) / 2);
      if (items[middle - 1] === undefined) high = middle;
      else low = middle;
    }
    return low;
  }

  /**
   * The key and value after `key`, or the first for nil.
   * @returns null after the last one, and undefined if there is no such key
   */
  next(key: LuaValue, machine: Machine): [LuaValue, LuaValue] | null | undefined {
    const { items } = this;
    let entry = this.first;
    if (key === undefined || this.isItem(key)) {
      const from = key === undefined ? 0 : (key as number);
      for (let i = from; i < items.length; i++) {
        if (items[i] === undefined) continue;
        machine.step(i - from);
        return [i + 1, items[i]];
      }
      machine.step(items.length - from);
    } else {
      machine.compareKeys(this, key);
      const previous = this.find(key);
      if (previous === undefined) return undefined;
      entry = previous.next;
    }
    for (; entry !== undefined; entry = entry.next) {
      if (entry.value !== undefined) return [entry.key, entry.value];
      machine.step(1);
    }
    return null;
  }

  /** Visits all keys in the order of `next`, without charging steps. `visit` must not change the
   *  table. */
  forEach(visit: (key: LuaValue, value: LuaValue) => void): void {
    const { items } = this;
    for (let i = 0; i < items.length; i++) if (items[i] !== undefined) visit(i + 1, items[i]);
    for (let entry = this.first; entry !== undefined; entry = entry.next) {
      if (entry.value !== undefined) visit(entry.key, entry.value);
    }
  }

  /** The memory that the table is charged for, without the values that it refers to. */
  get heapBytes(): number {
    const { entryCount, index, items } = this;
    const spare = items.length > EXACT_ITEMS_MAX ? HEAP.spareItems : 0;
    const entryBytes = index === undefined ? HEAP.entry : HEAP.indexedEntry;
    return HEAP.table + items.length * HEAP.item + spare + entryCount * entryBytes;
  }

  /** Visits all that the table keeps in memory, including removed keys. */
  visitReferences(visit: (value: LuaValue) => void): void {
    visit(this.metatable);
    for (const item of this.items) visit(item);
    for (let entry = this.first; entry !== undefined; entry = entry.next) {
      visit(entry.key);
      visit(entry.value);
    }
  }

  private find(key: LuaValue): Entry | undefined {
    if (this.index !== undefined) return this.index.get(key);
    let entry = this.first;
    while (entry !== undefined && entry.key !== key) entry = entry.next;
    return entry;
  }

  private addItem(value: LuaValue): void {
    const { items } = this;
    if (items.length < EXACT_ITEMS_MAX) {
      this.items = new Array<LuaValue>(items.length + 1);
      for (let i = 0; i < items.length; i++) this.items[i] = items[i];
      this.items[items.length] = value;
    } else items.push(value);
  }

  private isItem(key: LuaValue): boolean {
    return typeof key === 'number' && key >= 1 && key <= this.items.length && Number.isInteger(key);
  }

  private setEntry(key: LuaValue, value: LuaValue, heartbeat?: Heartbeat): number {
    const entry = this.find(key);
    if (entry !== undefined) {
      if (entry.value === undefined) this.removed--;
      if (value === undefined) this.removed++;
      entry.value = value;
      return 0;
    }
    if (value === undefined) return 0;
    if (this.removed > Math.max(REMOVED_MIN, this.entryCount / 2)) this.dropRemoved(heartbeat);
    this.append(new Entry(key, value));
    return TABLE_ENTRY_BYTES;
  }

  private append(entry: Entry): void {
    if (this.last === undefined) this.first = entry;
    else this.last.next = entry;
    this.last = entry;
    this.entryCount++;
    if (this.index !== undefined) this.index.set(entry.key, entry);
    else if (this.entryCount > UNINDEXED_ENTRIES_MAX) {
      this.index = new Map();
      for (let each = this.first; each !== undefined; each = each.next) {
        this.index.set(each.key, each);
      }
    }
  }

  private dropRemoved(heartbeat?: Heartbeat): void {
    let entry = this.first;
    this.index = undefined;
    this.entryCount = 0;
    this.first = undefined;
    this.last = undefined;
    this.removed = 0;
    for (; entry !== undefined; entry = entry.next) {
      const { key, value } = entry;
      if (value !== undefined) this.append(new Entry(key, value));
      // V8 compares a very long key with all others of its length.
      if (typeof key === 'string' && key.length > HASHED_KEY_BYTES_MAX) heartbeat?.now();
      else heartbeat?.count(1);
    }
  }

  /** Moves the entries whose keys continue the array part (n + 1, n + 2, …) into the array part. */
  private moveToItems(heartbeat?: Heartbeat): void {
    for (;;) {
      const entry = this.find(this.items.length + 1);
      if (entry === undefined || entry.value === undefined) return;
      this.addItem(entry.value);
      entry.value = undefined;
      this.removed++;
      heartbeat?.count(1);
    }
  }
}

/** All keys and values, in order. */
export function* entriesOf(table: LuaTable, machine: Machine): Iterable<[LuaValue, LuaValue]> {
  let entry = table.next(undefined, machine);
  while (entry) {
    machine.step(1);
    yield entry;
    entry = table.next(entry[0], machine);
  }
}
