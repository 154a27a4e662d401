import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { Prng } from '../../../src/base/prng.ts';
import { CellTable } from '../../../src/kv/memory/cell-table.ts';
import { Cells } from '../../../src/kv/memory/cells.ts';
import { type Address, NOWHERE } from '../../../src/kv/memory/slab.ts';
import { slow } from '../../amount.ts';

/** @param hashOf replaces the table's hash, to make keys collide. */
function worldOf(hashOf: (table: CellTable, key: Uint8Array) => number) {
  const cells = new Cells();
  const table = new CellTable(cells, { low: 1, high: 2 });
  const find = (name: string): Address => {
    const key = bytesOf(name);
    return table.find(hashOf(table, key), key, 0, key.length);
  };
  const add = (name: string): Address => {
    const key = bytesOf(name);
    const address = cells.create(key, 0, key.length, 0, 1);
    table.add(hashOf(table, key), address);
    return address;
  };
  const remove = (name: string): void => {
    const address = find(name);
    table.remove(hashOf(table, bytesOf(name)), address);
    cells.free(address);
  };
  return { cells, table, find, add, remove };
}

const hashes: Record<string, (table: CellTable, key: Uint8Array) => number> = {
  'its own hash': (table, key) => table.hash(key, 0, key.length),
  'all keys in one shard, many with one hash': (_, key) => key[key.length - 1]! & 3,
  'runs that wrap around the end': (_, key) => -2 - (key[key.length - 1]! & 1),
};

for (const [name, hashOf] of Object.entries(hashes)) {
  test(`a table finds what a Map finds: ${name}`, { skip: slow }, () => {
    const random = new Prng(3);
    const { table, find, add, remove } = worldOf(hashOf);
    const model = new Map<string, Address>();
    for (let i = 0; i < 20_000; i++) {
      const key = `k${random.below(400)}`;
      if (model.has(key)) {
        assert.equal(find(key), model.get(key));
        if (random.chance(Math.floor(i / 5000) % 2 === 0 ? 0.3 : 0.8)) {
          remove(key);
          model.delete(key);
        }
      } else {
        assert.equal(find(key), NOWHERE);
        if (random.chance(Math.floor(i / 5000) % 2 === 0 ? 0.8 : 0.3)) model.set(key, add(key));
      }
      assert.equal(table.size, model.size);
    }
    for (let k = 0; k < 400; k++) assert.equal(find(`k${k}`), model.get(`k${k}`) ?? NOWHERE);
  });
}

test('a moved cell is found at its new address', () => {
  const { cells, table, find, add } = worldOf((table, key) => table.hash(key, 0, key.length));
  for (let i = 0; i < 1000; i++) add(`k${i}`);
  const from = find('k500');
  const to = cells.resize(from, 1000);
  table.move(table.hash(bytesOf('k500'), 0, 4), from, to);
  cells.free(from);
  assert.notEqual(to, from);
  assert.equal(find('k500'), to);
  assert.equal(find('k501') !== NOWHERE, true);
});

test('the look-up of a pinned key follows its cell when it is added, moved and removed', () => {
  const { add, cells, remove, table } = worldOf((own, key) => own.hash(key, 0, key.length));
  const key = bytesOf('pinned');
  const hashOfPart = table.hash(key, 0, 3);
  table.pin(key);
  assert.equal(table.hash(key, 0, 3), hashOfPart);
  assert.equal(table.lookUp(key), NOWHERE);
  const first = add('pinned');
  assert.equal(table.lookUp(key), first);
  const second = cells.create(key, 0, key.length, 0, 1);
  table.move(table.hash(key, 0, key.length), first, second);
  assert.equal(table.lookUp(key), second);
  remove('pinned');
  assert.equal(table.lookUp(key), NOWHERE);
  table.unpin();
  key.set(bytesOf('reused'));
  assert.equal(add('reused'), table.lookUp(key));
});

test('keys with one hash are told apart by each of their bytes', () => {
  const { find, add } = worldOf(() => 0);
  for (let length = 1; length <= 13; length++) {
    const key = 'abcdefghijklm'.slice(0, length);
    const address = add(key);
    assert.equal(find(key), address);
    for (let at = 0; at < length; at++)
      assert.equal(find(`${key.slice(0, at)}_${key.slice(at + 1)}`), NOWHERE);
  }
});

test('an expected hash is used once, and only for the same range of the same array', () => {
  const { table } = worldOf(() => 0);
  const bytes = bytesOf('a key');
  const expected = { bytes, from: 2, to: 5, hash: 7 };
  for (const [key, from, to] of [
    [bytes, 1, 5],
    [bytes, 2, 4],
    [bytesOf('other'), 2, 5],
  ] as const) {
    const hash = table.hash(key, from, to);
    table.expect(expected);
    assert.equal(table.hash(key, from, to), hash);
  }
  table.expect(expected);
  assert.equal(table.hash(bytes, 2, 5), 7);
  assert.notEqual(table.hash(bytes, 2, 5), 7);
});
