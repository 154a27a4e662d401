import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { contentOf, machineOfLevel, restoreMachine, takeAll } from '../snapshots.ts';
import { plain, TestMachine } from '../test-machine.ts';

const newKv = () => new TestMachine({}, machineOfLevel(FEATURE_LEVEL));
const all = 'ZRANGE z 0 -1 WITHSCORES';

/** Adds members with the scores 0 to count - 1. */
const fill = (kv: TestMachine, count: number) =>
  kv.runWords(['ZADD', 'z', ...Array.from({ length: count }, (_, i) => [`${i}`, `m${i}`]).flat()]);

describe('a sorted set', () => {
  it('is sorted by score, and members with the same score by their bytes', () => {
    const kv = newKv();
    kv.run('ZADD z 2 b inf last 2 a -1.5 x -inf first 1e1 ten');
    const order = ['first', 'x', 'a', 'b', 'ten', 'last'];
    assert.deepEqual(kv.plain('ZRANGE z 0 -1'), order);
    assert.deepEqual(kv.plain('ZREVRANGE z 0 -1'), [...order].reverse());
    assert.deepEqual(kv.plain('ZRANGEBYSCORE z (2 +inf WITHSCORES'), ['ten', 10, 'last', Infinity]);
    assert.deepEqual(kv.plain('ZRANGE z 2 -inf BYSCORE REV LIMIT 1 2'), ['a', 'x']);
    assert.deepEqual(kv.plain('ZRANK z b'), 3);
    assert.deepEqual(kv.plain('ZREVRANK z b WITHSCORE'), [2, 2]);
  });

  it('has ranges of members, also with different scores, if these are in the same order', () => {
    const kv = newKv();
    kv.run('ZADD z 1 a 2 b 3 c 4 d');
    assert.deepEqual(kv.plain('ZRANGE z [b (d BYLEX'), ['b', 'c']);
    assert.deepEqual(kv.plain('ZRANGE z + (b BYLEX REV'), ['d', 'c']);
    assert.deepEqual(kv.plain('ZLEXCOUNT z (b [d'), 2);
    assert.deepEqual(kv.plain('ZLEXCOUNT z [d [b'), 0);
  });

  it('changes scores only as the options of ZADD allow', () => {
    const kv = newKv();
    kv.run('ZADD z 5 a');
    assert.deepEqual(kv.plain('ZADD z GT CH 4 a 1 b'), 1);
    assert.deepEqual(kv.plain('ZADD z LT CH 4 a'), 1);
    assert.deepEqual(kv.plain('ZADD z NX 9 a'), 0);
    assert.deepEqual(kv.plain('ZADD z XX 9 new'), 0);
    assert.deepEqual(kv.plain('ZADD z XX INCR 1 a'), 5);
    assert.deepEqual(kv.plain('ZADD z NX INCR 1 a'), null);
    assert.deepEqual(kv.plain('ZINCRBY z 0.5 c'), 0.5);
    assert.deepEqual(kv.plain(all), ['c', 0.5, 'b', 1, 'a', 5]);
    kv.run('ZADD z inf a');
    assert.match(String(kv.plain('ZINCRBY z -inf a')), /NaN/);
  });

  for (const [size, members] of [
    ['small', 10],
    ['large', 2000],
  ] as const) {
    it(`that is ${size} survives a snapshot, and a script that fails`, () => {
      const kv = newKv();
      fill(kv, members);
      const before = contentOf(kv.machine);
      const snapshot = kv.machine.beginSnapshot();
      const expected = kv.run(all);
      const script =
        "redis.call('ZREMRANGEBYRANK', 'z', 2, -1) redis.call('ZADD', 'z', 7, 'm1') error('no')";
      assert.match(String(plain(kv.runWords(['EVAL', script, '0']))), /no/);
      assert.deepEqual(kv.run(all), expected);
      kv.run('ZPOPMIN z 5');
      const restored = new TestMachine({}, restoreMachine(takeAll(snapshot, 100)));
      assert.deepEqual(contentOf(restored.machine), before);
      assert.deepEqual(restored.run(all), expected);
      assert.deepEqual(restored.plain('ZSCORE z m7'), 7);
      assert.deepEqual(restored.plain('ZREMRANGEBYSCORE z (2 inf'), members - 3);
      assert.deepEqual(restored.plain('ZRANGE z 0 -1'), ['m0', 'm1', 'm2']);
    });
  }

  it('gives its lowest or highest members away, and ends with the last one', () => {
    const kv = newKv();
    fill(kv, 5);
    assert.deepEqual(kv.plain('ZPOPMAX z'), ['m4', 4]);
    assert.deepEqual(kv.plain('ZMPOP 2 none z MIN COUNT 2'), [
      'z',
      [
        ['m0', 0],
        ['m1', 1],
      ],
    ]);
    assert.deepEqual(kv.plain('ZPOPMIN z 9'), ['m2', 2, 'm3', 3]);
    assert.deepEqual(kv.plain('EXISTS z'), 0);
  });

  it('is combined with others and with sets', () => {
    const kv = newKv();
    kv.run('ZADD a 1 x 2 y');
    kv.run('ZADD b 10 y 20 z');
    kv.run('SADD s y');
    assert.deepEqual(kv.plain('ZUNION 2 a b WITHSCORES'), ['x', 1, 'y', 12, 'z', 20]);
    assert.deepEqual(kv.plain('ZINTER 3 a b s WEIGHTS 1 2 3 WITHSCORES'), ['y', 25]);
    assert.deepEqual(kv.plain('ZUNIONSTORE d 2 a b AGGREGATE MAX'), 3);
    assert.deepEqual(kv.plain('ZSCORE d y'), 10);
    assert.deepEqual(kv.plain('ZDIFF 2 a b'), ['x']);
    assert.deepEqual(kv.plain('ZDIFFSTORE d 2 a a'), 0);
    assert.deepEqual(kv.plain('EXISTS d'), 0);
  });
});
