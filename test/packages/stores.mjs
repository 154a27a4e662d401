import assert from 'node:assert/strict';
import { once } from 'node:events';
import { withAdapter } from '@fortedigital/nextjs-cache-handler/cluster/adapter';
import { ioredisAdapter } from '@fortedigital/nextjs-cache-handler/helpers/ioredisAdapter';
import createRedisHandler from '@fortedigital/nextjs-cache-handler/redis-strings';
import KeyvRedis from '@keyv/redis';
import { init } from '@launchdarkly/node-server-sdk';
import { RedisFeatureStore } from '@launchdarkly/node-server-sdk-redis';
import { createCache as createDedupe } from 'async-cache-dedupe';
import { createCache } from 'cache-manager';
import { RedisStore } from 'connect-redis';
import express from 'express';
import session from 'express-session';
import { Keyv } from 'keyv';
import { isIoredis, isNodeRedisCluster, logged } from './clients.mjs';

export const stores = {
  /** An HTTP server that counts the requests of a session. */
  async 'connect-redis'(client) {
    const app = express();
    app.use(
      session({
        store: new RedisStore({ client, prefix: 'myapp:' }),
        resave: false,
        saveUninitialized: false,
        secret: 'keyboard cat',
      }),
    );
    app.get('/', (request, response) => {
      request.session.count = (request.session.count ?? 0) + 1;
      response.end(String(request.session.count));
    });
    const server = app.listen(0, '127.0.0.1');
    await once(server, 'listening');
    const url = `http://127.0.0.1:${server.address().port}`;
    return async () => {
      const first = await fetch(url);
      assert.equal(await first.text(), '1');
      const cookie = first.headers.get('set-cookie').split(';')[0];
      const second = await fetch(url, { headers: { cookie } });
      assert.equal(await second.text(), '2');
    };
  },

  '@keyv/redis'(client) {
    const store = logged(new Keyv(new KeyvRedis(client)));
    return async (id) => {
      await store.set(id, 'value', 60_000);
      assert.equal(await store.get(id), 'value');
    };
  },

  'cache-manager'(client) {
    const cache = createCache({ stores: [logged(new Keyv({ store: new KeyvRedis(client) }))] });
    return async (id) => {
      await cache.set(id, 'value', 60_000);
      assert.equal(await cache.get(id), 'value');
    };
  },

  /** It hides all errors of the store, so only the number of queries shows whether it works. */
  'async-cache-dedupe'(client) {
    const options = { client, invalidation: { referencesTTL: 60 } };
    const cache = createDedupe({ ttl: 60, storage: { type: 'redis', options } });
    const queries = new Map();
    cache.define('fetchUser', { references: (id) => [`user:${id}`] }, async (id) => {
      queries.set(id, (queries.get(id) ?? 0) + 1);
      return queries.get(id);
    });
    return async (id) => {
      assert.deepEqual([await cache.fetchUser(id), await cache.fetchUser(id)], [1, 1]);
      await cache.invalidateAll(`user:${id}`);
      assert.equal(await cache.fetchUser(id), 2);
    };
  },

  /** The calls that Next.js makes for a page with a tag. */
  '@fortedigital/nextjs-cache-handler'(client) {
    const adapt = isNodeRedisCluster(client) ? withAdapter : (plain) => plain;
    const adapted = isIoredis(client) ? ioredisAdapter(client) : adapt(client);
    const handler = createRedisHandler({ client: adapted, keyPrefix: 'nextjs:' });
    const get = (id) => handler.get(id, { implicitTags: [] });
    return async (id) => {
      const value = { kind: 'PAGES', html: id };
      const lifespan = { expireAt: Math.ceil(Date.now() / 1000) + 60 };
      await handler.set(id, { value, lifespan, tags: [id], lastModified: Date.now() });
      assert.deepEqual((await get(id))?.value, value);
      await handler.revalidateTag(id);
      assert.equal(await get(id), null);
    };
  },

  /** With `useLdd` and without events, the SDK talks only to the store. */
  async '@launchdarkly/node-server-sdk-redis'(client) {
    const newStore = RedisFeatureStore({ client, prefix: '{flags}', cacheTTL: 0 });
    let store;
    const featureStore = (context) => (store = newStore(context));
    const flags = init('sdk-key', { featureStore, useLdd: true, sendEvents: false });
    await new Promise((resolve) => store.init({ features: {}, segments: {} }, resolve));
    return async (key) => {
      const flag = { key, version: 1, on: false, offVariation: 0, variations: [key] };
      await new Promise((resolve) => store.upsert({ namespace: 'features' }, flag, resolve));
      assert.equal(await flags.variation(key, { kind: 'user', key: 'ann' }, null), key);
    };
  },
};
