import type { Redis } from 'ioredis';
import type { Database } from '../../../src/api/index.ts';
import {
  count,
  done,
  job,
  json,
  type LibraryCase,
  parse,
  type Stored,
  scan,
  shared,
  stringify,
} from './case.ts';

const RELEASE =
  "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end";

/** The lock of Redis's manual. */
async function locked(redis: Redis, id: string, run: () => unknown = done): Promise<void> {
  await redis.set(`lock:${id}`, id, 'PX', 10_000, 'NX');
  await run();
  await redis.eval(RELEASE, 1, `lock:${id}`, id);
}

const coordination: readonly LibraryCase[] = [
  job(
    'db.lock and lock.release',
    async ({ db }, { id }) => (await db.lock(`lock:${id}`)).release(),
    ({ redis }, { id }) => locked(redis, id),
  ),
  job(
    'db.withLock and tx.require',
    ({ db }, { id }) =>
      db.withLock(`lock:${id}`, (held) =>
        db.transaction((tx) => {
          tx.require(held);
          tx.increment(`n:${id}`);
        }),
      ),
    ({ redis, own }, { id }) =>
      locked(redis, id, () =>
        Promise.all([own.watch(`lock:${id}`), own.get(`lock:${id}`)]).then(() =>
          own.multi().incr(`n:${id}`).exec(),
        ),
      ),
  ),
  job(
    'db.elect, db.leader and election.close',
    async ({ db }, { id }) => {
      const elected = Promise.withResolvers<void>();
      const election = db.elect(`lock:${id}`, () => elected.resolve());
      await elected.promise;
      await db.leader(`lock:${id}`);
      await election.close();
    },
    ({ redis }, { id }) => locked(redis, id, () => redis.get(`lock:${id}`)),
  ),
  job(
    'map.hold, heldKey.set and heldKey.release',
    async ({ db }, { id, record }) => {
      const held = await db.map<Stored>('held:').hold(id, record);
      await held.set(record);
      await held.release();
    },
    async ({ redis }, { id, record }) => {
      for (let i = 0; i < 2; i++) await redis.set(`held:${id}`, stringify(record), 'PX', 10_000);
      await redis.del(`held:${id}`);
    },
  ),
  shared(
    job(
      'db.limit',
      ({ db }, { id }) => db.limit(`rate:${id}`, { count: 1000, per: '1s' }),
      ({ redis }, { id }) => redis.multi().incr(`n:${id}`).expire(`n:${id}`, 1).exec().then(done),
    ),
  ),
];

const BURST = 20;
const burst = (send: (i: number) => Promise<unknown>): Promise<unknown> =>
  Promise.all(Array.from({ length: BURST }, (_, i) => send(i)));

/** Reads the items of a burst while it is sent. */
async function receive(
  items: AsyncIterable<unknown>,
  send: (i: number) => Promise<unknown>,
): Promise<void> {
  const sent = burst(send);
  let left = BURST;
  for await (const _ of items) if (--left === 0) break;
  await sent;
}

/** Subscribes, receives a burst of messages, and unsubscribes. */
async function subscribed(
  own: Redis,
  channel: string,
  send: (i: number) => Promise<unknown>,
): Promise<void> {
  const all = Promise.withResolvers<void>();
  let left = BURST;
  own.on('message', () => --left === 0 && all.resolve());
  await own.subscribe(channel);
  await Promise.all([burst(send), all.promise]);
  await own.removeAllListeners('message').unsubscribe(channel);
}

/** Redis has no feed of changes, so a writer publishes what it sets. */
const announced: LibraryCase['theirs'] = ({ redis, own }, { id, record }) =>
  subscribed(own, `feed:${id}`, () => {
    const text = stringify(record);
    return Promise.all([redis.set(`feed:${id}:`, text), redis.publish(`feed:${id}`, text)]);
  });

