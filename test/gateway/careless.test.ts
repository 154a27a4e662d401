import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { defaultLimits } from '../../src/base/limits.ts';
import type { Address } from '../../src/platform/network.ts';
import { encodeRequest } from '../../src/protocol/resp/request-writer.ts';
import { GATEWAY } from '../../src/sim/programs/gateway-host.ts';
import { slow } from '../amount.ts';
import { SlowCommands, slowKey } from '../replica/slow-commands.ts';
import { GatewayWorld, Program } from './gateway-world.ts';

// Values and the limits on memory are a sixteenth of the real ones.

const KIB = 1024;
const MIB = 1024 * KIB;
const VALUE = 'v'.repeat(256 * KIB);
const OTHER = { host: 'other-gateway', port: 6379 };

const limits = {
  ...defaultLimits,
  valueBytesMax: 256 * KIB,
  keyBytesMax: 4 * KIB,
  entryBytesMax: 600 * KIB,
  batchBytesMax: MIB,
  segmentBytes: 2 * MIB,
  clientsBytesMax: 16 * MIB,
  clientStrangersBytesMax: 4 * MIB,
  clientOutputBytesMax: 4 * MIB,
  clientPauseOutputBytes: 64 * KIB,
  sessions: {
    ...defaultLimits.sessions,
    bytesMax: MIB,
    sessionBytesMax: 256 * KIB,
    replyBytesMax: 64 * KIB,
  },
};

function start(roundTripMs = 0): GatewayWorld {
  const world = new GatewayWorld({ limits });
  world.addGateway(OTHER);
  world.direct(`SET long ${VALUE}`);
  if (roundTripMs === 0) return world;
  for (const gateway of [GATEWAY, OTHER])
    for (const { place } of world.nodes)
      world.network.shapeAll([gateway.host, place.host], { megabitsPerSecond: 1000, roundTripMs });
  return world;
}

/** Clients that send these commands, and read nothing. */
function deafClients(
  world: GatewayWorld,
  address: Address,
  count: number,
  lines: readonly string[] = Array(5).fill('GET long'),
): Program[] {
  const clients = Array.from({ length: count }, () => world.programAt(address, 'PING'));
  for (const client of clients) {
    client.pause();
    client.pipeline(...lines);
  }
  return clients;
}

function msOf(world: GatewayWorld, client: Program, line: string, reply: string): number {
  const { nowMs } = world.scheduler;
  client.pipeline(line);
  assert.ok(client.take(1, 30_000) === reply, `${line} has no reply, or a wrong one`);
  return world.scheduler.nowMs - nowMs;
}

/** The number of long replies that the leader has written. */
const repliesOf = (world: GatewayWorld): number =>
  Math.round(
    Number(/total_net_output_bytes:(\d+)/.exec(world.direct('INFO stats'))![1]) / VALUE.length,
  );

function assertAllRead(clients: readonly Program[], replies: readonly string[]): void {
  for (const client of clients) client.resume();
  for (const client of clients)
    assert.ok(client.take(replies.length, 30_000) === replies.join(' '), 'a reply is missing');
}

