import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import { slow } from '../../amount.ts';
import { sleep } from '../jobs/helpers.ts';
import { largeLimits, Scene } from '../reach/scene.ts';
import { watch } from '../test-world.ts';

/** A command of the client takes a little longer than this. */
const TRIP_MS = 30;
const TIMEOUT_MS = 10_000;

const times = <T>(count: number, call: (i: number) => Promise<T>): Promise<T[]> =>
  Promise.all(Array.from({ length: count }, (_, i) => call(i)));

/** A distant client that holds the key `a`. */
async function holding(t: TestContext, ttl = 10_000, megabitsPerSecond = 8) {
  const scene = new Scene({ limits: largeLimits });
  t.after(() => scene.close());
  const { world } = scene;
  const db = scene.connect();
  const nodes = world.members.map(({ host }) => host);
  world.network.shape(scene.hosts[0]!, nodes, { megabitsPerSecond, roundTripMs: 2 * TRIP_MS });
  const map = db.map<number>('');
  const me = await scene.finish(map.hold('a', 0, { ttl }));
  const within = async <T>(mostMs: number, call: Promise<T>): Promise<T> => {
    const startMs = scene.nowMs;
    const result = await scene.finish(call, 4 * TIMEOUT_MS);
    t.diagnostic(`${scene.nowMs - startMs} ms`);
    assert.ok(scene.nowMs - startMs < mostMs, `${scene.nowMs - startMs} ms`);
    return result;
  };
  const killAll = async () => {
    for (const node of world.nodes) world.kill(node);
    await scene.pass(500);
  };
  return { db, killAll, map, me, scene, within };
}

