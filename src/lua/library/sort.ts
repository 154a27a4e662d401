import type { Machine } from '../runtime/machine.ts';
import { lessThan, NO_SITE } from '../runtime/operations.ts';
import type { LuaTable } from '../runtime/table.ts';
import { isTrue, type LuaFunction, type LuaValue } from '../runtime/values.ts';

/**
 * Sorts the list in a table. Lua's order isn't stable, so this is the same quicksort: elements that
 * compare equal end up where Redis has them.
 * @param order whether its first argument comes before the second one
 */
export function sort(machine: Machine, table: LuaTable, order: LuaFunction | undefined): void {
  new Sorter(machine, table, order).sort(1, table.length);
}

class Sorter {
  private readonly machine: Machine;
  private readonly table: LuaTable;
  private readonly order: LuaFunction | undefined;

  constructor(machine: Machine, table: LuaTable, order: LuaFunction | undefined) {
    this.machine = machine;
    this.table = table;
    this.order = order;
  }

  sort(from: number, to: number): void {
    const { table } = this;
    let [low, high] = [from, to];
    const { memory } = this.machine;
    for (const { mark } = memory; low < high; memory.release(mark)) {
      this.orderPair(low, high);
      if (high - low === 1) return;
      const middle = Math.floor((low + high) / 2);
      if (this.isLess(table.get(middle), table.get(low))) this.swap(middle, low);
      else this.orderPair(middle, high);
      if (high - low === 2) return;
      const pivot = memory.hold(table.get(middle));
      this.swap(middle, high - 1);
      const border = this.partition(low, high, pivot);
      // The smaller part is sorted first, so that the recursion stays shallow.
      if (border - low < high - border) {
        this.sort(low, border - 1);
        low = border + 1;
      } else {
        this.sort(border + 1, high);
        high = border - 1;
      }
    }
  }

  /** Moves smaller elements to the left of the pivot, which is next to last, and larger ones to the
   *  right. Returns where the pivot ends up. */
  private partition(low: number, high: number, pivot: LuaValue): number {
    const { table } = this;
    let i = low;
    let j = high - 1;
    for (;;) {
      while (this.isLess(table.get(++i), pivot)) if (i > high) throw this.invalidOrder();
      while (this.isLess(pivot, table.get(--j))) if (j < low) throw this.invalidOrder();
      if (j < i) break;
      this.swap(i, j);
    }
    this.swap(high - 1, i);
    return i;
  }

  private orderPair(low: number, high: number): void {
    if (this.isLess(this.table.get(high), this.table.get(low))) this.swap(low, high);
  }

  private isLess(a: LuaValue, b: LuaValue): boolean {
    this.machine.step(1);
    if (this.order === undefined) return lessThan(this.machine, a, b, NO_SITE);
    return isTrue(this.machine.call(this.order, [a, b])[0]);
  }

  private swap(i: number, j: number): void {
    const { table, machine } = this;
    const value = table.get(i);
    machine.set(table, i, table.get(j));
    machine.set(table, j, value);
  }

  private invalidOrder() {
    return this.machine.error('invalid order function for sorting');
  }
}
