import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Client } from '../../../src/client/client.ts';
import { slow } from '../../amount.ts';
import { worlds } from '../test-world.ts';

const start = worlds();
const HOLD = { ttl: '1s', onProblem: () => {} } as const;
const SHORT = { ttl: '2s' } as const;

async function holding(options: object = {}) {
  const { cluster } = await start({ nodes: 1 });
  const [db, other] = [cluster.connect({ timeout: '1s' }), cluster.connect()];
  const map = db.map<number>('', { ...SHORT, ...options });
  return { cluster, db, map, me: await map.hold('ä', 1, HOLD), other };
}

const INCREMENT = "redis.call('INCR', KEYS[1])";
/** Lets the value outlast the timeout of a call. */
const KEEP = "redis.call('EXPIRE', KEYS[1], 3)";

type Step = (scene: Awaited<ReturnType<typeof holding>>) => Promise<unknown>;

/** Each of these leaves 2 as the last value that the holder's client has written. */
const REPLACING: Record<string, Step> = {
  set: ({ map }) => map.set('ä', 2),
  update: ({ map }) => map.update('ä', (n) => n + 1),
  'an update of the lost key': ({ map }) => map.set('ä', 5).then(() => map.update('ä', () => 2)),
  'keepTtl on the lost key': ({ map }) =>
    map.set('ä', 5).then(() => map.set('ä', 2, { keepTtl: true })),
  'a set with a condition': async ({ db, map }) =>
    map.set('ä', 2, { ifRevision: (await db.entry('ä'))!.revision }),
  "a set and the holder's set": ({ map, me }) => Promise.all([map.set('ä', 5), me.set(2)]),
  "the holder's sets and a set": ({ map, me }) =>
    Promise.all([me.set(4), me.set(5), map.set('ä', 2)]),
  'db.set and db.delete': ({ db }) => Promise.all([db.set('ä', 2), db.delete('ä')]),
  bytes: ({ db }) => db.bytes.set(Buffer.from('ä'), Buffer.from('2'), SHORT),
  'db.increment': ({ db }) => db.increment('ä'),
  'a transaction': ({ db, map }) => db.transaction((tx) => tx.in(map).set('ä', 2)),
  'keepTtl in a transaction': ({ db, map }) =>
    db.transaction((tx) => tx.in(map).set('ä', 2, { keepTtl: true })),
  async 'a job'({ db, map }) {
    db.queue('q').work((_, { tx }) => tx.in(map).set('ä', 2));
    await db.queue('q').add(1);
  },
  SETEX: ({ db }) => db.call('setex', 'ä', 1, 2),
  MSET: ({ db }) => db.call('MSET', 'b', 'ä', 'ä', 2).then(() => db.expire('ä', 1)),
  SETRANGE: ({ db }) => db.call('SETRANGE', 'ä', 0, 2),
  RENAME: ({ db }) => db.set('b', 2, SHORT).then(() => db.call('RENAME', 'b', 'ä')),
  'a script': ({ db }) => db.call('EVAL', "redis.call('SETEX', KEYS[1], 2, ARGV[1])", 1, 'ä', 2),
  'a script that computes the value': ({ db }) => db.call('EVAL', INCREMENT, 1, 'ä'),
  'a script that returns an error after its write': ({ db }) =>
    assert.rejects(db.call('EVAL', `${INCREMENT} return redis.error_reply('late')`, 1, 'ä')),
  'a script, and a deletion that is not awaited': ({ db }) =>
    Promise.all([db.call('EVAL', INCREMENT, 1, 'ä'), db.delete('ä')]),
  'a script in a transaction': ({ db }) => db.call('TRANSACTION', 4, 'EVAL', INCREMENT, 1, 'ä'),
  BITFIELD: ({ db }) => db.call('BITFIELD', 'ä', 'INCRBY', 'u8', 0, 1),
  'a script without a reply': ({ cluster, db }) =>
    assert.rejects(cluster.loseReply(() => db.call('EVAL', `${INCREMENT} ${KEEP}`, 1, 'ä'))),
  'an increment without a reply': ({ cluster, db }) =>
    db.expire('ä', '3s').then(() => assert.rejects(cluster.loseReply(() => db.increment('ä')))),
  'a transaction without a reply': ({ cluster, db, map }) =>
    assert.rejects(cluster.loseReply(() => db.transaction((tx) => tx.in(map).set('ä', 2)))),
  'a set without a reply': ({ cluster, map }) =>
    assert.rejects(cluster.loseReply(() => map.set('ä', 2))),
  'an update without a reply': ({ cluster, map }) =>
    assert.rejects(cluster.loseReply(() => map.update('ä', () => 2))),
  async 'a set through a second holder'({ map }) {
    const second = await map.hold('ä', 5, HOLD);
    await map.set('ä', 2, { ttl: '1s' });
    await second.release();
  },
};

