import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { removalsAfter } from '../../src/kv/remove-due.ts';
import {
  contentOf,
  machineOfLevel,
  machineOfLevel2,
  restoreMachine,
  takeAll,
} from './snapshots.ts';
import { TestMachine } from './test-machine.ts';

const NOW = 1_800_000_000_000;

/** Tells each line at its time after NOW, and compares the reply. */
function check(
  lines: readonly (readonly [afterMs: number, line: string, reply: unknown])[],
): TestMachine {
  const kv = new TestMachine({}, machineOfLevel(3));
  for (const [afterMs, line, reply] of lines) {
    kv.clockMs = NOW + afterMs;
    assert.deepEqual(kv.plain(line), reply, `${line} after ${afterMs} ms`);
  }
  return kv;
}

describe('a key with a TTL', () => {
  it('exists for every command until the expiry time, and for none from then on', () => {
    check([
      [0, 'MSET a 1 b 2', 'OK'],
      [0, 'PEXPIRE a 100', 1],
      [99, 'GET a', '1'],
      [99, 'PTTL a', 1],
      [100, 'GET a', null],
      [100, 'EXISTS a b', 1],
      [100, 'DBSIZE', 1],
      [100, 'RANDOMKEY', 'b'],
      [100, 'KEYS *', ['b']],
      [100, 'SCAN 0', ['0', ['b']]],
      [100, 'DEL a', 0],
      [100, 'TTL a', -2],
      [100, 'EXPIRE a 100', 0],
    ]);
  });

  it('is hidden before it is removed', () => {
    const kv = new TestMachine();
    kv.clockMs = NOW;
    const count = 1000;
    for (let i = 0; i < count; i++) kv.run(`SET gone:${i} v PX 10`);
    kv.run('SET stays v');
    kv.clockMs += 11;
    assert.equal(kv.plain('GET gone:999'), null);
    assert.equal(kv.machine.earliestExpiryMs, NOW + 10, 'most are not removed yet');
    const lines: [string, unknown][] = [
      ['DBSIZE', 1],
      ['KEYS *', ['stays']],
      ['RANDOMKEY', 'stays'],
      ['RENAME gone:998 x', 'ERR no such key'],
      ['SET gone:997 v XX', null],
      ['INCR gone:996', 1],
      ['TTL gone:996', -1],
      ['DBSIZE', 2],
      ['FLUSHALL', 'OK'],
      ['DBSIZE', 0],
    ];
    for (const [line, reply] of lines) assert.deepEqual(kv.plain(line), reply, line);
    assert.equal(kv.machine.earliestExpiryMs, Number.POSITIVE_INFINITY);
  });

  it('is created anew by a write after its expiry time', () => {
    const kv = check([
      [0, 'SET k 5 PX 10', 'OK'],
      [10, 'APPEND k 7', 1],
      [10, 'TTL k', -1],
    ]);
    kv.run('PEXPIRE k 10');
    const { revision } = kv.machine;
    kv.clockMs += 10;
    kv.run('SET k new');
    assert.deepEqual(kv.changesSince(revision), ['expired k', 'set k']);
  });

  it('is deleted at once if the expiry time has passed', () => {
    const past = NOW - 1;
    check([
      [0, 'SET k v', 'OK'],
      [0, 'EXPIRE k -1', 1],
      [0, 'EXISTS k', 0],
      [0, `SET k v PXAT ${past}`, 'OK'],
      [0, 'EXISTS k', 0],
      [0, 'SET k v', 'OK'],
      [0, `GETEX k PXAT ${past}`, 'v'],
      [0, 'EXISTS k', 0],
    ]);
  });
});

describe('due keys', () => {
  it('are removed with the earliest expiry time first, then the oldest key', () => {
    const kv = new TestMachine({}, machineOfLevel(3));
    kv.clockMs = NOW;
    for (const [key, ms] of Object.entries({ c: 7, a: 9, d: 5, b: 7 })) {
      kv.run(`SET ${key} v PX ${ms}`);
    }
    kv.clockMs += 9;
    const { revision } = kv.machine;
    kv.run('GET x');
    assert.deepEqual(
      kv.changesSince(revision),
      ['d', 'c', 'b', 'a'].map((key) => `expired ${key}`),
    );
    assert.equal(kv.machine.revision, revision + 1);
  });

  it('are removed at a rate by the time of the log, not by the number of commands', () => {
    assert.deepEqual([0, 1, 4, 1e12].map(removalsAfter), [2, 52, 202, 250]);
  });
});

it('a change of the expiry time changes the revision and the hash', () => {
  const kv = new TestMachine();
  kv.clockMs = NOW;
  kv.run('SET k v');
  const changes = (line: string) => {
    const { revision } = kv.machine;
    const hash = kv.machine.hash();
    kv.run(line);
    assert.equal(kv.machine.hash() !== hash, kv.machine.revision !== revision, line);
    return kv.machine.revision - revision;
  };
  assert.deepEqual(
    ['PERSIST k', 'GETEX k', 'GETEX k PERSIST', 'EXPIRE k 5 XX', 'TTL k'].map(changes),
    [0, 0, 0, 0, 0],
  );
  assert.deepEqual(
    ['EXPIRE k 5', 'EXPIRE k 6', 'GETEX k EX 7', 'PERSIST k'].map(changes),
    [1, 1, 1, 1],
  );
});

it('a snapshot keeps TTLs, and the keys expire in the same order after it', () => {
  const machine = machineOfLevel2();
  const kv = new TestMachine({}, machine);
  kv.clockMs = NOW;
  for (let i = 0; i < 500; i++) kv.run(`SET key:${i} v${i % 3 === 0 ? '' : ` PX ${1 + (i % 7)}`}`);
  const chunks = takeAll(machine.beginSnapshot());
  const restored = restoreMachine(chunks);
  assert.deepEqual(contentOf(restored), contentOf(machine));
  const twin = new TestMachine({}, restored);
  for (const one of [kv, twin]) {
    one.clockMs = NOW + 4;
    one.run('GET x');
  }
  assert.deepEqual(contentOf(restored), contentOf(machine));
  assert.ok(machine.size < 500);
});
