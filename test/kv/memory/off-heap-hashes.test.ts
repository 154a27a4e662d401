import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { Prng } from '../../../src/base/prng.ts';
import { OffHeapHashes } from '../../../src/kv/memory/off-heap-hashes.ts';
import { RereadFindings } from '../../../src/kv/memory/reread.ts';
import { StateRestorer } from '../../../src/kv/snapshot/state-restorer.ts';
import type { StateMachine } from '../../../src/kv/state-machine.ts';
import { flipBit } from '../../../src/sim/faults/memory-flip.ts';
import { slow } from '../../amount.ts';
import { words } from '../entry-lines.ts';
import { machineOfLevel, OTHER_HASH_KEY, restoreMachine, takeAll } from '../snapshots.ts';
import { plain, TestMachine } from '../test-machine.ts';

const payloadOf = (job: number, length = 1100) => `<${job}>`.padEnd(length, '.');

function withJobs(count: number): TestMachine {
  const kv = new TestMachine({}, machineOfLevel(FEATURE_LEVEL));
  for (let job = 0; job < count; job++) kv.run(`HSET job${job} name mail data ${payloadOf(job)}`);
  return kv;
}

/** How many objects can be reached from this one. */
function objectsBehind(root: object): number {
  const seen = new Set<object>([root]);
  for (const object of seen) {
    if (ArrayBuffer.isView(object)) continue;
    for (const value of object instanceof Map ? object.values() : Object.values(object))
      if (typeof value === 'object' && value !== null) seen.add(value);
  }
  return seen.size;
}

function corruptValuesOf(machine: StateMachine): number {
  const findings = new RereadFindings();
  for (const _ of machine.reread(findings));
  return findings.count;
}

test('jobs in hashes and lists take far fewer objects than there are jobs, even during a load', {
  skip: slow,
}, () => {
  const jobs = 3000;
  const kv = withJobs(jobs);
  for (let job = 0; job < jobs; job++) kv.run(`RPUSH list ${payloadOf(job)}`);
  const restorer = new StateRestorer(OTHER_HASH_KEY);
  const chunks = takeAll(kv.machine.beginSnapshot());
  for (const chunk of chunks.slice(0, -1)) restorer.add(chunk);
  const empty = objectsBehind(withJobs(1).machine);
  for (const holder of [kv.machine, restorer, restoreMachine(chunks)]) {
    const objects = objectsBehind(holder) - empty;
    assert.ok(objects < jobs / 2, `${objects} objects`);
  }
});

test('a hash that has shrunk takes the same memory before and after a restart', () => {
  const kv = withJobs(1);
  for (const length of [1900, 1100, 5000, 700]) {
    kv.run(`HSET job0 data ${payloadOf(0, length)}`);
    const restarted = restoreMachine(takeAll(kv.machine.beginSnapshot()));
    assert.equal(kv.machine.memoryBytes, restarted.memoryBytes, `${length}`);
  }
  kv.run('DEL job0');
  assert.equal(kv.machine.memoryBytes, 0);
});

test('a field of an off-heap hash can get a TTL, and then expires', () => {
  const kv = withJobs(1);
  kv.run('HPEXPIRE job0 100 FIELDS 1 name');
  kv.run('HSET job0 other value');
  kv.clockMs += 200;
  kv.run('SET other key');
  assert.equal(kv.plain('HLEN job0'), 2);
});

test('a failed script restores an off-heap hash that its transaction has changed', () => {
  const kv = withJobs(1);
  const change = "redis.call('TRANSACTION', 4, 'HSET', 'job0', 'name', 'other')";
  assert.match(`${plain(kv.runWords(['EVAL', `${change} error('undo')`, '0']))}`, /undo/);
  assert.equal(kv.plain('HGET job0 name'), 'mail');
});

test('a script that deletes hashes or sets their TTLs copies none for its undo', (t) => {
  const kv = withJobs(20);
  const copies = t.mock.method(OffHeapHashes.prototype, 'copyOf');
  const script =
    "for i = 0, 19 do redis.call('EXPIRE', 'job' .. i, 9) redis.call('DEL', 'job' .. i) end";
  kv.runWords(['EVAL', script, '0']);
  assert.equal(copies.mock.callCount(), 0);
  assert.equal(kv.machine.memoryBytes, 0);
});

test('a failed script restores the hashes that it has deleted, and leaks no memory', () => {
  const kv = withJobs(3);
  const before = kv.machine.memoryBytes;
  const changes = ["'DEL', 'job0'", "'EXPIRE', 'job1', 9", "'HSET', 'job1', 'a', 1", "'FLUSHALL'"];
  const script = changes.map((change) => `redis.call(${change})`).join(' ');
  assert.match(`${plain(kv.runWords(['EVAL', `${script} error('undo')`, '0']))}`, /undo/);
  for (const job of [0, 1, 2]) assert.equal(kv.plain(`HGET job${job} data`), payloadOf(job));
  assert.equal(kv.machine.memoryBytes, before);
});

test('the gaps that deleted hashes leave are compacted, even during a snapshot', {
  skip: slow,
}, () => {
  const kv = withJobs(2000);
  const { machine } = kv;
  const [hash, snapshot] = [machine.hash(), machine.beginSnapshot()];
  kv.run(`DEL ${words(1000, (at) => `job${2 * at}`)}`);
  assert.ok(machine.gapBytes > 1_000_000);
  while (machine.arrange(1000));
  assert.ok(machine.gapBytes < 400_000, `${machine.gapBytes} bytes`);
  // New hashes overwrite the cells that were left.
  for (let job = 0; job < 1000; job++) kv.run(`HSET new${job} data ${payloadOf(-1)}`);
  for (let job = 1; job < 2000; job += 2)
    assert.equal(kv.plain(`HGET job${job} data`), payloadOf(job));
  assert.equal(restoreMachine(takeAll(snapshot)).hash(), hash);
});

test('a node that is never idle compacts the gaps while it allocates cells of a different size', {
  skip: slow,
}, () => {
  const kv = withJobs(4000);
  kv.run(`DEL ${words(2000, (at) => `job${2 * at}`)}`);
  const before = kv.machine.gapBytes;
  for (let job = 0; job < 2000; job++) kv.run(`HSET new${job} data ${payloadOf(job, 1800)}`);
  assert.ok(kv.machine.gapBytes < before / 2, `${kv.machine.gapBytes} of ${before} bytes`);
});

test('hashes that change before a snapshot has reached them count as its copied bytes', () => {
  const kv = withJobs(20);
  const snapshot = kv.machine.beginSnapshot();
  kv.run(`DEL ${words(10, (at) => `job${at}`)}`);
  for (let job = 10; job < 20; job++) kv.run(`HSET job${job} name other`);
  assert.ok(snapshot.copiedBytes > 20 * 1100, `${snapshot.copiedBytes} bytes`);
  assert.equal(snapshot.retainedBytes, 0);
  snapshot.end();
});

test('the memory check finds a flipped bit in an off-heap hash', () => {
  const kv = withJobs(3);
  assert.equal(corruptValuesOf(kv.machine), 0);
  const isWrong = () => kv.plain('HGET job1 data') !== payloadOf(1);
  assert.ok(flipBit(kv.machine, payloadOf(1), new Prng(1), isWrong));
  assert.equal(corruptValuesOf(kv.machine), 1);
});
