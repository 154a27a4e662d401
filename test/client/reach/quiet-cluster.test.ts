import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { timingFor } from '../../../src/raft/timing.ts';
import { slow } from '../../amount.ts';
import type { SimClient, World } from '../../replica/world.ts';
import { clientAfter, shown } from '../../service/sentinel/cluster.ts';
import { watch } from '../test-world.ts';
import { LONG_RUNNING } from './long-running.ts';
import { Scene } from './scene.ts';

const HEARTBEAT_MS = 500;
/** Enough for some round trips, and for hashing a password three times. */
const WAIT_MAX_MS = 80;
/** A client that waits for a lock asks again after a pause of its own, of up to this length. */
const POLL_MS = 250;

const quietScene = () =>
  new Scene({ follower: 'standalone', timing: timingFor(HEARTBEAT_MS, 3 * HEARTBEAT_MS) });

/** Lets the cluster come to rest, and ends just after a heartbeat. */
async function rest(scene: Scene): Promise<void> {
  await scene.pass(3000);
  const { heartbeatTimer } = scene.world.leader!.replica!.view.log!.raft.state.asLeader!;
  await scene.pass(heartbeatTimer.dueMs + 5 - scene.nowMs);
}

describe('at a follower, a Redis client waits for no heartbeat', { skip: slow }, () => {
  /** What the client does first, the write, what the client then sends, and its last reply. */
  const cases: Record<string, [first: string, write: string, then: string, reply: RegExp]> = {
    'as a subscriber': ['SUBSCRIBE news', 'PUBLISH news a', '', /message/],
    'in BRPOP': ['BRPOP jobs 0', 'LPUSH jobs a', '', /jobs/],
    'in XREAD': ['XREAD BLOCK 0 STREAMS s $', 'XADD s * f v', '', /\$v/],
    'in WAIT': ['PING', 'SET a 1', 'WAIT 1 0', /^:[12]/],
    'in a read of level index': ['READS INDEX', 'SET a 1', 'GET a', /^\$1/],
    'in INFO after its write': ['PING', 'SET a 1', 'INFO keyspace', /keys=1/],
    'after a wrong password': ['PING', 'ACL SETUSER ann on', 'AUTH ann pw', /WRONGPASS/],
  };

  const awaitReply = (world: World, client: SimClient, reply: RegExp) =>
    world.until(() => reply.test(shown(client).at(-1) ?? ''), WAIT_MAX_MS);

  for (const [name, [first, write, then, reply]] of Object.entries(cases)) {
    it(name, async () => {
      const scene = quietScene();
      const { world } = scene;
      const [client, other] = world.followers.map((node) => clientAfter(world, node));
      client!.send(...first.split(' '));
      await rest(scene);
      (then === '' ? other! : client!).ask(...write.split(' '));
      if (then !== '') client!.send(...then.split(' '));
      awaitReply(world, client!, reply);
    });
  }

  it('as a user that the leader has just created', async () => {
    const scene = quietScene();
    const { world } = scene;
    const client = clientAfter(world, world.followers[0]!);
    await rest(scene);
    world.client(world.leader!).ask('ACL', 'SETUSER', 'ann', 'on', '>pw');
    client.send('AUTH', 'ann', 'pw');
    awaitReply(world, client, /OK/);
  });
});

describe('behind one address, the library waits for no heartbeat', { skip: slow }, () => {
  async function atFollower(scene: Scene) {
    const address = { host: 'balancer', port: 7001 };
    const { member } = scene.world.followers[0]!;
    scene.route = ({ host }) => (host === address.host ? member : { host: member.host, port: 1 });
    const db = scene.connect({ nodes: [address] });
    await scene.finish(db.set('warm', 'up'));
    return db;
  }

  const waiters = ['worker', 'lock', 'election', 'watch of a leader', 'feed', 'mirror'];
  for (const name of [...waiters, 'subscription', 'blocking call']) {
    it(name, async (t) => {
      const scene = quietScene();
      t.after(() => scene.close());
      const [db, other] = [await atFollower(scene), await atFollower(scene)];
      const running = await scene.finish(LONG_RUNNING[name]!(db));
      await rest(scene);
      assert.equal(running.hasReacted(), false);
      watch(running.prod(other));
      const pollMs = name === 'lock' || name === 'election' ? POLL_MS : 0;
      assert.ok(await scene.pass(pollMs + WAIT_MAX_MS, () => running.hasReacted()));
    });
  }

  it('get after set', async (t) => {
    const scene = quietScene();
    t.after(() => scene.close());
    const db = await atFollower(scene);
    await rest(scene);
    await scene.finish(db.set('a', 'new'), WAIT_MAX_MS);
    assert.equal(await scene.finish(db.get('a'), WAIT_MAX_MS), 'new');
  });
});
