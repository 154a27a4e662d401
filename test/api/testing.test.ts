import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { describe, it } from 'node:test';
import { Redis } from 'ioredis';
import { UnknownOutcomeError } from '../../src/api/index.ts';
import { testCluster } from '../../src/api/testing.ts';
import { slow } from '../amount.ts';

/** Enough for several simulated minutes, if time races. */
async function manyTurns(): Promise<void> {
  for (let turn = 0; turn < 2000; turn++) await new Promise(setImmediate);
}

describe('a cluster for tests', () => {
  it('serves at once, and time passes only on request', { skip: slow }, async () => {
    await using cluster = await testCluster({ seed: 7 });
    const db = cluster.connect();
    await db.set('session', 'alice', { ttl: '30m' });
    await new Promise((resolve) => setTimeout(resolve, 20));
    assert.equal(await db.get('session'), 'alice');
    cluster.kill('leader');
    assert.equal(await db.get('session'), 'alice');
    await cluster.advance('31m');
    assert.equal(await db.get('session'), null);
  });

  it('refuses calls once it is closed', { skip: slow }, async () => {
    const cluster = await testCluster();
    const db = cluster.connect();
    cluster.close();
    for (const call of [db.get('a'), cluster.connect().set('a', 1), cluster.clear()]) {
      await assert.rejects(call, /the client is closed/);
    }
  });

  it('takes little memory, as empty logs do', { skip: slow }, () => {
    // In a process of its own, because the buffers of other tests would count too.
    const program = `
      import { testCluster } from '${new URL('../../src/api/testing.js', import.meta.url)}';
      const before = process.memoryUsage().arrayBuffers;
      await using cluster = await testCluster();
      await cluster.connect().set('large', 'x'.repeat(2 ** 20));
      // The first one only begins to free the buffers.
      gc();
      gc();
      process.stdout.write(String((process.memoryUsage().arrayBuffers - before) / 2 ** 20));`;
    const argv = ['--expose-gc', '--input-type=module', '--eval', program];
    const takenMiB = Number.parseFloat(execFileSync(process.execPath, argv, { encoding: 'utf8' }));
    assert.ok(takenMiB < 20, `${takenMiB} MiB`);
  });

  it('goes on through failures of its nodes', { skip: slow }, async () => {
    await using cluster = await testCluster();
    const db = cluster.connect();
    for (const fail of ['kill', 'freeze', 'cutOff'] as const) {
      const name = cluster[fail]('leader');
      await db.increment('n');
      assert.notEqual(cluster.leader, name);
      cluster.reconnect();
      if (fail === 'kill') cluster.restart(name);
      else cluster.resume(name);
      await cluster.advance('10s');
    }
    assert.equal(await db.get('n'), '3');
    await cluster.clear();
    assert.equal(await db.get('n'), null);
  });

  it('makes an unknown outcome on demand', { skip: slow }, async () => {
    await using cluster = await testCluster();
    const db = cluster.connect({ timeout: '1s' });
    cluster.connect().close();
    await assert.rejects(
      cluster.loseReply(() => db.increment('n')),
      UnknownOutcomeError,
    );
    assert.equal(await db.get('n'), '1');
  });

  it('tells the time by which keys expire', { skip: slow }, async () => {
    await using cluster = await testCluster();
    const [db, { now }] = [cluster.connect(), cluster];
    const startMs = now();
    await cluster.advance('12s');
    assert.equal(now() - startMs, 12_000);
    await db.set('k', 1, { ttl: '1s' });
    assert.ok(Math.abs((await db.entry('k'))!.expiresAt! - now() - 1000) < 50);
  });

  it('delivers messages and changes', async () => {
    await using cluster = await testCluster({ nodes: 1 });
    const [db, other] = [cluster.connect(), cluster.connect()];
    const news = await db.subscribe('news');
    const changes = await db.changes();
    await other.publish('news', 'hello');
    await other.set('a', 1);
    for await (const message of news) {
      assert.equal(message, 'hello');
      break;
    }
    for await (const { key } of changes) {
      assert.equal(key, 'a');
      break;
    }
  });

  it('delivers them as soon as real nodes do, whichever node leads', { skip: slow }, async () => {
    for (const seed of [1, 2, 3]) {
      await using cluster = await testCluster({ seed });
      const db = cluster.connect();
      const mirror = await db.map('m:').mirror();
      const messages: string[] = [];
      const news = await db.subscribe('news');
      void (async () => {
        for await (const message of news) messages.push(message);
      })();
      for (let i = 1; i <= 8; i++) {
        await Promise.all([db.set('m:a', i), db.publish('news', i)]);
        await cluster.advance(60);
        assert.deepEqual([mirror.get('a'), messages.length], [i, i], `seed ${seed}`);
        // A quiet feed moves on to the next node.
        await cluster.advance(2100);
      }
    }
  });

  it('lets time pass while a call waits for a lock, or for a node that has to catch up', {
    skip: slow,
  }, async () => {
    await using cluster = await testCluster();
    const [db, other] = [cluster.connect(), cluster.connect()];
    const lock = await db.lock('report', { ttl: '1m' });
    const waiting = other.lock('report');
    await db.set('a', 1);
    db.close();
    assert.equal(lock.signal.aborted, false);
    assert.ok((await waiting).token > lock.token);
    cluster.restart(cluster.kill('n1'));
    const news = await other.subscribe('news');
    await other.publish('news', 'hello');
    for await (const message of news) {
      assert.equal(message, 'hello');
      break;
    }
  });

  it('lets time pass until a candidate follows a leader whose client is closed', {
    skip: slow,
  }, async () => {
    await using cluster = await testCluster({ nodes: 1 });
    const first = cluster.connect();
    await new Promise<void>((leads) => first.elect('chief', () => leads()));
    const second = cluster.connect().elect('chief', () => {});
    first.close();
    await manyTurns();
    assert.equal(second.isLeader, true);
  });

  it('has all commands at once, even if a node fails first', { skip: slow }, async () => {
    await using cluster = await testCluster();
    cluster.kill('leader');
    assert.equal((await cluster.connect().command(['RPUSH', 'jobs', 'mail'])).kind, 'integer');
  });

  it('works under fake timers', { skip: slow }, async (test) => {
    test.mock.timers.enable();
    await using cluster = await testCluster();
    const db = cluster.connect();
    await db.set('session', 'alice', { ttl: '1m' });
    await cluster.advance('61s');
    assert.equal(await db.get('session'), null);
  });

  it('lets no time pass for an endless pop', { skip: slow }, async () => {
    await using cluster = await testCluster();
    const db = cluster.connect();
    await db.set('session', 'alice', { ttl: '1m' });
    const popped = db.command(['BLPOP', 'jobs', '0']);
    await manyTurns();
    assert.equal(await db.get('session'), 'alice');
    await db.command(['RPUSH', 'jobs', 'mail']);
    assert.equal((await popped).kind, 'array');
  });

  it('lets an endless pop find a healthy node', { skip: slow }, async () => {
    for (const fail of ['kill', 'freeze', 'cutOff'] as const) {
      for (const name of ['n1', 'n2', 'n3']) {
        await using cluster = await testCluster();
        const db = cluster.connect();
        cluster[fail](name);
        await cluster.advance('20s');
        const popped = db.command(['BLPOP', 'jobs', '0']);
        await db.command(['RPUSH', 'jobs', 'mail']);
        assert.equal((await popped).kind, 'array');
      }
    }
  });

  it('lets time pass for a wait with a time limit, unless the test forbids it', {
    skip: slow,
  }, async () => {
    await using usual = await testCluster({ nodes: 1 });
    assert.notEqual((await usual.connect().command(['BLPOP', 'jobs', '30'])).kind, 'array');

    await using cluster = await testCluster({ autoAdvance: false });
    const db = cluster.connect();
    for (let i = 0; i < 5; i++) cluster.connect().elect('cleanup', {}, () => {});
    await db.lock('report');
    let ended = 0;
    const waits = [db.command(['BLPOP', 'jobs', '30']), db.lock('report', { wait: '30s' })];
    const all = Promise.allSettled(waits.map((wait) => wait.finally(() => ended++)));
    await manyTurns();
    assert.equal(ended, 0);
    await cluster.advance('31s');
    await all;
  });

  it('does the same in one long advance as in many short ones', { skip: slow }, async () => {
    const handOver = async (seed: number, steps: number) => {
      await using cluster = await testCluster({ seed });
      const [first, second] = [cluster.connect(), cluster.connect()];
      const { clock } = second['client'].transport;
      const ledAtMs: number[] = [];
      for (const db of [first, second]) {
        db.elect('e', { ttl: '3s' }, () => void ledAtMs.push(clock.now()));
        await cluster.advance('1s');
      }
      await first.end();
      const beganMs = clock.now();
      for (let i = 0; i < steps; i++) await cluster.advance(2000 / steps);
      assert.equal(Math.round(clock.now() - beganMs), 2000);
      assert.equal(ledAtMs.length, 2);
      return ledAtMs;
    };
    for (const seed of [1, 2]) assert.deepEqual(await handOver(seed, 1), await handOver(seed, 8));
  });

  it('is open to other clients', { skip: slow }, async () => {
    await using cluster = await testCluster();
    const redis = new Redis(await cluster.listen());
    try {
      assert.equal(await redis.set('a', '1'), 'OK');
      assert.equal(await cluster.connect().get('a'), '1');
    } finally {
      redis.disconnect();
    }
  });
});
