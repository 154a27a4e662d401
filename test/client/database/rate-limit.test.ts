import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { UsageError } from '../../../src/api/index.ts';
import { slow } from '../../amount.ts';
import { worlds } from '../test-world.ts';

const start = worlds();

describe('a rate limit', () => {
  it('is exact for concurrent clients, also through a failover, with one command a call', {
    skip: slow,
  }, async () => {
    const { cluster, commands } = await start();
    const clients = [cluster.connect(), cluster.connect(), cluster.connect()];
    commands.length = 0;
    const calls = Array.from({ length: 90 }, (_, i) =>
      clients[i % 3]!.limit('login', { count: 50, per: '1m' }),
    );
    await calls[0];
    cluster.kill('leader');
    const allowed = (await Promise.all(calls)).filter((result) => result.allowed);
    assert.deepEqual(
      allowed.map(({ remaining }) => remaining).sort((a, b) => a - b),
      Array.from({ length: 50 }, (_, i) => i),
    );
    assert.equal(commands.length, 90);
  });

  it('holds for any time span, says when to retry, and leaves no key behind', {
    skip: slow,
  }, async () => {
    const { cluster } = await start();
    const db = cluster.connect();
    const call = () => db.limit('login', { count: 2, per: '10s' });
    assert.deepEqual(await call(), { allowed: true, remaining: 1, retryAfter: 0 });
    await cluster.advance('6s');
    assert.deepEqual(await call(), { allowed: true, remaining: 0, retryAfter: 0 });
    const { allowed, remaining, retryAfter } = await call();
    assert.deepEqual([allowed, remaining, Math.round(retryAfter / 100)], [false, 0, 40]);
    await cluster.advance(retryAfter - 50);
    assert.equal((await call()).allowed, false);
    await cluster.advance(50);
    assert.deepEqual([(await call()).allowed, (await call()).allowed], [true, false]);
    assert.deepEqual(
      [await db.call('TYPE', 'login'), await db.call('ZCARD', 'login')],
      ['zset', 2],
    );
    await cluster.advance('10s');
    assert.equal(await db.call('DBSIZE'), 0);
  });

  it('counts each time span on one key by itself', { skip: slow }, async () => {
    const { cluster } = await start();
    const db = cluster.connect();
    const allowed: boolean[][] = [];
    for (let i = 0; i < 5; i++) {
      const long = await db.limit('login', { count: 3, per: '10s' });
      const short = await db.limit('login', { count: 1, per: '1s' });
      allowed.push([long.allowed, short.allowed]);
      await cluster.advance('1500ms');
    }
    assert.deepEqual(
      allowed,
      [0, 1, 2, 3, 4].map((i) => [i < 3, true]),
    );
    assert.match((await db.call<string[]>('ZRANGE', 'login', 0, 0))[0]!, /^limit:10000:\d{15}:0$/);
    await cluster.advance('6s');
    assert.equal(await db.call('DBSIZE'), 0);
  });

  it('leaves any other sorted set alone', { skip: slow }, async () => {
    const db = (await start()).cluster.connect();
    for (const score of [0, 5]) {
      const board = db.sortedSet('board');
      await board.set('ann', score);
      await assert.rejects(db.limit('board', { count: 5, per: '1s' }), { replyCode: 'WRONGTYPE' });
      assert.deepEqual(
        [await board.top(5), await db.call('PTTL', 'board')],
        [[{ member: 'ann', score }], -1],
      );
    }
  });

  it('refuses arguments that make no sense, and new keys at maxmemory', {
    skip: slow,
  }, async () => {
    const db = (await start()).cluster.connect();
    for (const options of [undefined, { count: 0, per: 1 }, { count: 1 }]) {
      await assert.rejects(db.limit('login', options as never), UsageError);
    }
    const options = { count: 5, per: '1m' };
    await db.limit('old', options);
    await db.call('CONFIG', 'SET', 'maxmemory', '1');
    assert.equal((await db.limit('old', options)).remaining, 3);
    await assert.rejects(db.limit('new', options), { replyCode: 'OOM' });
  });
});
