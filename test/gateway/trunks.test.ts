import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { bytesOf, concatBytes } from '../../src/base/bytes/bytes.ts';
import { Frame, FrameWriter, NO_LINK } from '../../src/protocol/trunk/frames.ts';
import type { ClientService } from '../../src/service/client-service.ts';
import type { Trunks } from '../../src/service/connections/trunks.ts';
import { GATEWAY } from '../../src/sim/programs/gateway-host.ts';
import { slow } from '../amount.ts';
import { Recorder } from '../conformance/network.ts';
import type { Node } from '../replica/world.ts';
import { GatewayWorld } from './gateway-world.ts';

const logOf = ({ logs }: GatewayWorld): string => logs.map(({ message }) => message).join('\n');

const connectionsTo = ({ network }: GatewayWorld, { place }: Node) =>
  [...network.host(GATEWAY.host)!.streams].filter(({ peerHost }) => peerHost === place.host);

const clientsAt = ({ replica }: Node): number => replica!.service.clients;

/** Drops all packets of the gateway's current connections, like a firewall that has forgotten them. */
function forgetConnections(world: GatewayWorld): void {
  for (const { place } of world.nodes) {
    for (const [host, peer] of [
      [GATEWAY.host, place.host],
      [place.host, GATEWAY.host],
    ] as const) {
      for (const stream of world.network.host(host)!.streams)
        if (stream.peerHost === peer)
          Object.assign(stream, { passesForward: () => false, sendReset: () => {} });
    }
  }
}

/** A connection to the node that has become a trunk, and a function that opens links in it. */
function rawTrunk(world: GatewayWorld, node: Node, name = 'raw') {
  const { place } = node;
  const raw = new Recorder();
  raw.stream = world.network.attach(name, world.gatewayProcess).connect(place, raw);
  raw.stream.write(bytesOf(`GATEWAY TRUNK 1 ${name} 1\r\n`));
  world.allClients.push({ abandon: () => raw.stream.destroy() });
  world.run(1100);
  let last = 0;
  const open = (count: number, text: string) => {
    const frames = new FrameWriter();
    for (let i = 0; i < count; i++) {
      frames.head(Frame.Open, ++last, 0);
      frames.head(Frame.Data, last, text.length);
      frames.data(bytesOf(text), 0, text.length);
    }
    raw.stream.write(concatBytes(frames.take()));
    world.run(50);
  };
  return { raw, open };
}

