import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { slow } from '../../amount.ts';
import { add, type Node } from '../../replica/world.ts';
import { LONG_RUNNING } from './long-running.ts';
import { Scene } from './scene.ts';

/** How long after the cluster everything has to work again. */
const GOES_ON_MS = 5000;

/** Ends when the cluster works again. All programs have started at `leader`, the only node they were
 *  given. */
type Event = (scene: Scene, leader: Node) => Promise<unknown>;

const hostsOf = (nodes: readonly Node[]) => nodes.map(({ member }) => member.host);

async function replaced(scene: Scene, old: Node | null): Promise<void> {
  assert.ok(
    await scene.pass(5000, () => ![null, old].includes(scene.world.leader)),
    'a new leader',
  );
}

function cut({ world }: Scene, these: readonly string[], those: readonly string[]): void {
  for (const a of these) for (const b of those) world.network.cut(a, b);
}

const EVENTS: Readonly<Record<string, Event>> = {
  'the leader is killed'(scene, leader) {
    scene.world.kill(leader);
    return replaced(scene, leader);
  },

  'the leader hangs'(scene, leader) {
    leader.process!.pause();
    return replaced(scene, leader);
  },

  'the leader is cut off from the other nodes'(scene, leader) {
    cut(scene, hostsOf([leader]), hostsOf(scene.world.followers));
    return replaced(scene, leader);
  },

  'a follower is cut off from the other nodes'(scene, leader) {
    const [first, second] = scene.world.followers;
    cut(scene, hostsOf([first!]), hostsOf([leader, second!]));
    return scene.pass(5000, () => first!.replica!.view.leader === null);
  },

  'the leader is cut off from everything'(scene, leader) {
    cut(scene, hostsOf([leader]), [...hostsOf(scene.world.followers), ...scene.hosts]);
    return replaced(scene, leader);
  },

  async 'all nodes are down for 15 s'(scene) {
    for (const node of scene.world.nodes) scene.world.kill(node);
    await scene.pass(15_000);
    scene.world.startAll();
    await replaced(scene, null);
  },

  async 'the network is down for 15 s'(scene) {
    cut(scene, scene.hosts, hostsOf(scene.world.nodes));
    await scene.pass(15_000);
    scene.world.network.healAll();
  },

  async 'a NAT forgets all connections'(scene) {
    scene.forgetConnections();
    // Only silence shows this event, and a line may be silent for six seconds.
    await scene.pass(6000 - GOES_ON_MS);
  },

  async 'the link becomes slow'(scene) {
    const { network, nodes } = scene.world;
    const shape = { roundTripMs: 300, megabitsPerSecond: 0.5 };
    for (const host of scene.hosts) network.shape(host, hostsOf(nodes), shape);
    for (const host of hostsOf(nodes)) network.shape(host, scene.hosts, shape);
    await scene.pass(5000);
  },

  async 'all members are replaced'(scene) {
    const { world } = scene;
    for (const [i, old] of [...world.followers, world.leader!].entries()) {
      add(world, world.client(world.leader!), `n${i + 4}`, 'REPLACE', old.member.name);
      await scene.pass(3000);
      assert.ok(!world.leader!.replica!.view.members.some(({ id }) => id === old.member.id));
      world.kill(old);
    }
  },

  async 'only one follower remains reachable'(scene, leader) {
    cut(scene, scene.hosts, hostsOf([leader, scene.world.followers[0]!]));
  },
};

/** Starts everything, lets the event happen, and expects everything to go on. */
async function check(scene: Scene, event: Event, given: string | null = null): Promise<void> {
  const options = given === null ? {} : { nodes: [given] };
  const starts = Object.values(LONG_RUNNING).map((start) => start(scene.connect(options)));
  const running = await scene.finish(Promise.all(starts));
  const idle = () => Object.keys(LONG_RUNNING).filter((_, i) => !running[i]!.hasReacted());
  await scene.pass(2300);
  await event(scene, scene.world.leader!);
  assert.deepEqual(idle(), Object.keys(LONG_RUNNING));
  const other = scene.connect(options);
  const prods = Promise.all(running.map((one) => one.prod(other)));
  await scene.pass(GOES_ON_MS, () => idle().length === 0);
  assert.equal(idle().join(', '), '');
  await scene.finish(prods);
  scene.close();
}

describe('everything long-lived goes on within seconds', { skip: slow }, () => {
  for (const [name, event] of Object.entries(EVENTS)) {
    it(`after ${name}`, () => {
      return check(
        new Scene({ follower: name.includes('reachable') ? 'proxy' : 'redirect' }),
        event,
      );
    });
  }

  const failures = [
    'the leader is killed',
    'the leader hangs',
    'all nodes are down for 15 s',
    'a NAT forgets all connections',
  ];
  for (const name of failures) {
    it(`behind a port-forward to a follower, after ${name}`, () => {
      const scene = new Scene({ follower: 'proxy' });
      const { member } = scene.world.followers[0]!;
      scene.route = ({ host }) => (host === 'door' ? member : { host: 'nowhere', port: 1 });
      return check(scene, EVENTS[name]!, 'door:1');
    });
  }

  const cuts = Object.keys(EVENTS).filter((name) => name.endsWith('from the other nodes'));
  for (const name of [...failures, ...cuts]) {
    it(`behind a load balancer, after ${name}`, async () => {
      // Each connection begins at each of the nodes once.
      for (const first of [0, 1, 2]) await check(balanced(first), EVENTS[name]!, 'door:1');
    });
  }
});

/** A cluster behind an address that passes connections to the nodes in turn. */
function balanced(first: number): Scene {
  const scene = new Scene({ follower: 'proxy' });
  const { world } = scene;
  let connections = first;
  scene.route = ({ host }) => {
    // Its health check keeps new connections from a node that is behind, or has no leader.
    const term = world.leader?.replica?.view.term;
    const healthy = world.nodes.filter(
      ({ replica }) => replica?.view.leader && replica.view.term === term,
    );
    const node = host === 'door' ? healthy[connections++ % healthy.length] : undefined;
    return node?.member ?? { host: 'nowhere', port: 1 };
  };
  return scene;
}
