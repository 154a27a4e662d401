import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { describe, it } from 'node:test';
import { type Database, LockLostError } from '../../../src/api/index.ts';
import { slow } from '../../amount.ts';
import { killAll, watch, worlds } from '../test-world.ts';
import { OneNode } from './one-node.ts';

const start = worlds();
const node = new OneNode();

const never = () => new Promise<never>(() => {});
/** The number of timers that are set on the simulated clock of a client. */
const timersOf = (db: Database): number =>
  (db['client'].transport.clock as unknown as { timers: Set<unknown> }).timers.size;

describe('close', () => {
  it('leaves no timer, whatever the client was doing', { skip: slow }, async () => {
    for (const isOutage of [false, true]) {
      const world = await start({ autoAdvance: false });
      const db = world.cluster.connect();
      const queue = db.queue('queue', { timeout: '1h' });
      await queue.add(1);
      await db.lock('held', { ttl: '1h' });
      await db.subscribe('news');
      await db.map('m:').mirror();
      watch((await db.changes('m:'))[Symbol.asyncIterator]().next());
      watch(db.withLock('busy', { ttl: '1h' }, never));
      watch(db.lock('held'));
      watch(db.call('BLPOP', 'jobs', 0));
      watch(db.map('').update('n', never, { initial: 0 }));
      db.elect('chief', never);
      db.every('often', 100, never, { timeout: '1h' });
      db.every('seldom', '1h', never);
      queue.work(never, { concurrency: 2 });
      await world.cluster.advance('500ms');
      if (isOutage) killAll(world);
      await world.cluster.advance('250ms');
      const limited = watch(db.limit('limit', { count: 1, per: '1h' }));
      db.close();
      await new Promise(setImmediate);
      assert.equal(timersOf(db), 0, `outage: ${isOutage}`);
      await world.cluster.advance(1);
      assert.deepEqual([timersOf(db), limited.state], [0, 'rejected']);
    }
  });

  it('tells the holder of a lock at once, and leaves the lock taken', { skip: slow }, async () => {
    const { cluster, warnings } = await start();
    const db = cluster.connect();
    const { signal } = await db.lock('lock', { ttl: '1h' });
    let reason: unknown;
    signal.addEventListener('abort', () => {
      reason = signal.reason;
    });
    db.close();
    await null;
    assert.ok(reason instanceof LockLostError);
    assert.notEqual(await cluster.connect().get('lock'), null);
    assert.deepEqual(warnings, []);
  });

  it('fails an update that waits for the mutex', { skip: slow }, async () => {
    const { cluster } = await start();
    const db = cluster.connect();
    const map = db.map('');
    watch(map.update('n', never, { initial: 0 }));
    const second = watch(map.update('n', () => 1));
    await cluster.advance('50ms');
    db.close();
    await cluster.advance(1);
    assert.equal(second.state, 'rejected');
  });

  it('lets the process end, even with locks and unfinished iterations', {
    skip: slow,
  }, async () => {
    const run = node.program(`
      await db.lock('a', { ttl: '1h' });
      await new Promise((begun) => db.withLock('b', { ttl: '1h' }, () => new Promise(begun)));
      const sources = [await db.changes('c'), await db.subscribe('c')];
      await Promise.all([db.set('c', 1), db.publish('c', 1)]);
      for (const source of sources) await source[Symbol.asyncIterator]().next();
      db.close();
      await new Promise(setImmediate);
      console.log(process.getActiveResourcesInfo().filter((kind) => kind === 'Timeout').length);
      process.exit();`);
    await run.exited;
    assert.equal(run.text, '0\n');
  });

  it('knows every timer, because only one file sets them', () => {
    for (const folder of ['collections', 'database', 'jobs', 'lock']) {
      const url = new URL(`../../../src/client/${folder}/`, import.meta.url);
      const files = readdirSync(url).filter((name) => name.endsWith('.js') && name !== 'timers.js');
      for (const name of files) {
        const text = readFileSync(new URL(name, url), 'utf8');
        assert.doesNotMatch(text, /\.timer\(|realTimer|host\.keepRunning|[^.]\bpause\(/, name);
      }
    }
  });
});