describe('a gateway', { skip: slow }, () => {
  test('has one connection to each node, whatever its clients do', () => {
    const world = new GatewayWorld();
    for (let i = 0; i < 20; i++)
      world.program('INCR n').pipeline(i % 2 ? 'SUBSCRIBE a' : 'BLPOP q 0');
    world.run(2000);
    assert.equal(world.dials, 3);
    assert.equal(clientsAt(world.leader!), 21);
  });

  test('gets its trunk when a full node has room again', () => {
    const world = new GatewayWorld({ limits: { clientsMax: 4 } });
    const leader = world.leader!;
    world.cutFromGateway(leader);
    world.network.breakOff(GATEWAY.host, leader.place.host, () => true);
    world.run(5);
    const others = world.fill(leader);
    world.network.healAll();
    world.run(3000);
    assert.ok(world.gateway.stats.isForwarded);
    for (const other of others) other.end();
    world.run(1000);
    world.program('INCR n');
    assert.equal(connectionsTo(world, leader).length, 1);
  });

  test("isn't ready while the leader has no room for a new client", () => {
    const world = new GatewayWorld({ limits: { clientsMax: 4 } });
    world.program('PING');
    const others = world.fill(world.leader!);
    world.run(500);
    assert.equal(world.program().call('PING'), '-ERR max number of clients reached');
    assert.match(`${world.gateway.whyNotReady}`, /too many clients/);
    others[0]!.end();
    world.run(500);
    assert.equal(world.gateway.whyNotReady, null);
    assert.equal(world.program().call('PING'), '+PONG');
  });

  test("isn't ready while it has no room for a new client itself", () => {
    const world = new GatewayWorld({ limits: { clientsMax: 4 } });
    // Relayed clients are at a follower, so no node is full.
    const programs = [0, 1, 2, 3].map((at) => world.program(at < 2 ? 'CLIENT REPLY ON' : 'PING'));
    assert.match(`${world.gateway.whyNotReady}`, /the gateway has too many clients/);
    programs[0]!.end();
    world.run(500);
    assert.equal(world.gateway.whyNotReady, null);
  });

  test("stays ready and serves new clients over its open connections while it can't open new ones", () => {
    const world = new GatewayWorld();
    for (const { place } of world.nodes) world.network.refuse(place.host, Number.POSITIVE_INFINITY);
    world.run(12_000);
    assert.deepEqual([world.gateway.whyNotReady, world.program().call('INCR n')], [null, ':1']);
    for (const node of world.nodes) world.resetLinks(node);
    world.run(500);
    assert.match(`${world.gateway.whyNotReady}`, /connection refused/);
  });

  test('reports an error if it was given its own address as a node', () => {
    const world = new GatewayWorld({
      prepare: (early) => {
        early.seeds = [GATEWAY];
        Object.assign(early.network.options, { splitChance: 0 });
      },
    });
    assert.match(world.program().call('PING'), /^-LOADING .*that is this gateway/);
    world.run(25_000);
    assert.match(`${world.gateway.whyNotReady}`, /^.{0,60}that is this gateway.{0,60}$/);
    assert.ok(world.logs.length <= 2, logOf(world));
  });

  test('logs that a node hangs, and that it answers again', () => {
    const world = new GatewayWorld();
    const node = world.followers[0]!;
    const { length } = world.logs;
    node.process!.pause();
    world.run(12_000);
    node.process!.resume();
    world.run(1000);
    assert.deepEqual(
      world.logs.slice(length).map(({ message }) => message),
      ["hasn't answered for 5 s", 'answers'].map(
        (what) => `The node at ${node.place.host}:7001 ${what}`,
      ),
    );
  });
});

describe('if a firewall forgets the connections', { skip: slow }, () => {
  for (const afterMs of [0, 100, 200]) {
    test(`writes, waits and subscribers resume within 2 s (${afterMs} ms after a probe)`, () => {
      const world = new GatewayWorld();
      const [writer, worker, subscriber] = [0, 1, 2].map(() => world.program('SET n 0'));
      subscriber!.call('SUBSCRIBE news');
      worker!.pipeline('BRPOP jobs 0');
      world.untilSent('PROBE');
      world.run(afterMs + 5);
      forgetConnections(world);
      const { nowMs } = world.scheduler;
      writer!.pipeline('INCR n', 'RPUSH jobs a');
      world.direct('PUBLISH news b');
      assert.deepEqual(
        [writer!.take(2), worker!.take(), subscriber!.take()],
        [':1 :1', '[$jobs $a]', '[$message $news $b]'],
      );
      assert.ok(world.scheduler.nowMs - nowMs < 2000, `${world.scheduler.nowMs - nowMs} ms`);
    });
  }

  test('the node drops the links of the old trunk', () => {
    const world = new GatewayWorld();
    for (let i = 0; i < 5; i++) world.program('SET n 0');
    forgetConnections(world);
    world.run(3000);
    assert.deepEqual(world.nodes.map(clientsAt).sort(), [1, 1, 6]);
  });
});

describe('a relayed subscriber keeps its trunk', { skip: slow }, () => {
  for (const cutMs of [500, 900, 1300, 2500]) {
    test(`through a cut of ${cutMs} ms`, () => {
      const world = new GatewayWorld();
      const subscriber = world.program('CLIENT REPLY ON', 'SUBSCRIBE news');
      const node = world.untilSent('PROBE', () => {
        for (const follower of world.followers) world.cutFromGateway(follower);
      });
      world.direct('PUBLISH news a');
      world.run(cutMs);
      world.network.healAll();
      assert.equal(subscriber.take(2, 6000), '[$message $news $a] (waiting)');
      assert.equal(connectionsTo(world, node).length, 1);
    });
  }
});

