import assert from 'node:assert/strict';
import { test } from 'node:test';
import { native } from '../../../src/base/bytes/native.ts';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { slow } from '../../amount.ts';
import { machineOfLevel } from '../snapshots.ts';
import { TestMachine } from '../test-machine.ts';

// A command must not get slower with data that it doesn't need. These tests count work, not time.

const newMachine = (): TestMachine => new TestMachine({}, machineOfLevel(FEATURE_LEVEL));

const numbers = (count: number): string[] => Array.from({ length: count }, (_, i) => `${i}`);

/** Runs `action`, and adds up `weight` over its calls of a method. */
function countCalls<T extends object>(
  owner: T,
  name: keyof T,
  action: () => void,
  weight: (result: unknown) => number = () => 1,
): number {
  const original = owner[name];
  let sum = 0;
  owner[name] = function (this: unknown, ...args: unknown[]) {
    const result = (original as (...args: unknown[]) => unknown).apply(this, args);
    sum += weight(result);
    return result;
  } as T[keyof T];
  try {
    action();
  } finally {
    owner[name] = original;
  }
  return sum;
}

function workOf(kv: TestMachine, line: string): number {
  const before = kv.machine.work;
  assert.notEqual(kv.run(line).kind, 'error', line);
  return Math.round(kv.machine.work - before);
}

// Each deletion leaves an entry in the bucket of its key, through which V8 searches from then on.
test('changes of one collection beside many others rarely delete from a Map', {
  skip: slow,
}, () => {
  const kv = newMachine();
  const long = 'x'.repeat(1100);
  for (const key of numbers(1000)) kv.run(`HSETEX ${key} EX 100 FIELDS 1 a ${long}`);
  const failing = "redis.call('HSET', '1', 'b', 'c') error('undone')";
  // The cache of scripts that aren't loaded reorders its Map, which has at most 500 entries.
  kv.runWords(['SCRIPT', 'LOAD', failing]);
  const requests = [
    ['RPUSH', 'list', long],
    ['HSET', '0', 'b', 'c'],
    ['HPERSIST', '0', 'FIELDS', '1', 'a'],
    ['HEXPIRE', '0', '100', 'FIELDS', '1', 'a'],
    ['EVAL', failing, '0'],
  ];
  const deletions = countCalls(
    Map.prototype,
    'delete',
    () => {
      for (let round = 0; round < 100; round++) for (const words of requests) kv.runWords(words);
    },
    (wasThere) => (wasThere === true ? 1 : 0),
  );
  assert.ok(deletions < 5, `${deletions} deletions`);
});

test('the scripts of a transaction do not copy the names of the keys that it has changed', {
  skip: slow,
}, () => {
  const additionsFor = (scripts: number): number => {
    const source = "return redis.call('RPUSH', KEYS[1], 'a')";
    const commands = numbers(scripts).flatMap((key) => ['4', 'EVAL', source, '1', key]);
    const kv = newMachine();
    // The constructor of a Set calls `add` for each element that it copies.
    const additions = countCalls(Set.prototype, 'add', () =>
      kv.runWords(['TRANSACTION', ...commands]),
    );
    assert.equal(kv.machine.size, scripts);
    return additions;
  };
  assert.ok(additionsFor(400) <= 5 * additionsFor(100));
});

test('commands that edit a long string do not convert it to text', () => {
  const kv = newMachine();
  kv.runWords(['SET', 'k', 'x'.repeat(100_000)]);
  for (const line of ['SETBIT k 0 1', 'APPEND k a', 'SETRANGE k 5 a', 'BITFIELD k SET u8 0 1']) {
    const length = (text: unknown) => (text as string).length;
    const converted = countCalls(native, 'byteString', () => workOf(kv, line), length);
    assert.ok(converted < 100, `${line} converts ${converted} bytes`);
  }
});

test('the gap before an edit has zeros, whatever was edited before', () => {
  const kv = newMachine();
  for (const line of ['SET a abcdefgh', 'APPEND a i', 'SET b x', 'SETRANGE b 4 y']) kv.run(line);
  assert.equal(kv.plain('GET b'), 'x\0\0\0y');
});

test('commands that stop early cost the same for any size', { skip: slow }, () => {
  const costsWith = (count: number): Map<string, number> => {
    const kv = newMachine();
    const members = numbers(count).map((number) => `m${number}`.padEnd(8, '.'));
    kv.runWords(['SADD', 'set', ...members]);
    kv.runWords(['ZADD', 'sorted', ...members.flatMap((member) => ['1', member])]);
    kv.runWords(['RPUSH', 'list', 'x', 'a', 'x', ...members, 'y', 'a', 'y']);
    kv.run('SADD few a b c');
    kv.run(`SET bits ${members.join('')}`);
    const lines = [
      ...['SINTERCARD 2 set set LIMIT 1', 'ZINTERCARD 2 sorted set LIMIT 1'],
      ...['SINTER set few', 'SDIFF few set', 'ZINTER 2 sorted few', 'ZDIFF 2 few sorted'],
      ...['LREM list 2 x', 'LREM list -2 y'],
      ...['BITCOUNT bits 0 9', 'BITPOS bits 1', 'BITFIELD bits GET u8 0'],
    ];
    return new Map(lines.map((line) => [line, workOf(kv, line)]));
  };
  assert.deepEqual(costsWith(3000), costsWith(300));
});
