import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import { timingFor } from '../../../src/raft/timing.ts';
import { YIELD_PAUSE_MS } from '../../../src/replica/lateness/yielding.ts';
import { Peers } from '../../../src/replica/peers/peers.ts';
import { slow } from '../../amount.ts';
import { DistantWorld, KIB, link, MIB } from '../distant-world.ts';
import { type Node, type SimClient, show, World } from '../world.ts';

const FAST = link(1, 1000);
const NARROW = link(10, 1);

const logged = (nodes: readonly Node[], name: string) =>
  nodes.flatMap(({ logs }) => logs.filter(({ event }) => event === name));
const yields = ({ nodes }: World): number => logged(nodes, 'leader-yields').length;
const lateCommits = ({ replica }: Node) => replica!.view.stats.log.commits.late;

/** Narrows only the links from the leader. */
function slowUplink(world: World, shape = NARROW): Node {
  const leader = world.leader!;
  for (const { member } of world.followers)
    world.network.shape(leader.member.host, [member.host], shape);
  return leader;
}

/** Writes to the current leader at a fixed rate, for this long or until a condition holds. */
function load(world: World, bytes: number, everyMs: number, forMs: number, isDone = () => false) {
  for (let ms = 0; ms < forMs && !isDone(); ms += everyMs) {
    if (world.leader !== null) world.client(world.leader).send('SET', 'k', new Uint8Array(bytes));
    world.run(everyMs);
  }
}

/** Clients that each write again when they have their reply. */
function pool(world: World, node: Node, clients: number, bytes: number): SimClient[] {
  return Array.from({ length: clients }, () => {
    const client = world.client(node);
    client.onChange = () => node === world.leader && client.send('SET', 'k', new Uint8Array(bytes));
    client.onChange();
    return client;
  });
}

/** The padding that all nodes have sent so far. */
function watchPadding(t: TestContext): () => number {
  const { mock } = t.mock.method(Peers.prototype, 'sendFrame');
  return () => mock.calls.reduce((sum, call) => sum + call.arguments[1]!.length, 0);
}

const isReplaced = (world: World, old: Node) => () => (world.leader ?? old) !== old;

function restartWith(world: World, heartbeatMs: number, electionTimeoutMs: number): void {
  world.timing = timingFor(heartbeatMs, electionTimeoutMs);
  for (const node of world.nodes) world.kill(node);
  world.startAll();
  world.run(4 * electionTimeoutMs);
}

