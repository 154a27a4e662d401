import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { LockLostError } from '../../../src/api/index.ts';
import type { ClusterNode } from '../../../src/sim/test-cluster/cluster-node.ts';
import { slow } from '../../amount.ts';
import { aborted, killAll, restartAll, type World, watch, worlds } from '../test-world.ts';
import { allKeys, forever, nowOf, sleep } from './helpers.ts';

const start = worlds();
const quiet = { onProblem: () => {} };

/** Cuts off a client. The first one that a test connects is number 2. */
function isolate({ cluster }: World, client: number): void {
  for (const name of cluster.names) cluster['network'].cut(name, `client${client}`);
}

const entries = ({ cluster }: World): number =>
  Math.max(...(cluster['nodes'] as readonly ClusterNode[]).map(({ lastIndex }) => lastIndex));

describe('a worker', () => {
  it('keeps a long job by renewing its lease, and runs no more than its concurrency', {
    skip: slow,
  }, async () => {
    const { cluster, warnings } = await start();
    const db = cluster.connect();
    const queue = db.queue('q', { lease: '1s' });
    let [started, running, most] = [0, 0, 0];
    const handler = async () => {
      started++;
      most = Math.max(most, ++running);
      await sleep(db, 3000);
      running--;
    };
    for (let i = 0; i < 2; i++) queue.work(handler, { concurrency: 2 });
    await Promise.all(Array.from({ length: 7 }, () => queue.add(1)));
    await cluster.advance('7s');
    assert.deepEqual([started, running, most, warnings, await allKeys(db)], [7, 0, 4, [], []]);
  });

  it('needs one round trip for each job', { skip: slow }, async () => {
    const { cluster } = await start();
    const db = cluster.connect();
    const queue = db.queue('q');
    const firstMs = nowOf(db);
    for (let i = 0; i < 50; i++) await queue.add(i);
    const addingMs = nowOf(db) - firstMs;
    const times: number[] = [];
    queue.work(() => times.push(nowOf(db)));
    await cluster.advance('2s');
    assert.ok(times.length === 50 && times.at(-1)! - times[0]! < 1.6 * addingMs);
  });

  it('with room for more jobs is ready for the next one as soon as a short job has ended', {
    skip: slow,
  }, async () => {
    const { cluster } = await start();
    const db = cluster.connect();
    const queue = db.queue('q');
    let onJob = () => {};
    queue.work(() => onJob(), { concurrency: 10 });
    await cluster.advance('1s');
    const firstMs = nowOf(db);
    for (let i = 0; i < 20; i++) {
      const started = new Promise<void>((resolve) => {
        onJob = resolve;
      });
      await Promise.all([queue.add(i), started]);
    }
    const eachMs = (nowOf(db) - firstMs) / 20;
    assert.ok(eachMs < 5, `each job has waited ${eachMs} ms`);
  });

  // The seed decides which worker is first at the wake-up.
  for (const seed of [1, 2, 3, 4, 5]) {
    it(`takes over the job of a dead worker when its lease ends (seed ${seed})`, {
      skip: slow || (seed > 1 && slow),
    }, async () => {
      const { cluster } = await start({ seed });
      const [dying, db] = [cluster.connect(), cluster.connect()];
      dying.queue('q', { lease: '3s' }).work(forever, { concurrency: 5, ...quiet });
      await cluster.advance('1s');
      const runs: number[][] = [];
      const queue = db.queue('q', { lease: '3s' });
      queue.work(
        (_, { attempt }) => void runs.push([attempt, Math.round((nowOf(db) - sinceMs) / 500)]),
      );
      await cluster.advance('1s');
      const sinceMs = nowOf(db);
      await queue.add(1);
      await cluster.advance('100ms');
      dying.close();
      await cluster.advance('4s');
      assert.deepEqual(runs, [[2, 6]]);
    });
  }

  for (const takesSignal of [true, false]) {
    it(`that is late writes nothing, ${takesSignal ? 'with' : 'without'} its signal`, {
      skip: slow,
    }, async () => {
      const world = await start();
      const { cluster } = world;
      const [late, db] = [cluster.connect(), cluster.connect()];
      const problems: Error[] = [];
      let signal: AbortSignal | undefined;
      late.queue('q', { lease: '2s' }).work(
        async (_, job) => {
          if (takesSignal) signal = job.signal;
          job.tx.set('late', 1);
          await sleep(db, 8000);
        },
        { onProblem: (error) => problems.push(error) },
      );
      const queue = db.queue('q', { lease: '2s' });
      await queue.add(1);
      await cluster.advance('200ms');
      isolate(world, 2);
      queue.work(async (_, { tx }) => {
        tx.set('second', 1);
        await sleep(db, 9000);
      });
      await cluster.advance('4s');
      assert.equal(signal?.aborted, takesSignal || undefined);
      cluster.reconnect();
      await cluster.advance('10s');
      assert.deepEqual(await allKeys(db), ['second']);
      assert.ok(problems.length === 1 && problems[0] instanceof LockLostError, String(problems));
    });
  }

  it("can't finish a job that was removed while it ran", { skip: slow }, async () => {
    const { cluster, warnings } = await start();
    const db = cluster.connect();
    const queue = db.queue('q');
    queue.work(async (_, { id, tx }) => {
      tx.set('written', 1);
      await queue.remove(id);
    });
    await queue.add(1);
    await cluster.advance('1s');
    assert.deepEqual(await allKeys(db), []);
    assert.match(warnings.join(), /was removed/);
  });

  it('calls the handler again after a conflict, without using an attempt', {
    skip: slow,
  }, async () => {
    const { cluster, warnings } = await start();
    const attempts: number[] = [];
    for (let i = 0; i < 3; i++) {
      const queue = cluster.connect().queue<number[]>('q', { attempts: 1 });
      queue.work(
        async (amounts, { attempt, tx }) => {
          attempts.push(attempt);
          tx.set('sum', Number(await tx.get('sum')) + amounts.pop()!);
        },
        { concurrency: 5 },
      );
    }
    const db = cluster.connect();
    await Promise.all(Array.from({ length: 60 }, () => db.queue('q').add([1])));
    await cluster.advance('10s');
    assert.deepEqual([await db.get('sum'), warnings], ['60', []]);
    assert.ok(attempts.length > 60 && attempts.every((attempt) => attempt === 1));
  });

  it('runs a handler once although the reply to its commit is lost', { skip: slow }, async () => {
    const world = await start();
    const { cluster } = world;
    const db = cluster.connect({ timeout: '1s' });
    const queue = db.queue('q');
    let runs = 0;
    queue.work(async (_, { tx }) => {
      runs++;
      tx.set('n', Number(await tx.get('n')) + 1);
      for (const name of cluster.names) cluster['network'].cutOneWay(name, 'client2');
    }, quiet);
    await queue.add(1);
    await cluster.advance('3s');
    cluster.reconnect();
    await cluster.advance('5s');
    assert.deepEqual([runs, await db.get('n'), await allKeys(db)], [1, '1', ['n']]);
  });

  it('fails an attempt whose writes the cluster refuses, or that takes too long', {
    skip: slow,
  }, async () => {
    const { cluster } = await start();
    const db = cluster.connect();
    await db.set('text', 'a');
    const queue = db.queue<string>('q', { attempts: 2, timeout: '2s' });
    const signals: AbortSignal[] = [];
    queue.work(async (kind, { signal, tx }) => {
      tx.set('written', 1);
      if (kind === 'refused') return tx.increment('text');
      if (kind === 'odd') throw Object.create(null);
      signals.push(signal);
      await forever();
    }, quiet);
    for (const kind of ['endless', 'refused', 'odd']) await queue.add(kind, { id: kind });
    await cluster.advance('10s');
    const errors: string[] = [];
    for await (const { error } of queue.failed()) errors.push(error);
    assert.match(
      errors.sort().join('\n'),
      /^ERR value is not an integer.*\na value.*\njob endless has timed out/,
    );
    assert.deepEqual(
      [signals.map((one) => one.aborted), await db.get('written')],
      [[true, true], null],
    );
  });

  it('fails an attempt that has blocked its process beyond the time limit', {
    skip: slow,
  }, async (t) => {
    const { cluster } = await start();
    const db = cluster.connect();
    const queue = db.queue('q', { attempts: 1, timeout: '100ms' });
    const { leaseClock } = db['caller'].host;
    const now = leaseClock.now.bind(leaseClock);
    let blockedMs = 0;
    t.mock.method(leaseClock, 'now', () => now() + blockedMs);
    queue.work((_, { tx }) => {
      blockedMs += 1000;
      tx.set('written', 1);
    }, quiet);
    await queue.add(1);
    await cluster.advance('1s');
    assert.deepEqual([await db.get('written'), (await queue.counts()).failed], [null, 1]);
  });

  it('reports a lease that is too short for the handler to start', { skip: slow }, async () => {
    const { cluster } = await start();
    const queue = cluster.connect().queue('q', { attempts: 2, backoff: 1, lease: 1 });
    const problems: string[] = [];
    queue.work(() => {}, { onProblem: ({ message }) => problems.push(message) });
    await queue.add(1);
    await cluster.advance('1s');
    assert.ok(problems.length >= 3 && problems.length <= 4);
    assert.equal((await queue.counts()).failed, 0);
    assert.match(problems[0]!, /not renewed for \d+ ms/);
  });

  it('gives up a job that kills its worker each time, but not the jobs beside it', {
    skip: slow,
  }, async () => {
    const { cluster } = await start();
    const db = cluster.connect();
    const options = { attempts: 4, lease: '2s' };
    const queue = db.queue<string>('q', options);
    await Promise.all(['a', 'poison', 'b', 'c'].map((kind) => queue.add(kind)));
    let deaths = 0;
    const spawn = () => {
      const own = cluster.connect();
      const handler = async (kind: string) => {
        await sleep(db, kind === 'poison' ? 5 : 20);
        if (kind !== 'poison') return;
        deaths++;
        own.close();
        spawn();
      };
      own.queue<string>('q', options).work(handler, { concurrency: 4, ...quiet });
    };
    spawn();
    await cluster.advance('20s');
    assert.deepEqual(await queue.counts(), { waiting: 0, delayed: 0, running: 0, failed: 1 });
    const { error, payload } = (await queue.failed().next()).value!;
    assert.deepEqual([deaths, payload], [4, 'poison']);
    assert.match(error, /lease expired/);
  });

  it('reports an outage once, and goes on after it', { skip: slow }, async () => {
    const world = await start();
    const { cluster, warnings } = world;
    const db = cluster.connect({ timeout: '2s' });
    const queue = db.queue('q');
    queue.work((_, { tx }) => tx.increment('done'));
    await cluster.advance('1s');
    killAll(world);
    await cluster.advance('20s');
    restartAll(world);
    await cluster.advance('10s');
    await queue.add(1);
    await cluster.advance('1s');
    assert.deepEqual([await db.get('done'), warnings.length], ['1', 1]);
  });
});

