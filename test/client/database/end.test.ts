import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { DkvsError, LockedError, UnavailableError } from '../../../src/api/index.ts';
import { slow } from '../../amount.ts';
import { aborted, killAll, watch, worlds } from '../test-world.ts';

const start = worlds();

describe('end', () => {
  it('finishes pending calls, and then refuses new ones', { skip: slow }, async () => {
    const { cluster } = await start();
    const db = cluster.connect();
    const counts = db.map<number>('');
    const add = async (n: number) => n + Number((await db.get('step')) ?? 1);
    const calls = [1, 2, 3].flatMap(() => [
      db.increment('a'),
      counts.update('b', add, { initial: 0 }),
    ]);
    const ended = db.end();
    await assert.rejects(counts.update('b', add), UnavailableError);
    await Promise.all([...calls, ended, db.end()]);
    await assert.rejects(db.get('a'), /the client is closed/);
    assert.deepEqual(await cluster.connect().getMany(['a', 'b']), ['3', '3']);
  });

  it('leaves no outcome unknown under constant load', { skip: slow }, async () => {
    const { cluster } = await start();
    const db = cluster.connect();
    let count = 0;
    const loops = [1, 2, 3].map(async () => {
      for (;;) {
        await db.increment('n');
        if (++count === 20) void db.end();
      }
    });
    for (const loop of loops.map((one) => assert.rejects(one, UnavailableError))) await loop;
    assert.equal(await cluster.connect().get('n'), String(count));
    assert.ok(count < 30);
  });

  it('cancels waits', { skip: slow }, async () => {
    const { cluster, warnings } = await start();
    const db = cluster.connect();
    await cluster.connect().lock('taken');
    const messages = watch((await db.subscribe('news'))[Symbol.asyncIterator]().next());
    const changes = watch((await db.changes('quiet:'))[Symbol.asyncIterator]().next());
    await db.map('quiet:').mirror();
    const waits = [watch(db.lock('taken')), watch(db.call('BLPOP', 'jobs', 0))];
    const election = watch(db.elect('taken', () => {}).ended);
    await cluster.advance('1s');
    const ended = watch(db.end());
    await cluster.advance('100ms');
    assert.deepEqual([ended.state, election.state], ['fulfilled', 'fulfilled']);
    assert.deepEqual([messages.value?.done, changes.value?.done], [true, true]);
    for (const { error } of waits) assert.ok(error instanceof DkvsError);
    assert.deepEqual(warnings, []);
  });

  it('releases a lock after its function has returned, and renews it until then', {
    skip: slow,
  }, async () => {
    const { cluster, warnings } = await start();
    const [db, rival] = [cluster.connect(), cluster.connect()];
    let ended: Promise<void> | undefined;
    const result = await db.withLock('lock', { ttl: '1s' }, async ({ signal }) => {
      ended = db.end();
      await aborted(signal);
      await assert.rejects(rival.lock('lock', { wait: '3s' }), LockedError);
      return await db.transaction((tx) => tx.set('cleaned up', 1)).then(() => 'done');
    });
    await ended;
    await rival.lock('lock', { wait: 0 });
    assert.deepEqual([result, warnings], ['done', []]);
  });

  it('hands over the lead, and waits for the release of a plain lock', { skip: slow }, async () => {
    const { cluster } = await start();
    const [db, rival] = [cluster.connect(), cluster.connect()];
    const election = db.elect('chief', () => {});
    const lock = await db.lock('lock');
    await cluster.advance('100ms');
    assert.ok(election.isLeader);
    const ended = db.end();
    assert.ok(lock.signal.aborted);
    assert.equal(await lock.release(), true);
    await ended;
    await rival.lock('chief', { wait: 0 });
  });

  it('never releases a plain lock, whose holder may still be working, but warns', {
    skip: slow,
  }, async () => {
    const { cluster, warnings } = await start();
    const db = cluster.connect({ timeout: '2s' });
    await db.lock('lock', { ttl: '1m' });
    await db.end();
    assert.notEqual(await cluster.connect().get('lock'), null);
    assert.match(warnings.join('|'), /^the lock lock stays taken until it expires[^|]*$/);
  });

  it('takes one timeout at most', { skip: slow }, async () => {
    const world = await start();
    const db = world.cluster.connect({ timeout: '2s' });
    void db.withLock('lock', () => new Promise(() => {}));
    await world.cluster.advance('100ms');
    killAll(world);
    const ended = watch(db.end());
    await world.cluster.advance('2100ms');
    assert.equal(ended.state, 'fulfilled');
  });
});
