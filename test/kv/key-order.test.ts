import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytesOf } from '../../src/base/bytes.ts';
import { revision } from '../../src/base/ids.ts';
import { Prng } from '../../src/base/prng.ts';
import { Keyspace } from '../../src/kv/memory/keyspace.ts';
import { amount, slow } from '../amount.ts';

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

  /** Reads the keys with a prefix, which doesn't sort the others. */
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
  for (let seed = 1; seed <= amount('DKVS_ORDER_SEEDS', 12, 30); seed++) {
    const model = new Postponed(seed);
    model.change(seed * 60);
    let slices = 0;
    while (model.keyspace.arrange(200)) {
      model.change(40);
      model.checkPrefix('ab');
      slices++;
    }
    for (const prefix of ['', 'ab', 'abc', '7', 'none']) model.checkPrefix(prefix);
    assert.ok(slices >= 3, `${slices} slices`);
    model.check();
    model.change(500);
    model.check();
  }
});

test('reading a postponed order sorts it first', () => {
  for (let seed = 1; seed <= 30; seed++) {
    const model = new Postponed(seed);
    model.change(seed * 40);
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
