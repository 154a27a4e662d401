import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { slow } from '../../amount.ts';
import { OneNode } from '../database/one-node.ts';
import { worlds } from '../test-world.ts';
import { refuses, type Untyped, untyped } from './untyped.ts';

const start = worlds({ nodes: 1 });
const node = new OneNode();

describe("work of a transaction that isn't awaited", () => {
  const transfer = (tx: Untyped) => async () => {
    tx.set('from', Number(await tx.get('from')) - 1);
    tx.set('to', Number(await tx.get('to')) + 1);
  };

  it('fails the whole transaction', async () => {
    const world = await start();
    const db = untyped(world);
    await db.set('from', 1);
    for (const body of [
      (tx: Untyped) => [1].forEach(transfer(tx)),
      async (tx: Untyped) => {
        await tx.get('from');
        [1].forEach(transfer(tx));
      },
      (tx: Untyped) => void tx.in(db.hash('h')).get('a').then(transfer(tx)),
    ])
      await refuses(() => db.transaction(body), /nothing was written.*forEach/);
    await world.cluster.advance('1s');
    assert.deepEqual(await db.getMany(['from', 'to']), ['1', null]);
  });

  it('fails the attempt of a job', async () => {
    const world = await start();
    const db = untyped(world);
    const queue = db.queue('q', { attempts: 1 });
    await queue.add(1);
    const problem = await new Promise((onProblem) =>
      queue.work((_: unknown, { tx }: Untyped) => [1].forEach(transfer(tx)), { onProblem }),
    );
    assert.match(String(problem), /returned during a read/);
    await world.cluster.advance('1s');
    assert.deepEqual(await db.getMany(['from', 'to']), [null, null]);
  });

  it('throws if it writes after the commit', async () => {
    const db = untyped(await start());
    const tx = await db.transaction((scope: unknown) => scope);
    await refuses(() => tx.set('late', 1), /has ended without this write/);
  });
});

describe('the release of a lock', () => {
  it("follows the writes that weren't awaited", async () => {
    const db: Untyped = node.connect();
    const map = db.map('');
    const slowly = (value: unknown) => sleep(20, value);
    const writes: ((key: string) => unknown)[] = [
      (key) => Promise.all([db.get(key), db.set(key, 1)]),
      (key) => map.update(key, () => 1, { initial: 0 }),
      (key) => map.update(key, () => slowly(1), { initial: 0 }),
      (key) => db.transaction(async (tx: Untyped) => tx.set(key, (await tx.get(key)) ?? 1)),
      (key) => db.map('', { schema: slowly }).set(key, 1),
    ];
    for (const [i, write] of writes.entries()) {
      const feed = await db.changes(`${i}:`);
      await db.withLock(`${i}:lock`, () => void write(`${i}:data`));
      const events: string[] = [];
      for await (const { event, key } of feed) if (events.push(`${event} ${key}`) === 3) break;
      assert.deepEqual(events, [`set ${i}:lock`, `set ${i}:data`, `del ${i}:lock`], String(write));
    }
  });

  it('makes a transaction of withLock fail that is still running', { skip: slow }, async () => {
    const db: Untyped = node.connect();
    const go = Promise.withResolvers<void>();
    let late: Promise<unknown>[] = [];
    await db.withLock('late:lock', async () => {
      await db.get('late:other');
      late = [
        db.transaction((tx: Untyped) => go.promise.then(() => tx.set('late:a', 1))),
        db.map('late:', { schema: (value: unknown) => go.promise.then(() => value) }).set('b', 1),
      ];
    });
    go.resolve();
    await Promise.all(late.map((one) => assert.rejects(one, { code: 'LOCK_LOST' })));
    assert.deepEqual(await db.getMany(['late:a', 'late:b']), [null, null]);
  });

  it("neither waits for an unrelated transaction's function, nor makes it fail", async () => {
    const world = await start();
    const db = untyped(world);
    const [holds, leave, go] = [
      Promise.withResolvers<void>(),
      Promise.withResolvers<void>(),
      Promise.withResolvers<void>(),
    ];
    const locked = db.withLock('a', () => [holds.resolve(), leave.promise][1]);
    const lock = await db.lock('b');
    await holds.promise;
    const unrelated = db.transaction((tx: Untyped) => go.promise.then(() => tx.set('key', 1)));
    const sinceMs = world.cluster.now();
    leave.resolve();
    await Promise.all([locked, lock.release()]);
    assert.ok(world.cluster.now() - sinceMs < 100);
    go.resolve();
    await unrelated;
    assert.equal(await db.get('key'), '1');
  });

  it("doesn't wait for a transaction that waits for the lock, or for a pop", {
    skip: slow,
  }, async () => {
    const world = await start();
    const db = untyped(world);
    const lock = await db.lock('lock');
    void db.call('BLPOP', 'list', 0).catch(() => {});
    const waiting = db.transaction(() => db.withLock('lock', () => 'done'));
    const sinceMs = world.cluster.now();
    assert.equal(await lock.release(), true);
    assert.ok(world.cluster.now() - sinceMs < 500);
    assert.equal(await waiting, 'done');
  });
});

describe('withLock', () => {
  it('throws if the lock was lost while its function ran', async () => {
    const db = untyped(await start());
    const lost = db.withLock('lock', () => db.delete('lock'));
    await assert.rejects(lost, { code: 'LOCK_LOST', outcome: 'unknown' });
  });
});

describe('a user who may follow changes', () => {
  it("gets the cluster's id, by which a feed notices a restore", async () => {
    const admin = node.connect();
    await admin.call('ACL', 'SETUSER', 'reader', 'on', '>secret', '~*', '+changes');
    await admin.call('ACL', 'SETUSER', 'other', 'on', '>secret', '~*', '+get');
    const idFor = (user: string) =>
      node.connect({ user, password: 'secret' }).call('CLUSTER', 'MYID');
    assert.equal(await idFor('reader'), await admin.call('CLUSTER', 'MYID'));
    await assert.rejects(idFor('other'), { replyCode: 'NOPERM' });
  });
});
