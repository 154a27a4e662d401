import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { slow } from '../../amount.ts';
import { watch, worlds } from '../test-world.ts';

const start = worlds();

describe('a handler while its client ends', { skip: slow }, () => {
  async function waitingForLock() {
    const { cluster } = await start({ autoAdvance: false });
    const [db, other] = [cluster.connect(), cluster.connect()];
    const taken = await other.lock('first');
    await db.queue('q').add('job', { id: 'job' });
    db.queue('q', { attempts: 1 }).work(async (_, { tx }) => {
      for (const name of ['first', 'second'])
        await db.withLock(name, ({ signal }) => signal.throwIfAborted());
      tx.increment('done');
    });
    await cluster.advance('1s');
    return { cluster, other, taken, ended: watch(db.end()) };
  }

  it('gets its locks, and finishes', async () => {
    const { cluster, ended, other, taken } = await waitingForLock();
    await taken.release();
    await cluster.advance('1s');
    assert.equal(ended.state, 'fulfilled');
    assert.deepEqual(await other.getMany(['done', 'first', 'second']), ['1', null, null]);
  });

  it("gives its job back in time if it doesn't get one", async () => {
    const { cluster, ended, other } = await waitingForLock();
    await cluster.advance('9s');
    const job = await other.queue('q').get('job');
    assert.deepEqual([ended.state, job?.state, job?.attempts], ['fulfilled', 'waiting', 0]);
  });
});

it('a closed client reports what it will never run', { skip: slow }, async () => {
  const { cluster, warnings } = await start();
  const db = cluster.connect();
  db.close();
  for (const one of [
    db.queue('q').work(() => {}),
    db.every('s', '1s', () => {}),
    db.elect('e', () => {}),
  ])
    await one.ended;
  assert.deepEqual(
    warnings,
    ['queue q', 'schedule s', 'election e'].map(
      (name) => `the ${name}: it was not started, because the client is closed`,
    ),
  );
});

it('a job names the errors within an AggregateError', { skip: slow }, async () => {
  const { cluster, warnings } = await start();
  const queue = cluster.connect().queue('q', { attempts: 1 });
  await queue.add('job', { id: 'job' });
  queue.work(() => Promise.reject(new AggregateError([new Error('refused'), new TypeError()])));
  await cluster.advance('1s');
  assert.equal((await queue.get('job'))?.error, 'refused; TypeError');
  assert.match(warnings.join(), /refused; TypeError$/);
});
