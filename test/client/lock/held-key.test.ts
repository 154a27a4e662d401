import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import type { Database, StandardSchema } from '../../../src/api/index.ts';
import { slow } from '../../amount.ts';
import { leaveNoMemoryForLeases } from '../full-memory.ts';
import { killAll, restartAll, type World, watch, worlds } from '../test-world.ts';

const start = worlds();

const nowOf = (db: Database): number => db['client'].transport.clock.now();

/** The commands of the first client still arrive, but their replies don't. */
function dropReplies({ cluster }: World): void {
  for (const name of cluster.names) cluster['network'].cutOneWay(name, 'client2');
}

describe('a held key', () => {
  it('is plain JSON, outlasts its TTL unnoticed by mirrors, and goes with its release', {
    skip: slow,
  }, async () => {
    const { cluster, warnings } = await start();
    const db = cluster.connect();
    const seen: unknown[] = [];
    const all = await db
      .map('i:')
      .mirror({ onChange: ({ event, value }) => seen.push(value ?? event) });
    const me = await db.map('i:').hold('a', { url: 1 }, { ttl: '1s' });
    await cluster.advance('3s');
    assert.deepEqual([await db.get('i:a'), me.isHeld], ['{"url":1}', true]);
    assert.deepEqual(await Promise.all([me.set(2), me.set(3)]), [true, true]);
    await cluster.advance('2s');
    assert.equal(all.get('a'), 3);
    assert.deepEqual(await Promise.all([me.set(4), me.release(), me.set(5)]), [true, true, false]);
    assert.deepEqual([await db.get('i:a'), me.isHeld, me.signal.aborted], [null, false, true]);
    await cluster.advance('2s');
    assert.deepEqual([seen, warnings], [[{ url: 1 }, 2, 3, 4, 'del'], []]);
  });

  it('is released by only one of several calls', { skip: slow }, async () => {
    const me = await (await start()).cluster.connect().map('').hold('a', 1);
    assert.deepEqual(await Promise.all([me.release(), me.release()]), [true, false]);
    assert.equal(await me.release(), false);
  });

  it('reports problems with a code and an outcome', { skip: slow }, async () => {
    const { cluster } = await start();
    const db = cluster.connect();
    const seen: string[] = [];
    await db.map('').hold('a', 1, { ttl: '1s', onProblem: (e) => seen.push(e.code, e.outcome) });
    await db.delete('a');
    await cluster.advance('1s');
    assert.deepEqual(seen, ['LOCK_LOST', 'not-applied']);
  });

  it('costs no time of its own while it is idle', { skip: slow }, async (t) => {
    const { cluster } = await start();
    const db = cluster.connect();
    const timers = t.mock.method(db['caller'].timers, 'forLease');
    await Promise.all([db.map('').hold('a', 1, { ttl: '10m' }), db.lock('b', { ttl: '10m' })]);
    assert.equal(timers.mock.callCount(), 1);
    await cluster.advance('3s');
    assert.equal(timers.mock.callCount(), 1);
  });

  it('is lost within 100 ms after a long sleep of the machine, like a lock', {
    skip: slow,
  }, async () => {
    const { cluster } = await start();
    const db = cluster.connect();
    const { host } = db['caller'];
    const clock = host.leaseClock;
    let sleptMs = 0;
    // Timers that are set don't count the sleep.
    const leaseClock: typeof clock = {
      now: () => clock.now() + sleptMs,
      timer: (atMs, callback) => clock.timer(atMs - sleptMs, callback),
    };
    Object.assign(host, { leaseClock });
    const key = await db.map('').hold('a', 1, { ttl: '10m', onProblem: () => {} });
    const reasons: string[] = [];
    for (const { signal } of [key, await db.lock('b', { ttl: '10m' })]) {
      signal.addEventListener('abort', () => reasons.push(signal.reason.message));
    }
    await cluster.advance('1s');
    sleptMs = 8 * 60_000;
    await cluster.advance('101ms');
    assert.equal(reasons.length, 2);
    for (const reason of reasons) assert.match(reason, /was suspended/);
  });

  it('is not a change for a mirror that loads its copy again', { skip: slow }, async () => {
    const { cluster } = await start();
    const map = cluster.connect().map('i:');
    await map.hold('a', 1, { ttl: '1s' });
    const seen: unknown[] = [];
    const mirror = await map.mirror({ onChange: (change) => seen.push(change) });
    await cluster.advance('1s');
    await mirror['reload']();
    assert.deepEqual(seen, []);
  });

  it('goes at once with end(), and within its TTL after close()', { skip: slow }, async () => {
    const { cluster, warnings } = await start();
    const [ending, closing, other] = [cluster.connect(), cluster.connect(), cluster.connect()];
    const held = [
      await ending.map('').hold('ended', 1),
      await closing.map('', { ttl: '2s' }).hold('closed', 1),
    ];
    const late = ending.map('').hold('late', 1);
    const sinceMs = nowOf(other);
    await ending.end();
    assert.ok(nowOf(other) - sinceMs < 500);
    closing.close();
    assert.deepEqual(await other.getMany(['ended', 'late', 'closed']), [null, null, '1']);
    for (const one of [...held, await late]) assert.equal(one.isHeld, false);
    assert.equal(await held[0]!.release(), true);
    await cluster.advance('2s');
    assert.deepEqual([await other.get('closed'), warnings], [null, []]);
    await assert.rejects(ending.map('').hold('a', 1), { code: 'UNAVAILABLE' });
  });

  it('belongs to its latest holder, even with an equal value', { skip: slow }, async () => {
    const { cluster } = await start();
    const db = cluster.connect();
    const problems: string[] = [];
    const options = { ttl: '1s', onProblem: ({ name }: Error) => problems.push(name) };
    const [first, second] = [await db.map('').hold('a', 1, options), await db.map('').hold('a', 1)];
    const third = await cluster.connect().map('').hold('a', 1, options);
    const { signal } = first;
    assert.equal(await second.release(), false);
    await cluster.advance('3s');
    assert.deepEqual([first.isHeld, third.isHeld, problems], [false, true, ['LockLostError']]);
    assert.deepEqual([await first.set(2), await db.get('a')], [false, '1']);
    await third.release();
    await cluster.advance('200ms');
    assert.deepEqual([await db.get('a'), first.isHeld, signal.aborted], ['2', true, true]);
  });

  it('tells the holder at once if a change finds it lost', { skip: slow }, async () => {
    const { cluster, warnings } = await start();
    const db = cluster.connect();
    const me = await db.map('').hold('a', 1, { ttl: '1h' });
    await db.delete('a');
    assert.deepEqual([await me.set(2), me.isHeld], [false, false]);
    await cluster.advance('100ms');
    assert.deepEqual([await db.get('a'), me.isHeld], ['2', true]);
    assert.deepEqual(warnings, ['a held key: a: its key expired, or was changed or deleted']);
  });

  it('stays without a gap if a reply is lost for longer than the timeout', {
    skip: slow,
  }, async () => {
    const world = await start();
    const { cluster } = world;
    const [db, other] = [cluster.connect({ timeout: '1s' }), cluster.connect()];
    const me = await db.map('').hold('a', 1, { ttl: '30s' });
    dropReplies(world);
    await assert.rejects(me.set(2), { code: 'UNKNOWN', key: 'a' });
    await assert.rejects(me.set(3), { code: 'UNAVAILABLE', key: 'a' });
    cluster.reconnect();
    await cluster.advance('11s');
    assert.deepEqual([await other.get('a'), me.isHeld, world.warnings], ['2', true, []]);
    assert.deepEqual([await me.release(), await other.get('a')], [true, null]);
  });

  it("doesn't take a successor's equal value for its own lost renewal", {
    skip: slow,
  }, async () => {
    const world = await start();
    const { cluster } = world;
    const [db, other] = [cluster.connect({ timeout: '1s' }), cluster.connect()];
    const former = await db.map('').hold('a', 1, { ttl: '3s' });
    dropReplies(world);
    await cluster.advance('2s');
    const successor = await other.map('').hold('a', 1);
    await cluster.advance('5s');
    cluster.reconnect();
    await cluster.advance('10s');
    assert.deepEqual([await former.release(), successor.isHeld], [false, true]);
    assert.equal(world.warnings.length, 1);
  });

  it('returns after an outage, unless it was released meanwhile', { skip: slow }, async () => {
    const world = await start();
    const { cluster, warnings } = world;
    const db = cluster.connect({ timeout: '2s' });
    const [me, gone] = [
      await db.map('').hold('a', 1),
      await db.map('').hold('b', 1, { ttl: '1m' }),
    ];
    killAll(world);
    await cluster.advance('8s');
    assert.deepEqual([me.isHeld, warnings.length], [false, 1]);
    const calls = [watch(db.get('a')), watch(gone.release())];
    await cluster.advance('3s');
    assert.deepEqual(
      calls.map(({ state }) => state),
      ['rejected', 'rejected'],
    );
    await cluster.advance('30s');
    restartAll(world);
    await cluster.advance('6s');
    assert.deepEqual(await db.getMany(['a', 'b']), ['1', null]);
    assert.deepEqual([me.isHeld, warnings.length], [true, 1]);
  });

  it('is held after a first write that has waited for an election', { skip: slow }, async () => {
    const world = await start();
    const db = world.cluster.connect();
    killAll(world);
    const me = db.map('').hold('a', 1, { ttl: '1s' });
    await world.cluster.advance('2s');
    restartAll(world);
    assert.deepEqual([(await me).isHeld, world.warnings], [true, []]);
  });

  it('is renewed and released while the cluster is out of memory', { skip: slow }, async () => {
    const { cluster, warnings } = await start();
    const db = cluster.connect();
    const [me, lost] = [
      await db.map('').hold('a', 1, { ttl: '1s' }),
      await db.map('').hold('b', 1, { ttl: '1s' }),
    ];
    await leaveNoMemoryForLeases(db);
    await db.delete('b');
    await assert.rejects(me.set('x'.repeat(1000)), /OOM/);
    await cluster.advance('2s');
    assert.deepEqual([await db.get('a'), warnings.length], ['1', 2]);
    assert.match(warnings[1]!, /OOM/);
    assert.equal(await me.release(), true);
    await db.call('CONFIG', 'SET', 'maxmemory', 0);
    await cluster.advance('200ms');
    assert.equal(lost.isHeld, true);
  });

  it('has only values that its schema accepts, in the order of the calls', {
    skip: slow,
  }, async () => {
    const db = (await start()).cluster.connect();
    const validate = async (value: unknown) => {
      if (value === 2) await db.get('elsewhere');
      return typeof value === 'number' ? { value } : { issues: [{ message: 'no number' }] };
    };
    const schema: StandardSchema<number> = { '~standard': { validate } };
    const map = db.map<number>('', { schema });
    await assert.rejects(map.hold('a', 'text' as never), /no number/);
    await using me = await map.hold('a', 1);
    await Promise.all([me.set(2), assert.rejects(me.set('text' as never), /no number/), me.set(3)]);
    assert.equal(await db.get('a'), '3');
  });

  for (const autoAdvance of [true, false]) {
    it(`doesn't move the time of a test cluster (autoAdvance: ${autoAdvance})`, {
      skip: slow,
    }, async () => {
      const { cluster } = await start({ autoAdvance });
      const db = cluster.connect();
      for (const value of [1, 2]) await db.map('').hold('a', value, { ttl: 150 });
      await cluster.advance('1s');
      const sinceMs = nowOf(db);
      for (let i = 0; i < 3000; i++) await turn();
      assert.ok(nowOf(db) - sinceMs < 1200, `${nowOf(db) - sinceMs} ms have passed`);
    });
  }
});
