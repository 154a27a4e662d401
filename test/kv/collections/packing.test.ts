import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytesOf, concatBytes } from '../../../src/base/bytes/bytes.ts';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { leavesOf } from '../../../src/kv/collections/block.ts';
import { packedElements } from '../../../src/kv/collections/element.ts';
import type { LargeCollection } from '../../../src/kv/collections/stored.ts';
import { StateItemReader } from '../../../src/kv/snapshot/state-item-reader.ts';
import { contextOf } from '../context-of.ts';
import { words } from '../entry-lines.ts';
import { machineOfLevel, restoreMachine, takeAll } from '../snapshots.ts';
import { TestMachine } from '../test-machine.ts';

const JOB = 'j'.repeat(1030);
/** The longest chunk with several entries that a released build can load. */
const RELEASED_BLOCK_BYTES = 2048;

function machineAfter(...lines: readonly string[]): TestMachine {
  const kv = new TestMachine({}, machineOfLevel(FEATURE_LEVEL));
  for (const line of lines) assert.notEqual(kv.run(line).kind, 'error');
  return kv;
}

const blocksIn = ({ machine }: Pick<TestMachine, 'machine'>, key: string) =>
  leavesOf((contextOf(machine).elements(bytesOf(key)) as LargeCollection).root);

test('jobs in a list share long blocks, also after a restart, but short elements do not', () => {
  const kv = machineAfter(
    `RPUSH jobs ${words(150, () => JOB)}`,
    `RPUSH ids ${words(2000, String)}`,
  );
  const restarted = { machine: restoreMachine(takeAll(kv.machine.beginSnapshot())) };
  assert.equal(restarted.machine.memoryBytes, kv.machine.memoryBytes);
  for (const one of [kv, restarted]) {
    assert.equal(blocksIn(one, 'jobs').length, 12);
    assert.ok(blocksIn(one, 'ids').every(({ length }) => length <= 2048));
  }
});

test('a list whose blocks were split takes the same memory before and after a restart', () => {
  const kv = machineAfter(`RPUSH jobs ${words(60, (at) => at + JOB)}`);
  for (const at of [7, 22, 37]) kv.run(`LINSERT jobs AFTER ${at}${JOB} ${JOB}`);
  const restarted = { machine: restoreMachine(takeAll(kv.machine.beginSnapshot())) };
  assert.ok(blocksIn(restarted, 'jobs').length < blocksIn(kv, 'jobs').length);
  assert.equal(restarted.machine.memoryBytes, kv.machine.memoryBytes);
});

test('a long block has little spare capacity while it grows and shrinks', () => {
  const kv = machineAfter(`RPUSH jobs ${JOB}`);
  for (let step = 0; step < 26; step++) {
    kv.run(step < 14 ? `RPUSH jobs ${JOB}` : 'LPOP jobs');
    for (const { bytes, length } of blocksIn(kv, 'jobs')) assert.ok(bytes.length - length <= 3072);
  }
});

test('long blocks are merged when most of their elements are removed', () => {
  const kv = machineAfter(`RPUSH jobs ${words(150, (at) => (at % 15 === 0 ? 'k' : 'j') + JOB)}`);
  kv.run(`LREM jobs 0 j${JOB}`);
  assert.equal(blocksIn(kv, 'jobs').length, 1);
});

test('a snapshot has no chunk that a released build would mistake for one long entry', () => {
  const lengths = [5, 700, 700, 700, 3000, 1030, 9, 1030];
  const kv = machineAfter(`RPUSH jobs ${words(80, (at) => 'j'.repeat(lengths[at % 8]!))}`);
  const reader = new StateItemReader();
  reader.push(concatBytes(takeAll(kv.machine.beginSnapshot())));
  let entries = 0;
  while (reader.next()) {
    if (!reader.isChunk) continue;
    const chunk = reader.bytes.subarray(reader.keyTo, reader.valueTo);
    const count = [...packedElements(chunk, 0)].length;
    assert.ok(count === 1 || chunk.length <= RELEASED_BLOCK_BYTES, `${chunk.length} bytes`);
    entries += count;
  }
  assert.equal(entries, 80);
});

test('after a write to a large hash, a running snapshot retains only one short block', () => {
  const kv = machineAfter(`HSET jobs ${words(100, (at) => `f${at} ${JOB}`)}`);
  const snapshot = kv.machine.beginSnapshot();
  kv.run('HDEL jobs f50');
  assert.ok(snapshot.retainedBytes > 1030 && snapshot.retainedBytes < 3000);
  snapshot.end();
});

test('a stored union takes the same memory before and after a restart', () => {
  const { machine } = machineAfter(`SADD a ${words(2000, (at) => `m${at}`)}`, 'SUNIONSTORE b a');
  assert.equal(restoreMachine(takeAll(machine.beginSnapshot())).memoryBytes, machine.memoryBytes);
});