describe('the changes of a held key', { skip: slow }, () => {
  for (const options of [{}, { schema: async (n: number) => n }]) {
    it(`share commands, and a feed shows each (schema: ${'schema' in options})`, async (t) => {
      const { db, me, scene, within } = await holding(t);
      const feed = await scene.finish(scene.connect().map('').changes());
      const seen: unknown[] = [];
      const follow = async () => {
        for await (const { value } of feed) seen.push(value);
      };
      watch(follow());
      const map = db.map<number>('', options as object);
      const all = times(400, async (i) => (await map.set('a', i)) && i);
      // Version 0.11 takes 120 ms.
      const written = await within(5 * TRIP_MS, all);
      await scene.pass(100);
      assert.deepEqual(seen, written);
      assert.equal(await scene.finish(me.release()), true);
    });
  }

  for (const method of ['map.set', 'me.set']) {
    it(`keep their place among other calls, in one round trip (${method})`, async (t) => {
      const { db, map, me, scene, within } = await holding(t);
      for (const n of [1, 2]) {
        const calls = Promise.all([
          times(100, () => db.set('before', '1')),
          method === 'me.set' ? me.set(n) : map.set('a', n),
          db.set('after', '1'),
          map.get('a'),
        ]);
        assert.equal((await within(2 * TRIP_MS, calls))[3], n);
        const revisions = (await scene.finish(
          db.call('KEYREV', 'before', 'a', 'after'),
        )) as number[];
        assert.deepEqual(
          revisions,
          revisions.toSorted((a, b) => a - b),
        );
      }
    });
  }

  for (const isMixed of [false, true]) {
    it(`of the holder share commands, and delay no later lock (mixed: ${isMixed})`, async (t) => {
      const { db, map, me, scene, within } = await holding(t);
      const sets = times(700, (i) => (isMixed && i % 3 === 2 ? map.set('a', i) : me.set(i)));
      const [results] = await within(8 * TRIP_MS, Promise.all([sets, db.withLock('L', () => {})]));
      assert.deepEqual([results.every(Boolean), await scene.finish(map.get('a'))], [true, 699]);
    });
  }

  it('fail together if the key is lost, until a map takes it back', async (t) => {
    const { map, me, scene } = await holding(t);
    await scene.finish(scene.connect().set('a', 9));
    const calls = [me.set(1), me.set(2), me.set(3), map.set('a', 4), me.set(5), map.get('a')];
    assert.deepEqual(await scene.finish(Promise.all(calls)), [false, false, false, true, true, 5]);
  });

  it("leave a successor's key alone if the map's set among them times out", async (t) => {
    const { killAll, map, me, scene } = await holding(t, 60_000);
    await scene.pass(14_000);
    await scene.finish(scene.connect().set('a', 9));
    await killAll();
    // The changes wait for a renewal.
    await scene.pass(10_000);
    const early = Promise.allSettled([me.set(1), map.set('a', 2)]);
    await scene.pass(TIMEOUT_MS - 1000);
    const late = me.set(3);
    assert.ok((await scene.finish(early)).every(({ status }) => status === 'rejected'));
    scene.world.startAll();
    assert.equal(await scene.finish(late, TIMEOUT_MS), false);
    assert.equal(await scene.finish(map.get('a')), 9);
  });

  it("don't delay a later lock, and an earlier one for one timeout at most", async (t) => {
    const { db, scene, within } = await holding(t, 10_000, 1);
    const me = await scene.finish(db.map('').hold('b', ''));
    const lock = await scene.finish(db.lock('L'));
    const sets = watch(times(300, () => me.set('x'.repeat(10_000))));
    // Each command shares the link with a batch, whose upload takes a second.
    await within(
      4000,
      db.withLock('M', () => {}),
    );
    await within(TIMEOUT_MS + 2000, lock.release());
    assert.equal(sets.state, 'pending');
  });

  it('need one more round trip after a long write, and follow it', async (t) => {
    const { db, me, scene, within } = await holding(t);
    const [earlier, change] = [db.set('long', 'x'.repeat(30_000)), me.set(1)];
    const watched = watch(change);
    await scene.finish(earlier);
    assert.equal(watched.state, 'pending');
    await within(1.5 * TRIP_MS, change);
  });

  it("don't wait for each other if they delete different keys", async (t) => {
    const { map, scene, within } = await holding(t);
    await scene.finish(times(200, (i) => map.hold(`${i}`, i)));
    const deleted = await within(
      8 * TRIP_MS,
      times(200, (i) => map.delete(`${i}`)),
    );
    assert.ok(deleted.every(Boolean));
  });

  it('let no release overtake a write that waits for them', async (t) => {
    const { db, me, scene } = await holding(t);
    const lock = await scene.finish(db.lock('door'));
    const keys = await scene.finish(db.call('DBSIZE'));
    const calls = Promise.all([
      db.set('big', 'x'.repeat(30_000)),
      me.set(1),
      db.call('EVAL', "return redis.call('DBSIZE') - 1", 0, 'a'),
      lock.release(),
    ]);
    assert.equal((await scene.finish(calls))[2], keys);
  });

  it('are seen by later reads, however long the queue is', async (t) => {
    const { map, me, within } = await holding(t);
    const rounds = times(200, async (i) => {
      const [, , seen] = await Promise.all([map.set('a', -1), me.set(i), map.get('a')]);
      assert.equal(seen, i);
    });
    await within(200 * 3 * TRIP_MS, rounds);
  });

  it("don't cost the lease on a very slow link", async (t) => {
    const { db, me, scene } = await holding(t, 3000, 0.2);
    const { signal } = me;
    const calls = [times(70, (i) => db.set(`${i}`, 'x'.repeat(900))), me.set(1), db.get('a')];
    await scene.finish(Promise.all(calls));
    assert.equal(signal.aborted, false);
  });

  it("don't cost the lease if a burst overtakes them", async (t) => {
    const { db, me, scene } = await holding(t, 1000, 1);
    const { signal } = me;
    const burst = () => times(20, (i) => db.set(`${i}`, 'x'.repeat(10_000)));
    const calls = [db.get('a'), me.set(1), burst(), db.get('a')];
    const [before, , , after] = await scene.finish(Promise.all(calls));
    assert.deepEqual([before, after, signal.aborted], ['0', '1', false]);
  });

  it('outlast the timeout after a burst', async (t) => {
    const { db, map, scene } = await holding(t, 10_000, 1);
    const calls = [times(150, (i) => db.set(`${i}`, 'x'.repeat(10_000))), map.set('a', 1)];
    await scene.finish(Promise.all(calls), 2 * TIMEOUT_MS);
  });

  it('end with a deletion, after which the key is an ordinary one', async (t) => {
    const { db, map, me, scene } = await holding(t);
    const calls = [map.delete('a'), me.set(1), map.set('a', 2), db.call('PTTL', 'a')];
    assert.deepEqual(await scene.finish(Promise.all(calls)), [true, false, true, -1]);
  });

  it('include no deletion that was refused in an outage', async (t) => {
    const { killAll, map, me, scene, within } = await holding(t, 600_000);
    await killAll();
    const refusal = { outcome: 'not-applied', command: 'DEL', key: 'a' };
    await within(1.02 * TIMEOUT_MS, assert.rejects(map.delete('a'), refusal));
    scene.world.startAll();
    await scene.pass(5000);
    assert.deepEqual([await scene.finish(map.get('a')), me.isHeld], [0, true]);
  });

  for (const count of [1, 3]) {
    it(`add no timeout to a release or a read in an outage (${count} pending)`, async (t) => {
      const { db, killAll, map, scene, within } = await holding(t);
      const lock = await scene.finish(db.lock('L', { ttl: '10m' }));
      await killAll();
      const sets = Array.from({ length: count }, (_, i) => map.set('a', i));
      const calls = [...sets, lock.release(), map.get('a')];
      const refused = calls.map((call) => assert.rejects(call, { outcome: 'not-applied' }));
      await within(1.02 * TIMEOUT_MS, Promise.all(refused));
      scene.world.startAll();
      await scene.pass(5000);
      assert.equal(await scene.finish(db.get('L')), null);
    });
  }

  for (const method of ['map.set', 'me.set']) {
    it(`may follow one whose schema takes a lock (${method})`, async (t) => {
      const { db, scene, within } = await holding(t);
      const schema = (n: unknown) => (n === 1 ? db.withLock('L', () => n) : n);
      const map = db.map<unknown>('', { schema });
      const me = await scene.finish(map.hold('b', 0));
      const set = (n: number) => (method === 'me.set' ? me.set(n) : map.set('b', n));
      assert.deepEqual(await within(7 * TRIP_MS, Promise.all([set(1), set(2)])), [true, true]);
      assert.equal(await scene.finish(map.get('b')), 2);
    });
  }

  it('may have a schema that reads the key', async (t) => {
    const { db, scene, within } = await holding(t);
    const schema = async (n: unknown) => {
      if (n === 1) await sleep(db, 1).then(() => db.get('b'));
      return n;
    };
    const me = await scene.finish(db.map<unknown>('', { schema }).hold('b', 0));
    await within(5 * TRIP_MS, Promise.all([me.set(1), me.set(2), me.release()]));
  });
});
