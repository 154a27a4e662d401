import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import {
  ConflictError,
  type Database,
  type PeriodContext,
  PermanentError,
  UnavailableError,
} from '../../../src/api/index.ts';
import { slow } from '../../amount.ts';
import { killAll, restartAll, type World, watch, worlds } from '../test-world.ts';
import { allKeys, nowOf, sleep } from './helpers.ts';

// How often handlers start, and whose faults use the attempts of a job.

const start = worlds();
const quiet = { onProblem: () => {} };

/** Loses all replies to the first client of a test. Its commands still arrive. */
function loseReplies({ cluster }: World): void {
  for (const name of cluster.names) cluster['network'].cutOneWay(name, 'client2');
}

/** Opens the connection and the session, so that the next write needs no reply to be sent. */
const warmUp = (db: Database) => db.delete('nothing');

async function outage(world: World): Promise<void> {
  killAll(world);
  await world.cluster.advance('12s');
  restartAll(world);
  await world.cluster.advance('6s');
}

describe('a job that reads through tx', { skip: slow }, () => {
  it('runs once while others write another field', async () => {
    const { cluster, warnings } = await start();
    const db = cluster.connect();
    const [users, queue] = [db.hash<number>('users'), db.queue('q', { attempts: 1 })];
    let mails = 0;
    queue.work(async (_, { tx }) => {
      await tx.in(users).get('ann');
      mails++;
      await Promise.all([users.increment('bob'), sleep(db, 1500)]);
    });
    await queue.add(1);
    await cluster.advance('5s');
    assert.deepEqual([mails, await allKeys(db), warnings], [1, ['users'], []]);
  });

  it('fails for good as it asks, although an outage prevents the check of its reads', async () => {
    const world = await start();
    const db = world.cluster.connect({ timeout: '3s' });
    const queue = db.queue('q');
    await queue.add(1);
    let calls = 0;
    queue.work(async (_, { tx }) => {
      calls++;
      await Promise.all([tx.get('a'), tx.get('b'), sleep(db, 1000)]);
      throw new PermanentError('not again');
    }, quiet);
    await world.cluster.advance('500ms');
    await outage(world);
    assert.deepEqual([calls, (await queue.counts()).failed], [1, 1]);
  });

  for (const [handlerMs, callsInARow] of [
    [1500, 1],
    [1, 10],
  ] as const) {
    it(`backs off, lets others pass and is reported if it always conflicts in ${handlerMs} ms`, async () => {
      const { cluster } = await start({ nodes: 1 });
      const db = cluster.connect();
      const queue = db.queue<string>('q', { attempts: 1 });
      for (const id of ['hot', 'next']) await queue.add(id, { id });
      const events: unknown[] = [];
      let isHot = true;
      queue.work(
        async (id, { tx }) => {
          events.push(id);
          await tx.get(id);
          if (id === 'hot' && isHot) await Promise.all([db.increment(id), sleep(db, handlerMs)]);
        },
        { onProblem: (error) => events.push(error instanceof ConflictError) },
      );
      await cluster.advance('1m');
      assert.deepEqual(events.slice(callsInARow - 1, callsInARow + 2), ['hot', true, 'next']);
      // The ninth pause ends after 64 s at the earliest.
      assert.ok(Number(await db.get('hot')) <= 9 * callsInARow);
      isHot = false;
      await cluster.advance('70s');
      assert.deepEqual(await allKeys(db), ['hot']);
    });
  }
});

