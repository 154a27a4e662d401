import assert from 'node:assert/strict';
import { createLock } from '@microfleet/ioredis-lock';
import { Redlock } from '@sesamecare-oss/redlock';
import { Mutex, Semaphore } from 'redis-semaphore';
import Redlock4 from 'redlock';
import { tryLock } from 'simple-redis-mutex';

// Each use takes another lock, because one that was held during a failover stays locked until it
// expires.

export const locks = {
  redlock(client) {
    const redlock = new Redlock4([client]);
    return async (id) => {
      const lock = await redlock.lock(`locks:account:${id}`, 1000);
      await lock.extend(1000);
      await lock.unlock();
    };
  },

  '@sesamecare-oss/redlock'(client) {
    const redlock = new Redlock([client]);
    return async (id) => {
      const result = await redlock.using(
        [`sender:${id}`, `recipient:${id}`],
        5000,
        async (signal) => {
          if (signal.aborted) throw signal.error;
          return 'sent';
        },
      );
      assert.equal(result, 'sent');
    };
  },

  'redis-semaphore': (client) => async (id) => {
    const mutex = new Mutex(client, `lockingResource:${id}`);
    const semaphore = (options) => new Semaphore(client, `resource:${id}`, 2, options);
    const holders = [mutex, semaphore(), semaphore()];
    for (const holder of holders) await holder.acquire();
    try {
      assert.ok(holders.every((holder) => holder.isAcquired));
      assert.equal(await semaphore({ acquireAttemptsLimit: 1 }).tryAcquire(), false);
    } finally {
      for (const holder of holders) await holder.release();
    }
  },

  '@microfleet/ioredis-lock': (client) => async (id) => {
    const lock = createLock(client, { timeout: 20_000, retries: 3, delay: 100 });
    await lock.acquire(`app:feature:${id}`);
    await lock.release();
  },

  /** Its `lock` ends the process if a command fails. */
  'simple-redis-mutex': (client) => async (id) => {
    const [hasLock, release] = await tryLock(client, `resource-${id}`);
    assert.ok(hasLock && release.fencingToken > 0);
    await release();
  },
};
