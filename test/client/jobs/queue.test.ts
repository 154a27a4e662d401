import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { type FailedJob, UsageError } from '../../../src/api/index.ts';
import { QUEUE_PARTS, queueKey, queueOfKey } from '../../../src/client/jobs/queue-layout.ts';
import { slow } from '../../amount.ts';
import { ONE_NODE_IF_QUICK, worlds } from '../test-world.ts';
import { allKeys, forever, nowOf } from './helpers.ts';

const start = worlds(ONE_NODE_IF_QUICK);
const quiet = { onProblem: () => {} };
const fail = (): never => {
  throw new Error('no luck');
};

describe('a queue', () => {
  it('runs jobs in the order in which they became due, and leaves nothing behind', {
    skip: slow,
  }, async () => {
    const { cluster, warnings } = await start();
    const db = cluster.connect();
    const queue = db.queue<number>('q');
    await queue.add(-1, { delay: '1s' });
    await cluster.advance('2s');
    const numbers = Array.from({ length: 300 }, (_, i) => i);
    // These ids don't sort in the order of the calls.
    await Promise.all(numbers.map((n) => queue.add(n, { id: `id${1000 - n}` })));
    await queue.add(300, { delay: '100s' });
    assert.deepEqual(await queue.counts(), { waiting: 301, delayed: 1, running: 0, failed: 0 });
    const seen: number[] = [];
    queue.work((n) => void seen.push(n), { concurrency: 7 });
    await cluster.advance('40s');
    assert.deepEqual(seen, [-1, ...numbers]);
    await cluster.advance('1m');
    assert.deepEqual([seen.at(-1), await allKeys(db), warnings], [300, [], []]);
  });

  it('has run a delayed job when advance returns', { skip: slow }, async () => {
    const { cluster } = await start();
    const db = cluster.connect();
    const queue = db.queue('q');
    queue.work((_, { tx }) => tx.increment('done'));
    await Promise.all(Array.from({ length: 50 }, () => queue.add(1, { delay: '1m' })));
    await cluster.advance('1m');
    assert.equal(await db.get('done'), '50');
  });

  it('adds a job with an id only while there is none with that id', { skip: slow }, async () => {
    const { cluster } = await start();
    const queue = cluster.connect().queue<string>('q');
    assert.deepEqual(
      [await queue.add('a', { id: 'x' }), await queue.add('b', { id: 'x' })],
      ['x', null],
    );
    const seen: string[] = [];
    queue.work((text, { tx }) => {
      seen.push(text);
      if (text === 'a') tx.in(queue).add('again', { id: 'x' });
    });
    await cluster.advance('1s');
    assert.equal(await queue.add('c', { id: 'x' }), 'x');
    await cluster.advance('1s');
    assert.deepEqual(seen, ['a', 'again', 'c']);
  });

  it('retries with a backoff that doubles, and keeps a job that has failed for good', {
    skip: slow,
  }, async () => {
    const { cluster, warnings } = await start();
    const db = cluster.connect();
    const queue = db.queue<{ to: string }>('q', { attempts: 3, backoff: '2s' });
    const times: number[] = [];
    let isBroken = true;
    queue.work((_, { tx }) => {
      times.push(nowOf(db));
      tx.increment('sent');
      if (isBroken) fail();
    });
    const id = await queue.add({ to: 'ann' });
    await cluster.advance('20s');
    const gaps = times.slice(1).map((ms, i) => Math.round((ms - times[i]!) / 100));
    assert.deepEqual([gaps, await db.get('sent')], [[20, 40], null]);
    assert.equal(warnings.at(-1), `the queue q, job ${id}, attempt 3 of 3: no luck`);
    const { failedAt, ...job } = (await queue.failed().next()).value as FailedJob<unknown>;
    assert.deepEqual(job, { id, payload: { to: 'ann' }, attempts: 3, error: 'no luck' });
    assert.ok(Math.abs(failedAt - 1000 * Number((await db.call<string[]>('TIME'))[0])) < 20_000);
    isBroken = false;
    assert.deepEqual([await queue.retry(id!), await queue.retry(id!)], [true, false]);
    await cluster.advance('1s');
    assert.deepEqual(await allKeys(db), ['sent']);
  });

  it('lists each failed job once, while they are retried and removed', { skip: slow }, async () => {
    const { cluster } = await start();
    const db = cluster.connect();
    const queue = db.queue<string>('q', { attempts: 1 });
    const payloadOf = (i: number) => 'x'.repeat(i < 5 ? 100_000 : 1);
    await Promise.all(Array.from({ length: 250 }, (_, i) => queue.add(payloadOf(i))));
    queue.work(fail, { concurrency: 50, ...quiet });
    await cluster.advance('2s');
    for (const act of ['retry', 'remove'] as const) {
      let count = 0;
      for await (const { id } of queue.failed()) count += Number(await queue[act](id));
      assert.equal(count, 250);
      await cluster.advance('1s');
    }
    assert.deepEqual([await allKeys(db), await queue.remove('none')], [[], false]);
  });

  it('checks payloads when they are added, and again in the worker', { skip: slow }, async () => {
    const { cluster } = await start();
    const db = cluster.connect();
    const schema = (value: unknown) => (typeof value === 'number' ? value : fail());
    const queue = db.queue('q', { schema, attempts: 2 });
    await assert.rejects(queue.add('text' as never), /no luck/);
    await db.queue('q').add('text');
    await queue.add(1);
    const seen: number[] = [];
    queue.work((n) => void seen.push(n), quiet);
    await cluster.advance('3s');
    assert.deepEqual([seen, (await queue.failed().next()).value?.payload], [[1], 'text']);
  });

  it('keeps the order of calls whose asynchronous schema takes different times', {
    skip: slow,
  }, async () => {
    const { cluster } = await start();
    const db = cluster.connect();
    const validate = async (value: unknown) => {
      if (value === 1) await db.get('elsewhere');
      return { value: value as number };
    };
    const queue = db.queue<number>('q', { schema: { '~standard': { validate } } });
    await Promise.all([queue.add(1), queue.add(2), db.queue('q').add(3)]);
    const seen: number[] = [];
    queue.work((n) => void seen.push(n));
    await cluster.advance('1s');
    assert.deepEqual(seen, [1, 2, 3]);
  });

  it('takes any name, id, payload and delay', { skip: slow }, async () => {
    const { cluster, warnings } = await start();
    const odd = '{a}*"\\ ü\n:queue:jobs';
    const queue = cluster.connect().queue(odd, { attempts: 2, backoff: 0 });
    const payloads = [null, false, 0, '', odd, 2 ** 53 - 1, { a: [] }];
    for (const [i, payload] of payloads.entries()) await queue.add(payload, { id: odd + i });
    await queue.add('never', { delay: Number.MAX_SAFE_INTEGER });
    const seen: unknown[] = [];
    queue.work(
      (payload, { attempt, id }) => (attempt === 1 ? fail() : seen.push([id, payload])),
      quiet,
    );
    await cluster.advance('2s');
    assert.deepEqual(
      seen,
      payloads.map((payload, i) => [odd + i, payload]),
    );
    assert.deepEqual([(await queue.counts()).delayed, warnings], [1, []]);
  });

  it('takes a computed delay that is negative or a fraction', async () => {
    const { cluster } = await start();
    const queue = cluster.connect().queue('q');
    for (const delay of [-5, 0.3, 1e-9]) await queue.add(1, { delay });
    await cluster.advance('10ms');
    assert.equal((await queue.counts()).waiting, 3);
  });

  it("joins a transaction of another client, but not another cluster's", {
    skip: slow,
  }, async () => {
    const [here, there] = [(await start()).cluster, (await start()).cluster];
    const [db, other] = [here.connect(), there.connect()];
    const targets = [
      other.queue('q'),
      other.map('m:'),
      other.hash('h'),
      other.list('l'),
      other.setOf('s'),
      other.sortedSet('z'),
    ];
    for (const target of targets) {
      const done = db.transaction((tx) => [tx.set('written', 1), tx.in<unknown>(target)]);
      await assert.rejects(done, { code: 'USAGE', message: /another cluster/ });
    }
    assert.deepEqual(await allKeys(db), []);
    await db.transaction((tx) => tx.in(here.connect().queue('q')).add(1));
    assert.equal((await db.queue('q').counts()).waiting, 1);
  });

  it('refuses arguments that make no sense', async () => {
    const db = (await start()).cluster.connect();
    const queue = db.queue('q');
    assert.throws(() => db.queue(''), UsageError);
    assert.throws(() => db.queue('q', { attempts: 0 }), /attempts must be a whole number/);
    assert.throws(() => queue.work(() => {}, { concurrency: 1.5 }), UsageError);
    assert.throws(() => queue.work(undefined as never), UsageError);
    for (const options of [{ delay: Number.NaN }, { delay: 'soon' }, { id: '' }]) {
      await assert.rejects(queue.add(1, options), UsageError);
    }
    await assert.rejects(queue.add(undefined), UsageError);
    assert.deepEqual(await allKeys(db), []);
  });

  it('refuses new jobs at maxmemory, and can still be emptied', { skip: slow }, async () => {
    const { cluster } = await start();
    const db = cluster.connect();
    const queue = db.queue('q', { backoff: 10, lease: '1s' });
    await Promise.all(Array.from({ length: 100 }, () => queue.add('x'.repeat(200))));
    await db.call('CONFIG', 'SET', 'maxmemory', '100');
    await assert.rejects(queue.add(1), { replyCode: 'OOM' });
    const options = { concurrency: 20, ...quiet };
    queue.work((_, { attempt, tx }) => (attempt === 1 ? fail() : tx.increment('done')), options);
    await cluster.advance('3s');
    assert.deepEqual([await allKeys(db), await db.get('done')], [['done'], '100']);
  });
});

