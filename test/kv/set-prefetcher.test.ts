import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Entry, EntryType } from '../../src/base/log/entry.ts';
import { Prng } from '../../src/base/prng.ts';
import type { Keyspace } from '../../src/kv/memory/keyspace.ts';
import { SetPrefetcher } from '../../src/kv/set-prefetcher.ts';
import { StateMachine } from '../../src/kv/state-machine.ts';
import { slow } from '../amount.ts';
import { bytes, entryAt } from './commands.ts';

const setAt = (index: number, key: string): Entry =>
  entryAt(
    index,
    {
      kind: 'set',
      key: bytes(key),
      value: bytes(`value ${index}`),
      condition: 'none',
      comparand: bytes(''),
      get: false,
    },
    0,
  );

test('each key of a long run of SETs is prefetched once, before it is applied', () => {
  const keys = Array.from({ length: 200 }, (_, i) => `key ${i}`);
  const entries = keys.map((key, i) => setAt(i + 1, key));
  const hashed: string[] = [];
  const expected: number[] = [];
  let prefetched = 0;
  const index: Pick<Keyspace['index'], 'hash' | 'prefetch' | 'expect'> = {
    expect: (key) => expected.push(key!.hash),
    hash: (record, from, to) => hashed.push(String.fromCharCode(...record.subarray(from, to))),
    prefetch(_hashes, count) {
      prefetched += count;
    },
  };
  const prefetcher = new SetPrefetcher();
  for (const i of entries.keys()) {
    prefetcher.run({ index } as Keyspace, entries, i);
    assert.ok(prefetched > i);
    assert.equal(expected[i], i + 1);
  }
  assert.deepEqual(hashed, keys);
});

test('a prefetch changes nothing, whatever the entries hold', { skip: slow }, () => {
  const random = new Prng(1);
  const entries = Array.from({ length: 2000 }, (_, i) => setAt(i + 1, `${random.below(500)}`));
  const garbage = entries.map(({ index, record, term }) => {
    const damaged = record.slice(0, random.below(record.length + 1));
    damaged[random.below(record.length)] = random.below(256);
    return new Entry(index, term, EntryType.Command, damaged);
  });
  const [plain, prefetching] = [new StateMachine(), new StateMachine()];
  for (const [i, entry] of entries.entries()) {
    prefetching.prefetch(entries, i);
    if (random.chance(0.5)) prefetching.prefetch(garbage, i);
    assert.deepEqual(prefetching.apply(entry), plain.apply(entry));
  }
  assert.deepEqual([prefetching.hash, prefetching.work], [plain.hash, plain.work]);
});
