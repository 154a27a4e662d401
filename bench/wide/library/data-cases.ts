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

const values: readonly LibraryCase[] = [
  shared(
    job(
      'db.get',
      ({ db }, { id }) => db.get(`text:${id}`),
      ({ redis }, { id }) => redis.get(`text:${id}`),
    ),
  ),
  job(
    'db.get of text that is not ASCII',
    ({ db }, { id }) => db.get(`wide:${id}`),
    ({ redis }, { id }) => redis.get(`wide:${id}`),
  ),
  job(
    'db.get of bytes',
    ({ db }, { id }) => db.bytes.get(`text:${id}`),
    ({ redis }, { id }) => redis.getBuffer(`text:${id}`).then(done),
  ),
  shared(
    job(
      'db.set',
      ({ db }, { id, text }) => db.set(`text:${id}`, text),
      ({ redis }, { id, text }) => redis.set(`text:${id}`, text).then(done),
    ),
  ),
  job(
    'db.set with a TTL',
    ({ db }, { id, text }) => db.set(`text:${id}`, text, { ttl: '1h' }),
    ({ redis }, { id, text }) => redis.set(`text:${id}`, text, 'EX', 3600).then(done),
  ),
  shared(
    job(
      'db.set and db.get',
      async ({ db }, { id, text }) =>
        (await Promise.all([db.set(`text:${id}`, text), db.get(`text:${id}`)]))[1],
      async ({ redis }, { id, text }) =>
        (await Promise.all([redis.set(`text:${id}`, text), redis.get(`text:${id}`)]))[1],
    ),
  ),
  job(
    'db.getMany',
    ({ db }, { ids }) => db.getMany(ids.slice(0, 10).map((id) => `text:${id}`)),
    ({ redis }, { ids }) => redis.mget(ids.slice(0, 10).map((id) => `text:${id}`)),
  ),
  shared(
    job(
      'db.increment',
      ({ db }, { id }) => db.increment(`n:${id}`),
      ({ redis }, { id }) => redis.incr(`n:${id}`).then(done),
    ),
  ),
  job(
    'db.delete',
    ({ db }, { id }) => db.delete(`none:${id}`),
    ({ redis }, { id }) => redis.del(`none:${id}`).then(Boolean),
  ),
  job(
    'db.expire',
    ({ db }, { id }) => db.expire(`text:${id}`, '1h'),
    ({ redis }, { id }) => redis.expire(`text:${id}`, 3600).then(Boolean),
  ),
  job(
    'db.entry',
    ({ db }, { id }) => db.entry(`text:${id}`),
    ({ redis }, { id }) =>
      redis.multi().get(`text:${id}`).pexpiretime(`text:${id}`).exec().then(done),
  ),
  job(
    'db.keys',
    ({ db }) => count(db.keys('text:')),
    async ({ redis }) => (await scan(redis, 'text:*')).length,
  ),
  job(
    'db.ready',
    ({ db }) => db.ready(),
    ({ redis }) => redis.ping().then(done),
  ),
  job(
    'db.command',
    ({ db }, { id }) => db.command(['HGETALL', `hash:${id}`]),
    ({ redis }, { id }) => redis.hgetallBuffer(`hash:${id}`).then(done),
  ),
  job(
    'db.call',
    ({ db }, { id }) => db.call('LRANGE', `list:${id}`, 0, -1),
    ({ redis }, { id }) => redis.lrange(`list:${id}`, 0, -1),
  ),
  job(
    'db.publish',
    ({ db }, { text }) => db.publish('news', text),
    ({ redis }, { text }) => redis.publish('news', text).then(done),
  ),
];

/** The optimistic transaction of ioredis. Each caller has its own key, so it needs no second attempt. */
async function watched(own: Redis, key: string, change: (old: string) => string): Promise<void> {
  const [, old] = await Promise.all([own.watch(key), own.get(key)]);
  await own.multi().set(key, change(old!)).exec();
}

const next = (old: Stored): Stored => ({ ...old, n: old.n + 1 });

const maps: readonly LibraryCase[] = [
  job(
    'db.map and map.get',
    ({ db }, { id }) => json(db).get(id),
    ({ redis }, { id }) => redis.get(`json:${id}`).then(parse),
  ),
  job(
    'map.getMany',
    ({ db }, { ids }) => json(db).getMany(ids.slice(0, 10)),
    async ({ redis }, { ids }) =>
      (await redis.mget(ids.slice(0, 10).map((id) => `json:${id}`))).map(parse),
  ),
  job(
    'map.set',
    ({ db }, { id, record }) => json(db).set(id, record),
    ({ redis }, { id, record }) => redis.set(`json:${id}`, stringify(record)).then(done),
  ),
  job(
    'map.update',
    ({ db }, { id }) => json(db).update(id, next),
    ({ own }, { id }) => watched(own, `json:${id}`, (old) => stringify(next(parse(old)))),
  ),
  job(
    'map.delete',
    ({ db }, { id }) => json(db).delete(`none:${id}`),
    ({ redis }, { id }) => redis.del(`json:none:${id}`).then(Boolean),
  ),
  job(
    'map.entries',
    ({ db }) => count(json(db).entries()),
    async ({ redis }) => (await redis.mget(await scan(redis, 'json:*'))).map(parse).length,
  ),
];

