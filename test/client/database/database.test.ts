import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { describe, it } from 'node:test';
import {
  ConflictError,
  connect,
  type DkvsError,
  LockedError,
  LockLostError,
  ReplyError,
  type TypedChange,
  UsageError,
} from '../../../src/api/index.ts';
import { ANY_READ } from '../../../src/client/nodes/node-state.ts';
import { slow } from '../../amount.ts';
import { page } from '../../structure/documents.ts';
import { OneNode } from './one-node.ts';

const node = new OneNode();

/** Waits for a condition that the cluster will fulfil. */
async function until(isTrue: () => boolean): Promise<void> {
  while (!isTrue()) await new Promise((resolve) => setTimeout(resolve, 5));
}

it('connect takes options alone, but no object that may name other nodes', async (t) => {
  const { env } = process;
  t.after(() => {
    process.env = env;
  });
  process.env = { DKVS_CONNECT: node.address, DKVS_DATABASE: '3' };
  await using db = connect({ timeout: '45s' });
  await db.ready();
  assert.deepEqual([db['caller'].timeoutMs, db['client'].database], [45_000, 3]);
  for (const other of [{ host: 'db1', timeout: 1 }, new URL('dkvs://db1')])
    assert.throws(() => connect(other as never), /as in connect\('db1:7001/);
  assert.throws(() => connect({ db: 5 } as never), /no option db$/);
});

describe('plain values', () => {
  it('are text, or bytes', async () => {
    const db = node.connect();
    assert.equal(await db.get('plain'), null);
    assert.equal(await db.set('plain', 'grüße'), true);
    assert.equal(await db.get('plain'), 'grüße');
    assert.deepEqual(await db.bytes.get('plain'), new TextEncoder().encode('grüße'));
    const bytes = Uint8Array.of(0, 255, 13, 10);
    await db.bytes.set('plain', bytes);
    assert.deepEqual(await db.bytes.get('plain'), bytes);
    await db.set('plain', 7);
    assert.equal(await db.get('plain'), '7');
    assert.deepEqual(await db.getMany(['plain', 'missing', 'plain']), ['7', null, '7']);
    assert.deepEqual([await db.delete('plain'), await db.delete('plain')], [true, false]);
  });

  it('can be too long for one reply together', { skip: slow }, async () => {
    const db = node.connect();
    const map = db.map<string>('long:');
    const names = Array.from({ length: 18 }, (_, i) => `${i}`);
    const text = 'x'.repeat(1_000_000);
    for (const name of names) await map.set(name, text);
    const values = await db.getMany(names.map((name) => `long:${name}`));
    assert.deepEqual(
      values.map((value) => value?.length),
      names.map(() => text.length + 2),
    );
    const found: string[] = [];
    for await (const [name] of map.entries()) found.push(name);
    assert.deepEqual(found.sort(), names.sort());
    for (const name of names) await map.delete(name);
  });

  it('are written under conditions', async () => {
    const db = node.connect();
    assert.equal(await db.set('a', 1, { ifAbsent: true }), true);
    assert.equal(await db.set('a', 2, { ifAbsent: true }), false);
    assert.equal(await db.set('a', 3, { ifValue: 2 }), false);
    assert.equal(await db.set('a', 3, { ifValue: 1 }), true);
    const { revision, value } = (await db.entry('a'))!;
    assert.equal(value, '3');
    assert.equal(await db.set('a', 4, { ifRevision: revision }), true);
    assert.equal(await db.set('a', 5, { ifRevision: revision }), false);
    assert.equal(await db.delete('a', { ifValue: 5 }), false);
    assert.equal(await db.delete('a', { ifValue: 4 }), true);
    assert.equal(await db.entry('a'), null);
  });

  it('expire', async () => {
    const db = node.connect();
    await db.set('e', 1, { ttl: '1h' });
    const leftMs = (await db.entry('e'))!.expiresAt! - Date.now();
    assert.ok(leftMs > 3_500_000 && leftMs <= 3_600_500, `${leftMs}`);
    await db.set('e', 2, { keepTtl: true });
    assert.notEqual((await db.entry('e'))!.expiresAt, null);
    assert.equal(await db.expire('e', null), true);
    assert.equal(await db.expire('e', null), true);
    assert.equal((await db.entry('e'))!.expiresAt, null);
    assert.equal(await db.expire('missing', null), false);
    assert.equal(await db.expire('e', 1), true);
    while ((await db.get('e')) !== null) await new Promise((resolve) => setTimeout(resolve, 5));
  });

  it('are counted', async () => {
    const db = node.connect();
    const sums = await Promise.all(Array.from({ length: 50 }, () => db.increment('n', 2)));
    assert.deepEqual(
      sums.sort((a, b) => a - b),
      Array.from({ length: 50 }, (_, i) => 2 * i + 2),
    );
    assert.equal(await db.increment('n', -0.5), 99.5);
    await assert.rejects(db.increment('n', Number.NaN), UsageError);
  });

  it('are found by their prefix, which may look like a pattern', async () => {
    const db = node.connect();
    for (const key of ['k*1', 'k*2', 'kx3', 'k\\4']) await db.set(key, 1);
    const keys: string[] = [];
    for await (const key of db.keys('k*')) keys.push(key);
    assert.deepEqual(keys.sort(), ['k*1', 'k*2']);
    const binary = Uint8Array.of(107, 42, 255);
    await db.bytes.set(binary, 1);
    const found: Uint8Array[] = [];
    for await (const key of db.bytes.keys(binary)) found.push(key);
    assert.deepEqual(found, [binary]);
  });

  it('refuse wrong arguments, and say which', async () => {
    const db = node.connect();
    await assert.rejects(db.set('u', undefined as unknown as string), /the value must be text/);
    await assert.rejects(db.set('u', {} as string), /an object: db\.map\(\) stores objects/);
    await assert.rejects(db.get(''), /the key must not be empty/);
    await assert.rejects(db.set('u', 1, { ttl: '10 parsecs' }), /ttl must be a time such as/);
    await assert.rejects(db.set('u', 1, { ttl: 0 }), /ttl must be a time/);
    await assert.rejects(db.set('u', 1, { ifAbsent: true, ifValue: 2 }), /ifAbsent excludes/);
    await db.set('u', 'text');
    await assert.rejects(db.increment('u'), ReplyError);
  });

  it('refuse what programs in plain JavaScript may get wrong', async () => {
    const db = node.connect();
    const nothing = undefined as never;
    const wrong: readonly (readonly [() => unknown, RegExp])[] = [
      [() => db.set('u', 1, 'EX' as never), /must be a plain object, not "EX". Use ttl/],
      [() => db.set('u', 1, { EX: 60 } as never), /no option EX. Use ttl/],
      [() => db.set('u', 1, { ifRevision: 'x' as never }), /ifRevision must be a revision/],
      [() => db.getMany('u' as never), /the keys must be a list, not "u"/],
      [() => db.command('GET u' as never), /the command must be a list/],
      [() => db.publish(nothing, 'hello'), /the channel must be text/],
      [() => db.subscribe(nothing), /the channel must be text/],
      [() => db.changes(nothing ?? (null as never)), /the prefix must be text/],
      [() => db.keys(null as never).next(), /the prefix must be text/],
      [() => db.transaction(nothing), /the transaction must be a function, not undefined/],
      [() => db.lock(nothing), /the name of the lock must be text/],
      [() => db.withLock('u', {}, nothing), /withLock must be a function/],
      [() => db.elect('u', {}, nothing), /elect must be a function/],
      [() => db.map('u:').get(nothing), /the key must be text/],
      [() => db.map('u:').update('1', nothing), /the change must be a function/],
      [() => connect(7001 as never), /the nodes must be a list, not 7001/],
    ];
    for (const [call, message] of wrong) {
      const outcome = (async () => await call())();
      await assert.rejects(outcome, (error: DkvsError) => {
        assert.match(error.message, message);
        return error instanceof UsageError;
      });
    }
  });
});

describe('errors', () => {
  const failure = (call: Promise<unknown>): Promise<DkvsError> =>
    call.then(
      () => assert.fail('it must fail'),
      (error: DkvsError) => error,
    );

  it('name the command, its key and the node, and where the program has called', async () => {
    const db = node.connect();
    await db.set('word', 'text');
    async function countVisits(): Promise<void> {
      await db.increment('word');
    }
    const error = await failure(countVisits());
    assert.ok(error instanceof ReplyError);
    assert.equal(error.replyCode, 'ERR');
    assert.match(
      error.message,
      /^ERR value is not an integer .* \(INCRBY word at 127\.0\.0\.1:\d+\)$/,
    );
    assert.deepEqual([error.command, error.key], ['INCRBY', 'word']);
    assert.ok(error.message.includes(error.node!));
    assert.match(error.stack!, /countVisits/);
    const inTransaction = await failure(db.transaction((tx) => tx.increment('word')));
    assert.deepEqual([inTransaction.command, inTransaction.key], ['INCRBY', 'word']);
    await db.command(['RPUSH', 'list', 1]);
    assert.match((await failure(db.entry('list'))).message, /^WRONGTYPE .* \(GETREV list\)$/);
    const inMap = await failure(db.map('wo').update('rd', (value) => value));
    assert.match(inMap.message, /^word has a value that isn't JSON/);
  });

  it('of a cluster that is away say the same', async () => {
    const db = connect('127.0.0.1:1', { timeout: 200 });
    async function readFlag(): Promise<void> {
      await db.get('flag');
    }
    const error = await failure(readFlag());
    assert.match(
      error.message,
      /^GET flag: No node reachable \(127\.0\.0\.1:1: connection refused\)\.$/,
    );
    assert.match(error.stack!, /readFlag/);
    async function listen(): Promise<void> {
      await db.subscribe('news');
    }
    assert.match((await failure(listen())).stack!, /listen/);
    db.close();
    assert.match(
      (await failure(db.transaction((tx) => tx.delete('a')))).message,
      /^db\.transaction a: the client is closed/,
    );
  });
});

interface Job {
  readonly attempts: number;
}

describe('a map', () => {
  it('stores objects', async () => {
    const jobs = node.connect().map<Job>('job:');
    await jobs.set('1', { attempts: 0 });
    await jobs.set('2', { attempts: 5 });
    assert.deepEqual(await jobs.get('1'), { attempts: 0 });
    assert.equal(await jobs.get('3'), null);
    const found = new Map<string, Job>();
    for await (const [key, job] of jobs.entries()) found.set(key, job);
    assert.deepEqual([...found].sort(), [
      ['1', { attempts: 0 }],
      ['2', { attempts: 5 }],
    ]);
    assert.equal(await jobs.delete('2'), true);
    await assert.rejects(jobs.set('4', undefined as unknown as Job), /can't be stored as JSON/);
  });

  it('loses no update', { skip: slow }, async () => {
    const clients = Array.from({ length: 4 }, () => node.connect().map<Job>('update:'));
    await clients[0]!.set('1', { attempts: 0 });
    const tries = clients.flatMap((jobs) =>
      Array.from({ length: 10 }, () =>
        jobs.update('1', ({ attempts }) => ({ attempts: attempts + 1 })),
      ),
    );
    await Promise.all(tries);
    assert.deepEqual(await clients[1]!.get('1'), { attempts: 40 });
    assert.equal(await clients[0]!.update('none', (job) => job), null);
    const initial = { attempts: 1 };
    assert.deepEqual(await clients[0]!.update('none', (job) => job, { initial }), initial);
    assert.equal(await clients[0]!.update('none', () => null), null);
    assert.equal(await clients[0]!.get('none'), null);
  });

  it('keeps the TTL of an updated value, or gives it a new one', async () => {
    const db = node.connect();
    const plain = db.map<Job>('ttl:');
    await plain.set('1', { attempts: 0 }, { ttl: '1h' });
    await plain.update('1', (job) => job);
    assert.notEqual((await db.entry('ttl:1'))!.expiresAt, null);
    const short = db.map<Job>('ttl:', { ttl: '1m' });
    await short.update('1', (job) => job);
    assert.ok((await db.entry('ttl:1'))!.expiresAt! < Date.now() + 120_000);
  });

  it('checks values with a schema', async () => {
    const db = node.connect();
    const schema = {
      '~standard': {
        validate: (value: unknown) =>
          typeof value === 'number' ? { value } : { issues: [{ message: 'Expected a number' }] },
      },
    };
    const numbers = db.map<number>('schema:', { schema });
    await db.set('schema:good', '1');
    await db.set('schema:bad', '"text"');
    assert.equal(await numbers.get('good'), 1);
    await assert.rejects(numbers.get('bad'), /schema:bad: Expected a number/);
  });

  it('is mirrored in memory', async () => {
    const db = node.connect();
    const flags = db.map<boolean>('flag:');
    await flags.set('a', true);
    const seen: TypedChange<boolean>[] = [];
    const mirror = await flags.mirror({ onChange: (change) => seen.push(change) });
    assert.deepEqual([...mirror], [['a', true]]);
    await flags.set('b', false);
    await flags.delete('a');
    await until(() => seen.length === 2);
    assert.deepEqual([mirror.get('a'), mirror.get('b'), mirror.size], [undefined, false, 1]);
    mirror.close();
    await flags.set('c', true);
    assert.equal(mirror.has('c'), false);
  });

  it('tells its changes from the moment on at which the promise resolves', async () => {
    const flags = node.connect().map<number>('changes:');
    const changes = await flags.changes();
    await flags.set('a', 1);
    await flags.set('a', 2);
    await flags.delete('a');
    const found: unknown[] = [];
    for await (const { event, key, value } of changes) {
      found.push([event, key, value]);
      if (event === 'del') changes.close();
    }
    assert.deepEqual(found, [
      ['set', 'a', 1],
      ['set', 'a', 2],
      ['del', 'a', null],
    ]);
  });
});

describe('a transaction', () => {
  it('sees its own writes, and is done at once', async () => {
    const db = node.connect();
    await db.set('stock', 1);
    const left = await db.transaction(async (tx) => {
      if (Number(await tx.get('stock')) === 0) return 0;
      tx.increment('stock', -1);
      tx.set('order:1', 'paid');
      assert.equal(await tx.get('order:1'), 'paid');
      tx.delete('order:0');
      assert.equal(await tx.get('order:0'), null);
      return Number(await tx.get('stock'));
    });
    assert.equal(left, 0);
    assert.deepEqual(await db.getMany(['stock', 'order:1']), ['0', 'paid']);
  });

  it('begins again if another client changes what it has read', { skip: slow }, async () => {
    const db = node.connect();
    await db.set('t', 1);
    let runs = 0;
    await db.transaction(async (tx) => {
      const value = Number(await tx.get('t'));
      if (++runs === 1) await db.set('t', 10);
      tx.set('t', value + 1);
    });
    assert.deepEqual([runs, await db.get('t')], [2, '11']);
    const busy = db.transaction(async (tx) => {
      await tx.get('t');
      await db.increment('t');
      tx.set('other', 1);
    });
    await assert.rejects(busy, ConflictError);
    assert.equal(await db.get('other'), null);
  });

  it('sees one value of a key, even if it asks for it twice at the same time', async () => {
    const db = node.connect();
    await db.set('twice', 1);
    let runs = 0;
    const seen = await db.transaction(async (tx) => {
      const first = tx.get('twice');
      const other = ++runs === 1 ? db.set('twice', 2) : null;
      const second = tx.get('twice');
      await other;
      tx.set('seen', 1);
      return [await first, await second];
    });
    assert.deepEqual(seen, ['2', '2']);
  });

  it('writes nothing if its function throws', async () => {
    const db = node.connect();
    const failing = db.transaction((tx) => {
      tx.set('never', 1);
      throw new Error('no');
    });
    await assert.rejects(failing, /^Error: no$/);
    assert.equal(await db.get('never'), null);
  });
});

describe('a lock', () => {
  it('has one holder at a time, with ever higher tokens', async () => {
    const clients = [node.connect(), node.connect(), node.connect()];
    const tokens: number[] = [];
    let holders = 0;
    // Callers of one client exclude each other, too.
    await Promise.all(
      [...clients, ...clients].map((db) =>
        db.withLock('turn', { ttl: '30s' }, async ({ signal, token }) => {
          assert.equal(++holders, 1);
          tokens.push(token);
          await new Promise((resolve) => setTimeout(resolve, 5));
          assert.equal(signal.aborted, false);
          holders--;
        }),
      ),
    );
    assert.deepEqual(
      tokens,
      [...tokens].sort((a, b) => a - b),
    );
    assert.equal(new Set(tokens).size, 6);
  });

  it('is refused in time while another client has it', async () => {
    const [first, second] = [node.connect(), node.connect()];
    const lock = await first.lock('held', { ttl: '30s' });
    await assert.rejects(second.lock('held', { wait: 0 }), LockedError);
    assert.equal(await lock.release(), true);
    assert.equal(lock.signal.aborted, true);
    await using again = await second.lock('held', { wait: 0 });
    assert.ok(again.token > lock.token);
  });

  it('refuses a key that has a value, instead of waiting forever', async () => {
    const db = node.connect();
    await db.set('value', 1);
    await assert.rejects(db.lock('value'), UsageError);
    await db.set('value', 1, { ttl: 200 });
    await using lock = await db.lock('value');
    assert.ok(lock.token > 0);
  });

  it('tells its holder when it is lost', async () => {
    const db = node.connect();
    const lock = await db.lock('stolen', { ttl: 300 });
    await db.delete('stolen');
    await until(() => lock.signal.aborted);
    assert.ok((lock.signal as AbortSignal).reason instanceof LockLostError);
    assert.equal(await lock.release(), false);
  });
});

describe('an election', () => {
  it('has one leader, and the next one when it leaves', async () => {
    const leaders: string[] = [];
    const elections = ['a', 'b'].map((name) =>
      node.connect().elect('chief', { ttl: '30s' }, ({ signal }) => {
        leaders.push(name);
        assert.equal(signal.aborted, false);
      }),
    );
    await until(() => leaders.length === 1);
    const first = elections.findIndex(({ isLeader }) => isLeader);
    await elections[first]!.close();
    await until(() => leaders.length === 2);
    assert.notEqual(leaders[0], leaders[1]);
    await elections[1 - first]!.close();
    assert.equal(elections[1 - first]!.isLeader, false);
  });
});

describe('a subscription', () => {
  it('begins at a node that has caught up, also if its user may use few keys', async () => {
    const rules = ['on', 'nopass', '~app:*', '&*', '+@read', '+@pubsub'];
    await node.connect().command(['ACL', 'SETUSER', 'app', ...rules]);
    const app = node.connect({ user: 'app', password: 'any' });
    assert.equal((await app.command(ANY_READ)).kind, 'array');
    (await app.subscribe('news')).close();
  });

  it('has every message since its promise resolved', async () => {
    const [db, other] = [node.connect(), node.connect()];
    const news = await db.subscribe('news');
    const all = await db.subscribe('n*', { pattern: true });
    const twin = await db.subscribe('news');
    for (const text of ['a', 'b', 'c']) await other.publish('news', text);
    for (const subscription of [news, all, twin]) {
      const texts: string[] = [];
      for await (const text of subscription) if (texts.push(text) === 3) break;
      assert.deepEqual(texts, ['a', 'b', 'c']);
    }
    twin.close();
    await other.publish('news', 'd');
    for await (const text of news) {
      assert.equal(text, 'd');
      break;
    }
    news.close();
    const again = await db.subscribe('news');
    await other.publish('news', 'e');
    for await (const text of again) {
      assert.equal(text, 'e');
      again.close();
    }
  });
});

describe('an error', () => {
  it('is known by its class, even from another copy of the library', async () => {
    const name = 'dkvs';
    const [module, copy] = [await import(name), createRequire(import.meta.url)(name)];
    assert.notEqual(module.ReplyError, copy.ReplyError);
    const error = new copy.ReplyError('ERR no');
    assert.ok(error instanceof module.ReplyError && error instanceof module.DkvsError);
    assert.ok(!(error instanceof module.UnavailableError));
    assert.ok(new copy.ConflictError('x') instanceof module.UnavailableError);
    assert.ok(!(new copy.UnavailableError('x') instanceof module.ConflictError));
    class Own extends ReplyError {}
    assert.ok(!(error instanceof Own) && new Own('ERR') instanceof Own);
    assert.ok(new Own('ERR') instanceof module.ReplyError);
    const others: readonly unknown[] = [null, 'text', new Error('x'), Object.create(null)];
    for (const other of others) assert.ok(!(other instanceof module.DkvsError));
  });
});

it("the manual's monitoring user sees the memory, but no value", { skip: slow }, async () => {
  const [line] = /^ACL SETUSER exporter .*/m.exec(page('docs/operating/monitoring.md').text)!;
  await node.connect().command(line.split(' '));
  const exporter = node.connect({ user: 'exporter', password: 'PASSWORD' });
  assert.match(await exporter.call<string>('INFO'), /^used_memory:/m);
  await assert.rejects(exporter.get('plain'), /NOPERM/);
});
