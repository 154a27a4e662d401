import assert from 'node:assert/strict';
import { once } from 'node:events';
import { promisify } from 'node:util';
import express from 'express';
import { rateLimit } from 'express-rate-limit';
import { RedisStore } from 'rate-limit-redis';
import { RateLimiterRedis } from 'rate-limiter-flexible';
import Limiter from 'ratelimiter';
import { isIoredis, isNodeRedisCluster } from './clients.mjs';

export const limiters = {
  'rate-limiter-flexible'(client) {
    const limiter = new RateLimiterRedis({
      storeClient: client,
      useRedisPackage: !isIoredis(client),
      points: 2,
      duration: 60,
    });
    return async (id) => {
      assert.equal((await limiter.consume(id)).remainingPoints, 1);
      assert.equal((await limiter.consume(id)).remainingPoints, 0);
      const refusal = await limiter.consume(id).catch((reason) => reason);
      if (refusal instanceof Error) throw refusal;
      assert.ok(refusal.msBeforeNext > 0);
    };
  },

  ratelimiter: (client) => async (id) => {
    const limiter = new Limiter({ id, db: client, max: 2 });
    const get = promisify(limiter.get.bind(limiter));
    for (const remaining of [2, 1, 0]) assert.equal((await get()).remaining, remaining);
  },

  /** An HTTP server that counts the requests of each user. */
  async 'rate-limit-redis'(client) {
    const app = express();
    app.use(
      rateLimit({
        windowMs: 15 * 60 * 1000,
        max: 2,
        standardHeaders: true,
        legacyHeaders: false,
        keyGenerator: (request) => request.get('x-user'),
        store: new RedisStore(sender(client)),
      }),
    );
    app.get('/', (_, response) => response.end());
    const server = app.listen(0, '127.0.0.1');
    await once(server, 'listening');
    const url = `http://127.0.0.1:${server.address().port}`;
    return async (id) => {
      const statuses = [];
      for (let i = 0; i < 3; i++) {
        const response = await fetch(url, { headers: { 'x-user': id } });
        statuses.push(response.status);
        await response.text();
      }
      assert.deepEqual(statuses, [200, 200, 429]);
    };
  },
};

/** How rate-limit-redis sends a command with each client. */
function sender(client) {
  if (isIoredis(client)) {
    return { sendCommand: (command, ...args) => client.call(command, ...args) };
  }
  if (isNodeRedisCluster(client)) {
    return {
      sendCommandCluster: ({ key, isReadOnly, command }) =>
        client.sendCommand(key, isReadOnly, command),
    };
  }
  return { sendCommand: (...args) => client.sendCommand(args) };
}