const hash = (db: Database, id: string) => db.hash<Stored>(`hash:${id}`);
const list = (db: Database, id: string) => db.list<Stored>(`list:${id}`);
const set = (db: Database, id: string) => db.setOf(`set:${id}`);
const sorted = (db: Database, id: string) => db.sortedSet(`zset:${id}`);

const scored = (flat: readonly string[]): number =>
  Array.from({ length: flat.length / 2 }, (_, i) => [flat[2 * i], Number(flat[2 * i + 1])]).length;

const collections: readonly LibraryCase[] = [
  job(
    'db.hash and hash.get',
    ({ db }, { id, names }) => hash(db, id).get(names[0]!),
    ({ redis }, { id, names }) => redis.hget(`hash:${id}`, names[0]!).then(parse),
  ),
  job(
    'hash.getMany',
    ({ db }, { id, names }) => hash(db, id).getMany(names),
    async ({ redis }, { id, names }) => (await redis.hmget(`hash:${id}`, ...names)).map(parse),
  ),
  job(
    'hash.has',
    ({ db }, { id }) => hash(db, id).has('no'),
    ({ redis }, { id }) => redis.hexists(`hash:${id}`, 'no').then(Boolean),
  ),
  job(
    'hash.size',
    ({ db }, { id }) => hash(db, id).size(),
    ({ redis }, { id }) => redis.hlen(`hash:${id}`),
  ),
  job(
    'hash.entries',
    ({ db }, { id }) => count(hash(db, id).entries()),
    async ({ redis }, { id }) => Object.values(await redis.hgetall(`hash:${id}`)).map(parse).length,
  ),
  job(
    'hash.set and hash.delete',
    ({ db }, { id, record }) =>
      hash(db, id)
        .set('new', record)
        .then(() => hash(db, id).delete('new')),
    ({ redis }, { id, record }) =>
      redis
        .hset(`hash:${id}`, 'new', stringify(record))
        .then(() => redis.hdel(`hash:${id}`, 'new')),
  ),
  job(
    'hash.setMany',
    ({ db }, { id, names, record }) =>
      hash(db, id).setMany(names.map((name) => [name, record] as const)),
    ({ redis }, { id, names, record }) =>
      redis.hset(
        `hash:${id}`,
        names.flatMap((name) => [name, stringify(record)]),
      ),
  ),
  job(
    'hash.increment',
    ({ db }, { id }) => db.hash<number>(`hash:${id}`).increment('n'),
    ({ redis }, { id }) => redis.hincrby(`hash:${id}`, 'n', 1).then(done),
  ),
  job(
    'db.list and list.at',
    ({ db }, { id }) => list(db, id).at(1),
    ({ redis }, { id }) => redis.lindex(`list:${id}`, 1).then(parse),
  ),
  job(
    'list.slice',
    ({ db }, { id }) => list(db, id).slice(),
    async ({ redis }, { id }) => (await redis.lrange(`list:${id}`, 0, -1)).map(parse),
  ),
  job(
    'list.values',
    ({ db }, { id }) => count(list(db, id).values()),
    async ({ redis }, { id }) => (await redis.lrange(`list:${id}`, 0, -1)).map(parse).length,
  ),
  job(
    'list.size',
    ({ db }, { id }) => list(db, id).size(),
    ({ redis }, { id }) => redis.llen(`list:${id}`),
  ),
  job(
    'list.push and list.shift',
    ({ db }, { id, record }) =>
      list(db, id)
        .push(record)
        .then(() => list(db, id).shift()),
    ({ redis }, { id, record }) =>
      redis
        .rpush(`list:${id}`, stringify(record))
        .then(() => redis.lpop(`list:${id}`))
        .then(parse),
  ),
  job(
    'list.unshift and list.pop',
    ({ db }, { id, record }) =>
      list(db, id)
        .unshift(record)
        .then(() => list(db, id).pop()),
    ({ redis }, { id, record }) =>
      redis
        .lpush(`list:${id}`, stringify(record))
        .then(() => redis.rpop(`list:${id}`))
        .then(parse),
  ),
  job(
    'list.trim',
    ({ db }, { id }) => list(db, id).trim(0),
    ({ redis }, { id }) => redis.ltrim(`list:${id}`, 0, -1).then(done),
  ),
  job(
    'db.setOf and set.has',
    ({ db }, { id }) => set(db, id).has('no'),
    ({ redis }, { id }) => redis.sismember(`set:${id}`, 'no').then(Boolean),
  ),
  job(
    'set.size',
    ({ db }, { id }) => set(db, id).size(),
    ({ redis }, { id }) => redis.scard(`set:${id}`),
  ),
  job(
    'set.values',
    ({ db }, { id }) => count(set(db, id).values()),
    async ({ redis }, { id }) => (await redis.smembers(`set:${id}`)).length,
  ),
  job(
    'set.delete and set.add',
    ({ db }, { id, names }) =>
      set(db, id)
        .delete(...names)
        .then(() => set(db, id).add(...names)),
    ({ redis }, { id, names }) =>
      redis.srem(`set:${id}`, ...names).then(() => redis.sadd(`set:${id}`, ...names)),
  ),
  job(
    'db.sortedSet and sortedSet.score',
    ({ db }, { id, names }) => sorted(db, id).score(names[1]!),
    ({ redis }, { id, names }) => redis.zscore(`zset:${id}`, names[1]!).then(Number),
  ),
  job(
    'sortedSet.rank',
    ({ db }, { id, names }) => sorted(db, id).rank(names[1]!),
    ({ redis }, { id, names }) => redis.zrevrank(`zset:${id}`, names[1]!).then(done),
  ),
  job(
    'sortedSet.top',
    async ({ db }, { id }) => (await sorted(db, id).top(5)).length,
    ({ redis }, { id }) => redis.zrevrange(`zset:${id}`, 0, 4, 'WITHSCORES').then(scored),
  ),
  job(
    'sortedSet.bottom',
    async ({ db }, { id }) => (await sorted(db, id).bottom(5)).length,
    ({ redis }, { id }) => redis.zrange(`zset:${id}`, 0, '4', 'WITHSCORES').then(scored),
  ),
  job(
    'sortedSet.entries',
    ({ db }, { id }) => count(sorted(db, id).entries()),
    ({ redis }, { id }) => redis.zrange(`zset:${id}`, 0, '-1', 'WITHSCORES').then(scored),
  ),
  job(
    'sortedSet.size',
    ({ db }, { id }) => sorted(db, id).size(),
    ({ redis }, { id }) => redis.zcard(`zset:${id}`),
  ),
  job(
    'sortedSet.increment',
    ({ db }, { id }) => sorted(db, id).increment('n'),
    ({ redis }, { id }) => redis.zincrby(`zset:${id}`, 1, 'n').then(done),
  ),
  job(
    'sortedSet.set and sortedSet.delete',
    ({ db }, { id }) =>
      sorted(db, id)
        .set('new', 1)
        .then(() => sorted(db, id).delete('new')),
    ({ redis }, { id }) =>
      redis.zadd(`zset:${id}`, 1, 'new').then(() => redis.zrem(`zset:${id}`, 'new')),
  ),
];

