import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { revision } from '../../../src/base/log/ids.ts';
import { Prng } from '../../../src/base/prng.ts';
import { BTree } from '../../../src/kv/memory/b-tree.ts';
import { Cells } from '../../../src/kv/memory/cells.ts';
import { Keyspace } from '../../../src/kv/memory/keyspace.ts';
import { RadixSort, type Slices } from '../../../src/kv/memory/radix-sort.ts';
import { amount, slow } from '../../amount.ts';
import { seeds } from '../../seeds.ts';

const HASH_KEY = { low: 3, high: 4 };

/** A keyspace with a postponed order, and a sorted array of the same keys. */
class Postponed {
  readonly keyspace = new Keyspace(HASH_KEY);
  private readonly random: Prng;
  private readonly keys = new Map<string, string>();
  private revisions = 0;

  constructor(seed: number) {
    this.random = new Prng(seed);
    this.keyspace.postponeOrder();
  }

  /** Sets and removes keys. A value of another length moves its cell. */
  change(times: number): void {
    const { random, keys, keyspace } = this;
    for (let i = 0; i < times; i++) {
      const key = `${'abc'.slice(0, random.below(4))}${random.below(700)}`;
      if (random.chance(0.3)) {
        assert.equal(keyspace.delete(bytesOf(key)), keys.delete(key));
        continue;
      }
      const value = 'v'.repeat(random.below(200));
      const [k, v] = [bytesOf(key), bytesOf(value)];
      keyspace.set(k, 0, k.length, v, 0, v.length, revision(++this.revisions));
      keys.set(key, value);
    }
  }

  checkPrefix(prefix: string): void {
    const found = Array.from(this.keyspace.itemsWithPrefix(bytesOf(prefix)), ({ key }) => key);
    const wanted = [...this.keys.keys()].filter((key) => key.startsWith(prefix));
    assert.deepEqual(found, wanted.sort());
  }

  check(): void {
    const sorted = [...this.keys.keys()].sort();
    assert.deepEqual([...this.keyspace.keysFrom()], sorted);
    const start = sorted[this.random.below(sorted.length)] ?? '';
    const from = sorted.filter((key) => key >= start);
    assert.deepEqual([...this.keyspace.keysFrom(bytesOf(start))], from);
    for (const [key, value] of this.keys) {
      assert.equal(this.keyspace.value(bytesOf(key)), value);
    }
  }
}

test('changes made during the sort are part of the order', { skip: slow }, () => {
  for (const seed of seeds(amount(12, 30))) {
    const model = new Postponed(seed);
    model.change((seed % 30 || 30) * 300);
    let slices = 0;
    while (model.keyspace.arrange(20)) {
      model.change(1 + (seed % 4));
      model.keyspace.keepPace();
      slices++;
    }
    for (const prefix of ['', 'ab', 'abc', '7', 'none']) model.checkPrefix(prefix);
    assert.ok(slices >= 3, `${slices} slices`);
    model.check();
    model.change(500);
    model.check();
  }
});

test('reading a postponed order sorts it first', { skip: slow }, () => {
  for (const seed of seeds(30)) {
    const model = new Postponed(seed);
    model.change((seed % 30 || 30) * 40);
    for (let slices = seed % 5; slices > 0; slices--) {
      model.keyspace.arrange(200);
      model.change(20);
    }
    model.check();
    assert.equal(model.keyspace.arrange(1), false);
    model.change(200);
    model.check();
  }
});

test('a cleared keyspace has nothing to sort', () => {
  const model = new Postponed(1);
  model.change(300);
  assert.equal(model.keyspace.arrange(1), true);
  model.keyspace.clear();
  assert.equal(model.keyspace.arrange(1), false);
  assert.deepEqual([...model.keyspace.keysFrom()], []);
});

test('a postponed order is sorted once, with heartbeats, and not as counted work', (t) => {
  const model = new Postponed(1);
  const { keyspace } = model;
  const { work } = keyspace.treeContext;
  for (let i = 0; i < 10_000; i++) put(keyspace, `other:${i}`, 1);
  const heartbeats = t.mock.method(work, 'whileBusy');
  model.checkPrefix('ab');
  assert.ok(heartbeats.mock.callCount() > 0);
  assert.equal(work.ofEntry, 0);
  const visits = t.mock.method(Cells.prototype, 'hasPrefix');
  model.checkPrefix('ab');
  assert.equal(visits.mock.callCount(), 1);
});

test('entries alone finish a sort, which holds few replaced values', { skip: slow }, () => {
  const { keyspace } = new Postponed(1);
  for (let i = 0; i < 50_000; i++) put(keyspace, `key:${i}`, 1);
  const before = keyspace.bytesReserved;
  assert.equal(keyspace.arrange(1), true);
  for (let i = 0; i < 1000; i++) {
    put(keyspace, 'large', i % 2 === 0 ? 10_000 : 20_000);
    keyspace.keepPace();
    assert.ok(keyspace.bytesReserved - before < 4_000_000);
  }
  assert.equal(keyspace.arrange(1), false);
});

test('the radix sort and the built tree agree with a plain sort', { skip: slow }, () => {
  const random = new Prng(1);
  const text = (letters: string, length: number) =>
    Array.from({ length }, () => letters[random.below(letters.length)]).join('');
  const shapes: readonly ((i: number) => string)[] = [
    (i) => `user:${i}`,
    (i) => '\0'.repeat(1 + (i % 500)),
    () => text('\0\x01\x7f\x80\xff', 1 + random.below(9)),
    () => `${text('ab', 2)}${'-'.repeat(300)}${text('\0abc', random.below(12))}`,
  ];
  for (const count of [0, 1, 2, 32, 33, 64, 65, 111, 129, 1024, 1025, 3641, 9000]) {
    for (const shape of shapes) {
      const keys = [...new Set(Array.from({ length: count }, (_, i) => shape(i)))];
      const cells = new Cells();
      const addresses = Int32Array.from(keys, (key, i) =>
        cells.create(bytesOf(key), 0, key.length, 0, i + 1),
      );
      finish(new RadixSort(cells, addresses).run());
      const tree = finish(BTree.ofSorted(cells, addresses));
      tree.check();
      const found = Array.from(tree.notBelow(bytesOf(''), 0, 0), (address) => cells.key(address));
      assert.deepEqual(found, keys.sort());
    }
  }
});

function put(keyspace: Keyspace, key: string, valueBytes: number): void {
  keyspace.set(bytesOf(key), 0, key.length, new Uint8Array(valueBytes), 0, valueBytes, revision(1));
}

function finish<T>(slices: Slices<T>): T {
  for (;;) {
    const slice = slices.next();
    if (slice.done) return slice.value;
    assert.ok(slice.value <= 4096, `a slice of ${slice.value}`);
  }
}
