import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { defaultTiming } from '../../../src/raft/timing.ts';
import { SILENT_TICKS_MAX, TICK_MS } from '../../../src/replica/peers/peer-context.ts';
import { slow } from '../../amount.ts';
import { DistantWorld, KIB, link } from '../distant-world.ts';
import { SlowCommands, slowKey } from '../slow-commands.ts';
import { type Node, type SimClient, show } from '../world.ts';

const NEAR = link(1, 1000);
const VALUE = new Uint8Array(512 * KIB);
const { electionTimeoutMaxMs } = defaultTiming;

/** Clients that send one command each, all at the same moment. */
function crowd(world: DistantWorld, at: Node, count: number, line: (i: number) => string) {
  const clients = Array.from({ length: count }, () => world.client(at));
  for (const client of clients) client.ask('PING');
  for (const [i, client] of clients.entries()) client.type(line(i));
  return clients;
}

const replyOf = (world: DistantWorld, client: SimClient) => world.repliesOf(client, 2)[1];

function sender(world: DistantWorld, at: Node, ...args: readonly string[]): SimClient {
  const client = world.client(at);
  client.ask('PING');
  client.send(...args);
  return client;
}

/** Keeps a node busy with stale reads of this length, for the rest of the test. */
function keepBusy(world: DistantWorld, at: Node, ms: number): void {
  for (const client of crowd(world, at, 5, () => 'PING'))
    client.onChange = () => client.send('READS', 'stale', 'GET', slowKey(ms, 'again'));
}

/** Drops the packets of all connections that this node dials, and of no others. */
function dropDialed({ network }: DistantWorld, { place }: Node): void {
  const host = network.host(place.host)!;
  const drop = (stream: object) =>
    Object.assign(stream, { passesForward: () => false, passesBack: () => false });
  for (const stream of host.streams) {
    const { acceptance, peer } = stream as unknown as { acceptance: object | null; peer: object };
    if (acceptance === null) for (const end of [stream, peer]) drop(end);
  }
  const connect = host.connect.bind(host);
  host.connect = (address, handlers) => connect({ ...address, host: 'nowhere' }, handlers);
}

describe('L25: a backlog of slow commands is only a delay', { skip: slow }, () => {
  const kinds = [
    ['reads through the log', ['READS', 'log', 'EXISTS'], /^:0$/],
    ['reads of level index', ['READS', 'index', 'EXISTS'], /^:0$/],
    ['stale reads', ['READS', 'stale', 'EXISTS'], /^\[:0 :\d+]$/],
    ['writes', ['INCR'], /^:1$/],
  ] as const;
  for (const [kind, words, expected] of kinds)
    for (const place of ['leader', 'follower'] as const)
      for (const [count, ms] of [
        [100, 30],
        [30, 100],
        [3, 2000],
      ] as const)
        it(`${count} ${kind} of ${ms} ms at a ${place}`, () => {
          const world = new DistantWorld(NEAR);
          const commands = new SlowCommands(world);
          const leader = world.leader!;
          const at = place === 'leader' ? leader : world.followers[0]!;
          const polite = world.nodes.flatMap((node) =>
            ['READS log GET k', 'READS index GET k', 'DEL k'].map((line) => {
              const client = world.client(node);
              client.ask('PING');
              commands.onBegin = ((earlier) => (busy) => {
                earlier(busy);
                if (commands.count() === 1) client.send(...line.split(' '));
              })(commands.onBegin);
              return client;
            }),
          );
          const careless = Array.from({ length: count }, () => world.client(at));
          for (const client of careless) client.ask('PING');
          for (const [i, client] of careless.entries()) client.send(...words, slowKey(ms, i));
          for (const client of careless) assert.match(replyOf(world, client)!, expected);
          for (const client of polite) assert.match(replyOf(world, client)!, /^(\(nil\)|:0)$/);
          assert.equal(kind === 'writes' ? commands.count(leader) : commands.count(), count);
          assert.deepEqual(world.roleChanges, []);
        });

  it('an idle leader waits for the follower that it needs, while that runs a long read', () => {
    const world = new DistantWorld(NEAR);
    const commands = new SlowCommands(world);
    const [busy, down] = world.followers as [Node, Node];
    const [writer, reader] = crowd(world, world.leader!, 2, () => '') as [SimClient, SimClient];
    world.kill(down);
    commands.onBegin = () => {
      writer.send('SET', 'k', 'v');
      reader.send('READS', 'index', 'GET', 'other');
    };
    sender(world, busy, 'READS', 'stale', 'GET', slowKey(4000, 'read'));
    assert.deepEqual([replyOf(world, writer), replyOf(world, reader)], ['+OK', '(nil)']);
  });

  it("a full log makes writes wait until the backlog has freed it, and doesn't refuse them", () => {
    const limits = {
      valueBytesMax: 16 * KIB,
      logWindowBytesMax: KIB,
      uncommittedBytesMax: 64 * KIB,
    };
    const world = new DistantWorld(NEAR, 3, limits);
    new SlowCommands(world);
    const value = 'v'.repeat(8 * KIB);
    const clients = crowd(world, world.leader!, 40, (i) => `SET ${slowKey(100, i)} ${value}`);
    for (const client of clients) assert.match(replyOf(world, client)!, /OK/);
  });

  it("a steady backlog of stale reads doesn't starve a read of level index", () => {
    const world = new DistantWorld(NEAR);
    new SlowCommands(world);
    const leader = world.leader!;
    keepBusy(world, leader, 50);
    world.run(500);
    const reader = sender(world, leader, 'READS', 'index', 'GET', 'k');
    world.until(() => reader.replies.length === 2, 2000);
    assert.equal(show(reader.replies[1]!), '(nil)');
  });
});

