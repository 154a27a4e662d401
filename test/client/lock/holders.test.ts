import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { RenewalBatches } from '../../../src/client/lock/renewal-batches.ts';
import { slow } from '../../amount.ts';
import { sleep } from '../jobs/helpers.ts';
import { aborted, worlds } from '../test-world.ts';

const start = worlds();

async function holding(options: object = {}) {
  const { cluster, warnings } = await start({ nodes: 1 });
  const [db, other] = [cluster.connect(), cluster.connect()];
  const map = db.map<number>('i:', options);
  return { cluster, db, map, me: await map.hold('a', 1, { ttl: '1s' }), other, warnings };
}

describe('a map whose client holds a key', () => {
  for (const options of [{}, { ttl: '1s' }]) {
    it(`keeps it held through set and update, with ${JSON.stringify(options)}`, {
      skip: slow,
    }, async () => {
      const { cluster, db, map, me, other, warnings } = await holding(options);
      assert.equal(await map.set('a', 2), true);
      assert.equal(await db.map<number>('').update('i:a', (n) => n + 1), 3);
      await cluster.advance('2s');
      assert.deepEqual([await map.get('a'), me.isHeld, warnings], [3, true, []]);
      db.close();
      await cluster.advance('1100ms');
      assert.equal(await other.get('i:a'), null);
    });
  }

  it('stores a value with a longer TTL beyond the release', async () => {
    const { map, me } = await holding();
    await map.set('a', 2, { ttl: '1s' });
    assert.equal(await me.set(3), true);
    const calls = [map.set('a', 4), map.set('a', 5, { ttl: '1h' }), me.release()];
    assert.deepEqual([await Promise.all(calls), await map.get('a')], [[true, true, false], 5]);
  });

  for (const method of ['set', 'update']) {
    it(`keeps the result of ${method} if the map has a longer TTL`, { skip: slow }, async () => {
      const { db, map, me, warnings } = await holding({ ttl: '7d' });
      await (method === 'set' ? map.set('a', 2) : map.update('a', (n) => n + 1));
      assert.deepEqual([await me.release(), await map.get('a'), warnings], [false, 2, []]);
      assert.ok((await db.call<number>('TTL', 'i:a')) > 6 * 86_400);
    });
  }

  it('keeps the result of an update that takes longer than a renewal', { skip: slow }, async () => {
    const { cluster, db, map, me } = await holding({ ttl: '7d' });
    let runs = 0;
    const updated = map.update('a', (n) => sleep(db, 500).then(() => n + ++runs));
    await cluster.advance('3s');
    assert.deepEqual([await updated, me.isHeld, await me.set(9)], [2, false, false]);
    assert.deepEqual([await me.release(), await map.get('a')], [false, 2]);
  });

  it('keeps a result that keepTtl has changed', { skip: slow }, async () => {
    const { map, me } = await holding();
    await map.set('a', 2, { ttl: '1h' });
    await map.set('a', 3, { keepTtl: true });
    assert.deepEqual([await me.release(), await map.get('a')], [false, 3]);
  });

  it('keeps it held through keepTtl, although the map has a longer TTL', {
    skip: slow,
  }, async () => {
    const { cluster, map, me, warnings } = await holding({ ttl: '7d' });
    await map.set('a', 2, { keepTtl: true });
    await cluster.advance('3s');
    assert.deepEqual([await map.get('a'), me.isHeld, warnings], [2, true, []]);
    await map.update('a', () => 3);
    await map.set('a', 4, { keepTtl: true });
    assert.deepEqual([await me.release(), await map.get('a')], [false, 4]);
  });

  for (const delayMs of [0, 300]) {
    it(`stores the result of an update ${delayMs} ms after end()`, { skip: slow }, async () => {
      const { cluster, db, map, me, other } = await holding({ ttl: '7d' });
      for (const key of 'bc') await map.hold(key, 1, { ttl: '1s' });
      await me.set(10);
      await db.queue('q').add(1);
      db.queue('q').work(async (_, { signal }) => {
        await aborted(signal);
        if (delayMs > 0) await sleep(db, delayMs);
        for (const key of 'aa') await map.update(key, (n) => n + 1);
        await map.update('b', (n) => n + 1, { initial: 100 });
        await map.delete('c');
        await map.update('c', (n) => n + 1);
        await me.release();
      });
      await cluster.advance(200);
      await Promise.all([db.end(), cluster.advance('3s')]);
      assert.deepEqual(await other.call('MGET', 'i:a', 'i:b', 'i:c'), ['12', '2', null]);
    });

    it(`leaves only results of a handler ${delayMs} ms after end()`, { skip: slow }, async () => {
      const { cluster, db, map, other } = await holding();
      for (const key of 'bcd') await map.hold(key, 1, { ttl: '1m' });
      const released = await map.hold('e', 1);
      const queue = db.queue('q');
      await queue.add(1);
      let results: unknown[] = [];
      queue.work(async (_, { signal }) => {
        await aborted(signal);
        if (delayMs > 0) await sleep(db, delayMs);
        results = await Promise.all([
          map.set('a', 2),
          map.update('b', () => 2, { initial: 0 }),
          map.set('c', 2, { keepTtl: true }),
          map.set('d', 2, { ttl: '1h' }),
          released.release().then(() => map.set('e', 2)),
        ]);
      });
      await cluster.advance(200);
      await Promise.all([db.end(), cluster.advance(500)]);
      assert.deepEqual(results, [true, 2, true, true, true]);
      assert.deepEqual(await other.call('KEYS', 'i:*'), ['i:d', 'i:e']);
    });
  }

  it('ends although loops keep writing the key, and leaves no key', { skip: slow }, async () => {
    const { db, map, other } = await holding();
    let count = 0;
    const loop = async () => {
      while (await map.set('a', 1)) if (++count === 5) void db.end();
    };
    await Promise.all([loop(), loop()].map((one) => assert.rejects(one, /the client is closed/)));
    assert.deepEqual([count < 20, await other.get('i:a')], [true, null]);
  });

  it('releases it with delete, or with an update to null', { skip: slow }, async () => {
    const { cluster, db, map, warnings } = await holding();
    for (const key of 'abc') await map.hold(key, 1);
    assert.equal(await map.delete('a'), true);
    assert.equal(await map.update('b', () => null), null);
    const { revision } = (await db.entry('i:c'))!;
    assert.equal(await map.delete('c', { ifRevision: revision - 1 }), false);
    assert.equal(await map.delete('c', { ifRevision: revision }), true);
    await cluster.advance('5s');
    assert.deepEqual([await db.call('DBSIZE'), warnings], [0, []]);
  });

  it('keeps the order of calls, also with an asynchronous schema', async () => {
    const schema = async (n: number) => (n > 0 ? n : assert.fail('invalid'));
    for (const options of [{}, { schema }]) {
      const { map, me } = await holding(options);
      const get = () => map.get('a');
      const calls = [get(), map.set('a', 2), get(), me.set(3), map.set('a', 4), get()];
      assert.deepEqual(await Promise.all(calls), [1, true, 2, true, true, 4]);
      if ('schema' in options) await assert.rejects(map.set('a', 0), /invalid/);
      const last = [map.set('a', 5), get(), map.delete('a'), get()];
      assert.deepEqual([await Promise.all(last), me.isHeld], [[true, 5, true, null], false]);
    }
  });

  it('can take a lock again whose release waits for a change', async () => {
    const { db, map } = await holding();
    const lock = await db.lock('L');
    const [, , next] = await Promise.all([
      map.set('a', 2),
      lock.release(),
      db.lock('L', { wait: 0 }),
    ]);
    assert.ok(next.token > lock.token);
  });

  it('obeys the conditions of set', async () => {
    const { db, map, me } = await holding();
    const { revision: ifRevision } = (await db.entry('i:a'))!;
    assert.equal(await map.set('a', 2, { ifAbsent: true }), false);
    assert.equal(await map.set('a', 3, { ifRevision }), true);
    assert.equal(await map.set('a', 4, { ifRevision }), false);
    assert.deepEqual([await map.get('a'), await me.release()], [3, true]);
  });

  it("repeats an update after the holder's change, but not after a renewal", async () => {
    const { cluster, db, map, me } = await holding();
    const seen: number[] = [];
    const updated = map.update('a', async (n) => {
      await (seen.push(n) === 1 ? me.set(10) : sleep(db, 500));
      return n + 1;
    });
    await cluster.advance('1s');
    assert.deepEqual(seen, [1, 10]);
    assert.deepEqual([await updated, await me.release()], [11, true]);
  });

  it('brings it back if it is absent, and takes it back from another client', async () => {
    const { cluster, map, me, other } = await holding();
    await other.delete('i:a');
    assert.equal(await map.set('a', 2), true);
    await cluster.advance('1s');
    assert.deepEqual([await map.get('a'), me.isHeld], [2, true]);
    await other.set('i:a', 7);
    assert.equal(await map.update('a', (n) => n + 1), 8);
    assert.deepEqual([await map.set('a', 9), await map.get('a'), me.isHeld], [true, 9, true]);
    await cluster.advance('2s');
    assert.deepEqual([await map.get('a'), await me.release(), await map.get('a')], [9, true, null]);
  });

  it('refuses a set that has reached no node, and never applies it', { skip: slow }, async () => {
    const { cluster } = await start({ nodes: 1 });
    const map = cluster.connect({ timeout: '1s' }).map('');
    const me = await map.hold('a', 1, { ttl: '10m' });
    cluster.kill('n1');
    await cluster.advance(500);
    await assert.rejects(map.set('a', 2), { outcome: 'not-applied', command: 'SET', key: 'a' });
    cluster.restart('n1');
    await cluster.advance('5s');
    assert.deepEqual([await map.get('a'), await me.release()], [1, true]);
  });

  it('sends no renewal after a release that has failed', { skip: slow }, async (t) => {
    const { cluster } = await start({ autoAdvance: false, nodes: 1 });
    const me = await cluster.connect({ timeout: '3s' }).map('').hold('a', 1, { ttl: '15s' });
    const sent = t.mock.method(RenewalBatches.prototype, 'send').mock;
    cluster.kill('n1');
    await cluster.advance(3500);
    const released = assert.rejects(me.release());
    await cluster.advance('4s');
    await released;
    assert.deepEqual(
      sent.calls.map((call) => call.arguments[0].kind),
      ['release'],
    );
  });
});