const transactions: readonly LibraryCase[] = [
  job(
    'db.transaction with tx.get and tx.set',
    ({ db }, { id }) =>
      db.transaction(async (tx) => tx.set(`text:${id}`, (await tx.get(`text:${id}`))!)),
    ({ own }, { id }) => watched(own, `text:${id}`, (old) => old),
  ),
  job(
    'tx.getBytes and tx.delete',
    ({ db }, { id }) =>
      db.transaction((tx) => tx.getBytes(`text:${id}`).then(() => tx.delete(`none:${id}`))),
    ({ own }, { id }) =>
      Promise.all([own.watch(`text:${id}`), own.getBuffer(`text:${id}`)])
        .then(() => own.multi().del(`none:${id}`).exec())
        .then(done),
  ),
  shared(
    job(
      'tx.increment and tx.expire',
      ({ db }, { id }) =>
        db.transaction((tx) => {
          tx.increment(`n:${id}`);
          tx.expire(`n:${id}`, '1h');
        }),
      ({ redis }, { id }) =>
        redis.multi().incr(`n:${id}`).expire(`n:${id}`, 3600).exec().then(done),
    ),
  ),
  job(
    'tx.in of a hash and a set',
    ({ db }, { id, record }) =>
      db.transaction((tx) => {
        tx.in(hash(db, id)).set('new', record);
        tx.in(set(db, id)).add('new');
      }),
    ({ redis }, { id, record }) =>
      redis
        .multi()
        .hset(`hash:${id}`, 'new', stringify(record))
        .sadd(`set:${id}`, 'new')
        .exec()
        .then(done),
  ),
];

export const dataCases: readonly LibraryCase[] = [
  ...values,
  ...maps,
  ...collections,
  ...transactions,
];
