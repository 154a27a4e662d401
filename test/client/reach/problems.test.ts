import assert from 'node:assert/strict';
import { afterEach, describe, it } from 'node:test';
import { slow } from '../../amount.ts';
import { killAll, restartAll, watch, worlds } from '../test-world.ts';
import { largeLimits, Scene } from './scene.ts';

const start = worlds();
const scenes: Scene[] = [];
afterEach(() => {
  for (const scene of scenes.splice(0)) scene.close();
});

describe('a candidate', () => {
  it('with retry leads again after its function has thrown for two seconds', {
    skip: slow,
  }, async () => {
    const { cluster } = await start({ autoAdvance: false });
    const problems = new Set<string>();
    const options = { retry: true, onProblem: ({ message }: Error) => problems.add(message) };
    let isDown = true;
    const lead = () => assert.ok(!isDown, 'no database');
    const all = [1, 2, 3].map(() => cluster.connect().elect('chief', options, lead));
    await cluster.advance('2s');
    isDown = false;
    await cluster.advance('4s');
    assert.deepEqual(
      [all.filter((one) => one.isLeader).length, [...problems]],
      [1, ['no database']],
    );
    assert.throws(() => cluster.connect().elect('chief', { ...options, ttl: -1 }, lead), {
      code: 'USAGE',
    });
  });

  it('without retry tells onProblem that it has left', async () => {
    const db = (await start({ nodes: 1 })).cluster.connect();
    const [bug, problems] = [new Error('bug'), [] as Error[]];
    const onProblem = (error: Error) => problems.push(error);
    await assert.rejects(db.elect('chief', { onProblem }, () => Promise.reject(bug)).ended, bug);
    assert.deepEqual(
      problems.map(({ cause, message }) => [message, cause]),
      [['the candidate has left for good: bug', bug]],
    );
  });

  for (const write of ['SET', 'SADD']) {
    it(`waits while its key has a foreign value from ${write}, and reports that once`, async () => {
      const { cluster, warnings } = await start({ autoAdvance: false, nodes: 1 });
      const db = cluster.connect();
      await db.call(write, 'chief', 'maintenance');
      const election = db.elect('chief', () => {});
      await cluster.advance('1s');
      await db.delete('chief');
      await cluster.advance(write === 'SET' ? '300ms' : '1100ms');
      assert.deepEqual([election.isLeader, warnings.length], [true, 1]);
    });
  }
});

it('background tasks report a user that is off for nine seconds, and go on', {
  skip: slow,
}, async () => {
  const scene = new Scene({ limits: largeLimits });
  scenes.push(scene);
  const [admin, db] = [scene.connect(), scene.connect({}, { user: 'app', password: 'secret' })];
  const setUser = (...rules: string[]) =>
    scene.finish(admin.call('ACL', 'SETUSER', 'app', ...rules));
  await setUser('on', '>secret', '~*', '&*', '+@all');
  const [told, ran] = [new Set<string>(), new Set<string>()];
  const as = (name: string) => ({ onProblem: () => told.add(name) });
  const election = db.elect('chief', { ...as('election'), retry: true }, () => {});
  const me = await scene.finish(db.map('m:').hold('a', 1, as('held key')));
  const mirror = await scene.finish(db.map('m:').mirror(as('mirror')));
  const leader = await scene.finish(db.watchLeader('chief', as('watch')));
  db.queue('q').work(() => ran.add('worker'), as('worker'));
  db.every('tick', '1s', as('schedule'), () => ran.add('schedule'));
  const sources = await scene.finish(Promise.all([db.subscribe('news'), db.changes('none:')]));
  const loops = sources.map((source) => watch<unknown>(source[Symbol.asyncIterator]().next()));
  const states = () => [election.isLeader, me.isHeld, mirror.isCurrent, leader.isCurrent];
  await scene.pass(500);
  await setUser('off');
  await scene.pass(9000);
  assert.deepEqual([told.size, states()], [6, [false, false, false, false]]);
  assert.deepEqual(
    loops.map(({ state }) => state),
    ['rejected', 'rejected'],
  );
  ran.clear();
  await setUser('on');
  await scene.finish(admin.queue('q').add(1));
  await scene.pass(10_000);
  assert.deepEqual([ran.size, states()], [2, [true, true, true, true]]);
});

describe('a mirror is current again', { skip: slow }, () => {
  it('after each outage, but not at a node without a majority', async () => {
    const world = await start();
    const { cluster } = world;
    let ends = 0;
    const mirror = await cluster
      .connect()
      .map('m:')
      .mirror({ onCurrent: () => ends++ });
    for (const round of [1, 2]) {
      assert.equal(mirror.isCurrent, true);
      killAll(world);
      await cluster.advance('8s');
      assert.equal(mirror.isCurrent, false);
      cluster.restart('n1');
      await cluster.advance('8s');
      assert.equal(mirror.isCurrent, false);
      restartAll(world);
      await cluster.advance('8s');
      assert.deepEqual([mirror.isCurrent, ends], [true, round]);
    }
    mirror.close();
    assert.equal(mirror.isCurrent, false);
  });

  it('only when it has the changes that it has missed', async () => {
    const { cluster } = await start();
    const [db, other] = [cluster.connect(), cluster.connect()];
    const sizes: number[] = [];
    const mirror = await db.map('m:').mirror({ onCurrent: (): unknown => sizes.push(mirror.size) });
    for (const name of cluster.names) cluster['network'].cut(name, 'client2');
    await Promise.all(Array.from({ length: 2500 }, (_, i) => other.set(`m:${i}`, i)));
    await cluster.advance('10s');
    assert.equal(mirror.isCurrent, false);
    cluster.reconnect();
    await cluster.advance('8s');
    assert.deepEqual(sizes, [2500]);
  });
});
