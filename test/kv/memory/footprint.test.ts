import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { chunksOf, leavesOf } from '../../../src/kv/collections/block.ts';
import { BLOCK_OVERHEAD_BYTES } from '../../../src/kv/collections/footprint.ts';
import { List } from '../../../src/kv/collections/list.ts';
import { EMPTY_LARGE, type LargeCollection } from '../../../src/kv/collections/stored.ts';
import { TreeContext } from '../../../src/kv/collections/tree-context.ts';
import type { Clock } from '../../../src/platform/clock.ts';
import { MemoryWalk } from '../../../src/replica/checks/memory-walk.ts';
import { slow } from '../../amount.ts';
import { applyLines, nextEntry, words } from '../entry-lines.ts';
import { machineOfLevel, restoreMachine, takeAll } from '../snapshots.ts';

const VALUE = 'v'.repeat(3000);
const FILL_HASH = `HSET hash ${words(100, (at) => `f${at} ${VALUE}`)}`;

test('the memory of the data counts copies in full, and is the same after an undo and a restart', () => {
  const machine = machineOfLevel(FEATURE_LEVEL);
  applyLines(machine, FILL_HASH);
  const hashBytes = machine.memoryBytes;
  applyLines(machine, 'COPY hash copy');
  assert.equal(machine.memoryBytes, 2 * hashBytes);
  applyLines(
    machine,
    `ZADD z 1 ${VALUE}`,
    `RPUSH l ${VALUE}`,
    `XADD x 1 f ${VALUE}`,
    'SET s v PX 9',
  );
  const { memoryBytes } = machine;
  const failing = "redis.call('HDEL','hash','f1') redis.call('DEL','z') error('no')";
  assert.equal(machine.apply(nextEntry(machine, `EVAL "${failing}" 0`)).kind, 'error');
  assert.equal(machine.memoryBytes, memoryBytes);
  assert.equal(restoreMachine(takeAll(machine.beginSnapshot())).memoryBytes, memoryBytes);
  applyLines(machine, 'DEL hash copy z l x s');
  assert.equal(machine.memoryBytes, 0);
});

const largeOf = (list: List) => list.stored as LargeCollection;

/** A list of about 100 kB whose elements have these lengths by turns. */
function listOf(lengths: readonly number[], isPrepended = false): List {
  const list = new List(new TreeContext());
  for (let bytes = 0; bytes < 100_000;) {
    const length = lengths[list.count % lengths.length]!;
    list.insert(isPrepended ? 0 : list.count, new Uint8Array(length));
    bytes += length;
  }
  return list;
}

test('the estimate for a list is close to what its blocks take, with short and with long elements', {
  skip: slow,
}, () => {
  for (const lengths of [[10], [300], [700], [1030], [1100], [1300], [1500], [3000], [10, 2040]]) {
    const appended = listOf(lengths);
    const loaded = new List(new TreeContext(), EMPTY_LARGE);
    for (const chunk of chunksOf(largeOf(appended).root)) loaded.append(chunk);
    for (const { memoryBytes, root } of [appended, listOf(lengths, true), loaded].map(largeOf)) {
      let takenBytes = 0;
      for (const { bytes } of leavesOf(root)) takenBytes += bytes.length + BLOCK_OVERHEAD_BYTES;
      const ratio = memoryBytes / takenBytes;
      assert.ok(Math.abs(ratio - 1) < 0.05, `${ratio} with ${lengths} bytes`);
    }
  }
});

test("the estimate for a list doesn't rise when a short element is removed", () => {
  for (let length = 100; length < 3000; length += 100) {
    const list = listOf([length]);
    list.insert(0, new Uint8Array(1));
    const before = largeOf(list).memoryBytes;
    list.remove(0);
    assert.ok(largeOf(list).memoryBytes < before, `${length}`);
  }
});

test('a node that is short of memory closes gaps that the usual compaction leaves', {
  skip: slow,
}, () => {
  const machine = machineOfLevel(FEATURE_LEVEL);
  for (let at = 0; at < 1000; at++) applyLines(machine, `SETRANGE k${at} 10000 x`);
  applyLines(machine, `DEL ${words(200, (at) => `k${5 * at}`)}`);
  while (machine.arrange(1000));
  assert.ok(machine.gapBytes > machine.memoryBytes / 5);
  while (machine.closeGaps(1000));
  assert.ok(machine.gapBytes < machine.memoryBytes / 20);
});

test('the memory check skips a collection whose old version takes too much, and then proves nothing', () => {
  for (const [bytesMax, isProven] of [
    [1_000_000, true],
    [100_000, false],
  ] as const) {
    const machine = machineOfLevel(FEATURE_LEVEL);
    const walk = new MemoryWalk(machine, { now: () => 0 } as Clock);
    applyLines(machine, FILL_HASH);
    const { lastApplied } = machine;
    walk.begin();
    walk.run(0);
    applyLines(machine, FILL_HASH);
    walk.limitOldData(bytesMax);
    while (walk.nextDeadlineMs < Number.POSITIVE_INFINITY) walk.run(walk.nextDeadlineMs);
    assert.deepEqual([walk.difference, walk.intactAt === lastApplied], [0, isProven]);
  }
});

test('the memory check finishes a busy collection before its old version takes too much', () => {
  const machine = machineOfLevel(FEATURE_LEVEL);
  const walk = new MemoryWalk(machine, { now: () => 0 } as Clock);
  applyLines(machine, FILL_HASH);
  const { lastApplied } = machine;
  walk.begin();
  walk.run(0);
  for (let at = 0; at < 100; at++) {
    applyLines(machine, `HSET hash f${at} ${VALUE}`);
    walk.limitOldData(100_000);
  }
  while (walk.nextDeadlineMs < Number.POSITIVE_INFINITY) walk.run(walk.nextDeadlineMs);
  assert.equal(walk.intactAt, lastApplied);
});
