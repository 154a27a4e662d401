import assert from 'node:assert/strict';
import { afterEach, describe, it } from 'node:test';
import type { Database } from '../../../src/api/index.ts';
import { slow } from '../../amount.ts';
import { forever, sleep } from '../jobs/helpers.ts';
import { largeLimits, Scene } from '../reach/scene.ts';
import { watch } from '../test-world.ts';

const scenes: Scene[] = [];
afterEach(() => {
  for (const scene of scenes.splice(0)) scene.close();
});

function start(limits = largeLimits): Scene {
  scenes.push(new Scene({ limits }));
  return scenes.at(-1)!;
}

/** A client that uploads 1 MB/s. */
function slowClient(scene: Scene, roundTripMs = 2): Database {
  const db = scene.connect();
  const nodes = scene.world.members.map(({ host }) => host);
  scene.world.network.shape(scene.hosts.at(-1)!, nodes, { megabitsPerSecond: 8, roundTripMs });
  return db;
}

const VALUE = 'x'.repeat(10_000);
const APP = { user: 'app', password: 'secret' };

const times = <T>(count: number, call: (i: number) => Promise<T>): Promise<T[]> =>
  Promise.all(Array.from({ length: count }, (_, i) => call(i)));
const burst = (db: Database, count: number) => times(count, (i) => db.set(`data:${i}`, VALUE));
const lastIndex = ({ world }: Scene): number => world.leader!.replica!.view.lastIndex;

async function entriesPerSecond(scene: Scene): Promise<number> {
  await scene.pass(4000);
  const before = lastIndex(scene);
  await scene.pass(10_000);
  return (lastIndex(scene) - before) / 10;
}

describe('during a burst of writes on a slow link', { skip: slow }, () => {
  it('a lock stays, and its rival waits', async () => {
    const scene = start();
    const db = slowClient(scene);
    const result = db.withLock('L', async ({ signal }) => {
      const rival = watch(scene.connect().lock('L'));
      const startMs = scene.nowMs;
      await burst(db, 1500);
      return [scene.nowMs - startMs > 14_000, signal.aborted, rival.state];
    });
    assert.deepEqual(await scene.finish(result, 30_000), [true, false, 'pending']);
  });

  for (const hasFailover of [false, true]) {
    it(`a held key, a lead and a job stay (failover: ${hasFailover})`, async () => {
      const scene = start();
      const db = slowClient(scene);
      const problems: string[] = [];
      const onProblem = ({ message }: Error) => problems.push(message);
      const me = await scene.finish(db.map('').hold('me', 1, { ttl: '3s', onProblem }));
      const election = db.elect('chief', { ttl: '3s', onProblem }, () => {});
      const queue = db.queue('q', { lease: '3s' });
      await scene.finish(queue.add(1));
      queue.work(forever, { onProblem });
      await scene.pass(200);
      const done = Promise.all([burst(db, 600), me.set(2)]);
      await scene.pass(1500);
      if (hasFailover) scene.world.kill(scene.world.leader!);
      await scene.finish(done, 20_000);
      const { running } = await scene.finish(queue.counts());
      assert.deepEqual([problems, me.isHeld, election.isLeader, running], [[], true, true, 1]);
    });
  }

  it('held keys stay whose own changes are the burst', async () => {
    const scene = start();
    const map = slowClient(scene).map('');
    const held = await scene.finish(times(400, (i) => map.hold(`${i}`, '', { ttl: '3s' })));
    const signals = held.map(({ signal }) => signal);
    await scene.finish(Promise.all(held.map((one) => one.set(VALUE))), 10_000);
    assert.equal(signals.filter(({ aborted }) => aborted).length, 0);
  });

  for (const kind of ['lock', 'held key']) {
    it(`a released ${kind} stays until the earlier writes have arrived`, async () => {
      const scene = start();
      const [db, other] = [slowClient(scene), scene.connect()];
      const lease = await scene.finish<{ release(): Promise<boolean> }>(
        kind === 'lock' ? db.lock('L', { ttl: '1s' }) : db.map('').hold('L', 1, { ttl: '1s' }),
      );
      watch(burst(db, 300));
      const released = lease.release();
      const last = other.withLock('L', () => other.call('EXISTS', 'data:299'));
      assert.deepEqual(await scene.finish(Promise.all([released, last])), [true, 1]);
    });

    it(`a released ${kind} stays until the earlier changes of a held key have arrived`, async () => {
      const scene = start();
      const [db, other] = [slowClient(scene, 60), scene.connect()];
      const map = db.map('');
      await scene.finish(map.hold('a', 0));
      const lease = await scene.finish<{ release(): Promise<boolean> }>(
        kind === 'lock' ? db.lock('L') : map.hold('L', 1),
      );
      watch(times(20, (i) => map.set('a', i + 1)));
      watch(lease.release());
      assert.equal(await scene.finish(other.withLock('L', () => other.get('a'))), '20');
    });
  }

  for (const command of ['SET', 'PUBLISH']) {
    it(`the change and the release of a held key follow each earlier ${command}`, async () => {
      const scene = start();
      const db = slowClient(scene);
      const me = await scene.finish(db.map('').hold('a', 0));
      for (const step of [() => me.set(1), () => me.release()]) {
        const earlier = watch(times(100, (i) => db.call(command, `data:${i}`, VALUE)));
        assert.notEqual(await scene.finish(step().then(() => earlier.state)), 'pending');
      }
    });
  }

  it('renewals use the shared connection if the node refuses another', async () => {
    const scene = start();
    const [admin, db] = [scene.connect(), scene.connect({}, APP)];
    await scene.finish(admin.call('ACL', 'SETUSER', 'app', 'on', '>secret', '~*', '+@all'));
    const held = await scene.finish(times(300, (i) => db.map('').hold(`${i}`, 1, { ttl: '1s' })));
    const signals = held.map(({ signal }) => signal);
    let dials = 0;
    scene.route = (address) => ({ ...address, port: ++dials });
    await scene.pass(3000);
    assert.ok(dials > 0 && dials <= 3, `${dials} dials`);
    assert.equal(signals.filter(({ aborted }) => aborted).length, 0);
  });
});

