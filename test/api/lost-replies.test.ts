import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { Database } from '../../src/api/index.ts';
import { slow } from '../amount.ts';
import { sleep } from '../client/jobs/helpers.ts';
import { worlds } from '../client/test-world.ts';

const start = worlds();
const UNKNOWN = { code: 'UNKNOWN', outcome: 'unknown' };

/** A client with a busy worker, a schedule, a lock and a held key. */
async function busy() {
  const { cluster, warnings } = await start();
  const db = cluster.connect({ timeout: '1s' });
  const queue = db.queue('q');
  await Promise.all(Array.from({ length: 100 }, () => queue.add(1)));
  queue.work(() => sleep(db, 20).then(() => db.increment('jobs')));
  db.every('tick', 50, () => db.increment('ticks'));
  const lock = await db.lock('L', { ttl: 300 });
  await db.map('').hold('held', 1, { ttl: 300 });
  return { cluster, db, lock, warnings };
}

/** Each of these sets `n` to 1. */
const WRITES: Record<string, (db: Database) => Promise<unknown>> = {
  'a command': (db) => db.increment('n'),
  'an update': (db) => db.map<number>('').update('n', (n) => n + 1, { initial: 0 }),
  'a write after reads in the log': (db) => db.entry('n').then(() => db.set('n', 1)),
  'a write after a pause': (db) => sleep(db, 200).then(() => db.set('n', 1)),
  'a write under a lock': (db) => db.withLock('M', () => db.increment('n')),
  'a transaction that requires a lock': (db) =>
    db.withLock('M', (lock) => db.transaction((tx) => [tx.require(lock), tx.increment('n')])),
  'a transaction with a conflict': (db) =>
    db.transaction(async (tx) => {
      await Promise.all([tx.get('held'), tx.in(db.hash('h')).get('f')]);
      await sleep(db, 200);
      tx.increment('n');
    }),
};

describe('loseReply', { skip: slow }, () => {
  for (const [name, write] of Object.entries(WRITES)) {
    it(`loses only the reply of ${name}`, async () => {
      const { cluster, db, lock, warnings } = await busy();
      const lost = assert.rejects(
        cluster.loseReply(() => write(db)),
        UNKNOWN,
      );
      const others = async () => {
        for (let i = 0; i < 50; i++) await db.increment('other');
      };
      await Promise.all([lost, others(), cluster.advance('3s')]);
      assert.deepEqual(await db.getMany(['n', 'jobs', 'other']), ['1', '100', '50']);
      assert.deepEqual([lock.signal.aborted, warnings], [false, []]);
    });
  }

  it('loses the reply of a write that its function causes in a different context', async () => {
    const { cluster, db } = await busy();
    let request = () => {};
    const served = new Promise<void>((resolve) => {
      request = resolve;
    }).then(() => WRITES['an update']!(db));
    const call = () => {
      request();
      return served;
    };
    await assert.rejects(cluster.loseReply(call), UNKNOWN);
    assert.equal(await db.get('n'), '1');
  });

  it('ends a call whose client is closed, or whose signal is aborted', async () => {
    const { cluster } = await start();
    const [db, abort] = [cluster.connect({ timeout: '1h' }), new AbortController()];
    const calls = [{ signal: abort.signal }, {}].map((options) =>
      assert.rejects(
        cluster.loseReply(() => db.command(['INCR', 'n'], options)),
        UNKNOWN,
      ),
    );
    await cluster.advance('1s');
    abort.abort();
    await calls[0];
    db.close();
    await calls[1];
    assert.equal(await cluster.connect().get('n'), '2');
  });
});