const KEEPING: Record<string, Step> = {
  "another client's write": ({ other }) => other.set('ä', 2, SHORT),
  'a condition that fails': ({ map }) => map.set('ä', 2, { ifAbsent: true }),
  "a script that reads another client's value": ({ db, other }) =>
    other.set('ä', 2).then(() => db.call('EVAL', "return redis.call('GET', KEYS[1])", 2, 'ä', 'b')),
  "a BITFIELD that reads another client's value": ({ db, other }) =>
    other.set('ä', 2).then(() => db.call('BITFIELD', 'ä', 'GET', 'u8', 0)),
  'a script that deletes it': ({ db }) => db.call('EVAL', "redis.call('DEL', KEYS[1])", 1, 'ä'),
  'a COPY that fails': ({ db, other }) => other.set('ä', 2).then(() => db.call('COPY', 'b', 'ä')),
  'a condition that fails without a reply': ({ cluster, db }) =>
    assert.rejects(cluster.loseReply(() => db.set('ä', 2, { ifAbsent: true }))),
  'SET NX GET': ({ db }) => db.call('SET', 'ä', 2, 'NX', 'GET'),
  'a refused write': ({ db }) => assert.rejects(db.call('SET', 'ä', 2, 'PX', 0)),
  'a transaction that is undone': ({ db }) =>
    assert.rejects(db.transaction((tx) => [tx.set('ä', '"text"'), tx.increment('ä')])),
  'the release of a second holder': async ({ map }) => (await map.hold('ä', 2, HOLD)).release(),
};

for (const options of [{}, { schema: async (n: number) => n }]) {
  describe(`a held key ${'schema' in options ? 'with' : 'without'} a schema returns`, {
    skip: slow,
  }, () => {
    for (const [name, step] of Object.entries(REPLACING)) {
      it(`with the new value after ${name}`, async () => {
        const scene = await holding(options);
        const seen: unknown[] = [];
        await scene.other.map('ä').mirror({ onChange: ({ value }) => seen.push(value) });
        await step(scene);
        await scene.cluster.advance('5s');
        assert.deepEqual([await scene.map.get('ä'), seen.includes(1)], [2, false]);
        assert.deepEqual([scene.me.isHeld, await scene.me.release()], [true, true]);
      });
    }

    for (const [name, step] of Object.entries(KEEPING)) {
      it(`with its own value after ${name}`, async () => {
        const scene = await holding(options);
        await step(scene);
        await scene.other.delete('ä');
        await scene.cluster.advance('2s');
        assert.equal(await scene.map.get('ä'), 1);
      });
    }

    it('with the value of a second holder, until that is released', async () => {
      const { cluster, map, me, other } = await holding(options);
      const second = await map.hold('ä', 2, HOLD);
      await cluster.advance('1s');
      await other.delete('ä');
      await cluster.advance('2s');
      assert.deepEqual([await map.get('ä'), me.isHeld, second.isHeld], [2, false, true]);
      await second.release();
      await cluster.advance('1s');
      assert.deepEqual([await map.get('ä'), me.isHeld], [1, true]);
    });

    it('with the result of APPEND', async () => {
      const { cluster, db, map } = await holding(options);
      await db.call('APPEND', 'ä', 2);
      await cluster.advance('3s');
      assert.equal(await map.get('ä'), 12);
    });

    it('only after a set, if the result of APPEND has expired unread', async () => {
      const { cluster, db, map, other } = await holding(options);
      const problems: string[] = [];
      const me = await map.hold('b', 1, { ...HOLD, onProblem: (e) => problems.push(e.message) });
      const source = ['TRANSACTION', 3, 'APPEND', 'b', 2, 2, 'DEL', 'b'] as const;
      await db.call(...source);
      await cluster.advance('3s');
      assert.equal(await other.get('b'), null);
      assert.match(problems.at(-1)!, /^b can't return until you set it/);
      await me.set(3);
      await cluster.advance('1s');
      assert.deepEqual([await other.get('b'), me.isHeld], ['3', true]);
    });

    for (const [name, seconds, value] of [
      ['with the value that a read finds after an outage', 6, '2'],
      ['with no old value if the key expires before a read gets through', 1, null],
    ] as const) {
      it(name, async (t) => {
        const { cluster, db, other } = await holding(options);
        // Only the reads after the script are lost.
        const { ask } = Client.prototype;
        let lost = 0;
        const losing = t.mock.method(
          Client.prototype,
          'ask',
          function (this: Client, ...call: Parameters<typeof ask>) {
            const isLost = call[0][0] === 'GET' && lost++ > 0;
            return isLost ? ask.call(this, call[0], call[1], '127.0.0.1:1') : ask.apply(this, call);
          },
        );
        await db.call('EVAL', `${INCREMENT} redis.call('EXPIRE', KEYS[1], ${seconds})`, 1, 'ä');
        await cluster.advance('3s');
        losing.mock.restore();
        await cluster.advance('6s');
        assert.deepEqual([await other.get('ä'), lost > 2], [value, true]);
      });
    }

    it('with the value of the last call, if neither hold nor set is awaited', async () => {
      const { cluster, map, other } = await holding(options);
      await Promise.all([
        map.hold('b', 1, HOLD),
        map.set('b', 2),
        map.set('c', 1),
        map.hold('c', 2, HOLD),
      ]);
      await other.delete('c');
      await cluster.advance('5s');
      assert.deepEqual([await map.get('b'), await map.get('c')], [2, 2]);
    });
  });
}