describe('L25: a backlog hides no failure', { skip: slow }, () => {
  for (const level of ['log', 'index', 'stale'])
    it(`a leader that is cut off during reads of level ${level} refuses writes within 2 s`, () => {
      const world = new DistantWorld(NEAR);
      new SlowCommands(world);
      const { followers, leader } = world;
      const writer = sender(world, leader!, 'PING');
      crowd(world, leader!, 100, (i) => `READS ${level} GET ${slowKey(100, i)}`);
      world.run(1000);
      for (const { place } of followers) world.network.cut(leader!.place.host, place.host);
      writer.send('SET', 'k', 'v');
      world.until(() => world.leader !== leader && world.leader !== null, 2 * electionTimeoutMaxMs);
      const late = sender(world, leader!, 'SET', 'k', 'v');
      world.until(() => late.replies.length === 2, 2000);
      assert.match(show(late.replies[1]!), /^-CLUSTERDOWN/);
      assert.match(world.repliesOf(writer, 3)[2]!, /^-(UNKNOWN|CLUSTERDOWN)/);
    });

  for (const ms of [100, 300, 2000])
    it(`a leader whose own connections are dead is replaced during stale reads of ${ms} ms`, () => {
      const world = new DistantWorld(NEAR);
      new SlowCommands(world);
      const { followers, leader } = world;
      keepBusy(world, leader!, ms);
      world.run(1000);
      dropDialed(world, leader!);
      // A blocked node has one tick after each command. The first may still find earlier bytes.
      const noticedMs = (SILENT_TICKS_MAX + 2) * (TICK_MS + ms);
      const isReplaced = () => followers.some(({ replica }) => replica!.view.role === 'leader');
      world.until(isReplaced, noticedMs + 2 * electionTimeoutMaxMs);
      assert.equal(world.client(followers[0]!).ask('SET', 'k', 'v'), '+OK');
    });

  for (const [place, ...lines] of [
    ['follower', 'GATEWAY STATE SUBSCRIBING'],
    ['leader', 'GATEWAY STATE SUBSCRIBING'],
    ['leader', 'GATEWAY STATE SUBSCRIBING EARLY', 'GATEWAY STATE'],
  ] as const)
    it(`a busy ${place} that is cut off closes a link that waits in ${lines.join(', ')}`, () => {
      const world = new DistantWorld(NEAR);
      new SlowCommands(world);
      const at = place === 'leader' ? world.leader! : world.followers[0]!;
      const client = sender(world, at, 'PING');
      keepBusy(world, at, 100);
      world.run(1000);
      for (const other of world.nodes)
        if (other !== at) world.network.cut(at.place.host, other.place.host);
      for (const line of lines) client.type(line);
      world.until(() => client.closed, 2000);
    });

  it("a follower's own backlog doesn't delay its error if the leader can't hear it", () => {
    const errorAfterMs = (slowReads: number) => {
      const world = new DistantWorld(NEAR);
      new SlowCommands(world);
      const follower = world.followers[0]!;
      const writer = world.client(follower);
      writer.ask('CLIENT', 'CAPA', 'results');
      writer.ask('SET', 'k', 'v');
      crowd(world, follower, slowReads, (i) => `READS stale GET ${slowKey(50, i)}`);
      world.run(1000);
      world.network.cutOneWay(follower.place.host, world.leader!.place.host);
      return world.time(() => assert.match(writer.ask('SET', 'k', 'v'), /^-(UNKNOWN|CLUSTERDOWN)/));
    };
    const [idleMs, busyMs] = [errorAfterMs(0), errorAfterMs(200)];
    // The follower notices it only between two reads.
    assert.ok(busyMs <= idleMs + 100, `${busyMs} ms instead of ${idleMs} ms`);
  });

  it("a busy follower that isn't needed pauses no deadline", () => {
    const world = new DistantWorld(NEAR);
    new SlowCommands(world);
    sender(world, world.followers[0]!, 'READS', 'stale', 'GET', slowKey(2000, 'read'));
    world.run(3000);
    assert.equal(world.leader!.replica!.view.progressAtMs, Number.NEGATIVE_INFINITY);
  });

  it('a leader whose disk hangs during a backlog steps down', () => {
    const world = new DistantWorld(NEAR);
    new SlowCommands(world);
    const leader = world.leader!;
    crowd(world, leader, 100, (i) => `READS index GET ${slowKey(100, i)}`);
    leader.diskDelayMs = 60_000;
    sender(world, leader, 'SET', 'k', 'v');
    world.until(() => leader.replica!.view.role !== 'leader', defaultTiming.storageStallMs + 500);
  });
});

