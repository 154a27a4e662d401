import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { UnavailableError, UnknownOutcomeError } from '../../../src/client/errors.ts';
import { slow } from '../../amount.ts';
import { show } from '../../replica/world.ts';
import { watch } from '../test-world.ts';
import { Scene } from './scene.ts';

const PUSH = 'RPUSH k first second';
const POPS = [
  ['BLPOP k 0', PUSH],
  ['BLMPOP 60 1 k LEFT', PUSH],
  ['BLMOVE k other LEFT LEFT 0', PUSH],
  ['BZPOPMIN k 0', 'ZADD k 1 first 2 second'],
  ['XREADGROUP GROUP g c BLOCK 0 STREAMS s >', 'XADD s * name first'],
] as const;

describe('a blocking pop', { skip: slow }, () => {
  for (const [pop, push] of POPS) {
    it(`gets its element although the leader dies with the reply: ${pop}`, async () => {
      const scene = new Scene();
      const { world } = scene;
      const leader = world.leader!;
      const { view } = leader.replica!;
      const other = world.client(leader);
      other.ask('XGROUP', 'CREATE', 's', 'g', '$', 'MKSTREAM');
      const popped = scene.connect().command(pop.split(' '));
      await scene.pass(500);
      const taking = view.lastIndex + 2;
      other.send(...push.split(' '));
      assert.ok(await scene.pass(100, () => view.lastIndex === taking));
      world.network.cutOneWay(leader.member.host, scene.hosts[0]!);
      assert.ok(await scene.pass(100, () => view.lastApplied === taking));
      const { revision } = leader.machine;
      world.kill(leader);
      assert.match(show(await scene.finish(popped)), /\$first/);
      assert.equal(world.leader!.machine.revision, revision, 'nothing else was taken');
    });
  }

  it('loses no element when its client ends', async () => {
    const scene = new Scene();
    const other = scene.connect();
    for (const elements of [['a'], []]) {
      if (elements.length > 0) await scene.finish(other.call('RPUSH', 'k', ...elements));
      const db = scene.connect();
      await scene.finish(db.set('session', 'open'));
      const { view } = scene.world.leader!.replica!;
      const { lastIndex } = view;
      const popped = watch(db.call<string[]>('BLPOP', 'k', 0));
      assert.ok(await scene.pass(100, () => view.lastIndex > lastIndex));
      await scene.finish(db.end(), 100);
      if (elements.length > 0) assert.deepEqual(popped.value, ['k', 'a']);
      else assert.ok(popped.error instanceof UnavailableError, `${popped.error}`);
    }
  });

  it('loses no element when it is aborted, at any moment', async () => {
    const scene = new Scene();
    const db = scene.connect();
    await scene.finish(db.call('RPUSH', 'k', ...Array(100).fill('a')));
    let [taken, takenLate] = [0, 0];
    for (let ms = 0; ms < 10; ms += 0.5) {
      const stop = new AbortController();
      const loop = async () => {
        for (; ; taken++) {
          await db.command(['BRPOP', 'k', 0], { signal: stop.signal });
          if (stop.signal.aborted) takenLate++;
        }
      };
      const ended = assert.rejects(loop(), { name: 'AbortError' });
      if (ms > 0) await scene.pass(ms);
      stop.abort();
      await scene.finish(ended, 100);
    }
    assert.equal(await scene.finish(db.call('LLEN', 'k')), 100 - taken);
    assert.ok(takenLate > 10);
  });

  it('ends at once if it is aborted while it waits, and after a timeout if its attempt hangs', async () => {
    for (const hangs of [false, true]) {
      const scene = new Scene();
      const [db, stop] = [scene.connect(), new AbortController()];
      await scene.finish(db.set('session', 'open'));
      for (const node of hangs ? scene.world.nodes : []) node.process!.pause();
      const popped = db.command(['BRPOP', 'k', 0], { signal: stop.signal });
      await scene.pass(100);
      stop.abort();
      await assert.rejects(scene.finish(popped, hangs ? 10_001 : 1), UnknownOutcomeError);
    }
  });

  it('causes no log entries while it waits, and ends on time', async () => {
    const scene = new Scene();
    const { view } = scene.world.leader!.replica!;
    const popped = watch(scene.connect().call('BLPOP', 'k', 12));
    await scene.pass(100);
    const { lastIndex } = view;
    await scene.pass(11_850);
    assert.equal(popped.state, 'pending');
    await scene.pass(100);
    assert.deepEqual([popped.value, view.lastIndex], [null, lastIndex]);
  });
});

describe('ONCE WAIT', { skip: slow }, () => {
  const WAIT = ['ONCE', 'WAIT', 'BLPOP', 'k'];

  it("wakes one client for an element, and the next if that one doesn't take it", () => {
    const { world } = new Scene();
    const clients = [1, 2].map(() => world.client(world.leader!));
    const other = world.client(world.leader!);
    for (const client of clients) {
      client.send(...WAIT, '0');
      world.run(50);
    }
    const replies = () => clients.map((client) => client.replies.map(show).join());
    other.ask('RPUSH', 'k', 'a');
    world.run(100);
    assert.deepEqual(replies(), [':1', '']);
    world.run(300);
    assert.deepEqual(replies(), [':1', ':1']);
    assert.deepEqual([other.ask(...WAIT, '0'), other.ask('LLEN', 'k')], [':1', ':1']);
  });

  it('tells a timeout from CLIENT UNBLOCK, and keeps the order of replies', () => {
    const { world } = new Scene();
    const client = world.client(world.leader!);
    const id = client.ask('CLIENT', 'ID').slice(1);
    client.send('SET', 'a', '1');
    client.send(...WAIT, '0.1');
    client.send(...WAIT, '0');
    world.run(500);
    world.client(world.leader!).ask('CLIENT', 'UNBLOCK', id);
    world.run(100);
    assert.deepEqual(client.replies.slice(1).map(show), ['+OK', ':0', '(nil)']);
  });

  it('is refused where the pop would be, and for other commands', () => {
    const { world } = new Scene();
    const client = world.client(world.leader!);
    assert.match(world.client(world.followers[0]!).ask(...WAIT, '0'), /^-MOVED/);
    assert.match(client.ask(...WAIT, '-1'), /timeout is negative/);
    for (const command of ['LPOP k', 'PING', 'XREAD BLOCK 0 STREAMS k $']) {
      assert.match(client.ask('ONCE', 'WAIT', ...command.split(' ')), /needs a blocking pop/);
    }
    client.ask('ACL', 'SETUSER', 'default', 'resetkeys', '~own');
    assert.match(client.ask(...WAIT, '0'), /^-NOPERM/);
  });
});
