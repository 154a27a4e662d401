import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { installNodeNative } from '../../../src/nodejs/native.ts';
import { machineOfLevel } from '../snapshots.ts';
import { plain, TestMachine } from '../test-machine.ts';

installNodeNative();

/** Each value takes a megabyte. */
const COUNT = 64;
const names = Array.from({ length: COUNT }, (_, i) => `${i + 10}`);
const megabyteOf = (name: string) => name.padEnd(2 ** 20, '.');

const lengthOf = (reply: unknown) => (Array.isArray(reply) ? reply.length : reply);
const TOO_LONG = /^ERR the reply would be longer than 62914560 bytes: request fewer elements /;

test('a command whose reply no client could get is refused, and changes nothing', () => {
  const kv = new TestMachine({ entryBytesMax: 2 ** 22 }, machineOfLevel(FEATURE_LEVEL));
  for (const name of names) {
    const value = megabyteOf(name);
    kv.runWords(['RPUSH', 'list', value]);
    kv.runWords(['HSET', 'hash', name, value]);
    kv.runWords(['SADD', 'set', value]);
    kv.runWords(['ZADD', 'zset', name, value]);
    kv.runWords(['XADD', 'stream', `${name}-0`, 'f', value]);
  }
  const refused = [
    ...['LRANGE list 0 -1', 'LPOP list 64', 'LMPOP 1 list LEFT COUNT 64', 'SORT list ALPHA'],
    ...['HGETALL hash', 'HVALS hash', `HMGET hash ${names.join(' ')}`],
    ...[`HGETDEL hash FIELDS ${COUNT} ${names.join(' ')}`, `HRANDFIELD hash ${COUNT} WITHVALUES`],
    ...['SMEMBERS set', 'SUNION set', 'SDIFF set'],
    ...['ZRANGE zset 0 -1', 'ZPOPMIN zset 64', 'ZUNION 1 zset', 'XRANGE stream - +'],
  ];
  const { revision } = kv.machine;
  for (const line of refused) assert.match(String(kv.plain(line)), TOO_LONG, line.slice(0, 40));
  assert.equal(kv.machine.revision, revision);
  assert.equal(lengthOf(kv.plain('HKEYS hash')), COUNT);
  assert.equal(lengthOf(kv.plain('LRANGE list 0 49')), 50);
  assert.equal(kv.plain('SINTERCARD 1 set LIMIT 7'), 7);
  assert.equal(lengthOf(kv.plain('LPOP list 50')), 50);
});

test('where the next call returns the others, a command ends early', () => {
  const kv = new TestMachine({ entryBytesMax: 2 ** 22 }, machineOfLevel(FEATURE_LEVEL));
  for (const name of names) {
    kv.runWords(['XADD', 'stream', `${name}-0`, 'f', megabyteOf(name)]);
  }
  kv.run('XGROUP CREATE stream g 0');
  const entriesIn = (line: string) => {
    const [[, entries]] = plain(kv.run(line)) as [[string, readonly unknown[]]];
    return entries.length;
  };
  assert.equal(entriesIn('XREAD STREAMS stream 0'), 16);
  const sizes = Array.from({ length: 4 }, () => entriesIn('XREADGROUP GROUP g c STREAMS stream >'));
  assert.deepEqual(sizes, [16, 16, 16, 16]);
  assert.equal(entriesIn('XREADGROUP GROUP g c STREAMS stream 0'), 16);
  const [cursor, claimed] = kv.plain('XAUTOCLAIM stream g d 0 0') as [string, unknown[]];
  assert.deepEqual([cursor, claimed.length], ['26-0', 16]);
});

test('pending entries with the long name of their consumer are as any elements', () => {
  const kv = new TestMachine({ entryBytesMax: 2 ** 22 }, machineOfLevel(FEATURE_LEVEL));
  for (const name of names) kv.run(`XADD s ${name}-0 f v`);
  kv.run('XGROUP CREATE s g 0');
  kv.runWords(['XREADGROUP', 'GROUP', 'g', megabyteOf('c'), 'STREAMS', 's', '>']);
  assert.match(String(kv.plain('XPENDING s g - + 100')), TOO_LONG);
  assert.match(String(kv.plain('XINFO STREAM s FULL COUNT 0')), TOO_LONG);
  assert.equal(lengthOf(kv.plain('XPENDING s g - + 10')), 10);
});