describe('the keys of a queue', () => {
  it('are a stored format', { skip: slow }, async () => {
    const { cluster } = await start();
    const db = cluster.connect();
    const queue = db.queue<{ n: number }>('mails', { attempts: 1, lease: '30s' });
    for (const [n, id] of ['bad', 'busy', 'next'].entries()) await queue.add({ n }, { id });
    await queue.add({ n: 3 }, { id: 'later', delay: '100s' });
    queue.work(({ n }) => (n === 0 ? fail() : forever()), quiet);
    await cluster.advance('100ms');
    const [seconds] = await db.call<string[]>('TIME');
    const tensOfSeconds = async (part: string) =>
      (await db.call<string[]>('ZRANGE', `mails:queue:${part}`, 0, -1, 'WITHSCORES')).map(
        (text, i) =>
          i % 2 === 0 ? text : Math.abs(Math.round((Number(text) / 1e6 - Number(seconds)) / 10)),
      );
    assert.deepEqual(
      await allKeys(db),
      ['failed', 'jobs', 'running', 'state', 'waiting', 'wake'].map(
        (part) => `mails:queue:${part}`,
      ),
    );
    assert.deepEqual(await tensOfSeconds('waiting'), ['next', 0, 'later', 10]);
    assert.deepEqual(await tensOfSeconds('running'), ['busy', 3]);
    assert.deepEqual(await tensOfSeconds('failed'), ['bad', 0]);
    assert.equal(await db.call('HGET', 'mails:queue:jobs', 'next'), '{"n":2}');
    const [bad, ...others] = await db.call<string[]>(
      'HMGET',
      'mails:queue:state',
      'bad',
      'busy',
      'next',
    );
    assert.match(bad!, /^\{"attempts":1,"error":"no luck","stack":"Error: no luck\\n.*"\}$/);
    assert.deepEqual(others, ['{"attempts":1,"holder":"client2:1/2"}', null]);
  });

  it('can be told from other keys', () => {
    for (const part of QUEUE_PARTS) {
      assert.deepEqual(queueOfKey(queueKey('a:queue:b', part)), { name: 'a:queue:b', part });
    }
    for (const key of ['jobs', ':queue:jobs', 'a:queue:other', 'abcdefjobs']) {
      assert.equal(queueOfKey(key), null);
    }
  });
});
