import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defaultLimits } from '../../src/base/limits.ts';
import { FEATURE_LEVEL } from '../../src/base/log/feature-level.ts';
import { StateMachine } from '../../src/kv/state-machine.ts';
import { installNodeNative } from '../../src/nodejs/native.ts';
import { slow } from '../amount.ts';
import { raiseLevel } from './snapshots.ts';
import { plain, TestMachine } from './test-machine.ts';

// Counted work follows real work in both directions.

installNodeNative();

const times = <T>(count: number, make: (i: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => make(i));
const transaction = (lines: readonly string[]): string =>
  `TRANSACTION ${lines.map((line) => `${line.split(' ').length} ${line}`).join(' ')}`;

function newKv(level = FEATURE_LEVEL, entryWorkMax = defaultLimits.entryWorkMax): TestMachine {
  const machine = new StateMachine(undefined, { ...defaultLimits, entryWorkMax });
  raiseLevel(machine, level);
  return new TestMachine({}, machine);
}

function costOf(kv: TestMachine, line: string): { units: number; heartbeats: number } {
  const before = kv.machine.work;
  let heartbeats = 0;
  kv.machine.whileBusy = () => heartbeats++;
  assert.notEqual(kv.run(line).kind, 'error', line.slice(0, 40));
  return { units: kv.machine.work - before, heartbeats };
}

test('a transaction can set 1,300 bits of a bitmap of 1 MB', { skip: slow }, () => {
  const kv = newKv();
  kv.run('SETBIT seen 8000000 1');
  const lines = ['DECR a', ...times(1300, (i) => `SETBIT seen ${i} 1`), 'INCR b'];
  assert.deepEqual(kv.plain(transaction(lines)), [-1, ...times(1300, () => 0), 1]);
  assert.equal(kv.plain('BITCOUNT seen'), 1301);
});

test('a script can remove 130 of 10,000 long elements', { skip: slow }, () => {
  const kv = newKv();
  const elements = times(10_000, (i) => `${i}`.padEnd(1000, '.'));
  kv.runWords(['RPUSH', 'l', ...elements]);
  const script = "for _, e in ipairs(ARGV) do redis.call('LREM', 'l', 0, e) end return 1";
  assert.equal(plain(kv.runWords(['EVAL', script, '0', ...elements.slice(5000, 5130)])), 1);
  assert.equal(kv.plain('LLEN l'), 9870);
});

test('bytes cost little unless they take new memory, and nothing unless they are read', () => {
  const kv = newKv();
  const element = (i: number) => `${i}`.padEnd(1000, '.');
  for (const text of times(100, element))
    kv.run(transaction([`RPUSH l ${text}`, `XADD x * f ${text}`]));
  assert.ok(costOf(kv, 'SETRANGE s 99999 x').units > 100_000 / 256);
  assert.ok(costOf(kv, `HSET h f ${'v'.repeat(100_000)}`).units > 100_000 / 256);
  const unitsMax = {
    [`LPOS l ${element(100)}`]: 11,
    'SORT l ALPHA LIMIT 0 1': 700,
    'SETBIT s 0 0': 1,
    'SETBIT s 0 1': 110,
    'APPEND s x': 110,
    'EXPIRE s 100': 60,
    'HEXPIRE h 100 FIELDS 1 f': 160,
    'LTRIM l 50 -1': 35,
    'XTRIM x MAXLEN 50': 35,
  };
  for (const [line, max] of Object.entries(unitsMax)) {
    const { units } = costOf(kv, line);
    assert.ok(units <= max, `${line.slice(0, 30)}: ${units} units`);
  }
});

for (const level of [8, FEATURE_LEVEL]) {
  test(`BITOP and BITFIELD send heartbeats at level ${level}`, { skip: slow }, () => {
    const kv = newKv(level);
    kv.run(`SETBIT a ${2 ** 25 - 1} 1`);
    kv.run('SET short x');
    assert.ok(costOf(kv, 'BITOP XOR to a a a').heartbeats >= 20);
    assert.ok(costOf(kv, `BITFIELD_RO a${' GET i64 3'.repeat(6000)}`).heartbeats >= 10);
    assert.ok(costOf(kv, `BITFIELD short${' INCRBY i64 9 0'.repeat(6000)}`).heartbeats >= 10);
    assert.equal(kv.plain(`BITOP OR to a${' missing short'.repeat(32_767)}`), 2 ** 22);
    assert.equal(kv.plain('BITCOUNT to'), 5);
  });
}

test('only the limit on work ends a long BITOP, which then has changed nothing', {
  skip: slow,
}, () => {
  const kv = newKv(FEATURE_LEVEL, 50_000);
  kv.run(`SETBIT a ${2 ** 25 - 1} 1`);
  assert.match(String(kv.plain(`BITOP OR to${' a'.repeat(65_535)}`)), /busy for too long/);
  assert.equal(kv.plain('EXISTS to'), 0);
  assert.equal(kv.plain(`BITOP OR to${' a'.repeat(9)}`), 2 ** 22);
});

function withStreams(kv: TestMachine): TestMachine {
  for (const [key, count] of Object.entries({ a: 2, b: 300 })) {
    times(count, (i) => kv.run(`XADD ${key} ${i + 1} f v`));
    kv.run(`XGROUP CREATE ${key} g 0`);
  }
  return kv;
}

test('XREADGROUP delivers nothing if a later stream exceeds the limit on work', () => {
  const kv = withStreams(newKv(FEATURE_LEVEL, 100));
  const hash = kv.machine.hash();
  assert.match(String(kv.plain('XREADGROUP GROUP g c STREAMS a b > >')), /busy for too long/);
  assert.equal(kv.machine.hash(), hash);
  for (const key of ['a', 'b'])
    assert.deepEqual(kv.plain(`XPENDING ${key} g`), [0, null, null, null]);
});

test('XREADGROUP continues where it was in a stream that is named twice', () => {
  const [now, earlier] = [withStreams(newKv()), withStreams(newKv(8))];
  for (const line of [
    'XREADGROUP GROUP g c COUNT 1 STREAMS a b a b b > > > > 0',
    'XINFO STREAM a FULL',
    'XINFO STREAM b FULL',
  ])
    assert.deepEqual(now.plain(line), earlier.plain(line));
});

test('scans send heartbeats while they match a costly pattern', () => {
  const kv = newKv();
  const [name, pattern] = ['0'.repeat(4000), `*${'0'.repeat(200)}x`];
  for (const line of [`SADD s ${name}`, `HSET h ${name} v`, `ZADD z 1 ${name}`, `SET ${name} v`])
    assert.notEqual(kv.run(line).kind, 'error');
  for (const scan of ['SSCAN s 0', 'HSCAN h 0', 'ZSCAN z 0', 'SCAN 0', 'SCAN 0 SORTED']) {
    const { heartbeats } = costOf(kv, `${scan} MATCH ${pattern} COUNT 10`);
    assert.ok(heartbeats > 4, `${scan}: ${heartbeats} heartbeats`);
  }
});
