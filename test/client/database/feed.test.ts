import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { type Feed, TooOldError, type UsageError } from '../../../src/api/index.ts';
import { slow } from '../../amount.ts';
import { watch, worlds } from '../test-world.ts';

const start = worlds();

/** Runs a loop for one change. @returns its key, or undefined if the loop has ended without one */
async function oneOf(feed: Feed<{ key: string }>): Promise<string | undefined> {
  for await (const { key } of feed) return key;
  return undefined;
}

describe('a feed', () => {
  it('goes on in the next loop, also within a transaction, until it is closed', {
    skip: slow,
  }, async () => {
    const db = (await start()).cluster.connect();
    const feed = await db.changes('');
    await db.set('a', 1);
    await db.call('MSET', 'b', 1, 'c', 1, 'd', 1);
    for (const key of 'efg') await db.set(key, 1);
    for (const key of 'abcd') assert.equal(await oneOf(feed), key);
    assert.deepEqual(await Promise.all([oneOf(feed), oneOf(feed)]), ['e', 'f']);
    feed.close();
    assert.equal(await oneOf(feed), undefined);
  });

  it("throws instead of skipping keys that its user couldn't read for a while", {
    skip: slow,
  }, async () => {
    const db = (await start()).cluster.connect();
    const [feed, other] = [await db.changes('a:'), await db.changes('b:')];
    const first = oneOf(feed).catch((error: unknown) => error);
    await db.call('ACL', 'SETUSER', 'default', 'resetkeys', '%W~a:*', '~b:*');
    await db.call('MSET', 'a:1', 1, 'b:1', 1);
    await db.call('ACL', 'SETUSER', 'default', '~a:*');
    await db.set('a:2', 1);
    assert.ok((await first) instanceof TooOldError);
    assert.equal(await oneOf(other), 'b:1');
    const error = await oneOf(feed).catch((thrown: unknown) => thrown);
    assert.ok(error instanceof TooOldError);
    assert.equal(await oneOf(await db.changes('a:', { from: error.continueFrom })), 'a:2');
  });

  it('says where an invalid value is, and how to go on without a gap', { skip: slow }, async () => {
    const db = (await start()).cluster.connect();
    const schema = (value: unknown) => (value === 0 ? assert.fail('zero') : value);
    const map = db.map('m:', { schema });
    for (const [invalid, name] of [
      ['{', 'UsageError'],
      ['0', 'AssertionError'],
    ] as const) {
      const feed = await map.changes();
      await db.call('MSET', 'm:a', 1, 'm:bad', invalid, 'm:b', 1);
      await map.set('c', 1);
      const { revision } = (await db.entry('m:bad'))!;
      assert.deepEqual([await oneOf(feed), await oneOf(feed)], ['a', 'b']);
      await assert.rejects(oneOf(feed), { name, key: 'm:bad', revision, next: revision + 1 });
      assert.equal(await oneOf(feed), 'c');
      assert.equal(await oneOf(await map.changes({ from: revision + 1 })), 'c');
    }
  });

  it('ends after one huge transaction on other keys, but a mirror goes on', {
    skip: slow,
  }, async () => {
    const { cluster } = await start({ nodes: 1 });
    const db = cluster.connect();
    const mirror = await db.map('config:').mirror();
    const reading = watch(oneOf(await db.changes('config:')));
    await db.transaction((tx) => {
      for (const key of 'abc') tx.set(key, 'x'.repeat(3e6));
    });
    await db.set('config:a', 1);
    await cluster.advance('1s');
    assert.ok(reading.error instanceof TooOldError);
    assert.equal(mirror.get('a'), 1);
  });
});

describe('an error about one key', () => {
  it('has the field key', { skip: slow }, async () => {
    const db = (await start()).cluster.connect();
    const schema = { '~standard': { validate: () => ({ issues: [{ message: 'no' }] }) } };
    await db.call('MSET', 'm:bad', '{', 'm:good', 1);
    await db.call('HSET', 'hash', 'bad', '{');
    await db.lock('lock');
    const calls = [
      ['lock', () => db.lock('lock', { wait: 0 })],
      ['m:bad', () => db.lock('m:bad')],
      ['m:bad', () => db.map('m:').get('bad')],
      ['m:good', () => db.map('m:', { schema }).get('good')],
      ['m:new', () => db.map('m:').set('new', 1n)],
      ['hash', () => db.hash('hash').get('bad')],
      ['queue', () => db.queue('queue', { schema }).add(1)],
    ] as const;
    for (const [key, call] of calls) {
      assert.equal(await call().then(String, (error: UsageError) => error.key), key);
    }
  });
});
