import assert from 'node:assert/strict';
import { test } from 'node:test';
import { byteString, bytesOf } from '../../../src/base/bytes/bytes.ts';
import { Prng } from '../../../src/base/prng.ts';
import { chunksOf } from '../../../src/kv/collections/block.ts';
import { List } from '../../../src/kv/collections/list.ts';
import { RankList } from '../../../src/kv/collections/rank-list.ts';
import { EMPTY_LARGE, type Stored, summaryOf } from '../../../src/kv/collections/stored.ts';
import { TreeContext } from '../../../src/kv/collections/tree-context.ts';
import { slow } from '../../amount.ts';

const contentOf = (list: List): string[] => Array.from(list.elements(), ({ name }) => name);

const keep = ({ stored }: List): Stored => (stored instanceof Uint8Array ? stored.slice() : stored);

function listOf(elements: readonly string[]): List {
  const list = new List(new TreeContext());
  for (const element of elements) list.insert(list.count, bytesOf(element));
  return list;
}

test('a list behaves like an array, and its hash follows from its elements and their order', {
  skip: slow,
}, () => {
  for (let seed = 1; seed <= 8; seed++) {
    const random = new Prng(seed);
    const context = new TreeContext();
    let stored: Stored = new Uint8Array(0);
    let model: string[] = [];
    const kept: { readonly stored: Stored; readonly model: string[] }[] = [];
    for (let step = 0; step < 4000; step++) {
      const list = new List(context, stored);
      const { length } = model;
      const at = [0, length, random.below(length + 1)][random.below(3)]!;
      const element = byteString(random.bytes(random.chance(0.01) ? 5000 : random.below(30)));
      const choice = random.float();
      if (choice < (Math.floor(step / 1000) % 2 === 0 ? 0.6 : 0.2)) {
        list.insert(at, bytesOf(element));
        model.splice(at, 0, element);
      } else if (at < length && choice < 0.7) {
        list.replace(at, bytesOf(element));
        model[at] = element;
      } else if (random.chance(0.05)) {
        const ranks = model.flatMap((_, rank) => (random.chance(0.1) ? rank : []));
        const removed = new RankList();
        for (const rank of ranks) removed.push(rank);
        if (ranks.length > 0) list.removeAll(removed);
        model = model.filter((_, rank) => !ranks.includes(rank));
      } else {
        const to = Math.min(length, at + (random.chance(0.02) ? random.below(300) : 1));
        list.remove(at, to);
        model.splice(at, to - at);
      }
      stored = keep(list);
      assert.equal(list.count, model.length);
      if (step % 50 !== 0) continue;
      list.check();
      assert.deepEqual(contentOf(list), model);
      if (!(stored instanceof Uint8Array)) {
        const other = listOf(model).stored;
        // A list that has shrunk stays large for a while.
        if (!(other instanceof Uint8Array)) assert.deepEqual(summaryOf(stored), summaryOf(other));
      }
      context.protect();
      kept.push({ stored, model: [...model] });
      if (random.chance(0.2)) {
        const earlier = kept[random.below(kept.length)]!;
        stored = earlier.stored;
        model = [...earlier.model];
      }
    }
    for (const { stored: then, model: elements } of kept) {
      assert.deepEqual(contentOf(new List(context, then)), elements);
    }
  }
});

test('two lists with the same elements in another order have different hashes', () => {
  const elements = Array.from({ length: 500 }, (_, i) => `element ${i}`);
  const [a, b] = [listOf(elements).stored, listOf([...elements].reverse()).stored];
  assert.ok(!(a instanceof Uint8Array) && !(b instanceof Uint8Array));
  assert.notEqual(a.digest, b.digest);
  assert.equal(a.bytes, b.bytes);
});

test('a large list is the same after a snapshot', () => {
  const list = listOf(Array.from({ length: 5000 }, (_, i) => `element ${i}`));
  const before = list.stored;
  assert.ok(!(before instanceof Uint8Array));
  const restored = new List(new TreeContext(), EMPTY_LARGE);
  for (const chunk of chunksOf(before.root)) assert.ok(restored.append(chunk.slice()));
  const after = restored.stored;
  assert.ok(!(after instanceof Uint8Array));
  restored.check();
  assert.deepEqual(summaryOf(after), summaryOf(before));
  assert.deepEqual(contentOf(restored), contentOf(list));
});