test('a relayed subscriber keeps its trunk while all nodes are silent, and accept no connection', {
  skip: slow,
}, () => {
  const world = new GatewayWorld();
  const subscriber = world.program('CLIENT REPLY ON', 'SUBSCRIBE news');
  for (const { place } of world.nodes) {
    world.network.clogOneWay(GATEWAY.host, place.host, world.scheduler.nowMs + 8000);
    world.network.refuse(place.host, world.scheduler.nowMs + 8000);
  }
  world.run(9000);
  world.direct('PUBLISH news a');
  assert.equal(subscriber.take(), '[$message $news $a]');
});

test("a delayed write without a session doesn't run after its link was reset", {
  skip: slow,
}, () => {
  const world = new GatewayWorld();
  const program = world.program('SET k 0');
  program.pipeline('INDB 0 SET k old');
  world.untilSent('old', ({ place }) =>
    world.network.clogOneWay(GATEWAY.host, place.host, world.scheduler.nowMs + 1200),
  );
  assert.match(program.take(), /^-UNKNOWN /);
  assert.equal(program.call('SET k new'), '+OK');
  world.run(2000);
  assert.equal(program.call('GET k'), '$new');
});

describe('the gateway', { skip: slow }, () => {
  for (const way of ['both', 'lost', 'applied'] as const) {
    test(`switches nodes within 0.9 s if only it is cut off from the leader (${way})`, () => {
      for (let seed = 1; seed <= 4; seed++) {
        const world = new GatewayWorld({ seed });
        const program = world.program('SET n 0');
        for (let i = 0; i < 20 * seed; i++) program.call('GET n');
        const { nowMs } = world.scheduler;
        program.pipeline('INCR n');
        if (way === 'both') world.cutFromGateway(world.leader!);
        else world.doubt('INCR', way);
        assert.equal(program.take(), ':1');
        assert.ok(world.scheduler.nowMs - nowMs < 900, `${world.scheduler.nowMs - nowMs} ms`);
      }
    });
  }

  test("switches nodes if the leader doesn't hear it, but keeps changing its offer", () => {
    const world = new GatewayWorld();
    const program = world.program('SET n 0');
    const { place, replica } = world.leader!;
    const { node } = replica!.service as unknown as { node: { clients: { trunks: Trunks } } };
    world.network.cutOneWay(GATEWAY.host, place.host);
    program.pipeline('INCR n');
    for (let step = 0; step < 10; step++) {
      for (const { trunk } of node.clients.trunks.all)
        trunk.sender.signal(Frame.Offer, NO_LINK, 2 ** (24 + (step % 2)));
      world.run(100);
    }
    assert.deepEqual(program.unread, [':1']);
  });

  test('stays at its node through a delay of a second, if the network has lost packets before', () => {
    const world = new GatewayWorld();
    const { leader, network, scheduler } = world;
    const program = world.program('SET n 0');
    for (const [at, delayMs] of [200, 600, 1000, 1000].entries()) {
      world.untilSent('PROBE', () =>
        network.clogOneWay(GATEWAY.host, leader!.place.host, scheduler.nowMs + delayMs),
      );
      assert.equal(program.call('INCR n'), `:${at + 1}`);
      world.run(3000);
    }
    assert.deepEqual([world.gateway.stats.moves, world.gateway.stats.retries], [0, 0]);
  });

  test('stays at its node while long values cross a slow, distant network', () => {
    const world = new GatewayWorld();
    const program = world.program('SET n 0');
    const shape = { megabitsPerSecond: 0.1, roundTripMs: 300 };
    for (const { place } of world.nodes) world.network.shapeAll([GATEWAY.host, place.host], shape);
    const value = 'v'.repeat(16_000);
    program.pipeline(...Array(4).fill(`SET k ${value}`), ...Array(4).fill('GET k'));
    assert.equal(program.take(8, 30_000), '+OK '.repeat(4) + Array(4).fill(`$${value}`).join(' '));
    assert.deepEqual([world.gateway.stats.moves, world.gateway.stats.retries], [0, 0]);
  });

  test('stays at a leader that is busy for 8 s', () => {
    const world = new GatewayWorld();
    const [reader, watcher] = [world.program('SET n 0'), world.program('WATCH n')];
    const { process, replica } = world.leader!;
    reader.pipeline('GET n');
    world.untilSent('GET', () => process!.pause());
    for (let ms = 0; ms < 8000; ms += 10) {
      world.run(10);
      replica!.stillBusy(ms);
    }
    process!.resume();
    assert.equal(reader.take(), '$0');
    assert.equal(watcher.call('MULTI', 'INCR n', 'EXEC'), '+OK +QUEUED [:1]');
    assert.deepEqual([world.gateway.stats.moves, world.gateway.stats.retries], [0, 0]);
  });
});

