import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { connect as connectLowLevel } from '../../../src/api/client.ts';
import { connect, type Database, UsageError } from '../../../src/api/index.ts';
import { slow } from '../../amount.ts';
import { worlds } from '../test-world.ts';

const start = worlds();
const run = () => {};

/** Each method with the names of its options. Switches and `initial` are missing: they take any value. */
const methodsOf = (db: Database): [string, (options: never) => unknown][] => [
  ['deadlineMs signal reads', (options) => db.command(['INCR', 'n'], options)],
  ['deadlineMs signal reads', (options) => db.command(['BLPOP', 'list', '0.01'], options)],
  ['deadlineMs signal reads', (options) => db.ready(options)],
  ['ttl ifValue ifRevision', (options) => db.set('a', 1, options)],
  ['ifValue ifRevision', (options) => db.delete('a', options)],
  ['ttl schema', (options) => db.map('m:', options).update('a', () => 1, { initial: 0 })],
  ['ttl ifRevision', (options) => db.map('m:').set('a', 1, options)],
  ['onChange onProblem', (options) => db.map('m:').mirror(options)],
  ['ttl onProblem', async (options) => (await db.map('m:').hold('h', 1, options)).release()],
  ['onChange onProblem', (options) => db.watchLeader('chief', options)],
  ['from signal onTrouble', (options) => db.changes('m:', options)],
  ['onGap onProblem', (options) => db.subscribe('news', options)],
  ['ttl wait signal', (options) => db.withLock('lock', options, run)],
  ['ttl signal onProblem', (options) => db.elect('chief', options, run).close()],
  ['lease timeout signal onProblem', (options) => db.every('tick', '1h', run, options).close()],
  ['schema attempts backoff lease timeout', (options) => db.queue('queue', options)],
  ['delay id', (options) => db.queue('queue').add(1, options)],
  ['concurrency signal onProblem', (options) => db.queue('queue').work(run, options).close()],
  ['count per', (options) => db.limit('limit', { count: 1, per: 1, ...(options as object) })],
  ['schema', (options) => db.hash('hash', options)],
  ['min max', (options) => db.sortedSet('sorted').size(options)],
];

describe('an option', () => {
  it('with a wrong value is a UsageError, and nothing is sent', { skip: slow }, async () => {
    const { cluster, commands } = await start();
    commands.length = 0;
    for (const [names, call] of methodsOf(cluster.connect())) {
      for (const name of names.split(' ')) {
        for (const value of [new AbortController(), Number.NaN, true, Symbol('wrong')]) {
          const what = `${name}: ${String(value)} in ${call}`;
          await assert.rejects(async () => call({ [name]: value } as never), UsageError, what);
          assert.deepEqual(commands, [], what);
        }
      }
    }
  });

  it('that is a signal or a listener may be null', { skip: slow }, async () => {
    const { cluster, warnings } = await start();
    const db = cluster.connect();
    for (const [names, call] of methodsOf(db)) {
      for (const name of names.match(/signal|\bon\w+/g) ?? [])
        await call({ [name]: null } as never);
    }
    assert.deepEqual([await db.get('n'), warnings], ['1', []]);
  });

  it('of connect is checked', () => {
    for (const wrong of [{ user: {}, password: 'a' }, { password: {} }, { tls: null }]) {
      assert.throws(() => connect('127.0.0.1:1', wrong as never), UsageError);
    }
  });

  it('of the low-level client is checked, too', async () => {
    const client = connectLowLevel(['127.0.0.1:1']);
    // A closed client sends nothing, whether or not the check works.
    client.close();
    for (const wrong of [{ signal: new AbortController() }, { deadlineMs: '500' }]) {
      await assert.rejects(client.command(['INCR', 'n'], wrong as never), UsageError);
    }
    const withoutSignal = client.command(['INCR', 'n'], { signal: null } as never);
    await assert.rejects(withoutSignal, { code: 'UNAVAILABLE' });
    assert.throws(() => client.changes('', { signal: {} } as never), UsageError);
  });
});
