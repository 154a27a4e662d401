import assert from 'node:assert/strict';
import { type EventEmitter, once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { after, before, describe, it } from 'node:test';
import KeyvRedis, { type RedisClientConnectionType } from '@keyv/redis';
import { createCache } from 'cache-manager';
import { RedisStore } from 'connect-redis';
import session from 'express-session';
import { Cluster as IoredisCluster, Redis } from 'ioredis';
import { Keyv } from 'keyv';
import { RateLimiterRedis } from 'rate-limiter-flexible';
import { createClient } from 'redis';
import Leader from 'redis-leader';
import { fetchWhole } from '../../fetch-whole.ts';
import { until } from '../../until.ts';
import { Cluster } from '../cluster.ts';
import { forIoredisCluster, forNodeRedisCluster } from '../endpoint.ts';
import { closableCluster } from './client-drivers.ts';
import { ENTRANCES, type Entrance } from './entrances.ts';

// Popular packages, each set up as its own documentation shows. docs/from-redis/packages.md says
// which client to give them. `npm run packages` tries more of them.

/** Uses a package once. Rejects if something is wrong. */
type Use = () => Promise<void>;

function testPackages(entrance: Entrance): void {
  let cluster: Cluster;
  const uses = new Map<string, Use>();
  const closing: (() => unknown)[] = [];
  const clients: EventEmitter[] = [];

  before(async () => {
    cluster = await Cluster.start({ ...entrance.options, flags: () => ['--follower=proxy'] });
    const nodes = cluster.atNodes();
    // A plain client knows one node, which must survive the kill.
    const [follower] = cluster.others(await cluster.leader());
    const at = entrance.endpointOf(cluster, follower!);
    const whole = () =>
      closableCluster({
        ...forNodeRedisCluster(nodes),
        topologyRefreshOnReconnectionAttemptStrategy: 50,
      });
    const ofNodeRedis = {
      createClient: createClient(at.nodeRedis),
      ...(entrance.isGateway ? {} : { createCluster: whole() }),
    };
    const ioredis = entrance.isGateway
      ? new Redis(at.ioredis)
      : new IoredisCluster(...forIoredisCluster(nodes));
    closing.push(() => ioredis.disconnect());
    clients.push(...Object.values(ofNodeRedis), ioredis);
    for (const client of clients) client.on('error', () => {});
    for (const [name, client] of Object.entries(ofNodeRedis)) {
      closing.push(() => client.destroy());
      await client.connect();
      uses.set(`connect-redis with ${name}`, await sessions(client));
      uses.set(`@keyv/redis with ${name}`, keyv(client as RedisClientConnectionType));
      uses.set(`cache-manager with ${name}`, cache(client as RedisClientConnectionType));
      uses.set(`rate-limiter-flexible with ${name}`, limiter(client, true));
    }
    uses.set('rate-limiter-flexible with ioredis', limiter(ioredis, false));
    uses.set('redis-leader with ioredis', election(ioredis));
  });
  after(async () => {
    for (const close of closing) close();
    await cluster.close();
  });

  /** An HTTP server that counts the requests of a session. */
  async function sessions(client: unknown): Promise<Use> {
    const handle = session({
      store: new RedisStore({
        client: client as ReturnType<typeof createClient>,
        prefix: 'myapp:',
      }),
      resave: false,
      saveUninitialized: false,
      secret: 'keyboard cat',
    });
    const server = createServer((request: IncomingMessage, response: ServerResponse) => {
      handle(request, response, (error?: Error) => {
        if (error !== undefined) response.statusCode = 500;
        const { session } = request as unknown as { session?: { count?: number } };
        if (session !== undefined) session.count = (session.count ?? 0) + 1;
        response.end(String(session?.count));
      });
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    closing.push(() => server.close().closeAllConnections());
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    let cookie = '';
    let count = 0;
    return async () => {
      const response = await fetchWhole(url, { headers: { cookie } });
      const shown = Number(response.text);
      cookie = response.headers.get('set-cookie')?.split(';')[0] ?? cookie;
      assert.ok(shown > count, `the session's count is ${shown} after ${count}`);
      count = shown;
    };
  }

  function keyv(client: RedisClientConnectionType): Use {
    const store = new Keyv(new KeyvRedis(client));
    store.on('error', () => {});
    let count = 0;
    return async () => {
      const value = ++count;
      await store.set('foo', value, 60_000);
      assert.equal(await store.get('foo'), value);
    };
  }

  function cache(client: RedisClientConnectionType): Use {
    const store = new Keyv({ store: new KeyvRedis(client) });
    store.on('error', () => {});
    // The types of cache-manager 7 expect Keyv 5, and so does its `wrap`.
    const cached = createCache({ ttl: 60_000, stores: [store as never] });
    let count = 0;
    return async () => {
      const value = ++count;
      await cached.set('bar', value);
      assert.equal(await cached.get('bar'), value);
    };
  }

  function limiter(storeClient: unknown, useRedisPackage: boolean): Use {
    const limits = new RateLimiterRedis({
      storeClient,
      useRedisPackage,
      points: 2,
      duration: 60,
    });
    let count = 0;
    return async () => {
      const user = `user${++count}-${useRedisPackage}-${Math.random()}`;
      assert.equal((await limits.consume(user)).remainingPoints, 1);
      assert.equal((await limits.consume(user)).remainingPoints, 0);
      const refusal = await limits.consume(user).catch((reason) => reason);
      assert.ok(refusal.msBeforeNext > 0, String(refusal));
    };
  }

  function election(client: Redis | IoredisCluster): Use {
    const candidate = new Leader(client, { ttl: 2000, wait: 100 });
    candidate.on('error', () => {});
    candidate.elect();
    closing.unshift(() => candidate.stop());
    return () =>
      new Promise((resolve, reject) => {
        candidate.isLeader((error: Error | null, isLeader: boolean) => {
          if (isLeader) resolve();
          else reject(error ?? new Error('not elected'));
        });
      });
  }

  /** Waits until every package works. */
  async function allWork(): Promise<void> {
    await Promise.all(
      [...uses].map(async ([name, use]) => {
        let problem: unknown;
        const attempt = () =>
          use().then(
            () => true,
            (error) => {
              problem = error;
              return null;
            },
          );
        await until(attempt, () => `${name}: ${problem}`);
      }),
    );
  }

  it('run as their documentation shows', allWork);

  it('go on when their client reports an unreachable node', () => {
    // A listener that throws would end the process of a user.
    for (const client of clients) client.emit('error', new Error('connect ECONNREFUSED'));
  });

  it('recover after kill -9 of the leader', async () => {
    await cluster.kill(await cluster.leader());
    await allWork();
  });
}

for (const entrance of ENTRANCES)
  describe(`popular packages ${entrance.title}`, () => testPackages(entrance));