const feeds: readonly LibraryCase[] = [
  job(
    `db.subscribe, ${BURST} of subscription.messages and subscription.close`,
    async ({ db }, { id, text }) => {
      const subscription = await db.subscribe(`news:${id}`);
      await receive(subscription.messages(), () => db.publish(`news:${id}`, text));
      subscription.close();
    },
    ({ redis, own }, { id, text }) =>
      subscribed(own, `news:${id}`, () => redis.publish(`news:${id}`, text)),
  ),
  job(
    `db.changes of ${BURST} writes, and feed.close`,
    async ({ db }, { id, record }) => {
      const feed = await db.changes(`feed:${id}:`);
      await receive(feed, () => db.set(`feed:${id}:`, stringify(record)));
      feed.close();
    },
    announced,
  ),
  job(
    `map.changes of ${BURST} writes`,
    async ({ db }, { id, record }) => {
      const map = db.map<Stored>(`feed:${id}:`);
      await using feed = await map.changes();
      await receive(feed, () => map.set('key', record));
    },
    announced,
  ),
  job(
    'map.mirror, mirror.get, mirror.has and mirror.close',
    async ({ db }, { id }) => {
      const mirror = await json(db).mirror();
      const found = mirror.has(id) && mirror.get(id);
      mirror.close();
      return found;
    },
    async ({ redis, own }) => {
      await own.subscribe('json');
      const all = (await redis.mget(await scan(redis, 'json:*'))).map(parse);
      await own.unsubscribe('json');
      return all[0];
    },
  ),
  job(
    'db.watchLeader and leaderWatch.close',
    async ({ db }, { id }) => (await db.watchLeader(`lock:${id}`)).close(),
    async ({ redis, own }, { id }) => {
      await own.subscribe(`lock:${id}`);
      await redis.get(`lock:${id}`);
      await own.unsubscribe(`lock:${id}`);
    },
  ),
];

const queue = (db: Database, id: string) => db.queue<Stored>(`queue:${id}`);

/** ioredis has no jobs. These cases use the reliable queue of Redis's manual; the benchmark `jobs` has BullMQ. */
const queues: readonly LibraryCase[] = [
  job(
    `db.queue, ${BURST} of queue.add, queue.work and worker.close`,
    async ({ db }, { id, record }) => {
      const all = Promise.withResolvers<void>();
      let left = BURST;
      await burst(() => queue(db, id).add(record));
      const worker = queue(db, id).work(() => --left === 0 && all.resolve());
      await all.promise;
      await worker.close();
    },
    async ({ redis, own }, { id, record }) => {
      await burst(() => redis.lpush(`waiting:${id}`, stringify(record)));
      for (let i = 0; i < BURST; i++) {
        const taken = await own.brpoplpush(`waiting:${id}`, `active:${id}`, 1);
        parse(taken);
        await redis.lrem(`active:${id}`, 1, taken!);
      }
    },
  ),
  job(
    'queue.add, queue.get, queue.retry and queue.remove',
    async ({ db }, { id, record }) => {
      await queue(db, id).add(record, { id: 'job' });
      await queue(db, id).get('job');
      await queue(db, id).retry('job');
      await queue(db, id).remove('job');
    },
    async ({ redis }, { id, record }) => {
      await redis
        .multi()
        .hset(`jobs:${id}`, 'job', stringify(record))
        .lpush(`waiting:${id}`, 'job')
        .exec();
      await redis.hget(`jobs:${id}`, 'job').then(parse);
      await redis.lrem(`failed:${id}`, 1, 'job');
      await redis.multi().hdel(`jobs:${id}`, 'job').lrem(`waiting:${id}`, 1, 'job').exec();
    },
  ),
  job(
    'queue.counts',
    ({ db }, { id }) => queue(db, id).counts(),
    ({ redis }, { id }) =>
      redis
        .multi()
        .llen(`waiting:${id}`)
        .llen(`active:${id}`)
        .llen(`failed:${id}`)
        .exec()
        .then(done),
  ),
  job(
    'queue.failed',
    ({ db }, { id }) => count(queue(db, id).failed()),
    async ({ redis }, { id }) => (await redis.lrange(`failed:${id}`, 0, -1)).length,
  ),
];

export const coordinationCases: readonly LibraryCase[] = [...coordination, ...feeds, ...queues];
