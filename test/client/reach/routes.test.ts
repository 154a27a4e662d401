import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { Database } from '../../../src/api/index.ts';
import type { Client } from '../../../src/client/client.ts';
import { slow } from '../../amount.ts';
import { type Node, World } from '../../replica/world.ts';
import { largeLimits, Scene } from './scene.ts';

const NOWHERE = { host: 'nowhere', port: 1 };

/** The host that answers a command. */
async function hostFor(scene: Scene, db: Database, ...args: string[]): Promise<string> {
  const answer = await scene.finish((db['client'] as Client).ask(args));
  answer.take();
  return answer.call!.node!.host;
}

/** Starts a cluster of one node on the same network. */
function otherCluster({ world }: Scene): Node {
  const other = Object.assign(new World(2, 1), {
    scheduler: world.scheduler,
    network: world.network,
  });
  const node = other.nodes[0]!;
  node.place = { ...node.place, host: 'other' };
  other.start(node);
  other.elect();
  other.upgraded();
  return node;
}

describe('a client with one reachable address', { skip: slow }, () => {
  function behindDoor(follower: 'proxy' | 'redirect' = 'proxy') {
    const scene = new Scene({ follower });
    const { member } = scene.world.followers[0]!;
    scene.route = ({ host }) => (host === 'door' ? member : NOWHERE);
    return { scene, member, db: scene.connect({ nodes: ['door:1'], deadlineMs: 2000 }) };
  }

  it('keeps its session and the order of its calls through a failover', async () => {
    const { scene, db } = behindDoor();
    await scene.finish(db.set('n', 0));
    const leader = scene.world.leader!;
    const { lastIndex } = leader.replica!.view;
    const sums = Array.from({ length: 200 }, () => db.increment('n'));
    assert.ok(await scene.pass(100, () => leader.replica!.view.lastApplied > lastIndex));
    scene.world.kill(leader);
    assert.deepEqual(
      await scene.finish(Promise.all(sums)),
      sums.map((_, i) => i + 1),
    );
  });

  it('returns to the leader once it can reach it', async () => {
    const { scene, member, db } = behindDoor();
    assert.equal(await hostFor(scene, db, 'INCR', 'n'), 'door');
    scene.route = (address) => (address.host === 'door' ? member : address);
    for (let i = 0; i < 3; i++) {
      await scene.pass(1000);
      await hostFor(scene, db, 'INCR', 'n');
    }
    assert.equal(await hostFor(scene, db, 'INCR', 'n'), scene.world.leader!.member.host);
  });

  it("resumes a feed at once, although the members' addresses are silent", async () => {
    const { scene, member, db } = behindDoor();
    const { world } = scene;
    const [first, second] = world.followers;
    const silent = otherCluster(scene);
    silent.process!.pause();
    scene.route = ({ host }) => (host === 'door' ? member : silent.place);
    const next = (await scene.finish(db.changes('k')))[Symbol.asyncIterator]().next();
    await scene.pass(3000);
    scene.route = ({ host }) => (host === 'door' ? second!.member : silent.place);
    world.kill(first!);
    world.client(world.leader!).send('SET', 'k', 'new');
    assert.equal((await scene.finish(next, 1000)).value?.value, 'new');
  });

  it('uploads a long value once', async () => {
    const scene = new Scene({ follower: 'proxy', limits: largeLimits });
    const { member } = scene.world.followers[0]!;
    scene.route = ({ host }) => (host === 'door' ? member : NOWHERE);
    const db = scene.connect({ nodes: ['door:1'] });
    scene.world.network.shape(scene.hosts[0]!, [member.host], {
      roundTripMs: 20,
      megabitsPerSecond: 2,
    });
    // One upload takes four seconds.
    await scene.finish(db.set('k', 'x'.repeat(1_000_000)), 6000);
  });

  it("gets no forwarding from a node that doesn't forward for others", async () => {
    const { scene, db } = behindDoor('redirect');
    await assert.rejects(scene.finish(db.set('k', 'v')), /The leader can't be reached/);
  });

  it("works if that address is also the leader's", async () => {
    const { scene, member } = behindDoor();
    scene.route = ({ host }) => (host === scene.world.leader!.member.host ? member : NOWHERE);
    assert.equal(await scene.finish(scene.connect().increment('n')), 1);
  });

  for (const hasPassword of [false, true]) {
    it(`avoids another cluster at the members' addresses, password: ${hasPassword}`, async () => {
      const { scene, member, db } = behindDoor();
      const other = otherCluster(scene);
      if (hasPassword) {
        assert.equal(scene.world.client(other).ask('ACL', 'SETUSER', 'default', '>secret'), '+OK');
      }
      scene.route = ({ host }) => (host === 'door' ? member : other.place);
      for (let i = 1; i <= 6; i++) {
        assert.equal(await scene.finish(db.increment('n')), i);
        assert.equal(await scene.finish(db.get('n')), `${i}`);
        await scene.pass(500);
      }
      assert.equal(other.machine.size, 0);
    });
  }
});

describe('a client on a distant or slow link', { skip: slow }, () => {
  it('shares its reads only among the near nodes, while there are any', async () => {
    const scene = new Scene();
    const { world } = scene;
    const db = scene.connect({ reads: 'stale' });
    const far = world.leader!.member.host;
    world.network.shapeAll([far, scene.hosts[0]!], { roundTripMs: 60, megabitsPerSecond: 100 });
    const readers = async () => {
      const hosts = new Set<string>();
      for (let i = 0; i < 12; i++) hosts.add(await hostFor(scene, db, 'GET', 'k'));
      await scene.pass(100);
      return [...hosts].sort();
    };
    await readers();
    assert.deepEqual(
      await readers(),
      world.followers.map(({ member }) => member.host),
    );
    for (const node of world.followers) world.kill(node);
    assert.deepEqual(await readers(), [far]);
  });

  it('gets a value of 4 MB in a feed at 10 Mbit/s', async () => {
    const scene = new Scene({ limits: largeLimits });
    const { world } = scene;
    const feed = await scene.finish(scene.connect().changes('big'));
    for (const { host } of world.members) {
      world.network.shape(host, scene.hosts, { roundTripMs: 20, megabitsPerSecond: 10 });
    }
    assert.equal(world.client(world.leader!).ask('SET', 'big', 'x'.repeat(4_000_000)), '+OK');
    const sinceMs = scene.nowMs;
    const { value } = await scene.finish(feed[Symbol.asyncIterator]().next());
    assert.equal(value?.value?.length, 4_000_000);
    assert.ok(scene.nowMs - sinceMs > 3000);
  });
});
