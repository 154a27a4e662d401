import assert from 'node:assert/strict';
import { test } from 'node:test';
import { byteString, bytesOf } from '../../../src/base/bytes/bytes.ts';
import { Prng } from '../../../src/base/prng.ts';
import { chunksOf } from '../../../src/kv/collections/block.ts';
import { SortedSet, scoreIn } from '../../../src/kv/collections/sorted-set.ts';
import { EMPTY_LARGE, type Stored, summaryOf } from '../../../src/kv/collections/stored.ts';
import { TreeContext } from '../../../src/kv/collections/tree-context.ts';
import { slow } from '../../amount.ts';

const { NEGATIVE_INFINITY, POSITIVE_INFINITY, MAX_VALUE, MIN_VALUE } = Number;
const SPECIAL = [0, 1, -1, POSITIVE_INFINITY, NEGATIVE_INFINITY, MAX_VALUE, MIN_VALUE, -MIN_VALUE];

type Model = Map<string, number>;

const sorted = (model: Model): [string, number][] =>
  [...model].sort(([a, x], [b, y]) => (x < y ? -1 : x > y ? 1 : a < b ? -1 : 1));

const contentOf = (set: SortedSet): [string, number][] =>
  Array.from(set.elements(), (entry) => [entry.name, scoreIn(entry)]);

function randomScore(random: Prng): number {
  if (random.chance(0.3)) return SPECIAL[random.below(SPECIAL.length)]!;
  return random.chance(0.5) ? random.below(20) : (random.float() - 0.5) * 10 ** random.below(300);
}

test('members stay sorted by score and bytes, also those that a snapshot or an undo keeps', {
  skip: slow,
}, () => {
  for (let seed = 1; seed <= 8; seed++) {
    const random = new Prng(seed);
    const context = new TreeContext();
    let stored: Stored = new Uint8Array(0);
    let model: Model = new Map();
    const kept: { readonly stored: Stored; readonly model: Model }[] = [];
    const names = [20, 60, 500][seed % 3]!;
    for (let step = 0; step < 4000; step++) {
      const set = new SortedSet(context, stored);
      const name = random.chance(0.02) ? byteString(random.bytes(3000)) : `m${random.below(names)}`;
      const member = bytesOf(name);
      assert.equal(set.scoreOf(member), model.get(name));
      if (random.chance(Math.floor(step / 1000) % 2 === 0 ? 0.7 : 0.3)) {
        const score = randomScore(random);
        assert.equal(set.set(member, score), model.get(name));
        model.set(name, score);
        assert.equal(set.scoreOf(member), score);
      } else assert.equal(set.delete(member), model.delete(name));
      const next = set.stored;
      stored = next instanceof Uint8Array ? next.slice() : next;
      assert.equal(set.count, model.size);
      if (step % 50 !== 0) continue;
      set.check();
      const order = sorted(model);
      assert.deepEqual(contentOf(set), order);
      const limit = randomScore(random);
      assert.equal(set.countBelow(limit), order.filter(([, score]) => score < limit).length);
      assert.equal(set.countUpTo(limit), order.filter(([, score]) => score <= limit).length);
      const rank = random.below(order.length);
      if (order.length > 0) assert.equal(set.rankOf(bytesOf(order[rank]![0])), rank);
      context.protect();
      kept.push({ stored, model: new Map(model) });
      if (random.chance(0.2)) {
        const earlier = kept[random.below(kept.length)]!;
        stored = earlier.stored;
        model = new Map(earlier.model);
      } else if (random.chance(0.1)) {
        const less = new SortedSet(context, stored);
        less.remove(rank, order.length);
        const packed = less.stored;
        stored = packed instanceof Uint8Array ? packed.slice() : packed;
        model = new Map(order.slice(0, rank));
      }
    }
    for (const { stored: then, model: members } of kept) {
      assert.deepEqual(contentOf(new SortedSet(context, then)), sorted(members));
    }
  }
});

test('a large set has the same hash after any history, and after a snapshot', {
  skip: slow,
}, () => {
  const random = new Prng(9);
  const fill = (isReversed: boolean) => {
    const set = new SortedSet(new TreeContext());
    for (let i = 0; i < 5000; i++) {
      const member = bytesOf(`member-${isReversed ? 4999 - i : i}`);
      if (isReversed) set.set(member, random.float());
      set.set(member, (isReversed ? 4999 - i : i) % 70);
    }
    const { stored } = set;
    assert.ok(!(stored instanceof Uint8Array));
    return stored;
  };
  const [a, b] = [fill(false), fill(true)];
  assert.deepEqual(summaryOf(a), summaryOf(b));

  const restored = new SortedSet(new TreeContext(), EMPTY_LARGE);
  for (const chunk of chunksOf(a.root)) assert.ok(restored.append(chunk.slice()));
  restored.check();
  const after = restored.stored;
  assert.ok(!(after instanceof Uint8Array));
  assert.deepEqual(summaryOf(after), summaryOf(a));
  assert.equal(restored.scoreOf(bytesOf('member-75')), 5);
});

test('a scan finds every member that is there all the time', () => {
  const set = new SortedSet(new TreeContext());
  for (let i = 0; i < 1000; i++) set.set(bytesOf(`m${i}`), i);
  const found = new Map<string, number>();
  let cursor = 0;
  do {
    cursor = set.scan(cursor, 10, (member, score) => found.set(member, score));
    set.delete(bytesOf(`m${500 + (found.size % 500)}`));
  } while (cursor !== 0);
  for (let i = 0; i < 500; i++) assert.equal(found.get(`m${i}`), i);
});