describe('a job keeps its attempts', { skip: slow }, () => {
  for (const [attempts, lease] of [
    [1, '2s'],
    [1, '1h'],
    [5, '1h'],
  ] as const) {
    it(`if the reply to a take is lost, with ${attempts} attempts and a lease of ${lease}`, async () => {
      const world = await start();
      const { cluster } = world;
      const [deaf, db] = [cluster.connect({ timeout: '1s' }), cluster.connect()];
      const queue = db.queue('q', { attempts, lease });
      await Promise.all([queue.add(1), queue.add(2), warmUp(deaf)]);
      const seen: number[] = [];
      const handler = (_: unknown, job: { attempt: number }) => seen.push(job.attempt);
      loseReplies(world);
      deaf.queue('q', { attempts, lease }).work(handler, { concurrency: 2, ...quiet });
      await cluster.advance('500ms');
      assert.deepEqual([(await queue.counts()).running, seen], [2, []]);
      queue.work(handler);
      await cluster.advance('8s');
      cluster.reconnect();
      await cluster.advance('5s');
      assert.deepEqual([seen, await allKeys(db)], [[1, 1], []]);
    });
  }

  it('if its handler writes under a lock at maxmemory', async () => {
    const { cluster } = await start();
    const db = cluster.connect();
    const queue = db.queue('q', { attempts: 1 });
    await queue.add(1);
    // This also fills the leases' part of the margin, so the lock needs an overdraft.
    for (const key of ['x', 'y', 'z']) await db.call('SETRANGE', key, 3_000_000, 'x');
    await db.call('CONFIG', 'SET', 'maxmemory', 1);
    const problems: Error[] = [];
    let locks = 0;
    const write = () => {
      locks++;
      return db.increment('done');
    };
    queue.work(() => db.withLock('lock', write), {
      onProblem: (error) => problems.push(error),
    });
    await cluster.advance('5s');
    assert.match(problems[0]!.message, /^OOM/);
    assert.ok(locks > 0 && problems.length <= 6);
    await db.call('CONFIG', 'SET', 'maxmemory', 0);
    await db.call('DEL', 'x', 'y', 'z');
    await cluster.advance('10s');
    assert.deepEqual([await db.get('done'), await allKeys(db)], ['1', ['done']]);
  });

  it('through ten outages, but not if its handler always meets one', async () => {
    const { cluster } = await start({ nodes: 1 });
    const queue = cluster.connect().queue('q', { attempts: 2 });
    const attempts: number[] = [];
    queue.work((_, { attempt }) => {
      attempts.push(attempt);
      throw new Error('wrapped', { cause: new UnavailableError('another cluster is down') });
    }, quiet);
    await queue.add(1);
    await cluster.advance('5m');
    assert.deepEqual([attempts, (await queue.counts()).failed], [[...Array(11).fill(1), 2], 1]);
  });
});

describe('a job that kills its process', { skip: slow }, () => {
  for (const attempts of [2, 3, 5]) {
    it(`is the only one to fail, after ${attempts} attempts`, async () => {
      const { cluster } = await start({ nodes: 1 });
      const db = cluster.connect();
      const options = { attempts, lease: '1s' };
      // The two queues share the process.
      const names = ['a', 'b'];
      for (let n = 0; n < 11; n++) await db.queue(names[n % 2]!).add(n);
      let deaths = 0;
      const spawn = () => {
        const own = cluster.connect();
        for (const name of names) {
          own.queue<number>(name, options).work(
            async (n, { tx }) => {
              tx.increment('done');
              await sleep(db, n === 4 ? 100 : 2000);
              if (n !== 4) return;
              deaths++;
              own.close();
              void sleep(db, 1500).then(spawn);
            },
            { concurrency: 6, ...quiet },
          );
        }
      };
      spawn();
      await cluster.advance('45s');
      const { failed } = await db.queue('a').counts();
      assert.deepEqual([deaths, await db.get('done'), failed], [attempts, '10', 1]);
    });

    it(`spares a job that is in the last of ${attempts} attempts`, async () => {
      const { cluster } = await start({ nodes: 1 });
      const db = cluster.connect();
      const options = { attempts, backoff: 0, lease: '1s' };
      const queue = db.queue<string>('q', options);
      await queue.add('victim');
      let [deaths, lastRuns] = [0, 0];
      const spawn = () => {
        const own = cluster.connect();
        own.queue<string>('q', options).work(
          async (kind, { attempt, tx }) => {
            if (kind === 'victim') {
              if (attempt < attempts) throw new Error('not yet');
              if (++lastRuns === 1) await queue.add('killer');
              tx.increment('done');
              await sleep(db, 500);
              return;
            }
            await sleep(db, 100);
            deaths++;
            own.close();
            void sleep(db, 1500).then(spawn);
          },
          { concurrency: 2, ...quiet },
        );
      };
      spawn();
      await cluster.advance('20s');
      assert.deepEqual([deaths, await db.get('done')], [attempts, '1']);
      assert.ok(lastRuns === 2 || lastRuns === 3);
    });
  }
});

