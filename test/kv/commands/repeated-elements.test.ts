import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { installNodeNative } from '../../../src/nodejs/native.ts';
import { slow } from '../../amount.ts';
import { machineOfLevel } from '../snapshots.ts';
import { plain, TestMachine } from '../test-machine.ts';

installNodeNative();

const LONG = 'x'.repeat(2 ** 20);
const newKv = (level = 8) => new TestMachine({}, machineOfLevel(level));
const times = (count: number, word: string) => Array.from({ length: count }, () => word);

test('at level 8, a command that returns a long element many times is refused, and changes nothing', {
  skip: slow,
}, () => {
  const kv = newKv();
  kv.runWords(['HSET', 'h', 'f', LONG]);
  kv.runWords(['SADD', 's', LONG]);
  kv.runWords(['ZADD', 'z', '1', LONG]);
  const refused = [
    ['HRANDFIELD', 'h', '-17', 'WITHVALUES'],
    ['SRANDMEMBER', 's', '-1000000'],
    ['ZRANDMEMBER', 'z', '-17', 'WITHSCORES'],
    ['HMGET', 'h', ...times(17, 'f')],
    ['HGETEX', 'h', 'EX', '1', 'FIELDS', '17', ...times(17, 'f')],
  ];
  const { revision } = kv.machine;
  for (const words of refused) {
    const reply = plain(kv.runWords(words));
    assert.match(
      String(reply).slice(0, 200),
      /^ERR the reply has elements several times/,
      words[0],
    );
  }
  assert.equal(kv.machine.revision, revision);
  assert.equal((kv.plain('HRANDFIELD h -1000') as string[]).length, 1000);
  assert.equal((kv.plain('HMGET h f f') as string[]).length, 2);
});

test('a long collection can be returned as a whole', { skip: slow }, () => {
  const kv = newKv();
  const names = Array.from({ length: 20 }, (_, i) => `f${i}`);
  for (const name of names) {
    kv.runWords(['HSET', 'h', name, LONG]);
    kv.runWords(['SADD', 's', name + LONG.slice(3)]);
  }
  assert.equal((plain(kv.runWords(['HMGET', 'h', ...names])) as string[]).length, 20);
  assert.equal((kv.plain('HRANDFIELD h 20 WITHVALUES') as string[]).length, 40);
  assert.equal((kv.plain('SRANDMEMBER s 20') as string[]).length, 20);
});

test('at level 8, XCLAIM ends early if it would return the same entries for ever', {
  skip: slow,
}, () => {
  const kv = newKv();
  kv.runWords(['XADD', 's', '1-0', 'f', LONG]);
  kv.run('XGROUP CREATE s g 0');
  kv.run('XREADGROUP GROUP g a STREAMS s >');
  const claimed = plain(kv.runWords(['XCLAIM', 's', 'g', 'b', '0', ...times(1000, '1-0')]));
  assert.equal((claimed as string[]).length, 16);
  assert.deepEqual(kv.plain('XPENDING s g'), [1, '1-0', '1-0', [['b', '1']]]);
});

test('no command has a lower limit than that of all replies', { skip: slow }, () => {
  const kv = newKv(FEATURE_LEVEL);
  kv.runWords(['SET', 'v', LONG]);
  kv.runWords(['HSET', 'h', 'f', LONG]);
  kv.runWords(['RPUSH', 'l', ...times(60, 'v')]);
  const requests = (count: number) => [
    ['MGET', ...times(count, 'v')],
    ['HMGET', 'h', ...times(count, 'f')],
    ['SORT', 'l', 'BY', 'nosort', 'LIMIT', '0', `${count}`, 'GET', '*'],
  ];
  for (const words of requests(59)) assert.notEqual(kv.runWords(words).kind, 'error', words[0]);
  for (const words of requests(60))
    assert.match(String(plain(kv.runWords(words))), /^ERR .* longer than 62914560 bytes/);
});
