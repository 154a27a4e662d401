import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import {
  LockedError,
  LockLostError,
  UnavailableError,
  UnknownOutcomeError,
} from '../../../src/api/index.ts';
import { slow } from '../../amount.ts';
import { OneNode } from '../database/one-node.ts';
import { aborted, killAll, watch, worlds } from '../test-world.ts';

const start = worlds();
const node = new OneNode();

describe('a lock', () => {
  it('needs no options', { skip: slow }, async () => {
    const db = (await start()).cluster.connect();
    assert.equal(await db.withLock('lock', undefined as never, () => 1), 1);
    assert.equal(await db.withLock('lock', ({ signal }) => signal.aborted), false);
  });

  it('is not called locked because a failover made the attempt slow', { skip: slow }, async () => {
    const { cluster } = await start();
    const db = cluster.connect();
    await db.set('leader', 'known');
    cluster.freeze('leader');
    const lock = await db.lock('lock', { wait: 0, ttl: '3s' });
    assert.equal(lock.signal.aborted, false);
    await assert.rejects(db.lock('lock', { wait: 0 }), LockedError);
  });

  it('ends its wait in time without a reachable node', { skip: slow }, async () => {
    for (const outage of ['kill', 'cutOff'] as const) {
      const { cluster } = await start();
      const [db, unconnected] = [cluster.connect(), cluster.connect()];
      await db.set('leader', 'known');
      for (const name of cluster.names) cluster[outage](name);
      const controller = new AbortController();
      const timed = watch(db.lock('a', { wait: '1s' }));
      const cancelled = watch(db.lock('b', { signal: controller.signal }));
      await cluster.advance('600ms');
      controller.abort('enough');
      await cluster.advance('600ms');
      // The first attempt was sent on the old connection, so the node may have got it.
      assert.ok(timed.error instanceof UnknownOutcomeError, outage);
      const unsent = unconnected.lock('c', { wait: '1s' });
      await assert.rejects(
        unsent,
        (error) => error instanceof UnavailableError && !(error instanceof LockedError),
      );
      assert.equal(cancelled.error, 'enough');
    }
  });

  it('makes withLock throw after a loss', { skip: slow }, async () => {
    const world = await start();
    const db = world.cluster.connect();
    const result = watch(
      db.withLock('b', { ttl: '1s' }, async ({ signal }) => {
        killAll(world);
        await aborted(signal);
      }),
    );
    await world.cluster.advance('2s');
    assert.ok(result.error instanceof LockLostError);
    assert.deepEqual([result.error.outcome, world.warnings], ['unknown', []]);
  });
});

describe('a holder that blocks its process', () => {
  it('learns of its loss as soon as it looks, or yields', { skip: slow }, async () => {
    const run = node.program(`
      const [looking, listening] = await Promise.all(['a', 'b'].map((name) => db.lock(name, { ttl: '1500ms' })));
      let isTold = false;
      listening.signal.addEventListener('abort', () => (isTold = true));
      const isToldEarly = listening.signal.aborted;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1100);
      console.log(looking.signal.aborted);
      await new Promise((resolve) => setTimeout(resolve));
      console.log(isTold || isToldEarly);
      db.close();`);
    assert.deepEqual(await run.exited, [0, null]);
    assert.equal(run.text, 'true\ntrue\n');
  });
});
