import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { revision } from '../../../src/base/log/ids.ts';
import { Prng } from '../../../src/base/prng.ts';
import { NO_EXPIRY } from '../../../src/kv/memory/cells.ts';
import { Keyspace } from '../../../src/kv/memory/keyspace.ts';
import { LONG_VALUE_BYTES } from '../../../src/kv/memory/value-edit.ts';
import { slow } from '../../amount.ts';

for (const clearChance of [0, 0.03]) {
  test(`nested savepoints restore all keys, and free their cells (${clearChance} clear)`, {
    skip: slow,
  }, () => {
    const random = new Prng(5);
    const keyspace = new Keyspace({ low: 1, high: 2 });
    let [last, hasChanged] = [0, false];
    const content = () => [
      [keyspace.digest, keyspace.dataBytes, keyspace.keysCreated, keyspace.earliestExpiryMs],
      [...keyspace.keysFrom()].map((key) => keyspace.get(bytesOf(key))!.valueBytes[0]),
      [...keyspace.createdBefore(Number.POSITIVE_INFINITY)].map(({ key }) => key),
    ];
    const serials = () => {
      const items = [...keyspace.createdBefore(Number.POSITIVE_INFINITY)];
      return new Map(items.map(({ key, serial }) => [key, serial]));
    };
    const change = () => {
      if (!hasChanged) [last, hasChanged] = [last + 1, true];
      const key = bytesOf(`${random.below(6)}`);
      const value = new Uint8Array(random.chance(0.8) ? 2000 : 3000).fill(random.below(256));
      if (random.chance(clearChance)) keyspace.clear();
      else if (random.chance(0.2)) keyspace.delete(key);
      else keyspace.set(key, 0, 1, value, 0, value.length, revision(last), random.below(3));
    };
    const attempt = (depth: number) => {
      const before = { last, hasChanged, content: content() };
      const savepoint = keyspace.savepoint({
        keysCreated: keyspace.keysCreated,
        entryRevision: hasChanged ? last : last + 1,
        hasChanged,
        stableSerials: true,
      });
      for (let left = random.below(8); left > 0; left--) {
        if (depth < 3 && random.chance(0.25)) attempt(depth + 1);
        else change();
      }
      if (random.chance(0.5)) return savepoint.commit();
      savepoint.rollBack();
      ({ last, hasChanged } = before);
      assert.deepEqual(content(), before.content);
    };
    for (let entry = 0; entry < 1500; entry++) {
      hasChanged = false;
      const before = serials();
      attempt(0);
      if (clearChance > 0) continue;
      for (const [key, serial] of serials()) assert.equal(serial, before.get(key) ?? serial);
    }
    assert.ok(keyspace.bytesReserved < 200_000, `${keyspace.bytesReserved} bytes`);
  });
}

test('a key that gets its serial back counts no more against a script than a new key', () => {
  const [asNew, asOld] = [false, true].map((stableSerials) => {
    const keyspace = new Keyspace({ low: 1, high: 2 });
    const keys = Array.from({ length: 40 }, (_, i) => bytesOf(`${i}`));
    const set = (key: Uint8Array, at: number) =>
      keyspace.set(key, 0, key.length, key, 0, key.length, revision(at));
    for (const key of keys) set(key, 1);
    const start = { keysCreated: keys.length, entryRevision: 2, hasChanged: true, stableSerials };
    const outer = keyspace.savepoint(start);
    const inner = keyspace.savepoint(start);
    for (const key of [...keys, ...keys]) {
      keyspace.delete(key);
      set(key, 2);
    }
    const within = [inner.bytes, inner.heapBytes];
    inner.commit();
    for (const key of keys) set(key, 2);
    assert.equal(keyspace.keysCreated === keys.length, stableSerials);
    return [within, outer.bytes, outer.heapBytes];
  });
  assert.deepEqual(asOld, asNew);
});

test('a savepoint that ends twice, or before a nested one, fails an assertion', () => {
  const start = { keysCreated: 0, entryRevision: 1, hasChanged: false, stableSerials: true };
  for (const end of ['commit', 'rollBack'] as const) {
    const keyspace = new Keyspace({ low: 1, high: 2 });
    const [outer, inner] = [keyspace.savepoint(start), keyspace.savepoint(start)];
    assert.throws(() => outer[end](), /before a savepoint within it/);
    inner[end]();
    assert.throws(() => inner[end](), /ends twice/);
  }
});

test('a rollback restores a value that was edited in place, and then overwritten twice', () => {
  const keyspace = new Keyspace({ low: 1, high: 2 });
  const [key, value] = [bytesOf('k'), new Uint8Array(2 * LONG_VALUE_BYTES).fill(9)];
  keyspace.set(key, 0, 1, value, 0, value.length, revision(1));
  const start = { keysCreated: 1, entryRevision: 2, hasChanged: false, stableSerials: true };
  const savepoint = keyspace.savepoint(start);
  for (const length of [1, value.length, value.length]) {
    const patches = [{ offset: 0, bytes: new Uint8Array(length) }];
    keyspace.edit(key, { length: value.length, patches }, revision(2), NO_EXPIRY);
  }
  savepoint.rollBack();
  assert.deepEqual(keyspace.get(key)!.valueBytes, value);
});
