import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { slow } from '../../amount.ts';
import { machineOfLevel } from '../snapshots.ts';
import { TestMachine } from '../test-machine.ts';

// What a command costs decides when a script is stopped, and when a node takes its next snapshot.

/** By type: how to add an element, and commands about a few elements. */
const types: Readonly<Record<string, readonly string[]>> = {
  hash: ['HSET k # x', 'HGET k a', 'HLEN k', 'HINCRBY k n 1', 'HEXPIRE k 9 FIELDS 1 n', 'HDEL k n'],
  set: ['SADD k #', 'SISMEMBER k a', 'SCARD k', 'SRANDMEMBER k', 'SPOP k', 'SMOVE k other a'],
  'sorted set': [
    'ZADD k 1 #',
    'ZCOUNT k 0 2',
    'ZRANGE k 0 1',
    'ZREMRANGEBYSCORE k 2 3',
    'ZPOPMIN k',
  ],
  list: [
    'RPUSH k #',
    'LINDEX k 50',
    'LRANGE k 0 1',
    'LPOP k',
    'LMOVE k k LEFT RIGHT',
    'LTRIM k 1 -1',
  ],
  stream: ['XADD k * f #', 'XLEN k', 'XRANGE k - + COUNT 2', 'XTRIM k MAXLEN 100000', 'XDEL k 0-1'],
};
const ANY_TYPE = [
  ...['EXPIRE k 100', 'PERSIST k', 'PEXPIREAT k 9000000', 'TTL k', 'TYPE k', 'EXISTS k'],
  ...['MEMORY USAGE k', 'COPY k copy', 'RENAME copy renamed', 'DEL renamed'],
  'TRANSACTION 3 EXPIRE k 100',
];

function costsWith(elements: number, [add, ...own]: readonly string[]): Map<string, number> {
  const kv = new TestMachine({}, machineOfLevel(FEATURE_LEVEL));
  for (let i = 0; i < elements; i++) kv.run(add!.replace('#', `${i}`.padStart(100, '0')));
  const costOf = (line: string) => {
    const before = kv.machine.work;
    assert.notEqual(kv.run(line).kind, 'error', line);
    return Math.round(kv.machine.work - before);
  };
  return new Map([...ANY_TYPE, add!, ...own].map((line) => [line, costOf(line)]));
}

for (const [type, commands] of Object.entries(types)) {
  test(`commands that don't read a whole ${type} cost the same for any size`, {
    skip: slow,
  }, () => {
    assert.deepEqual(costsWith(2000, commands), costsWith(100, commands));
  });
}