describe('idle workers', () => {
  it("don't poll, and don't make the time of a test cluster pass", { skip: slow }, async () => {
    const world = await start();
    const { cluster } = world;
    const db = cluster.connect();
    db.queue('q', { lease: '1s' }).work(() => {});
    await cluster.advance('2s');
    const [sinceMs, before] = [nowOf(db), entries(world)];
    for (let i = 0; i < 50; i++) await new Promise(setImmediate);
    assert.ok(nowOf(db) < sinceMs + 2000);
    await cluster.advance('25s');
    assert.equal(entries(world), before);
  });

  it('are woken a few at a time, by a new job and by the end of a delay', {
    skip: slow,
  }, async () => {
    const world = await start();
    const { cluster } = world;
    const db = cluster.connect();
    const queue = db.queue('q');
    await queue.add('far', { delay: '1d' });
    await queue.add('near', { delay: '10s' });
    let done = 0;
    for (let i = 0; i < 100; i++) queue.work(() => void done++);
    await cluster.advance('5s');
    for (const step of [() => queue.add('now'), () => cluster.advance('6s')]) {
      const before = entries(world);
      await step();
      await cluster.advance('1s');
      assert.ok(entries(world) - before < 40, `${entries(world) - before} entries`);
    }
    assert.equal(done, 2);
  });

  it('run a delayed job in time although the first one that knew of it has left', {
    skip: slow,
  }, async () => {
    for (const leave of ['dies', 'closes', 'is busy']) {
      const { cluster } = await start();
      const clients = [cluster.connect(), cluster.connect(), cluster.connect()];
      const seen: string[] = [];
      const handler = (text: string) => (text === 'long' ? forever() : seen.push(text));
      const workers = [];
      for (const db of clients) {
        workers.push(db.queue<string>('q').work(handler));
        await cluster.advance('100ms');
      }
      const queue = cluster.connect().queue('q');
      await queue.add('delayed', { delay: '5s' });
      await cluster.advance('1s');
      if (leave === 'dies') clients[0]!.close();
      if (leave === 'closes') await Promise.all(workers.slice(0, 2).map((one) => one.close()));
      if (leave === 'is busy') for (let i = 0; i < 2; i++) await queue.add('long');
      await cluster.advance('4s');
      assert.deepEqual(seen, ['delayed'], leave);
    }
  });

  it('find a job by themselves if the one that was woken is gone', { skip: slow }, async () => {
    const { cluster } = await start();
    const db = cluster.connect();
    const stolen = cluster.connect().call('BLPOP', 'q:queue:wake', 0);
    await cluster.advance('1s');
    db.queue('q').work(() => {});
    await cluster.advance('1s');
    await db.queue('q').add(1);
    await stolen;
    await cluster.advance('1m');
    assert.deepEqual(await allKeys(db), []);
  });
});