describe('the renewals of a client', { skip: slow }, () => {
  it('need under 10 log entries a second for 300 keys that were taken at different times', async (t) => {
    const scene = start();
    const map = scene.connect().map('instance:');
    for (let i = 0; i < 300; i++) {
      await scene.finish(map.hold(`${i}`, i));
      await scene.pass(11);
    }
    const rate = await entriesPerSecond(scene);
    t.diagnostic(`${rate} entries a second`);
    assert.ok(rate < 10, `${rate}`);
    assert.equal(await scene.finish(scene.connect().call('DBSIZE')), 300);
  });

  it('lose only the leases whose keys were replaced or forbidden', async () => {
    const scene = start();
    const [admin, db] = [scene.connect(), scene.connect({}, APP)];
    const rules = ['on', '>secret', '~*', '+set', '+getrev', '+delex', '+pexpire', '+keyrev'];
    await scene.finish(admin.call('ACL', 'SETUSER', 'app', ...rules));
    const names = ['ok:1', 'forbidden', 'ok:replaced', 'ok:2'];
    const taken = names.flatMap((name) => [
      db.lock(`${name}:lock`, { ttl: '1s' }),
      db.map('').hold(name, 1, { ttl: '1s' }),
    ]);
    const signals = (await scene.finish(Promise.all(taken))).map(({ signal }) => signal);
    await scene.finish(admin.call('MSET', 'ok:replaced', 2, 'ok:replaced:lock', 2));
    await scene.pass(1000);
    await scene.finish(admin.call('ACL', 'SETUSER', 'app', 'resetkeys', '~ok:*'));
    await scene.pass(3000);
    assert.equal(signals.map(({ aborted }) => Number(aborted)).join(''), '00111100');
  });

  it('bring 2,000 keys back in batches, and leave those of a successor alone', async (t) => {
    const scene = start();
    const map = scene.connect().map('');
    const held = await scene.finish(times(2000, (i) => map.hold(`${i}`, i)));
    await scene.finish(scene.connect().set('7', 'taken'));
    const before = lastIndex(scene);
    for (const node of scene.world.nodes) scene.world.kill(node);
    await scene.pass(12_000);
    const lost = () => held.filter(({ isHeld }) => !isHeld).length;
    assert.equal(lost(), 2000);
    scene.world.startAll();
    for (let i = 0; i < 50 && lost() > 1; i++) await scene.pass(100);
    const entries = lastIndex(scene) - before;
    t.diagnostic(`${entries} entries`);
    assert.ok(entries < 100 && lost() === 1, `${entries} entries, ${lost()} lost`);
    const values = held.map((_, i) => (i === 7 ? 'taken' : `${i}`));
    assert.deepEqual(await scene.finish(scene.connect().getMany([...held.keys()])), values);
  });

  it('keep a key that has outlasted its loss, although its batch has failed', async () => {
    const scene = start();
    const map = scene.connect().map('');
    const held = await scene.finish(times(2, (i) => map.hold(`${i}`, i, { ttl: '20s' })));
    await scene.finish(scene.connect().set('1', 'taken'));
    for (const node of scene.world.nodes) scene.world.kill(node);
    await scene.pass(14_500);
    assert.equal(held[0]!.isHeld, false);
    scene.world.startAll();
    await scene.pass(4000);
    assert.deepEqual([held[0]!.isHeld, held[1]!.isHeld], [true, false]);
  });

  it('survive a NAT that forgets both connections', async () => {
    const scene = start();
    const map = scene.connect().map('');
    const held = await scene.finish(times(300, (i) => map.hold(`${i}`, 1, { ttl: '15s' })));
    const signals = held.map(({ signal }) => signal);
    await scene.pass(9000);
    scene.forgetConnections();
    await scene.pass(20_000);
    assert.equal(signals.filter(({ aborted }) => aborted).length, 0);
  });
});