describe('clients that ask for more replies than they read', () => {
  for (const where of ['gateway', 'leader'] as const) {
    for (const level of ['log', 'index', 'stale']) {
      const isQuick = where === 'leader' && level === 'log';
      it(`at the ${where}, their reads of level ${level} wait`, {
        skip: !isQuick && slow,
      }, () => {
        const world = start();
        const address = where === 'gateway' ? GATEWAY : world.leader!.place;
        const lines = [`READS ${level}`, ...Array(5).fill('GET long')];
        const clients = deafClients(world, address, isQuick ? 16 : 45, lines);
        world.run(3000);
        // The network takes one reply of each client, the gateway one, and the node has one ready.
        assert.ok(repliesOf(world) <= 3 * clients.length, `${repliesOf(world)} replies`);
        assertAllRead(clients, ['+OK', ...Array(5).fill(`$${VALUE}`)]);
        // A gateway takes back the loans for a reply that was ready, at most once for each client.
        const repeatsMax = where === 'gateway' ? clients.length : 0;
        assert.ok(
          repliesOf(world) <= 5 * clients.length + repeatsMax,
          `${repliesOf(world)} replies`,
        );
      });
    }
  }

  it('a hundred of them delay no client of a different gateway', { skip: slow }, () => {
    const world = start();
    const polite = world.programAt(OTHER, 'SET short 1');
    deafClients(world, GATEWAY, 100);
    for (let count = 1; count <= 40; count++) {
      world.run(count === 1 ? 5 : 100);
      assert.ok(msOf(world, polite, 'INCR count', `:${count}`) < 50);
      assert.ok(msOf(world, polite, 'GET short', '$1') < 50);
      const longMs = msOf(world, polite, 'GET long', `$${VALUE}`);
      assert.ok(longMs < 700, `${longMs} ms`);
    }
    assert.ok(repliesOf(world) <= 40 + 3 * 100, `${repliesOf(world)} replies`);
  });

  it('when memory is full, they are closed, and no client that reads', { skip: slow }, () => {
    for (const where of ['gateway', 'leader']) {
      const world = start();
      const address = where === 'gateway' ? GATEWAY : world.leader!.place;
      const polite = world.programAt(address, 'PING');
      const clients = deafClients(world, address, 100);
      const longest = `$${VALUE} $${VALUE}`;
      for (let count = 0; count < 10; count++) {
        world.run(1000);
        const tookMs = msOf(world, polite, 'MGET long long', `[${longest}]`);
        // The first read waits until those before it are stuck.
        assert.ok(tookMs < (count === 0 ? 1500 : 700), `${tookMs} ms at the ${where}`);
      }
      for (const client of clients) client.resume();
      world.run(100);
      assert.ok(clients.some(({ closed }) => closed));
    }
  });

  for (const [how, pauseMs] of [
    ['at once', 0],
    ['one by one', 300],
  ] as const) {
    it(`at a distance, a different client keeps its speed if they come ${how}`, {
      skip: slow,
    }, () => {
      const world = start(80);
      const polite = world.program('GET long', 'GET long', 'GET long');
      const usualMs = msOf(world, polite, 'GET long', `$${VALUE}`);
      const clients =
        pauseMs === 0
          ? deafClients(world, GATEWAY, 50)
          : Array.from({ length: 40 }).flatMap(() => {
              world.run(pauseMs);
              return deafClients(world, GATEWAY, 1);
            });
      world.run(3000);
      for (let time = 0; time < 5; time++) {
        const tookMs = msOf(world, polite, 'GET long', `$${VALUE}`);
        assert.ok(tookMs < 1.2 * usualMs, `${tookMs} ms instead of ${usualMs}`);
      }
      assertAllRead(clients, Array(5).fill(`$${VALUE}`));
    });
  }

  it('after a failover, their gateway repeats no read until they read', { skip: slow }, () => {
    const world = start();
    const clients = deafClients(world, GATEWAY, 10);
    world.run(1000);
    world.kill(world.leader!);
    world.run(20_000);
    assert.equal(repliesOf(world), 0);
    assertAllRead(clients, Array(5).fill(`$${VALUE}`));
  });
});

it('a reader behind a hundred of its own host that read nothing waits about a second', {
  skip: slow,
}, () => {
  const world = new GatewayWorld({ limits: { ...limits, clientsBytesMax: 8 * MIB } });
  world.direct(`SET long ${VALUE}`);
  const connect = () => new Program(world, 'shared', world.leader!.place);
  const [polite, ...deaf] = Array.from({ length: 101 }, connect);
  for (const client of deaf) {
    client.call('PING');
    client.pause();
  }
  for (const client of deaf) client.pipeline(...Array(5).fill('MGET long long long long'));
  world.run(500);
  for (let count = 0; count < 3; count++) {
    const tookMs = msOf(world, polite!, 'GET long', `$${VALUE}`);
    assert.ok(tookMs < 1500, `${tookMs} ms`);
  }
});