describe('L18: a leader whose links are too slow yields', () => {
  it('and says why', { skip: slow }, () => {
    const world = new World(1, 3);
    world.startAll();
    world.upgraded();
    const old = slowUplink(world, link(10, 0.1));
    load(world, 8 * KIB, 250, 15_000, isReplaced(world, old));
    assert.equal(world.client(world.leader!).ask('SET', 'a', '1'), '+OK');
    assert.equal(yields(world), 1);
    assert.match(
      logged([old], 'commits-late')[0]!.message,
      /s late: the network from n. to n., n. is too slow/,
    );
    assert.equal(lateCommits(old), null);
  });

  for (const [bytes, everyMs, nodes, heartbeatMs, electionTimeoutMs] of [
    [200_000, 200, 3, 50, 300],
    [200_000, 200, 5, 600, 2000],
    [2000, 5, 3, 50, 300],
    [2 * MIB, 1000, 3, 50, 300],
  ] as const) {
    it(`to ${bytes} bytes every ${everyMs} ms, with ${nodes} nodes`, { skip: slow }, () => {
      const world = new DistantWorld(FAST, nodes, { valueBytesMax: Math.max(bytes, 512 * KIB) });
      restartWith(world, heartbeatMs, electionTimeoutMs);
      const old = slowUplink(world);
      load(world, bytes, everyMs, 14_000, isReplaced(world, old));
      assert.ok(isReplaced(world, old)());
      for (const node of world.nodes) assert.equal(world.client(node).ask('SET', 'a', '1'), '+OK');
    });
  }

  it('to clients that wait for their replies', { skip: slow }, () => {
    const world = new DistantWorld(FAST);
    const old = slowUplink(world, link(10, 0.128));
    pool(world, old, 16, 60_000);
    world.until(isReplaced(world, old), 10_000);
  });

  it('to one burst', { skip: slow }, () => {
    const world = new DistantWorld(FAST, 3, { valueBytesMax: MIB });
    const old = slowUplink(world);
    load(world, 1_000_000, 1, 12);
    world.until(isReplaced(world, old), 10_000);
  });

  it('to the one voter whose links are better', { skip: slow }, () => {
    for (const at of [0, 1]) {
      const world = new DistantWorld(NARROW);
      const [old, good] = [world.leader!, world.followers[at]!];
      for (const { member } of world.nodes)
        world.network.shape(good.member.host, [member.host], FAST);
      pool(world, old, 8, 200_000);
      world.until(isReplaced(world, old), 15_000);
      // The nominee can still lose its election, if the other follower has a longer log.
      const nominated = world.roleChanges.filter((one) => one.endsWith('leadership transfer'));
      assert.deepEqual(nominated, [`${good.member.name}: leadership transfer`]);
    }
  });

  it('on distant links, where a measurement starts slowly', { skip: slow }, () => {
    const world = new DistantWorld(link(150, 100));
    const old = slowUplink(world, link(150, 4));
    pool(world, old, 16, 200_000);
    world.until(isReplaced(world, old), 10_000);
  });

  it('at once to TRANSFER, which names the winner', { skip: slow }, () => {
    const world = new DistantWorld(FAST);
    const old = slowUplink(world);
    load(world, 500_000, 200, 200);
    load(world, 100, 200, 6000, () => lateCommits(old) !== null);
    assert.equal(lateCommits(old)?.cause, 'links');
    assert.equal(world.client(old).ask('TRANSFER'), `$${world.leader!.member.name}`);
    assert.equal(yields(world), 1);
  });

  it('and leads again if the others fail to elect one of themselves', { skip: slow }, () => {
    const world = new DistantWorld(FAST);
    const [follower] = world.followers;
    const old = slowUplink(world);
    pool(world, old, 8, 200_000);
    world.until(() => yields(world) > 0, 15_000);
    world.kill(follower!);
    assert.ok(world.time(() => world.until(() => world.leader === old, 4000)) > 2500);
  });

  it('and stands aside too if a silence deposes it first', { skip: slow }, () => {
    const world = new DistantWorld(FAST);
    const old = slowUplink(world);
    pool(world, old, 8, 200_000);
    world.until(() => lateCommits(old)?.cause === 'links');
    for (const { member } of world.followers) world.network.cutOneWay(member.host, old.member.host);
    world.run(2500);
    const roles = old.trace.flatMap((event) => (event.kind === 'role' ? event.role : []));
    assert.deepEqual([roles, yields(world)], [['follower'], 0]);
  });

  it('but the next leader pauses first', { skip: slow }, () => {
    const world = new DistantWorld(FAST);
    const first = slowUplink(world);
    load(world, 200_000, 200, 15_000, isReplaced(world, first));
    world.network.unshape();
    const second = slowUplink(world);
    // Acknowledgements, which report the pause, are seconds apart.
    const tookMs = world.time(() => load(world, 300_000, 2000, 60_000, isReplaced(world, second)));
    assert.ok(tookMs > YIELD_PAUSE_MS && tookMs < YIELD_PAUSE_MS + 10_000, `${tookMs}`);
  });

  it('and with --prefer-leader, waits a minute before it returns', { skip: slow }, () => {
    const world = new DistantWorld(FAST);
    const node = world.followers[0]!;
    node.prefersLeader = true;
    world.kill(node);
    world.start(node);
    world.run(6000);
    assert.ok(slowUplink(world) === node);
    load(world, 200_000, 200, 15_000, isReplaced(world, node));
    assert.ok(world.time(() => world.until(() => world.leader === node, 80_000)) > 60_000);
  });
});

