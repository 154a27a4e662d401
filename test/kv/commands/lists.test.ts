import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { contentOf, machineOfLevel, restoreMachine, takeAll } from '../snapshots.ts';
import { plain, TestMachine } from '../test-machine.ts';

const newKv = () => new TestMachine({}, machineOfLevel(FEATURE_LEVEL));
const all = 'LRANGE l 0 -1';

describe('a list', () => {
  it('grows and shrinks at both ends, and ends with its last element', () => {
    const kv = newKv();
    assert.deepEqual(kv.plain('LPUSHX l a'), 0);
    assert.deepEqual(kv.plain('RPUSH l b c'), 2);
    assert.deepEqual(kv.plain('LPUSH l a z'), 4);
    assert.deepEqual(kv.plain(all), ['z', 'a', 'b', 'c']);
    assert.deepEqual(kv.plain('RPOP l 2'), ['c', 'b']);
    assert.deepEqual(kv.plain('LPOP l'), 'z');
    assert.deepEqual(kv.plain('LMPOP 2 none l RIGHT COUNT 5'), ['l', ['a']]);
    assert.deepEqual(kv.plain('EXISTS l'), 0);
    assert.deepEqual(kv.plain('LPOP l'), null);
  });

  it('has elements by position, and finds equal ones', () => {
    const kv = newKv();
    kv.run('RPUSH l a b c b a b');
    assert.deepEqual(kv.plain('LINDEX l -2'), 'a');
    assert.deepEqual(kv.plain('LPOS l b RANK -1 COUNT 0'), [5, 3, 1]);
    assert.deepEqual(kv.plain('LPOS l b RANK 2'), 3);
    assert.deepEqual(kv.plain('LPOS l b RANK 3 MAXLEN 5'), null);
    assert.deepEqual(kv.plain('LPOS l b RANK -1 COUNT 0 MAXLEN 3'), [5, 3]);
    assert.deepEqual(kv.plain('LINSERT l AFTER c x'), 7);
    assert.deepEqual(kv.plain('LSET l 0 y'), 'OK');
    assert.deepEqual(kv.plain('LREM l -2 b'), 2);
    assert.deepEqual(kv.plain(all), ['y', 'b', 'c', 'x', 'a']);
    kv.run('LTRIM l 1 -2');
    assert.deepEqual(kv.plain(all), ['b', 'c', 'x']);
  });

  it('gives elements to another list, or to its own other end', () => {
    const kv = newKv();
    kv.run('RPUSH l a b c');
    assert.deepEqual(kv.plain('LMOVE l l LEFT RIGHT'), 'a');
    assert.deepEqual(kv.plain('RPOPLPUSH l m'), 'a');
    assert.deepEqual(kv.plain('LMOVE l m RIGHT RIGHT'), 'c');
    assert.deepEqual([kv.plain(all), kv.plain('LRANGE m 0 -1')], [['b'], ['a', 'c']]);
    assert.deepEqual(kv.plain('LMOVE none l LEFT LEFT'), null);
  });

  for (const [size, elements] of [
    ['small', 10],
    ['large', 2000],
  ] as const) {
    it(`that is ${size} survives a snapshot, and a script that fails`, () => {
      const kv = newKv();
      kv.runWords(['RPUSH', 'l', ...Array.from({ length: elements }, (_, i) => `e${i % 50}`)]);
      const before = contentOf(kv.machine);
      const snapshot = kv.machine.beginSnapshot();
      const expected = kv.run(all);
      const script =
        "redis.call('LREM', 'l', 0, 'e3') redis.call('LPUSH', 'l', 'x') redis.call('LTRIM', 'l', 5, -1) error('no')";
      assert.match(String(plain(kv.runWords(['EVAL', script, '0']))), /no/);
      assert.deepEqual(kv.run(all), expected);
      kv.run('LPOP l 5');
      const restored = new TestMachine({}, restoreMachine(takeAll(snapshot, 100)));
      assert.deepEqual(contentOf(restored.machine), before);
      assert.deepEqual(restored.run(all), expected);
      restored.run('LTRIM l -3 -1');
      assert.deepEqual(restored.plain('LLEN l'), 3);
    });
  }
});