it('clients that read slowly keep no other long reply waiting', { skip: slow }, () => {
  const world = start();
  const { place } = world.leader!;
  const polite = world.program('PING');
  for (let i = 0; i < 4; i++) {
    const host = `slow${i}`;
    world.network.shapeAll([host, place.host], { megabitsPerSecond: 0.5, roundTripMs: 1 });
    new Program(world, host, place).pipeline(`MGET${' long'.repeat(14)}`);
  }
  world.run(100);
  // The last of them waits for a second too, and is first in line.
  assert.ok(msOf(world, polite, 'GET long', `$${VALUE}`) < 2100);
  assert.ok(msOf(world, polite, 'GET long', `$${VALUE}`) < 50);
});

it('uploads wait at their gateway for as long as the cluster is busy', { skip: slow }, () => {
  const world = start();
  new SlowCommands(world);
  const uploaders = Array.from({ length: 50 }, () => world.program('PING'));
  const careless = world.client(world.leader!);
  for (let i = 0; i < 60; i++) careless.send('KEYS', slowKey(1500, i));
  world.run(100);
  for (const uploader of uploaders) uploader.pipeline(`SET upload ${VALUE}`);
  for (const uploader of uploaders) assert.equal(uploader.take(1, 200_000), '+OK');
});

it('slow uploads that speed up together all arrive', { skip: slow }, () => {
  const world = new GatewayWorld({ limits: { ...limits, clientsBytesMax: 8 * MIB } });
  const bytes = encodeRequest(['MSET', 'a', VALUE, 'b', VALUE]);
  const uploaders = Array.from({ length: 24 }, () => world.programAt(world.leader!.place, 'PING'));
  const slowBytes = 70 * KIB;
  for (const uploader of uploaders) uploader.raw(bytes.subarray(0, slowBytes));
  for (let at = slowBytes; at < slowBytes + 50; at++) {
    world.run(100);
    for (const uploader of uploaders) uploader.raw(bytes.subarray(at, at + 1));
  }
  for (let at = slowBytes + 50; at < bytes.length; at += 32 * KIB) {
    for (const uploader of uploaders) uploader.raw(bytes.subarray(at, at + 32 * KIB));
    world.run(5);
  }
  for (const uploader of uploaders) assert.equal(uploader.take(1, 30_000), '+OK');
});

it('without a majority, a gateway that is full of uploads still refuses a further one', {
  skip: slow,
}, () => {
  const world = start();
  const [late, ...uploaders] = Array.from({ length: 29 }, () => world.program('SET n 1'));
  for (const node of world.nodes) world.cutFromPeers(node);
  for (const uploader of uploaders) uploader.pipeline(`SET upload ${VALUE}`);
  world.run(3000);
  late!.pipeline(`SET upload ${VALUE}`);
  assert.match(late!.take(1, 30_000), /^-/);
});

it("a link's long reply doesn't delay its commands with short ones", { skip: slow }, () => {
  const world = start();
  world.direct(`RPUSH longest ${VALUE}`);
  const workers = Array.from({ length: 30 }, () =>
    world.program('LMOVE longest longest LEFT RIGHT'),
  );
  const { nowMs } = world.scheduler;
  for (const worker of workers) worker.pipeline('INCR n');
  for (const worker of workers) assert.match(worker.take(), /^:/);
  assert.ok(world.scheduler.nowMs - nowMs < 10, `${world.scheduler.nowMs - nowMs} ms`);
});