describe('a leader with late commits stays', { skip: slow }, () => {
  it('for one large entry with small ones after it', () => {
    const world = new DistantWorld(FAST, 3, { valueBytesMax: 2 * MIB });
    const leader = slowUplink(world);
    load(world, 2 * MIB, 100, 100);
    load(world, 1000, 100, 10_000);
    assert.equal(lateCommits(leader)?.cause, 'links');
    load(world, 1000, 100, 20_000);
    assert.deepEqual([world.roleChanges, lateCommits(leader)], [[], null]);
    assert.equal(logged([leader], 'commits-on-time').length, 1);
  });

  for (const [nodes, megabits, bytes] of [
    [3, 10, 128 * KIB],
    [5, 0.1, 2 * KIB],
  ] as const) {
    it(`if all links of ${nodes} nodes have ${megabits} Mbit/s, and few bytes measure that`, (t) => {
      const world = new DistantWorld(link(10, megabits), nodes);
      const padding = watchPadding(t);
      const clients = pool(world, world.leader!, 32, bytes);
      world.run(40_000);
      assert.deepEqual([world.roleChanges, lateCommits(world.leader!)?.cause], [[], 'links']);
      assert.deepEqual([...new Set(clients.flatMap(({ replies }) => replies.map(show)))], ['+OK']);
      // There have been four trials. Later ones are 30 s apart.
      const linkSeconds = padding() / (nodes - 1) / (125_000 * megabits);
      assert.ok(linkSeconds > 9 && linkSeconds < 14, `${linkSeconds}`);
    });
  }

  it('if the others are only twice as fast', () => {
    const world = new DistantWorld(link(10, 2));
    pool(world, slowUplink(world), 8, 100_000);
    world.run(20_000);
    assert.deepEqual([world.roleChanges, lateCommits(world.leader!)?.cause], [[], 'links']);
  });

  it('if each node has one narrow uplink for all its links', () => {
    const world = new DistantWorld(FAST, 5);
    const hosts = world.members.map(({ host }) => host);
    for (const host of hosts) world.network.shape(host, hosts, link(10, 4));
    pool(world, world.leader!, 8, 100_000);
    world.run(20_000);
    assert.deepEqual([world.roleChanges, lateCommits(world.leader!)?.cause], [[], 'links']);
  });

  it("if the other voters can't reach each other", () => {
    const world = new DistantWorld(FAST);
    const [one, other] = world.followers as [Node, Node];
    world.network.cut(one.member.host, other.member.host);
    const leader = slowUplink(world);
    load(world, 50_000, 200, 14_000);
    assert.deepEqual([world.roleChanges, lateCommits(leader)?.cause], [[], 'links']);
  });

  it('and blames its links if the only other voter has a full disk', () => {
    const world = new DistantWorld(FAST);
    const full = world.followers[0]!;
    full.disk.capacityBytes = 0;
    load(world, 200_000, 200, 12_000);
    const leader = slowUplink(world);
    load(world, 50_000, 200, 12_000);
    assert.deepEqual([yields(world), lateCommits(leader)?.cause], [0, 'links']);
  });

  it('if the other voters are not a majority', () => {
    const world = new DistantWorld(FAST);
    world.kill(world.followers[0]!);
    const leader = slowUplink(world);
    load(world, 200_000, 200, 10_000);
    assert.deepEqual([world.roleChanges, lateCommits(leader)?.cause], [[], 'links']);
  });

  it("if they wait for the followers' disks while bytes keep arriving", () => {
    const world = new DistantWorld(link(10, 10));
    for (const node of world.followers) node.diskDelayMs = 1400;
    load(world, 200_000, 200, 15_000);
    assert.deepEqual([world.roleChanges, lateCommits(world.leader!)?.cause], [[], 'members']);
  });
});

describe('L16 with long timeouts', { skip: slow }, () => {
  for (const [heartbeatMs, electionTimeoutMs] of [
    [50, 2000],
    [5000, 15_000],
  ] as const) {
    it(`a large write succeeds, with heartbeats every ${heartbeatMs} ms`, () => {
      const world = new DistantWorld(NARROW);
      restartWith(world, heartbeatMs, electionTimeoutMs);
      for (const node of [world.leader!, world.followers[0]!]) {
        const client = world.client(node);
        client.send('SET', 'large', new Uint8Array(512 * KIB));
        assert.deepEqual(world.repliesOf(client), ['+OK']);
      }
    });
  }
});

it('a preferred node takes over only if it reaches the voters that the leader reaches', {
  skip: slow,
}, () => {
  const world = new World(1, 3);
  world.startAll();
  world.upgraded();
  const [node, other] = world.followers as [Node, Node];
  world.network.cut(node.member.host, other.member.host);
  node.prefersLeader = true;
  world.kill(node);
  world.start(node);
  assert.equal(
    world.reaches(() => world.leader === node, 8000),
    false,
  );
  world.kill(other);
  world.until(() => world.leader === node, 8000);
});

it('nothing is measured while commits are on time', { skip: slow }, (t) => {
  const world = new DistantWorld(link(10, 1));
  const padding = watchPadding(t);
  load(world, 10_000, 100, 4000);
  assert.equal(padding(), 0);
});