describe('E2: a slow command causes no election', () => {
  /** Blocks the leader for 4 s, while its links carry a long entry. */
  function blockDuringUpload(onBegin: (commands: SlowCommands, leader: Node) => void = () => {}) {
    const world = new DistantWorld(link(80, 5));
    const commands = new SlowCommands(world);
    const leader = world.leader!;
    const writer = world.client(leader);
    const reader = sender(world, leader, 'PING');
    writer.send('SET', 'long', VALUE);
    world.run(100);
    commands.onBegin = () => onBegin(commands, leader);
    reader.send('READS', 'stale', 'GET', slowKey(4000, 'read'));
    return { commands, leader, world, writer };
  }

  it('while an upload holds the heartbeats back', () => {
    const { commands, world, writer } = blockDuringUpload();
    assert.deepEqual(world.repliesOf(writer), ['+OK']);
    assert.equal(commands.stalledWrites, 2);
    const lines = world.nodes.flatMap(({ logs }) => logs.map(({ message }) => message));
    assert.doesNotMatch(lines.join('\n'), /Closed the connection/);
    assert.deepEqual(world.roleChanges, []);
  });

  it('but a leader that freezes then is replaced after the usual timeout', () => {
    let isReplaced = false;
    const { leader, world } = blockDuringUpload((commands, busy) => {
      world.scheduler.after(1000, () => commands.freeze(busy));
      // The last sign of life and the election take two and a half round trips.
      world.scheduler.after(1000 + electionTimeoutMaxMs + 250, () => {
        isReplaced = world.leader !== leader;
      });
    });
    world.run(3000);
    assert.ok(isReplaced);
  });

  it('while the only other voter gets a snapshot', { skip: slow }, () => {
    const limits = { valueBytesMax: 64 * KIB, snapshotLogBytesMin: 256 * KIB };
    const world = new DistantWorld(link(1, 5), 3, { ...limits, logWindowBytesMax: 16 * KIB });
    const leader = world.leader!;
    const [behind, other] = world.followers as [Node, Node];
    const client = world.client(leader);
    world.kill(behind);
    for (let i = 0; i < 40; i++) client.ask('SET', `k${i}`, VALUE.subarray(0, 64 * KIB));
    world.run(10_000);
    world.start(behind);
    const isSending = () =>
      leader.replica!.view.followers.some(({ snapshot }) => snapshot?.sentBytes);
    world.until(isSending);
    world.kill(other);
    for (const { trace } of world.nodes) trace.length = 0;
    const commands = new SlowCommands(world);
    assert.match(client.ask('READS', 'stale', 'GET', slowKey(2000, 'read')), /^\[\(nil\)/);
    assert.ok(commands.count() === 1 && isSending());
    world.run(1000);
    assert.deepEqual(world.roleChanges, []);
  });

  it("while the leader's disk has a write to continue", () => {
    const world = new DistantWorld(NEAR);
    const commands = new SlowCommands(world);
    const leader = world.leader!;
    // The followers commit a long entry, and the leader runs it between its own write and sync.
    leader.diskDelayMs = 100;
    const writer = sender(world, leader, 'SET', slowKey(2000, 'write'), 'v'.repeat(300 * KIB));
    assert.equal(replyOf(world, writer), '+OK');
    world.run(3000);
    assert.equal(commands.count(), 3);
    assert.deepEqual(world.roleChanges, []);
  });
});
