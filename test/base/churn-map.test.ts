import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ChurnMap } from '../../src/base/churn-map.ts';
import { Prng } from '../../src/base/prng.ts';

test('a ChurnMap has the same values as a Map', () => {
  const random = new Prng(1);
  const [map, model] = [new ChurnMap<number, number>(), new Map<number, number>()];
  for (let step = 0; step < 20_000; step++) {
    const key = random.below(200);
    const isSet = random.chance(0.5);
    for (const each of [map, model]) {
      if (isSet) each.set(key, step);
      else each.delete(key);
    }
    const other = random.below(200);
    assert.equal(map.get(other), model.get(other));
  }
});

test('a ChurnMap forgets deleted keys', (t) => {
  const map = new ChurnMap<number, number>();
  for (let key = 0; key < 1000; key++) map.set(key, key);
  const { mock } = t.mock.method(Map.prototype, 'delete');
  for (let key = 0; key < 1000; key++) map.delete(key);
  mock.restore();
  assert.equal(mock.callCount(), 1000);
});
