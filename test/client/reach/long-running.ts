import assert from 'node:assert/strict';
import type { Database, Held } from '../../../src/api/index.ts';
import { aborted, watch } from '../test-world.ts';

/** Something long-lived that has been started. */
export interface Running {
  /** Gives it something to do, through another client. */
  prod(other: Database): Promise<unknown>;
  /** Whether it has done that. */
  hasReacted(): boolean;
}

type Start = (db: Database) => Promise<Running>;

/** A write that succeeds only while the cluster regards the lock as held. */
const writeUnder = (db: Database, held: Held): Promise<void> =>
  db.transaction((tx) => {
    tx.require(held);
    tx.set(`written with ${held.token}`, 1);
  });

/** A function that holds its lock until it is told of the loss. Once prodded, it writes under it. */
function holder(db: Database) {
  const [started, prodded] = [new AbortController(), new AbortController()];
  const prod = aborted(prodded.signal);
  let hasWritten = false;
  const hold = async (held: Held) => {
    started.abort();
    watch(
      prod.then(async () => {
        held.signal.throwIfAborted();
        await writeUnder(db, held);
        hasWritten = true;
      }),
    );
    await aborted(held.signal);
  };
  const running: Running = { prod: async () => prodded.abort(), hasReacted: () => hasWritten };
  return { hold, running: aborted(started.signal).then(() => running) };
}

/** Each long-lived thing of the library. It has its client to itself, so no other traffic helps it. */
export const LONG_RUNNING: Readonly<Record<string, Start>> = {
  async worker(db) {
    let jobs = 0;
    db.queue('jobs').work(() => void jobs++, { onProblem: () => {} });
    return { prod: (other) => other.queue('jobs').add('job'), hasReacted: () => jobs === 1 };
  },

  async schedule(db) {
    let seen: unknown = null;
    db.every('tick', '1s', { lease: '2s', onProblem: () => {} }, async ({ tx }) => {
      seen = await tx.get('for the schedule');
    });
    return {
      prod: (other) => other.set('for the schedule', 'new'),
      hasReacted: () => seen === 'new',
    };
  },

  async lock(db) {
    await db.set('door', 'another holder', { ttl: '1h' });
    const waiting = watch(db.lock('door', { ttl: '2s', wait: '1h' }));
    return {
      prod: (other) => other.delete('door'),
      hasReacted: () => waiting.state === 'fulfilled',
    };
  },

  async election(db) {
    await db.set('chief', 'another leader', { ttl: '1h' });
    const candidate = db.elect('chief', { ttl: '2s' }, ({ signal }) => aborted(signal));
    return { prod: (other) => other.delete('chief'), hasReacted: () => candidate.isLeader };
  },

  async 'holder of a lock that outlasts the event'(db) {
    const lock = await db.lock('safe', { ttl: '1m' });
    let isReleased = false;
    return {
      async prod() {
        await writeUnder(db, lock);
        assert.equal(lock.signal.aborted, false);
        isReleased = await lock.release();
      },
      hasReacted: () => isReleased,
    };
  },

  async 'holder of a short lock'(db) {
    const { hold, running } = holder(db);
    watch(
      (async () => {
        for (;;) {
          await db.withLock('gate', { ttl: '2s' }, hold).catch((error) => {
            if (error.code !== 'LOCK_LOST') throw error;
          });
        }
      })(),
    );
    return await running;
  },

  async 'leader of an election'(db) {
    const { hold, running } = holder(db);
    db.elect('head', { ttl: '2s', onProblem: () => {} }, hold);
    return await running;
  },

  async 'held key'(db) {
    const me = await db.map('held:').hold('a', 1, { ttl: '2s', onProblem: () => {} });
    let before = me.signal;
    return {
      async prod(other) {
        before = me.signal;
        await other.delete('held:a');
      },
      hasReacted: () => me.isHeld && me.signal !== before,
    };
  },

  async 'watch of a leader'(db) {
    const leader = await db.watchLeader('watched', { onProblem: () => {} });
    return {
      prod: (other) => other.set('watched', 'another leader'),
      hasReacted: () => leader.current !== null,
    };
  },

  async feed(db) {
    const feed = await db.changes('feed:');
    const first = watch(feed[Symbol.asyncIterator]().next());
    return {
      prod: (other) => other.set('feed:a', 'new'),
      hasReacted: () => first.value?.value?.value === 'new',
    };
  },

  async mirror(db) {
    const mirror = await db.map<string>('flags:').mirror();
    return {
      prod: (other) => other.map<string>('flags:').set('a', 'new'),
      hasReacted: () => mirror.get('a') === 'new',
    };
  },

  async subscription(db) {
    // A message may be lost in a gap. The subscriber is told, and asks for it again.
    let publish: () => Promise<unknown> = async () => {};
    const news = await db.subscribe('news', { onGap: () => void watch(publish()) });
    const first = watch(news[Symbol.asyncIterator]().next());
    return {
      prod(other) {
        publish = () => other.publish('news', 'new');
        return publish();
      },
      hasReacted: () => first.value?.value === 'new',
    };
  },

  async 'blocking call'(db) {
    const popped = watch(db.call('BLPOP', 'list', 0));
    return {
      prod: (other) => other.call('RPUSH', 'list', 'new'),
      hasReacted: () => String(popped.value) === 'list,new',
    };
  },

  async 'idle client with two calls on one key'(db) {
    await db.set('pair', 0);
    let sums: number[] = [];
    const both = () => Promise.all([db.increment('pair'), db.increment('pair')]);
    return {
      prod: async () => void watch(both().then((found) => (sums = found))),
      hasReacted: () => String(sums) === '1,2',
    };
  },

  async 'idle client'(db) {
    await db.increment('calls');
    let calls = 0;
    return {
      prod: async () => void watch(db.increment('calls').then((sum) => (calls = sum))),
      hasReacted: () => calls === 2,
    };
  },
};
