import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { Prng } from '../../../src/base/prng.ts';
import { Sorter } from '../../../src/kv/collections/sorter.ts';
import { TreeContext } from '../../../src/kv/collections/tree-context.ts';
import { slow } from '../../amount.ts';

/** Keys with common prefixes, zeros at their ends and repetitions. A few are longer than a block. */
function randomKey(random: Prng): string {
  const prefix = 'p'.repeat(random.chance(0.005) ? 3000 : [0, 4, 5, 10, 130][random.below(5)]!);
  return (
    prefix + Array.from({ length: random.below(8) }, () => '\0a\xff'[random.below(3)]).join('')
  );
}

test('a sorter returns the first entries in the order of their bytes', { skip: slow }, () => {
  const random = new Prng(3);
  for (const count of [0, 1, 100, 4096, 9000]) {
    const keys = Array.from({ length: count }, () => randomKey(random));
    for (const countMax of [0, 1, 10, 2500, count, Number.POSITIVE_INFINITY]) {
      const isDescending = random.chance(0.5);
      const sorter = new Sorter(new TreeContext(), isDescending, countMax);
      for (const key of keys) sorter.add(bytesOf(key), bytesOf(`${key.length}`));
      const sorted = isDescending ? keys.toSorted().reverse() : keys.toSorted();
      const skipped = random.below(3);
      assert.deepEqual(
        Array.from(sorter.elements(skipped), ({ name, value }) => name + value),
        sorted.slice(skipped, countMax).map((key) => key + key.length),
      );
    }
  }
});

test('a sorted tree is well-formed, can be changed, and sends heartbeats while it is built', {
  skip: slow,
}, () => {
  const random = new Prng(4);
  const context = new TreeContext();
  let heartbeats = 0;
  context.work.whileBusy = () => heartbeats++;
  const sorter = new Sorter(context);
  for (let i = 0; i < 20_000; i++) sorter.add(random.bytes(12));
  heartbeats = 0;
  const tree = sorter.finish(0);
  assert.ok(heartbeats > 0);
  assert.equal(tree.check(true), tree.bytes);
  for (let i = 0; i < 500; i++) {
    tree.put(random.bytes(12), random.bytes(3));
    tree.remove(random.below(tree.count));
  }
  tree.remove(100, 19_000);
  assert.equal(tree.check(true), tree.bytes);
});