describe('stopping a worker', () => {
  it('with close finishes the running jobs, and takes no others', { skip: slow }, async () => {
    const { cluster } = await start();
    const db = cluster.connect();
    const queue = db.queue('q', { lease: '1s' });
    for (let i = 0; i < 3; i++) await queue.add(i);
    const handler = () => sleep(db, 20_000);
    const worker = queue.work(handler, { concurrency: 2 });
    await cluster.advance('1s');
    const closed = watch(worker.close());
    await cluster.advance('18s');
    assert.equal(closed.state, 'pending');
    await cluster.advance('2s');
    assert.equal(closed.state, 'fulfilled');
    assert.deepEqual(await queue.counts(), { waiting: 1, delayed: 0, running: 0, failed: 0 });
  });

  it('at once gives back the jobs that were on their way, with their attempts', {
    skip: slow,
  }, async () => {
    const { cluster } = await start();
    const queue = cluster.connect().queue('q', { attempts: 1 });
    await queue.add(1);
    const attempts: number[] = [];
    await queue.work(() => attempts.push(0)).close();
    queue.work((_, { attempt }) => attempts.push(attempt));
    await cluster.advance('1s');
    assert.deepEqual(attempts, [1]);
  });

  it('with end gives back a job whose handler may have obeyed its signal', {
    skip: slow,
  }, async () => {
    const { cluster, warnings } = await start();
    const [ending, db] = [cluster.connect(), cluster.connect()];
    const queue = db.queue<string>('q', { attempts: 1 });
    for (const kind of ['returns', 'throws', 'goes on']) await queue.add(kind);
    ending.queue<string>('q', { attempts: 1 }).work(
      async (kind, job) => {
        job.tx.set(kind, 1);
        await (kind === 'goes on' ? sleep(db, 3000) : aborted(job.signal));
        if (kind === 'throws') throw new Error('aborted');
      },
      { concurrency: 3 },
    );
    await cluster.advance('1s');
    const ended = watch(ending.end());
    const seen: string[] = [];
    queue.work((kind, { attempt }) => seen.push(`${kind} ${attempt}`));
    await cluster.advance('3s');
    assert.deepEqual([ended.state, seen.sort()], ['fulfilled', ['returns 1', 'throws 1']]);
    assert.deepEqual([await allKeys(db), warnings], [['goes on'], []]);
  });

  it('ends during an outage', { skip: slow }, async () => {
    const world = await start();
    const db = world.cluster.connect({ timeout: '2s' });
    const queue = db.queue('q');
    const worker = queue.work(() => killAll(world), { concurrency: 2, ...quiet });
    void queue.add(1).catch(() => {});
    await world.cluster.advance('5s');
    const closed = watch(worker.close());
    await world.cluster.advance('10s');
    assert.equal(closed.state, 'fulfilled');
  });
});
