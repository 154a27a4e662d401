import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { LockedError, LockLostError } from '../../../src/api/index.ts';
import { slow } from '../../amount.ts';
import { allKeys, sleep } from '../jobs/helpers.ts';
import { watch, worlds } from '../test-world.ts';

const start = worlds();

describe('a wait for a lock', { skip: slow }, () => {
  for (const loops of [1, 3]) {
    it(`succeeds against a client that takes it in ${loops} loops`, async () => {
      const { cluster } = await start({ nodes: 1 });
      const [greedy, db] = [cluster.connect(), cluster.connect()];
      let rounds = 0;
      const loop = async () => {
        for (; ; rounds++) await greedy.withLock('L', () => sleep(db, 100));
      };
      for (let i = 0; i < loops; i++) watch(loop());
      for (let i = 0; i < 10; i++) {
        await cluster.advance(300);
        await db.withLock('L', { wait: '1s' }, () => {});
      }
      assert.ok(rounds > 20);
    });
  }

  it('takes its turn among those of its client, for three commands each', async () => {
    const { cluster, commands } = await start({ nodes: 1 });
    const db = cluster.connect();
    const numbers = Array.from({ length: 400 }, (_, i) => i);
    const order: number[] = [];
    commands.length = 0;
    await Promise.all(numbers.map((n) => db.withLock('L', () => order.push(n))));
    assert.deepEqual([commands.length, order], [1200, numbers]);
  });

  it('gets a free lock after its gap, also if time passes only on request', async () => {
    const { cluster } = await start({ nodes: 1, autoAdvance: false });
    const db = cluster.connect();
    await db.withLock('L', () => cluster.advance('1s'));
    await db.lock('L');
  });

  it('keeps its time limit and its signal while it is not the first', async () => {
    const { cluster } = await start({ nodes: 1 });
    const db = cluster.connect();
    await db.lock('L', { ttl: '1h' });
    const stop = new AbortController();
    const waits = [{}, { wait: '1s' }, { signal: stop.signal }, {}].map((options) =>
      watch(db.withLock('L', options, () => {})),
    );
    await cluster.advance(500);
    stop.abort('enough');
    await cluster.advance(600);
    assert.ok(waits[1]!.error instanceof LockedError);
    assert.equal(waits[2]!.error, 'enough');
    // The holder in this client doesn't notice this.
    await db.delete('L');
    await cluster.advance(500);
    assert.deepEqual([waits[0]!.state, waits[3]!.state], ['fulfilled', 'fulfilled']);
  });
});

describe('a lock that a transaction around withLock requires', { skip: slow }, () => {
  it('is kept until the commit, conflict or failure', async () => {
    const { cluster, warnings } = await start();
    const db = cluster.connect();
    const queue = db.queue('q', { backoff: 0 });
    let calls = 0;
    queue.work((_, { tx }) =>
      db.withLock('L', async (lock) => {
        tx.require(lock);
        tx.set('n', Number(await tx.get('n')) + 1);
        if (++calls === 1) await db.set('n', 10);
        if (calls === 2) throw new Error('no luck');
      }),
    );
    await queue.add(1);
    await cluster.advance('1s');
    assert.deepEqual(
      [calls, await db.get('n'), await allKeys(db), warnings.length],
      [3, '11', ['n'], 1],
    );
  });

  it("can't block that transaction for ever", async () => {
    const db = (await start()).cluster.connect({ timeout: '1s' });
    const done = db.transaction(async (tx) => {
      for (let i = 0; i < 2; i++) await db.withLock('L', { ttl: '1h' }, (lock) => tx.require(lock));
    });
    await assert.rejects(done, LockLostError);
    await assert.rejects(done, /can't take it twice/);
    assert.equal(await db.get('L'), null);
  });
});