test("a relayed client's write, delayed by a partition, doesn't run after the client has reset", {
  skip: slow,
}, () => {
  const world = new GatewayWorld();
  const relayed = world.program('CLIENT REPLY ON');
  relayed.pipeline('SET k old');
  const node = world.doubt('old', 'lost');
  world.run(300);
  relayed.abandon();
  world.run(100);
  assert.equal(world.program().call('SET k new'), '+OK');
  world.network.healAll();
  const { dials } = world;
  world.run(3000);
  assert.equal(world.direct('GET k'), '$new');
  assert.deepEqual([clientsAt(node), world.dials - dials <= 1], [1, true]);
});

describe('a node', { skip: slow }, () => {
  test('accepts GATEWAY TRUNK only as the first command of a connection', () => {
    const world = new GatewayWorld();
    const GREETING = 'GATEWAY TRUNK 1 name 1';
    const used = world.client(world.leader!);
    assert.equal(used.ask('PING'), '+PONG');
    assert.match(used.ask(...GREETING.split(' ')), /^-ERR .* new connection/);
    assert.equal(world.direct('GATEWAY TRUNK 2 name 1'), '-ERR syntax error');
    const { open, raw } = rawTrunk(world, world.leader!);
    open(1, `${GREETING}\r\n`);
    assert.match(raw.text, /^\+TRUNK\r\n.*-ERR .* new connection/s);
  });

  test('limits the links of each trunk', () => {
    const world = new GatewayWorld({ limits: { clientsMax: 5 } });
    const node = world.leader!;
    const idle = rawTrunk(world, node, 'idle');
    const { open, raw } = rawTrunk(world, node);
    open(2000, 'PING\r\n');
    assert.equal(raw.text.match(/\+PONG/g)!.length, 5);
    assert.match(raw.text, /max number of clients/);
    idle.open(1, 'PING\r\n');
    assert.match(idle.raw.text, /\+PONG/);
  });

  test('needs a login on each link', () => {
    const world = new GatewayWorld();
    world.direct('ACL SETUSER default >secret');
    const { open, raw } = rawTrunk(world, world.leader!);
    open(1, 'AUTH secret\r\nGET k\r\n');
    world.run(500);
    open(1, 'GET k\r\n');
    assert.match(raw.text, /\+OK.*\$-1.*-NOAUTH/s);
  });

  test("counts the buffered input of paused links as its clients' memory", () => {
    const world = new GatewayWorld();
    const node = world.leader!;
    const { ledger } = (node.replica!.service as ClientService)['node'].clients;
    const usedBytes = () => ledger.usedBytes;
    const { open, raw } = rawTrunk(world, node);
    open(1, 'BLPOP jobs 60\r\n');
    const frames = new FrameWriter();
    for (let i = 0; i < 100; i++) {
      frames.head(Frame.Data, 1, 10_000);
      frames.data(new Uint8Array(10_000).fill(10), 0, 10_000);
    }
    raw.stream.write(concatBytes(frames.take()));
    world.run(100);
    assert.ok(usedBytes() >= 1_000_000, `${usedBytes()}`);
    raw.stream.destroy();
    world.run(10);
    assert.ok(usedBytes() < 10_000, `${usedBytes()}`);
  });
});
