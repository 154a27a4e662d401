import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { machineOfLevel } from '../snapshots.ts';
import { plain, TestMachine } from '../test-machine.ts';

const newKv = () => new TestMachine({}, machineOfLevel(FEATURE_LEVEL));

// test/real/redis/collections.test.ts compares generated commands with Redis. This is about other keys.

test('SORT uses and returns the values of other keys, and fields of hashes', () => {
  const kv = newKv();
  kv.run('RPUSH ids 1 2 3');
  kv.run('MSET weight_1 30 weight_2 20 name_1 one name_3 three');
  kv.run('HSET user_2 rank 1 name two');
  kv.run('HSET user_3 rank 2');
  assert.deepEqual(kv.plain('SORT ids BY weight_*'), ['3', '2', '1']);
  assert.deepEqual(kv.plain('SORT ids BY user_*->rank DESC'), ['3', '2', '1']);
  const gets = 'GET # GET name_* GET user_*->name';
  assert.deepEqual(kv.plain(`SORT ids LIMIT 0 2 ${gets}`), ['1', 'one', null, '2', null, 'two']);
  assert.equal(kv.plain('SORT ids BY none GET name_* STORE names'), 3);
  assert.deepEqual(kv.plain('LRANGE names 0 -1'), ['one', '', 'three']);
  assert.equal(kv.plain('SORT missing STORE names'), 0);
  assert.equal(kv.plain('EXISTS names'), 0);
});

test('SORT ALPHA compares bytes, whatever language a node speaks', () => {
  const kv = newKv();
  kv.run('RPUSH words b A a \xe4 B Z');
  assert.deepEqual(kv.plain('SORT words ALPHA'), ['A', 'B', 'Z', 'a', 'b', '\xe4']);
});

test('a set that nothing sorts has the order of its members in a script and in a list', () => {
  const kv = newKv();
  kv.run('SADD tags c a b');
  const script = "return redis.call('sort',KEYS[1],'by','_')";
  assert.deepEqual(plain(kv.runWords(['EVAL', script, '1', 'tags'])), ['a', 'b', 'c']);
  kv.run('SORT tags BY _ STORE sorted');
  assert.deepEqual(kv.plain('LRANGE sorted 0 -1'), ['a', 'b', 'c']);
});

test('DESC reverses a list that nothing sorts, from feature level 13', () => {
  for (const [level, all, page] of [
    [12, '31254', '12'],
    [13, '45213', '52'],
  ] as const) {
    const kv = new TestMachine({}, machineOfLevel(level));
    kv.run('RPUSH l 3 1 2 5 4');
    assert.deepEqual(kv.plain('SORT l BY nosort DESC'), [...all]);
    assert.deepEqual(kv.plain('SORT_RO l BY nosort DESC LIMIT 1 2'), [...page]);
    assert.deepEqual(kv.plain('SORT missing BY nosort DESC'), []);
    assert.deepEqual(kv.plain('SORT l BY nosort BY w_*'), [...(level < 13 ? '12345' : '31254')]);
    kv.run('SORT l BY nosort DESC STORE l');
    assert.deepEqual(kv.plain('LRANGE l 0 -1'), [...all]);
  }
});
