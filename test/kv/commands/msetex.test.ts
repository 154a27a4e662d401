import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { keyPlaces } from '../../../src/kv/commands/command-info.ts';
import { msetex } from '../../../src/kv/commands/keys/several-keys.ts';
import { machineOfLevel } from '../snapshots.ts';
import { TestMachine } from '../test-machine.ts';

/* The replies are those of Redis 8.8. */

test('MSETEX sets all keys with one time to live, or none of them', () => {
  const kv = new TestMachine({}, machineOfLevel(8));
  kv.clockMs = 5000;
  const after = (line: string) => [line, 'MGET a b', 'TTL a', 'TTL b'].map(kv.plain, kv).join(' ');
  assert.equal(after('MSETEX 1 a 1 EX 10 NX'), '1 1, 10 -2');
  assert.equal(after('MSETEX 2 b 2 a 2 NX'), '0 1, 10 -2');
  assert.equal(after('MSETEX 2 a 2 b 2 XX'), '0 1, 10 -2');
  assert.equal(after('MSETEX 3 a 3 b 3 a 4 KEEPTTL'), '1 4,3 10 -1');
  assert.equal(after('MSETEX 2 a 5 b 5 PXAT 25000 XX XX'), '1 5,5 20 20');
  assert.equal(after('MSETEX 1 a 6'), '1 6,5 -1 20');
  assert.equal(after('MSETEX 2 a 7 b 7 EXAT 1'), '1 , -2 -2');
});

test('MSETEX refuses wrong arguments', () => {
  const kv = new TestMachine({}, machineOfLevel(8));
  const errors = {
    'invalid numkeys value': ['0 a b', 'x a b', '99999999999 a b'],
    'wrong number of key-value pairs': ['2 a b c', '2147483647 a b'],
    'syntax error': ['1 a b NX XX', '1 a b EX', '1 a b EX 1 PX 1', '1 a b GET', '1 a b PERSIST'],
    "invalid expire time in 'msetex' command": ['1 a b EX 0'],
  };
  for (const [text, lines] of Object.entries(errors))
    for (const line of lines) assert.equal(kv.plain(`MSETEX ${line}`), `ERR ${text}`, line);
});

test('the values and options of MSETEX are not taken for keys', () => {
  const args = 'MSETEX 2 a 1 b 2 EX 5'.split(' ').map(bytesOf);
  assert.deepEqual(keyPlaces(msetex.keys, args), [2, 4]);
});