describe('the run of a schedule', { skip: slow }, () => {
  /** Makes the schedule's run for the present day due. */
  const makeDue = (db: Database) => db.call('HSET', 'daily:schedule', 'done', 1);

  it('that kills its process starts three times, and is reported once', async () => {
    const { cluster, warnings } = await start();
    await makeDue(cluster.connect());
    const runs: number[] = [];
    for (let i = 0; i < 6; i++) {
      const db = cluster.connect();
      db.every('daily', '1d', { lease: '1s' }, ({ attempt }) => runs.push(attempt) && db.close());
    }
    await cluster.advance('10s');
    assert.deepEqual([runs, warnings.length], [[1, 2, 3], 1]);
    assert.match(warnings[0]!, /is dropped: its process has died/);
  });

  it('is retried after an outage has failed its read', async () => {
    const world = await start();
    const db = world.cluster.connect();
    await makeDue(db);
    const runs: number[] = [];
    db.every('daily', '1d', quiet, async ({ attempt, tx }) => {
      if (runs.push(attempt) === 1) await sleep(db, 1000);
      tx.set('reports', Number(await db.get('reports')) + 1);
    });
    await world.cluster.advance('800ms');
    await outage(world);
    assert.deepEqual([runs, await db.get('reports')], [[1, 1], '1']);
  });

  it('keeps its attempts if the reply to its start is lost', async () => {
    const world = await start();
    const { cluster } = world;
    const db = cluster.connect({ timeout: '1s' });
    await makeDue(db);
    loseReplies(world);
    const runs: number[] = [];
    db.every('daily', '1d', quiet, ({ attempt }) => runs.push(attempt));
    await cluster.advance('500ms');
    assert.equal(await cluster.connect().call('HGET', 'daily:schedule', 'attempt'), '1');
    await cluster.advance('3s');
    cluster.reconnect();
    await cluster.advance('5s');
    assert.deepEqual(runs, [1]);
  });

  it('that always conflicts gives way to a later one', async () => {
    const { cluster } = await start();
    const db = cluster.connect();
    const dues: number[] = [];
    const handler = async ({ due, tx }: PeriodContext) => {
      dues.push(due);
      await tx.get('hot');
      await Promise.all([db.increment('hot'), sleep(db, 1100)]);
    };
    db.every('often', '1s', quiet, handler);
    await cluster.advance('8s');
    assert.deepEqual([dues.lastIndexOf(dues[0]!), dues.length > 3], [2, true]);
  });
});

describe('a candidate', { skip: slow }, () => {
  it('leads again after an outage has failed a write of its function', async () => {
    const world = await start();
    const db = world.cluster.connect();
    let terms = 0;
    const election = db.elect('chief', { ttl: '30s', ...quiet }, async ({ signal }) => {
      for (terms++; !signal.aborted; await sleep(db, 200)) await db.increment('beats');
    });
    const ended = watch(election.ended);
    await world.cluster.advance('1s');
    await outage(world);
    assert.deepEqual([ended.state, election.isLeader, terms], ['pending', true, 2]);
  });

  it('pauses longer each time if its function always meets an outage', async () => {
    const { cluster, warnings } = await start();
    const db = cluster.connect();
    const times: number[] = [];
    db.elect('chief', () => {
      times.push(nowOf(db));
      throw new UnavailableError('another cluster is down');
    });
    await cluster.advance('10s');
    assert.ok(times.length >= 6 && times.length <= 7, String(times));
    assert.equal(warnings.length, times.length);
  });
});
