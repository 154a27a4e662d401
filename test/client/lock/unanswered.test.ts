import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { UnavailableError, UnknownOutcomeError } from '../../../src/api/index.ts';
import { slow } from '../../amount.ts';
import { killAll, restartAll, watch, worlds } from '../test-world.ts';

const start = worlds();

describe('an attempt to take a lock that gets no reply', () => {
  it('has an unknown outcome, and is undone when the cluster answers again', {
    skip: slow,
  }, async () => {
    for (const wait of [0, '3500ms'] as const) {
      const { cluster } = await start({ nodes: 1 });
      const db = cluster.connect({ timeout: '1s' });
      await db.set('warm', 1);
      cluster.freeze('n1');
      await assert.rejects(db.lock('L', { wait, ttl: '1h' }), { code: 'UNKNOWN', key: 'L' });
      await cluster.advance('20s');
      cluster.resume('n1');
      await cluster.advance('5s');
      assert.equal(await db.get('L'), null);
    }
  });

  it('is undone if later attempts got no reply either', { skip: slow }, async () => {
    const { cluster } = await start();
    const db = cluster.connect({ timeout: '1s' });
    const taking = cluster.loseReply(() => db.lock('L', { wait: '3500ms', ttl: '1h' }));
    await assert.rejects(taking, UnknownOutcomeError);
    await cluster.advance('5s');
    assert.equal(await db.get('L'), null);
  });

  it('is undone by end', async () => {
    const { cluster } = await start({ nodes: 1 });
    const db = cluster.connect({ timeout: '1s' });
    await db.set('warm', 1);
    cluster.freeze('n1');
    watch(db.lock('L', { wait: 0, ttl: '1h' }));
    await cluster.advance('2500ms');
    cluster.resume('n1');
    await db.end();
    assert.equal(await cluster.connect().get('L'), null);
  });

  it('has an unknown outcome if the client is closed meanwhile', async () => {
    const { cluster } = await start({ nodes: 1 });
    const db = cluster.connect();
    await db.set('warm', 1);
    cluster.freeze('n1');
    const taking = watch(db.lock('L'));
    await cluster.advance('100ms');
    db.close();
    await cluster.advance('10ms');
    assert.ok(taking.error instanceof UnknownOutcomeError);
  });
});

it("an unknown outcome doesn't repeat that a later try applied nothing", {
  skip: slow,
}, async () => {
  const { cluster } = await start();
  const db = cluster.connect({ timeout: '8s' });
  await db.set('warm', 1);
  for (let i = 0; i < 2; i++) cluster.kill('follower');
  const calls = [watch(db.increment('n')), watch(db.lock('L', { wait: '15s' }))];
  await cluster.advance('20s');
  for (const { error } of calls) {
    assert.ok(error instanceof UnknownOutcomeError);
    assert.doesNotMatch(error.message, /nothing was applied/);
  }
});

describe('a release that fails in an outage', () => {
  it('is retried when the cluster answers again', { skip: slow }, async () => {
    const world = await start();
    const db = world.cluster.connect({ timeout: '1s' });
    const locks = await Promise.all(['a', 'b'].map((name) => db.lock(name, { ttl: '1h' })));
    killAll(world);
    for (const lock of locks) await assert.rejects(lock.release());
    restartAll(world);
    await world.cluster.advance('15s');
    assert.deepEqual(await db.getMany(['a', 'b']), [null, null]);
  });
});

describe('a TTL that is shorter than the cluster needs to answer', () => {
  it('ends the wait for a free lock after one timeout', { skip: slow }, async () => {
    const { cluster } = await start({ autoAdvance: false });
    const taking = watch(cluster.connect({ timeout: '2s' }).withLock('free', { ttl: 1 }, () => {}));
    await cluster.advance('3s');
    assert.ok(taking.error instanceof UnavailableError);
    assert.match(taking.error.message, /too slowly for the TTL of this lock \(1 ms\)/);
  });

  it('is reported by a candidate, which goes on', { skip: slow }, async () => {
    const { cluster, warnings } = await start({ autoAdvance: false });
    const election = cluster.connect({ timeout: '2s' }).elect('chief', { ttl: 1 }, () => {});
    const ended = watch(election.ended);
    await cluster.advance('3s');
    assert.deepEqual([ended.state, warnings.length], ['pending', 1]);
  });
});
