import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { TransactionScope } from '../../../src/api/index.ts';
import { slow } from '../../amount.ts';
import { sleep } from '../jobs/helpers.ts';
import { watch, worlds } from '../test-world.ts';

const start = worlds();

/** Each key has a holder of its own, so the renewals aren't in step. */
async function withHolders(count = 2) {
  const { cluster } = await start({ nodes: 1 });
  const db = cluster.connect();
  const keys = Array.from({ length: count }, (_, i) => `${i}`);
  for (const key of keys) {
    await cluster
      .connect()
      .map('online:')
      .hold(key, 1, { ttl: '1s', onProblem: () => {} });
    await cluster.advance(7);
  }
  const online = db.map<number>('online:');
  const runs: unknown[] = [];
  const readAndWait = async (tx: TransactionScope) => {
    runs.push(await Promise.all(keys.map((key) => tx.in(online).get(key))));
    await sleep(db, 2000);
  };
  return { cluster, db, online, readAndWait, runs };
}

describe('while only the revisions of its values change', { skip: slow }, () => {
  for (const count of [1, 40]) {
    it(`a job that has read ${count} held keys runs once`, async () => {
      const { cluster, db, readAndWait, runs } = await withHolders(count);
      const queue = db.queue('q', { attempts: 1 });
      await queue.add(1);
      queue.work((_, { tx }) => readAndWait(tx).then(() => tx.increment('n')));
      await cluster.advance('4s');
      assert.deepEqual([runs.length, await db.get('n')], [1, '1']);
    });
  }

  it('a transaction runs once if it only reads, throws, or requires a lock', async () => {
    const { cluster, db, readAndWait, runs } = await withHolders();
    const calls = [
      db.transaction(readAndWait),
      db.transaction((tx) => readAndWait(tx).then(() => assert.fail())),
      db.transaction((tx) =>
        db.withLock('L', (lock) => readAndWait(tx).then(() => tx.require(lock))),
      ),
    ].map(watch);
    await cluster.advance('3s');
    assert.deepEqual(
      calls.map(({ state }) => state),
      ['fulfilled', 'rejected', 'fulfilled'],
    );
    assert.deepEqual([runs.length, await db.get('L')], [3, null]);
  });

  it('an update runs once', async () => {
    const { cluster, db, online } = await withHolders();
    const updated = watch(online.update('0', (n) => sleep(db, 2000).then(() => n + 1)));
    await cluster.advance('3s');
    assert.equal(updated.value, 2);
  });

  for (const change of [
    ['SET', 'k', ''],
    ['RPUSH', 'k', 1],
    ['HSET', 'h', 'f', 1],
    ['RPUSH', 'l', 1],
  ]) {
    it(`${change.join(' ')} still makes a transaction run again`, async () => {
      const { cluster, db, readAndWait, runs } = await withHolders();
      const call = watch(
        db.transaction(async (tx) => {
          await tx.get('k').catch(() => {});
          await Promise.all([tx.in(db.hash('h')).get('f'), tx.in(db.list('l')).size()]);
          await readAndWait(tx);
          tx.increment('n');
        }),
      );
      await cluster.advance('1s');
      await db.command(change);
      await cluster.advance('5s');
      assert.deepEqual([call.state, runs.length, await db.get('n')], ['fulfilled', 2, '1']);
    });
  }
});

describe('a write that leaves the same value is a conflict', { skip: slow }, () => {
  for (const options of [{}, { ttl: '1h' }] as const) {
    it(`if transactions rewrite a key with ${JSON.stringify(options)} to exclude each other`, async () => {
      const { cluster, db } = await withHolders(0);
      await db.set('guard', 1, options);
      const book = (seat: string) =>
        db.transaction(async (tx) => {
          await tx.get('guard');
          for await (const _ of db.map('seat:').entries()) return false;
          await sleep(db, 100);
          tx.set(seat, 1);
          tx.set('guard', 1, options);
          return true;
        });
      const calls = ['seat:a', 'seat:b'].map(book).map(watch);
      await cluster.advance('1s');
      assert.deepEqual(calls.map(({ value }) => value).sort(), [false, true]);
    });
  }

  const endings: Record<string, (tx: TransactionScope) => void> = {
    deletes: (tx) => tx.delete('session'),
    shortens: (tx) => tx.expire('session', 1),
  };
  for (const [name, end] of Object.entries(endings)) {
    it(`if a transaction ${name} a key that another client has just refreshed`, async () => {
      const { cluster, db } = await withHolders(0);
      await db.set('session', 1, { ttl: '5s' });
      let runs = 0;
      await db.transaction(async (tx) => {
        await tx.get('session');
        if (++runs > 1) return;
        await cluster.connect().set('session', 1, { ttl: '1h' });
        end(tx);
      });
      await cluster.advance('10s');
      assert.deepEqual([runs, await db.get('session')], [2, '1']);
    });
  }

  for (const idle of ['no', null]) {
    it(`if a flag without a TTL returns to ${idle}`, async () => {
      const { db } = await withHolders(0);
      const reset = () => (idle === null ? db.delete('busy') : db.set('busy', idle));
      await reset();
      let runs = 0;
      await db.transaction(async (tx) => {
        await tx.get('busy');
        if (++runs === 1) await Promise.all([db.set('busy', 'yes'), reset()]);
        tx.increment('n');
      });
      assert.equal(runs, 2);
    });
  }
});
