import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import type { StateMachine } from '../../../src/kv/state-machine.ts';
import { installNodeNative } from '../../../src/nodejs/native.ts';
import { applyLines, nextEntry, words } from '../entry-lines.ts';
import { machineOfLevel, restoreMachine, takeAll } from '../snapshots.ts';

installNodeNative();

const KEYS = 100;
const VALUE = 'v'.repeat(10_000);
const ROOM_BYTES = 10 * VALUE.length;
const keys = words(KEYS, (at) => `k${at}`);
const forAllKeys = (call: string, end = '') =>
  `EVAL "for i=0,${KEYS - 1} do redis.call(${call}) end ${end}" 0`;

function filled(): StateMachine {
  const machine = machineOfLevel(FEATURE_LEVEL);
  for (let at = 0; at < KEYS; at++) applyLines(machine, `SET k${at} ${VALUE} PX 5000`);
  applyLines(machine, `RPUSH list ${words(20, () => VALUE)}`);
  return machine;
}

describe('the old data that a running snapshot holds', () => {
  for (const [name, line, timeMs] of [
    ['DEL', `DEL ${keys}`, 1000],
    ['DEL of a large collection', 'DEL list', 1000],
    ['LTRIM', 'LTRIM list 0 0', 1000],
    [
      'overwrites of elements',
      `EVAL "for i=0,19 do redis.call('LSET','list',i,ARGV[1]) end" 0 ${VALUE}`,
      1000,
    ],
    ['a replaced collection', 'SORT list ALPHA STORE list', 1000],
    ['FLUSHALL', 'FLUSHALL', 1000],
    ['overwrites', `MSET ${words(KEYS, (at) => `k${at} short`)}`, 1000],
    ['edits that keep the size', forAllKeys("'SETRANGE','k'..i,0,'x'"), 1000],
    ['new expiry times', forAllKeys("'PERSIST','k'..i"), 1000],
    ['deletes before a flush', forAllKeys("'DEL','k'..i", "redis.call('FLUSHALL')"), 1000],
    ['expiry', 'SET other value', 9000],
  ] as const) {
    it(`stays within its room, and one value, in the middle of ${name}`, () => {
      const machine = filled();
      const snapshot = machine.beginSnapshot();
      const headerBytes = snapshot.bufferedBytes;
      assert.equal(snapshot.limitCopies(ROOM_BYTES), true);
      assert.notEqual(machine.apply(nextEntry(machine, line, { timeMs })).kind, 'error');
      const copiedBytes = snapshot.bufferedBytes - headerBytes;
      assert.ok(copiedBytes < ROOM_BYTES + VALUE.length + 100, `${copiedBytes} bytes are copied`);
      assert.equal(snapshot.limitCopies(ROOM_BYTES) && snapshot.retainedBytes <= ROOM_BYTES, false);
      snapshot.end();
      assert.equal(restoreMachine(takeAll(machine.beginSnapshot())).hash(), machine.hash());
    });
  }

  it('includes nothing of a collection whose change was undone', () => {
    for (const change of ["'RPUSH','list','new'", "'DEL','list'", "'FLUSHALL'"]) {
      const machine = filled();
      const snapshot = machine.beginSnapshot();
      const line = `EVAL "redis.call(${change}) local function f() f() end f()" 0`;
      const { dataBytes } = machine;
      assert.equal(machine.apply(nextEntry(machine, line)).kind, 'error');
      assert.deepEqual([machine.dataBytes, snapshot.retainedBytes], [dataBytes, 0], change);
    }
  });

  it('never completes a stream that has missed a key, even if room returns', () => {
    const machine = filled();
    const snapshot = machine.beginSnapshot();
    snapshot.limitCopies(ROOM_BYTES);
    applyLines(machine, `DEL ${keys}`);
    assert.equal(snapshot.limitCopies(Number.POSITIVE_INFINITY), false);
    assert.throws(() => takeAll(snapshot), /missed a key/);
  });

  it('may be any amount over time, if the stream is read meanwhile', () => {
    const machine = filled();
    const hash = machine.hash();
    const snapshot = machine.beginSnapshot();
    const chunks: Uint8Array[] = [];
    for (let at = KEYS - 1; at >= 0; at--) {
      assert.equal(snapshot.limitCopies(ROOM_BYTES), true);
      applyLines(machine, `SET k${at} ${VALUE}`);
      while (snapshot.bufferedBytes > 0)
        chunks.push(snapshot.next(Math.min(1000, snapshot.bufferedBytes))!.slice());
    }
    assert.equal(restoreMachine([...chunks, ...takeAll(snapshot)]).hash(), hash);
  });
});
