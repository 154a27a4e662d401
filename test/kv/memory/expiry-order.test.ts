import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '../../../src/base/prng.ts';
import { ExpiryOrder } from '../../../src/kv/memory/expiry-order.ts';
import { slow } from '../../amount.ts';

/** Cell n has the serial n, also after a move to -n. */
const order = () => new ExpiryOrder({ serial: Math.abs });

test('the order of expiry times equals a sorted array, whatever is added, moved and removed', {
  skip: slow,
}, () => {
  for (const [seed, spreadMs] of [1, 50, 1e6, 2 ** 50].entries()) {
    const random = new Prng(seed);
    const expiries = order();
    let cells: { address: number; expiresAtMs: number }[] = [];
    const sorted = () =>
      cells.sort(
        (a, b) => a.expiresAtMs - b.expiresAtMs || Math.abs(a.address) - Math.abs(b.address),
      );
    const check = () => {
      const [first] = sorted();
      assert.equal(expiries.earliestMs, first?.expiresAtMs ?? Number.POSITIVE_INFINITY);
      if (first !== undefined) assert.equal(expiries.first, first.address);
      const ms = random.below(spreadMs + 1);
      const due = cells.filter(({ expiresAtMs }) => expiresAtMs <= ms).length;
      assert.equal(expiries.countUpTo(ms), due);
    };
    let serial = 0;
    for (const [adds, removals] of [
      [3000, 500],
      [1000, 3300],
      [400, 600],
    ] as const) {
      for (let left = adds + removals; left > 0; left--) {
        if (random.below(adds + removals) < adds || cells.length === 0) {
          const cell = { address: ++serial, expiresAtMs: 1 + random.below(spreadMs) };
          expiries.add(cell.address, cell.expiresAtMs);
          cells.push(cell);
        } else if (random.below(5) === 0) {
          const cell = cells[random.below(cells.length)]!;
          expiries.move(cell.address, -cell.address, cell.expiresAtMs);
          cell.address = -cell.address;
        } else {
          const [cell] = cells.splice(random.below(cells.length), 1);
          expiries.remove(cell!.address, cell!.expiresAtMs);
        }
        if (left % 100 === 0) check();
      }
    }
    for (const { address, expiresAtMs } of sorted()) {
      assert.equal(expiries.first, address);
      expiries.remove(address, expiresAtMs);
    }
    cells = [];
    check();
  }
});