describe('a postponed read', () => {
  const LONG_READS = Array(3).fill('GET long');
  const LONG_REPLIES = Array(3).fill(`$${VALUE}`);

  it("doesn't see its client's later write", () => {
    const world = start();
    const lines = [...LONG_READS, 'GET n', 'INCR n', ...LONG_READS, 'GET n', 'GET n', 'INCR n'];
    const clients = deafClients(world, world.leader!.place, 1, lines);
    world.run(100);
    assertAllRead(clients, [...LONG_REPLIES, '(nil)', ':1', ...LONG_REPLIES, '$1', '$1', ':2']);
  });

  it('sees no later state than a read after it', { skip: slow }, () => {
    for (const last of ['GET n', 'GETREV n', 'READS index GET n']) {
      const world = start();
      const [client] = deafClients(world, world.leader!.place, 1, [...LONG_READS, 'GET n', last]);
      world.run(100);
      world.direct('SET n later');
      client!.resume();
      client!.take(3);
      const [first, second] = [client!.take(), client!.take()];
      assert.ok(first === '(nil)' || second.includes('later'), `${first} before ${second}`);
    }
  });

  it('gets its reply from a node that has stopped leading', { skip: slow }, () => {
    const world = start();
    const leader = world.leader!;
    const clients = deafClients(world, leader.place, 1, LONG_READS);
    world.run(100);
    world.cutFromPeers(leader);
    world.run(20_000);
    assert.ok(world.leader !== leader);
    assertAllRead(clients, LONG_REPLIES);
  });

  it("doesn't use the budget of pending requests", { skip: slow }, () => {
    const world = new GatewayWorld({ limits: { ...limits, pendingRequestsMax: 16 } });
    world.direct(`SET long ${VALUE}`);
    for (let i = 0; i < 10; i++) {
      deafClients(world, world.leader!.place, 1);
      world.run(50);
    }
    assert.ok(msOf(world, world.program(), 'INCR n', ':1') < 50);
  });

  for (const why of ['has closed its side', 'is idle for the setting timeout']) {
    it(`doesn't keep a client that ${why}, and reads nothing`, { skip: slow }, () => {
      const world = start();
      const lines = ['CLIENT SETNAME deaf', ...LONG_READS, ...LONG_READS];
      const [client] = deafClients(world, world.leader!.place, 1, lines);
      if (why === 'has closed its side') client!.end();
      else world.direct('CONFIG SET timeout 2');
      world.run(500);
      assert.match(world.direct('CLIENT LIST'), /name=deaf/);
      world.run(10_000);
      assert.doesNotMatch(world.direct('CLIENT LIST'), /name=deaf/);
    });
  }

  it("doesn't keep CLIENT KILL from closing its client", { skip: slow }, () => {
    const world = start();
    const [client] = deafClients(world, GATEWAY, 1, ['CLIENT SETNAME deaf', ...LONG_READS]);
    world.run(100);
    const [, id] = /id=(\d+) .*name=deaf/.exec(world.direct('CLIENT LIST'))!;
    assert.equal(world.direct(`CLIENT KILL ID ${id}`), ':1');
    client!.resume();
    world.until(() => client!.closed, 5000);
  });
});

describe('beside a hundred busy workers', { skip: slow }, () => {
  for (const [where, address] of [
    ['the same', GATEWAY],
    ['a different', OTHER],
  ] as const) {
    for (const jobBytes of [25_000, 6000]) {
      it(`with jobs of ${jobBytes} bytes, one at ${where} gateway gets the longest jobs`, () => {
        const world = start();
        const count = jobBytes > 10_000 ? 100 : 300;
        world.direct(`RPUSH jobs ${'j'.repeat(jobBytes)}`);
        world.direct(`RPUSH longest ${VALUE}`);
        const workers = Array.from({ length: count }, () => world.program('PING'));
        const jobs = workers.map(() => 0);
        for (const [at, worker] of workers.entries()) {
          worker.onChange = () => {
            jobs[at]! += Number(worker.replies.pop()?.kind === 'bulk');
            worker.pipeline('LMOVE jobs jobs LEFT RIGHT');
          };
          worker.pipeline('LMOVE jobs jobs LEFT RIGHT');
        }
        const single = world.programAt(address, 'PING');
        world.run(20);
        for (let time = 0; time < 3; time++) {
          const tookMs = msOf(world, single, 'LMOVE longest longest LEFT RIGHT', `$${VALUE}`);
          assert.ok(tookMs < 1000, `${tookMs} ms`);
        }
        assert.ok(msOf(world, world.programAt(address), 'INCR n', ':1') < 50);
        assert.ok(Math.min(...jobs) > 0, 'a worker has had no job');
      });
    }
  }
});
