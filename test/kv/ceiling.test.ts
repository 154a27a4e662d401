import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { ceilingOf, timeOf, writeCeiling, writeTime } from '../../src/base/log/command-time.ts';
import { FEATURE_LEVEL } from '../../src/base/log/feature-level.ts';
import { aboveCeiling } from '../../src/kv/ceiling.ts';
import { installNodeNative } from '../../src/nodejs/native.ts';
import { slow } from '../amount.ts';
import { fc } from '../properties.ts';
import { applyLines, nextEntry, words } from './entry-lines.ts';
import { machineOfLevel, restoreMachine, takeAll } from './snapshots.ts';

installNodeNative();

const LONG = 'x'.repeat(100);
/** Less than any of the values. */
const ROOM_BYTES = 5000;

function filled() {
  const machine = machineOfLevel(FEATURE_LEVEL);
  applyLines(
    machine,
    `SET text ${LONG.repeat(100)}`,
    `RPUSH list ${words(100, () => LONG)}`,
    `SADD set ${words(100, (at) => LONG + at)}`,
    `ZADD sorted ${words(100, (at) => `${at} ${LONG}${at}`)}`,
  );
  return machine;
}

describe('a command that would leave the data above the ceiling of its entry is undone', () => {
  for (const line of [
    'COPY list to',
    'COPY text to',
    'SUNIONSTORE to set',
    'ZRANGESTORE to sorted 0 -1',
    'ZUNIONSTORE to 2 sorted set',
    'SORT list ALPHA STORE to',
    'SETRANGE to 10000 x',
    'SETBIT to 80000 1',
    'BITFIELD to SET u8 80000 1',
    'BITOP NOT to text',
    `EVAL "redis.call('DEL','set') redis.call('COPY','list','a') redis.call('COPY','list','b')" 0`,
    `EVAL "for i=1,100 do redis.call('RPUSH','list',string.rep('x',100)) end" 0`,
    'TRANSACTION 3 SET a 1 3 COPY list to',
    'TRANSACTION 3 SCRIPT LOAD return 3 COPY list to',
    'TRANSACTION 4 CONFIG SET maxmemory 1gb 3 ACL SETUSER ann 3 COPY list to',
  ]) {
    test(line, { skip: slow }, () => {
      const machine = filled();
      const { dataBytes } = machine;
      const hash = machine.hash();
      const apply = (roomBytes: number) =>
        machine.apply(nextEntry(machine, line, { ceilingBytes: dataBytes + roomBytes }));
      assert.equal(apply(ROOM_BYTES), aboveCeiling);
      assert.equal(machine.dataBytes, dataBytes);
      assert.equal(machine.hash(), hash);
      assert.equal(restoreMachine(takeAll(machine.beginSnapshot())).hash(), machine.hash());
      assert.notEqual(apply(10 * ROOM_BYTES).kind, 'error');
      assert.ok(machine.dataBytes > dataBytes + ROOM_BYTES);
    });
  }
});

test('above the ceiling, a command may still move data, or add as much as its own length', () => {
  const machine = filled();
  for (const line of ['TRANSACTION 3 COPY list to 2 DEL list', 'SETBIT flags 7 1', 'DEL set']) {
    const reply = machine.apply(nextEntry(machine, line, { ceilingBytes: 0 }));
    assert.notEqual(reply.kind, 'error', line);
  }
});

test('a ceiling is rounded down a little, leaves the time as it is, and goes with the next time', async () => {
  const upTo = (max: number) => fc.integer({ min: 0, max });
  const ceilings = fc.tuple(upTo(2 ** 44), upTo(44)).map(([bytes, shift]) => bytes / 2 ** shift);
  await fc.assert(
    fc.property(upTo(2 ** 48 - 1), ceilings, (timeMs, ceilingBytes) => {
      const payload = Uint8Array.of(2, ...new Uint8Array(10));
      writeTime(payload, 0, timeMs);
      writeCeiling(payload, 0, ceilingBytes);
      assert.equal(timeOf(payload, 0), timeMs);
      const lostBytes = ceilingBytes - ceilingOf(payload, 0);
      assert.ok(lostBytes >= 0 && lostBytes < Math.max(16, 0.002 * ceilingBytes));
      writeTime(payload, 0, timeMs);
      assert.equal(ceilingOf(payload, 0), Number.POSITIVE_INFINITY);
    }),
  );
});
