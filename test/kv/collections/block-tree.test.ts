import assert from 'node:assert/strict';
import { test } from 'node:test';
import { byteString, bytesOf } from '../../../src/base/bytes/bytes.ts';
import { Prng } from '../../../src/base/prng.ts';
import { blocksOf, type Node } from '../../../src/kv/collections/block.ts';
import { BlockTree } from '../../../src/kv/collections/block-tree.ts';
import { TreeContext } from '../../../src/kv/collections/tree-context.ts';
import { slow } from '../../amount.ts';

const NO_VALUE = new Uint8Array(0);

const names = (tree: BlockTree, from?: number, to?: number): string[] =>
  Array.from(tree.elements(from, to), ({ name }) => name);

/** Mostly short, sometimes longer than a block. */
function randomText(random: Prng): string {
  const length = random.chance(0.01) ? 1000 * random.below(6) : random.below(30);
  return byteString(random.bytes(length));
}

test('entries by rank behave like an array, also those that a snapshot or an undo keeps', {
  skip: slow,
}, () => {
  for (let seed = 1; seed <= 6; seed++) {
    const random = new Prng(seed);
    const context = new TreeContext();
    let tree = new BlockTree(context, 0);
    let model: string[] = [];
    const kept: { readonly root: Node; readonly bytes: number; readonly model: string[] }[] = [];
    for (let step = 0; step < 12_000; step++) {
      const grows = Math.floor(step / 3000) % 2 === 0;
      const { length } = model;
      // Queues change at their ends, other lists anywhere.
      const at = [0, length, random.below(length + 1)][random.below(3)]!;
      if (random.chance(grows ? 0.7 : 0.3)) {
        const text = randomText(random);
        tree.toRank(at);
        tree.insert(bytesOf(text), NO_VALUE);
        model.splice(at, 0, text);
      } else if (at < length) {
        const to = random.chance(0.002) ? Math.min(length, at + random.below(1000)) : at + 1;
        tree.remove(at, to);
        model.splice(at, to - at);
      }
      assert.equal(tree.count, model.length);
      if (step % 500 !== 0) continue;
      assert.equal(tree.check(false), tree.bytes);
      const from = random.below(model.length + 1);
      assert.deepEqual(names(tree, from), model.slice(from));
      const reversed = Array.from(tree.reversed(0, from), ({ name }) => name);
      assert.deepEqual(reversed, model.slice(0, from).reverse());
      context.protect();
      kept.push({ root: tree.root, bytes: tree.bytes, model: [...model] });
      if (random.chance(0.2)) {
        const earlier = kept[random.below(kept.length)]!;
        tree = new BlockTree(context, 0, earlier.root, earlier.bytes);
        model = [...earlier.model];
      }
    }
    for (const { root, model: then } of kept) {
      assert.deepEqual(names(new BlockTree(context, 0, root)), then);
    }
  }
});

test('the journal takes back any changes of a stored tree, also if they are too many for it', {
  skip: slow,
}, () => {
  const random = new Prng(11);
  const context = new TreeContext();
  const pairsOf = (tree: BlockTree) =>
    Array.from(tree.elements(), ({ name, value }) => name + value);
  let stored = new BlockTree(context, 0);
  for (let i = 0; i < 6000; i++) stored.put(random.bytes(3), bytesOf(randomText(random)));
  for (let round = 0; round < 150; round++) {
    context.commit();
    const [before, { root, bytes }] = [pairsOf(stored), stored];
    const tree = new BlockTree(context, 0, root, bytes);
    for (let left = [1, 3, 20, 200][random.below(4)]!; left > 0; left--) {
      const at = random.below(tree.count);
      const value = bytesOf(randomText(random));
      if (random.chance(0.5) || tree.count < 500) tree.put(random.bytes(3), value);
      else if (random.chance(0.6))
        tree.remove(at, Math.min(tree.count, at + 1 + random.below(9) ** 2));
      else {
        tree.toRank(at);
        tree.replace(value);
      }
    }
    if (random.chance(0.4)) stored = tree;
    else {
      context.rollBack();
      stored = new BlockTree(context, 0, root, bytes);
      assert.equal(stored.check(true), bytes);
      assert.deepEqual(pairsOf(stored), before);
    }
  }
});

