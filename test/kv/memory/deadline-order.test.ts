import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '../../../src/base/prng.ts';
import { DeadlineOrder } from '../../../src/kv/memory/deadline-order.ts';

/** Cell n has the serial n, also after a move to -n. */
const order = () => new DeadlineOrder({ serial: Math.abs });

test('the order of deadlines equals a sorted array, whatever is added, moved and removed', () => {
  for (const [seed, spreadMs] of [1, 50, 1e6, 2 ** 50].entries()) {
    const random = new Prng(seed);
    const deadlines = order();
    let cells: { address: number; deadlineMs: number }[] = [];
    const sorted = () =>
      cells.sort(
        (a, b) => a.deadlineMs - b.deadlineMs || Math.abs(a.address) - Math.abs(b.address),
      );
    const check = () => {
      const [first] = sorted();
      assert.equal(deadlines.earliestMs, first?.deadlineMs ?? Number.POSITIVE_INFINITY);
      if (first !== undefined) assert.equal(deadlines.first, first.address);
      const ms = random.below(spreadMs + 1);
      const due = cells.filter(({ deadlineMs }) => deadlineMs <= ms).length;
      assert.equal(deadlines.countUpTo(ms), due);
    };
    let serial = 0;
    for (const [adds, removals] of [
      [3000, 500],
      [1000, 3300],
      [400, 600],
    ] as const) {
      for (let left = adds + removals; left > 0; left--) {
        if (random.below(adds + removals) < adds || cells.length === 0) {
          const cell = { address: ++serial, deadlineMs: 1 + random.below(spreadMs) };
          deadlines.add(cell.address, cell.deadlineMs);
          cells.push(cell);
        } else if (random.below(5) === 0) {
          const cell = cells[random.below(cells.length)]!;
          deadlines.move(cell.address, -cell.address, cell.deadlineMs);
          cell.address = -cell.address;
        } else {
          const [cell] = cells.splice(random.below(cells.length), 1);
          deadlines.remove(cell!.address, cell!.deadlineMs);
        }
        if (left % 100 === 0) check();
      }
    }
    for (const { address, deadlineMs } of sorted()) {
      assert.equal(deadlines.first, address);
      deadlines.remove(address, deadlineMs);
    }
    cells = [];
    check();
  }
});