describe('clients that wait for a lock', { skip: slow }, () => {
  it('need under 10 log entries a second as ten candidates', async (t) => {
    const scene = start();
    const all = Array.from({ length: 10 }, () => scene.connect().elect('chief', () => {}));
    const rate = await entriesPerSecond(scene);
    t.diagnostic(`${rate} entries a second`);
    assert.ok(rate < 10, `${rate}`);
    assert.equal(all.filter(({ isLeader }) => isLeader).length, 1);
  });

  it('need under 10 log entries for each turn of 40 clients', async (t) => {
    const scene = start();
    const [before, startMs] = [lastIndex(scene), scene.nowMs];
    const turns = times(40, () => {
      const db = scene.connect();
      return db.withLock('L', () => sleep(db, 100));
    });
    await scene.finish(turns, 20_000);
    const perTurn = (lastIndex(scene) - before) / 40;
    t.diagnostic(`${perTurn} entries per turn, ${scene.nowMs - startMs} ms in all`);
    assert.ok(perTurn < 10, `${perTurn}`);
  });

  it('hand it over among 40 clients as quickly as in version 0.11', async (t) => {
    const scene = start();
    const gaps: number[] = [];
    let releasedAtMs = 0;
    const compete = async (db: Database) => {
      for (;;) {
        await db.withLock('L', { wait: '1h' }, async () => {
          gaps.push(scene.nowMs - releasedAtMs);
          await sleep(db, 20);
          releasedAtMs = scene.nowMs;
        });
        await sleep(db, 15);
      }
    };
    watch(times(40, () => compete(scene.connect())));
    assert.ok(await scene.pass(20_000, () => gaps.length === 160));
    const meanMs = gaps.slice(10).reduce((a, b) => a + b) / 150;
    t.diagnostic(`${meanMs} ms on average`);
    // Version 0.11 takes 4.21 ms.
    assert.ok(meanMs <= 4.21, `${meanMs} ms`);
  });

  // Version 0.11 takes 93, 135, 235 and 93 ms. The most distant client polls as it did, so its bound
  // allows for the scatter of the random pauses.
  for (const [end, roundTripMs, meanMsMax] of [
    ['release', 2, 93],
    ['release', 60, 135],
    ['release', 200, 250],
    ['expiry', 2, 93],
  ] as const) {
    it(`get it soon after its ${end}, with a delay of ${roundTripMs / 2} ms`, async (t) => {
      const scene = start();
      const [db, other] = [slowClient(scene, roundTripMs), scene.connect()];
      let meanMs = 0;
      for (let i = 0; i < 200; i++) {
        const heldMs = 700 + 3 * i;
        await scene.finish(other.set('L', 'another', { ttl: end === 'expiry' ? heldMs : '1h' }));
        const freeAtMs = scene.nowMs + heldMs;
        const taken = db.withLock('L', () => scene.nowMs);
        await scene.pass(heldMs);
        if (end === 'release') watch(other.delete('L'));
        meanMs += ((await scene.finish(taken)) - freeAtMs) / 200;
      }
      t.diagnostic(`${meanMs} ms on average`);
      assert.ok(meanMs <= meanMsMax, `${meanMs} ms`);
    });
  }
});