test('a failed attempt restores a tree, however attempts, commands and snapshots are mixed', {
  skip: slow,
}, () => {
  const random = new Prng(13);
  const context = new TreeContext();
  let stored = new BlockTree(context, 0);
  const open = () => new BlockTree(context, 0, stored.root, stored.bytes);
  const content = () => byteString(stored.packed);
  const command = () => {
    const tree = open();
    for (let left = [1, 1, 1, 3, 100][random.below(5)]!; left > 0; left--) {
      const at = random.below(tree.count);
      if (random.chance(0.9)) tree.put(random.bytes(2), bytesOf(randomText(random)));
      else tree.remove(at, Math.min(tree.count, at + 1 + random.below(7) ** 2));
    }
    if (random.chance(0.2)) context.rollBack();
    else {
      stored = tree;
      context.commit();
    }
  };
  const attempt = (depth: number) => {
    const [before, expected] = [open(), content()];
    const savepoint = context.savepoint();
    for (let left = random.below(6); left > 0; left--) {
      if (random.chance(0.05)) context.protect();
      else if (depth < 2 && random.chance(0.3)) attempt(depth + 1);
      else command();
    }
    if (random.chance(0.5)) return savepoint.commit();
    savepoint.rollBack();
    stored = before;
    assert.equal(stored.check(true), stored.bytes);
    assert.ok(content() === expected);
  };
  for (let round = 0; round < 400; round++) {
    while (stored.count < 500) stored.put(random.bytes(2), bytesOf(randomText(random)));
    context.commit();
    context.work.beginEntry();
    attempt(0);
  }
});

test('an attempt changes blocks in place until it has done much work', () => {
  const context = new TreeContext();
  const first = new BlockTree(context, 0);
  first.put(bytesOf('key'), bytesOf('value'));
  let { root, bytes } = first;
  const copiesFor = (value: Uint8Array) => {
    const [before, tree] = [root, new BlockTree(context, 0, root, bytes)];
    tree.put(bytesOf('key'), value);
    context.commit();
    ({ root, bytes } = tree);
    return root !== before;
  };
  context.savepoint();
  const values = [10, 10, 2 ** 20, 2 ** 20, 2 ** 20].map((length) => new Uint8Array(length));
  // One copy ends the journal, which would otherwise keep each of the long values.
  assert.deepEqual(values.map(copiesFor), [false, false, false, true, false]);
});

test('entries with keys stay sorted by their bytes', { skip: slow }, () => {
  const random = new Prng(7);
  const tree = new BlockTree(new TreeContext(), 0);
  const model = new Map<string, string>();
  for (let step = 0; step < 40_000; step++) {
    const key = byteString(random.bytes(1 + random.below(3)));
    const value = randomText(random);
    const isThere = tree.find(bytesOf(key));
    assert.equal(isThere, model.has(key));
    if (isThere) assert.equal(tree.element.value, model.get(key));
    if (random.chance(Math.floor(step / 10_000) % 2 === 0 ? 0.8 : 0.2)) {
      if (isThere) tree.replace(bytesOf(value));
      else tree.insert(bytesOf(key), bytesOf(value));
      model.set(key, value);
    } else if (model.delete(key)) tree.remove(tree.rank);
    if (step % 1000 !== 0) continue;
    assert.equal(tree.check(true), tree.bytes);
    const sorted = [...model.keys()].sort();
    assert.deepEqual(names(tree), sorted);
    const start = byteString(random.bytes(2));
    tree.find(bytesOf(start));
    assert.equal(tree.rank, sorted.filter((other) => other < start).length);
  }
});

test('entries that are added in order, at either end, fill their blocks', () => {
  for (const isAppended of [true, false]) {
    const tree = new BlockTree(new TreeContext(), 0);
    for (let i = 0; i < 10_000; i++) {
      tree.toRank(isAppended ? i : 0);
      tree.insert(bytesOf(`element-${i % 10}`), NO_VALUE);
    }
    tree.check(false);
    const blocks = [...blocksOf(tree.root)];
    assert.ok(blocks.length <= 60, `${blocks.length} blocks for 110 KB`);
  }
});

test('a long entry is not copied when its neighbours change, and they share blocks', () => {
  const context = new TreeContext();
  const tree = new BlockTree(context, 0);
  tree.put(bytesOf('500'), new Uint8Array(100_000));
  const [long] = blocksOf(tree.root);
  // Each new key is the nearest to the long one, on either side.
  for (let distance = 400; distance > 0; distance--) {
    if (distance % 7 === 0) context.protect();
    for (const key of [500 - distance, 500 + distance]) tree.put(bytesOf(`${key}`), NO_VALUE);
  }
  assert.equal(tree.check(true), tree.bytes);
  assert.ok([...blocksOf(tree.root)].length < 10);
  tree.remove(401, 801);
  tree.remove(0, 400);
  assert.ok(tree.packed.buffer === long!.buffer);
});
