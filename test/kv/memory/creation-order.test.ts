import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '../../../src/base/prng.ts';
import { CreationOrder } from '../../../src/kv/memory/creation-order.ts';
import { slow } from '../../amount.ts';

/** The address of a cell is its serial and the number of its moves. */
const MOVES = 100_000;
const newOrder = () => new CreationOrder({ serial: (address) => address % MOVES });
const serials = (cells: Iterable<number>) => [...cells].map((address) => address % MOVES);
const ALL = Number.POSITIVE_INFINITY;

test('the order matches a sorted array while it grows and shrinks', { skip: slow }, () => {
  const random = new Prng(7);
  const order = newOrder();
  let model: number[] = [];
  for (let step = 1; step <= 20_000; step++) {
    const grows = random.chance(Math.floor(step / 4000) % 2 === 0 ? 0.8 : 0.2);
    if (grows || model.length === 0) {
      order.append(step);
      model.push(step);
    } else {
      // Changes are more frequent at both ends than in the middle, as in queues and caches.
      const end = random.below(3);
      const at = end === 0 ? 0 : end === 1 ? model.length - 1 : random.below(model.length);
      order.remove(model[at]!);
      model = model.filter((_, i) => i !== at);
    }
    const moving = model[random.below(Math.max(1, model.length))];
    if (moving !== undefined) order.move(moving, moving + MOVES * (1 + random.below(9)));
    if (step % 500 !== 0) continue;
    const descending = serials(model).reverse();
    assert.deepEqual(serials(order.newestBelow(ALL)), descending);
    const start = random.below(step + 2);
    const below = descending.filter((serial) => serial < start);
    assert.deepEqual(serials(order.newestBelow(start)), below);
    const above = serials(model).filter((serial) => serial >= start);
    assert.deepEqual(serials(order.oldestFrom(start)), above);
  }
  for (const serial of model) order.remove(serial);
  assert.deepEqual(serials(order.newestBelow(ALL)), []);
  order.append(30_000);
  assert.deepEqual(serials(order.newestBelow(ALL)), [30_000]);
});

test('the cell at a rank depends only on the current cells, not on earlier ones', () => {
  const order = newOrder();
  for (let serial = 1; serial <= 2000; serial++) order.append(serial);
  const left: number[] = [];
  for (let serial = 1; serial <= 2000; serial++) {
    if (serial <= 128 || serial % 32 === 0) left.push(serial);
    else order.remove(serial);
  }
  const packed = newOrder();
  for (const serial of left) packed.append(serial);
  for (const [rank, serial] of left.entries()) {
    assert.equal(order.at(rank), serial);
    assert.equal(packed.at(rank), serial);
  }
  assert.equal(order.at(left.length), undefined);
});
