import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { encodeRequest } from '../../../src/protocol/resp/request-writer.ts';
import { timingFor } from '../../../src/raft/timing.ts';
import type { FollowerMode } from '../../../src/service/options.ts';
import { slow } from '../../amount.ts';
import type { Node, World } from '../../replica/world.ts';
import { clientAfter, codes, cutOff, pipeline, shown, started } from '../sentinel/cluster.ts';

function inMode(mode: FollowerMode = 'standalone', timing = timingFor(50, 300)) {
  return started(1, (world) => {
    world.follower = mode;
    world.timing = timing;
    world.secret = bytesOf('a secret of the members, long enough');
  });
}

const times = (length: number, line: (at: number) => string) =>
  Array.from({ length }, (_, at) => line(at));
const stored = (world: World, ...args: string[]) => world.client(world.elect()).ask(...args);
const freeze = (_world: World, node: Node) => node.process!.pause();

function heal(world: World): void {
  world.network.healAll();
  for (const { process } of world.nodes) process?.resume();
  world.run(5000);
}

/** The ids of the connections over which the followers forward. */
const linksAt = (world: World, leader: Node) =>
  world
    .client(leader)
    .ask('CLIENT', 'LIST')
    .match(/id=\d+(?= addr.*dkvs-follower-)/g)!;

for (const mode of ['standalone', 'sentinel', 'proxy'] as const) {
  for (const role of ['follower', 'leader'] as const) {
    for (const [outage, begin] of Object.entries({ frozen: freeze, 'cut off': cutOff })) {
      describe(`at a ${role} that is ${outage}, with --follower ${mode}`, { skip: slow }, () => {
        /** A client sends the old commands and gives up, and then sends the new ones to another node. */
        function abandon(old: string[], newer: string[], before: string[] = []): World {
          const { world, leader, followers } = inMode(mode);
          const node = role === 'leader' ? leader : followers[0];
          const client = clientAfter(world, node, 'SET warm up');
          pipeline(client, 'PING', ...before);
          world.run(20);
          begin(world, node);
          pipeline(client, ...old);
          world.run(1200);
          client.end();
          const moved = clientAfter(world, followers[1]);
          for (const line of newer) assert.match(moved.ask(...line.split(' ')), /^[+:]/);
          heal(world);
          return world;
        }

        it('abandoned commands overwrite, delete and pop nothing', () => {
          const world = abandon(
            ['SET order pending', 'DEL new', 'MULTI', 'LPOP jobs', 'EXEC', 'BLPOP jobs 0'],
            ['SET order paid', 'SET new 1', 'RPUSH jobs a'],
          );
          assert.equal(stored(world, 'MGET', 'order', 'new'), '[$paid $1]');
          assert.equal(stored(world, 'LLEN', 'jobs'), ':1');
        });

        it('a pop that was waiting takes nothing', () => {
          const world = abandon(['PING'], ['RPUSH jobs a'], ['BLPOP jobs 0']);
          assert.equal(stored(world, 'LLEN', 'jobs'), ':1');
        });

        it('a pipeline of 2 MB does not hide the end of its connection', () => {
          const old = times(200, () => `SET order ${'x'.repeat(10_000)}`);
          assert.equal(stored(abandon(old, ['SET order paid']), 'STRLEN', 'order'), ':4');
        });
      });
    }
  }
}

it('a follower that freezes between reading a command and sending it undoes no write', {
  skip: slow,
}, () => {
  const { world, followers } = inMode();
  const [gone, patient] = [1, 2].map(() => clientAfter(world, followers[0], 'SET warm up'));
  gone!.send('SET', 'order', 'pending');
  world.until(() => followers[0].replica!.service.unanswered > 0);
  freeze(world, followers[0]);
  patient!.send('INCR', 'n');
  world.run(1000);
  assert.equal(stored(world, 'GET', 'order'), '(nil)');
  gone!.end();
  stored(world, 'SET', 'order', 'paid');
  heal(world);
  assert.deepEqual([stored(world, 'GET', 'order'), shown(patient!)], ['$paid', [':1']]);
});

describe('an outage', { skip: slow }, () => {
  it('includes the time in which a cut-off leader still believes that it leads', () => {
    const { world, leader, followers } = inMode('standalone', timingFor(50, 2000));
    const client = clientAfter(world, leader);
    cutOff(world, leader);
    pipeline(client, ...times(100, () => 'SET order pending'));
    world.until(() => world.leader !== null && world.leader !== leader);
    client.end();
    clientAfter(world, followers[0], 'SET order paid');
    for (const { member } of followers)
      world.network.breakOff(leader.member.host, member.host, () => true);
    heal(world);
    assert.equal(stored(world, 'GET', 'order'), '$paid');
  });

  for (const [name, begin] of Object.entries({ frozen: freeze, 'cut off': cutOff })) {
    it(`can end before the election timeout, if the leader was ${name}`, () => {
      const { world, leader, followers } = inMode('standalone', timingFor(50, 3000));
      const client = clientAfter(world, begin === freeze ? followers[0] : leader, 'SET warm up');
      begin(world, leader);
      // A new connection sends on only a few commands whose replies may be long.
      pipeline(client, ...times(100, (at) => `GETSET k${at} old`));
      world.run(1200);
      client.end();
      world.run(10);
      heal(world);
      assert.equal(stored(world, 'EXISTS', 'k99'), ':0');
    });
  }

  it('covers connections that the frozen node has not accepted yet, but no later ones', () => {
    const { world, followers } = inMode();
    const incrementAndClose = (key: string) => {
      for (let client = 0; client < 20; client++) {
        world.run(20);
        const short = world.client(followers[0]);
        short.send('INCR', key);
        short.end();
      }
    };
    freeze(world, followers[0]);
    incrementAndClose('old');
    world.run(1500);
    followers[0].process!.resume();
    world.run(10);
    incrementAndClose('new');
    world.run(1000);
    assert.equal(stored(world, 'MGET', 'old', 'new'), '[(nil) $20]');
  });

  it('covers a long command whose end arrives seconds later', () => {
    const { world, followers } = inMode();
    const uploads = ['gone', 'patient'].map((key) => ({
      client: clientAfter(world, followers[0], 'SET warm up'),
      bytes: encodeRequest(['SET', key, 'x'.repeat(16_384)]),
    }));
    freeze(world, followers[0]);
    for (const { client, bytes } of uploads) client.raw(bytes.subarray(0, 8000));
    world.run(1500);
    heal(world);
    for (const { client, bytes } of uploads) client.raw(bytes.subarray(8000));
    uploads[0]!.client.end();
    world.run(100);
    assert.deepEqual(
      uploads.flatMap(({ client }) => codes(client)),
      ['-LOADING', '+OK'],
    );
    assert.equal(stored(world, 'EXISTS', 'gone'), ':0');
  });

  it('of a distant leader only delays its clients', () => {
    const { world, leader } = inMode();
    const hosts = world.members.map(({ host }) => host);
    world.network.shapeAll(hosts, { roundTripMs: 80, megabitsPerSecond: 100 });
    const client = clientAfter(world, leader, 'SET warm up');
    freeze(world, leader);
    client.send('INCR', 'n');
    world.run(2000);
    heal(world);
    assert.deepEqual(shown(client), [':1']);
  });

  it('only delays the clients that wait', () => {
    for (const delayMs of [0, 0.3, 0.6, 1, 2]) {
      const { world, followers } = inMode();
      const client = clientAfter(world, followers[0], 'SET warm up');
      pipeline(client, ...times(50, () => 'INCR n'));
      world.run(delayMs);
      freeze(world, followers[0]);
      world.run(2000);
      heal(world);
      assert.deepEqual(
        shown(client),
        times(50, (at) => `:${at + 1}`),
      );
    }
  });

  it("refuses a half-closed Redis client, but neither DKVS's clients nor typed commands", () => {
    const { world, followers } = inMode();
    const [plain, typed] = [1, 2].map(() => clientAfter(world, followers[0]));
    const own = clientAfter(world, followers[0], 'CLIENT CAPA redirect forward');
    freeze(world, followers[0]);
    plain!.send('INCR', 'plain');
    typed!.type('INCR typed');
    own.send('INCR', 'own');
    for (const client of [plain!, typed!, own]) client.end();
    world.run(2000);
    heal(world);
    assert.deepEqual([plain!, typed!, own].flatMap(codes), ['-LOADING', ':1', ':1']);
    assert.equal(stored(world, 'EXISTS', 'plain'), ':0');
  });

  it('costs no client anything once it is over', () => {
    const { world, followers } = inMode();
    const client = clientAfter(world, followers[0], 'SET warm up');
    client.raw(bytesOf('*2\r\n$3\r\nGET\r\n'));
    freeze(world, followers[0]);
    world.run(2000);
    heal(world);
    client.raw(bytesOf('$1\r\nn\r\n'));
    pipeline(client, ...times(100, () => 'INCR n'));
    client.end();
    world.until(() => client.closed);
    assert.equal(stored(world, 'GET', 'n'), '$100');
  });
});

describe('after the pause of a whole machine', { skip: slow }, () => {
  /** Sends the commands in a pause. TCP retransmits them after 1.4, 3, 6.2 and 12.6 s. */
  function sendInPause(role: string, pauseMs: number, lines: string[], givesUp: boolean) {
    const { world, leader, followers } = inMode();
    const node = role === 'leader' ? leader : followers[0];
    const client = clientAfter(world, node, 'SET warm up');
    const endMs = world.scheduler.nowMs + pauseMs;
    world.network.pauseMachine(node.member.host);
    pipeline(client, ...lines);
    world.run(1200);
    if (givesUp) client.end();
    clientAfter(world, followers[1], 'SET order paid');
    world.run(endMs - world.scheduler.nowMs);
    world.network.resumeMachine(node.member.host);
    world.run(pauseMs + 2000);
    return { world, client };
  }

  for (const role of ['follower', 'leader']) {
    it(`a retransmitted command undoes no write at a ${role}`, () => {
      for (const pauseMs of [1500, 2940, 2951, 2960, 2975, 2990, 4000, 6300]) {
        const { world, client } = sendInPause(role, pauseMs, ['PING', 'SET order pending'], true);
        assert.equal(stored(world, 'GET', 'order'), '$paid', `${pauseMs} ms`);
        assert.equal(codes(client).at(-1), '-LOADING');
      }
    });

    it(`a client that has waited at a ${role} gets its replies`, () => {
      const { client } = sendInPause(role, 4000, ['INCR n', 'INCR n'], false);
      assert.deepEqual(shown(client), [':1', ':2']);
    });
  }

  it('the outage of an idle node lasts until it hears from the cluster', () => {
    for (const role of ['follower', 'leader']) {
      const { world, leader, followers } = inMode();
      const node = role === 'leader' ? leader : followers[0];
      const client = clientAfter(world, node, 'SET warm up');
      for (const { member } of world.nodes)
        world.network.clogOneWay(member.host, node.member.host, world.scheduler.nowMs + 1900);
      freeze(world, node);
      world.run(1500);
      node.process!.resume();
      world.run(100);
      // A command from the time of the pause, which outlasts its own review.
      pipeline(client, 'SET order pending');
      world.run(100);
      client.end();
      clientAfter(world, followers[1], 'SET order paid');
      heal(world);
      assert.equal(stored(world, 'GET', 'order'), '$paid', role);
    }
  });

  it('a new connection loses no write before the node has heard from the cluster', () => {
    const { world, leader } = inMode('standalone', timingFor(500, 2000));
    clientAfter(world, leader, 'SET warm up');
    world.run(100);
    for (const { member } of world.nodes)
      world.network.clogOneWay(member.host, leader.member.host, world.scheduler.nowMs + 1300);
    freeze(world, leader);
    world.run(1000);
    leader.process!.resume();
    world.run(200);
    const client = world.client(leader);
    pipeline(client, ...times(1000, () => 'INCR n'));
    client.end();
    world.run(3000);
    assert.equal(stored(world, 'GET', 'n'), '$1000');
  });

  it('only the first command of an old connection waits', () => {
    const { world, followers } = inMode();
    const old = clientAfter(world, followers[0], 'SET warm up');
    freeze(world, followers[0]);
    world.run(4000);
    followers[0].process!.resume();
    world.run(1000);
    const waits = [old, old, world.client(followers[0])].map((client) => {
      const { nowMs } = world.scheduler;
      client.ask('INCR', 'n');
      return world.scheduler.nowMs - nowMs >= 50;
    });
    assert.deepEqual(waits, [true, false, false]);
  });
});

describe('a review', { skip: slow }, () => {
  for (const [name, lateMs] of Object.entries({ 'the node': 0, 'one connection': 1000 })) {
    it(`of ${name} lasts while an abandoned pipeline keeps arriving`, () => {
      const { world, followers } = inMode();
      const client = clientAfter(world, followers[0], 'SET warm up');
      freeze(world, followers[0]);
      world.run(2000);
      followers[0].process!.resume();
      world.run(lateMs);
      for (let part = 0; part < 15; part++) {
        pipeline(client, ...times(20, () => `SET order ${'x'.repeat(1000)}`));
        world.run(20);
      }
      client.end();
      world.run(1000);
      assert.equal(stored(world, 'EXISTS', 'order'), ':0');
    });
  }

  it('follows a time in which a follower heard its leader, but could not connect to it', () => {
    const { world, leader, followers } = inMode();
    const client = clientAfter(world, followers[0], 'SET warm up');
    const operator = clientAfter(world, leader, 'PING');
    const links = linksAt(world, leader);
    world.network.refuse(leader.member.host, world.scheduler.nowMs + 1500);
    for (const link of links) operator.ask('CLIENT', 'KILL', 'ID', link.slice('id='.length));
    world.run(10);
    for (let at = 0; at < 12; at++) {
      client.send('SET', 'order', 'pending');
      world.run(100);
    }
    client.end();
    operator.ask('SET', 'order', 'paid');
    world.run(3000);
    assert.equal(stored(world, 'GET', 'order'), '$paid');
  });

  it('follows a fence, even if the clock of the follower has stood still in its pause', () => {
    const { world, followers } = inMode();
    const [node] = followers;
    const client = clientAfter(world, node, 'SET warm up');
    freeze(world, node);
    node.clock!.setRate(0.001);
    client.send('SET', 'order', 'pending');
    world.run(2000);
    client.end();
    stored(world, 'SET', 'order', 'paid');
    node.clock!.setRate(1);
    heal(world);
    assert.equal(stored(world, 'GET', 'order'), '$paid');
  });

  it('and a fence are counted and logged', () => {
    const { world, leader, followers } = inMode();
    const reported = (node: Node) => [
      ...world
        .client(node)
        .ask('INFO', 'stats')
        .match(/(outage_reviews|fences):\d+/g)!,
      ...node.logs.flatMap(({ event }) => (/^(outage|fenced)$/.test(event) ? [event] : [])),
    ];
    world.run(500);
    freeze(world, followers[0]);
    world.run(2000);
    heal(world);
    assert.deepEqual([leader, ...followers].map(reported), [
      ['outage_reviews:0', 'fences:1', 'fenced'],
      ['outage_reviews:1', 'fences:0', 'outage'],
      ['outage_reviews:0', 'fences:0'],
    ]);
  });
});

describe('a client that has closed its side loses no write', { skip: slow }, () => {
  const events: Record<string, (world: World, leader: Node, own: Node) => unknown> = {
    'when the leader is killed': (world, leader) => world.kill(leader),
    'in a transfer': (world, leader) => world.client(leader).ask('TRANSFER'),
    'when the connections to the leader are reset': (world, leader, own) =>
      world.network.breakOff(leader.member.host, own.member.host, () => true),
    'when all disks stall for 1.3 s': (world) => {
      for (const node of world.nodes) node.diskDelayMs = 1300;
      world.run(100);
      for (const node of world.nodes) node.diskDelayMs = 0;
    },
    'in a pause of 0.7 s': (world, _leader, own) => [freeze(world, own), world.run(700)],
    'during work of 2 s': (world, _leader, own) => {
      freeze(world, own);
      for (let busyMs = 100; busyMs <= 2000; busyMs += 100) {
        world.run(100);
        own.replica!.stillBusy(busyMs);
      }
    },
  };
  for (const [name, happen] of Object.entries(events)) {
    it(name, () => {
      const { world, leader, followers } = inMode();
      const client = clientAfter(world, followers[0], 'SET warm up');
      // INCR would enter the log all at once, before the event.
      pipeline(client, ...times(1000, () => 'INCRBYFLOAT n 1'));
      client.end();
      world.until(() => client.replies.length > 10);
      happen(world, leader, followers[0]);
      assert.ok(client.replies.length < 1000);
      heal(world);
      assert.equal(stored(world, 'GET', 'n'), '$1000');
    });
  }

  it('when a single node is frozen', () => {
    const { world, leader, followers } = inMode();
    for (const { member } of followers) stored(world, 'MEMBER', 'REMOVE', member.name);
    const client = clientAfter(world, leader);
    freeze(world, leader);
    pipeline(client, ...times(100, () => 'INCR n'));
    client.end();
    world.run(2000);
    heal(world);
    assert.equal(stored(world, 'GET', 'n'), '$100');
  });
});

describe('the leader', { skip: slow }, () => {
  const harmless: Record<string, (world: World, leader: Node, follower: Node) => void> = {
    'that is idle': () => {},
    'whose disk hangs': (world, _leader, follower) => {
      follower.diskDelayMs = 3000;
      stored(world, 'SET', 'a', 'b');
    },
    'on a slow link': (world, leader, follower) => {
      const hosts = [leader.member.host, follower.member.host];
      world.network.shapeAll(hosts, { roundTripMs: 200, megabitsPerSecond: 0.1 });
      world.client(follower).send('SET', 'a', 'x'.repeat(16_000));
    },
    'after a pause of its own': (world, leader) => {
      freeze(world, leader);
      world.run(1200);
      leader.process!.resume();
    },
  };
  for (const heartbeatMs of [50, 1000]) {
    for (const [name, happen] of Object.entries(harmless)) {
      it(`fences no follower ${name}, with a heartbeat of ${heartbeatMs} ms`, () => {
        const { world, leader, followers } = inMode('standalone', timingFor(heartbeatMs, 3100));
        world.run(2000);
        const before = linksAt(world, leader);
        assert.equal(before.length, 2);
        happen(world, leader, followers[0]);
        world.run(8000);
        assert.equal(world.leader?.member, leader.member);
        assert.deepEqual(linksAt(world, leader), before);
      });
    }
  }

  /** A connection that passes for that of a follower. */
  function linked(capabilities: string) {
    const { world, leader, followers } = started(1, (world) => (world.follower = 'redirect'));
    const name = `CLIENT SETINFO LIB-NAME dkvs-follower-${followers[0].member.name}`;
    const link = () => clientAfter(world, leader, name, `CLIENT CAPA nowait ${capabilities}`);
    return { world, follower: followers[0], first: link(), link };
  }

  it('fences the older connection of a member that has opened another', () => {
    const { first, link } = linked('fence');
    assert.equal(link().ask('INCR', 'n'), ':1');
    first.ask('INCR', 'n');
    assert.deepEqual(codes(first), ['-FENCED', '-CLUSTERDOWN']);
  });

  it("doesn't fence a member of an older build", () => {
    const { world, follower, first } = linked('results');
    freeze(world, follower);
    world.run(2000);
    assert.equal(first.ask('INCR', 'n'), ':1');
  });

  it('lets no client without the peer secret fence a member', () => {
    const { world, leader, followers } = inMode();
    world.run(500);
    const before = linksAt(world, leader);
    const name = `CLIENT SETINFO LIB-NAME dkvs-follower-${followers[0].member.name}`;
    clientAfter(world, leader, name, 'CLIENT CAPA fence', 'QUIT');
    world.run(100);
    assert.deepEqual(linksAt(world, leader), before);
  });
});

describe('a restarted follower that is catching up', { skip: slow }, () => {
  function restarted() {
    const { world, leader, followers } = inMode();
    const [node] = followers;
    const writer = world.client(leader);
    world.run(500);
    world.kill(node);
    for (let at = 0; at < 100; at++) writer.ask('SET', 'a', 'x'.repeat(5000));
    node.diskDelayMs = 200;
    world.start(node);
    world.until(() => node.replica!.view.leader !== null);
    return { world, leader, node };
  }

  it('is not ready', () => {
    const { world, node } = restarted();
    node.diskDelayMs = 20;
    world.until(() => node.replica!.service.whyCantServe('writes') === null);
    assert.notEqual(node.replica!.view.stateAgeMs, null);
  });

  function assertHidesFailover(
    world: World,
    leader: Node,
    node: Node,
    client: ReturnType<World['client']>,
  ): void {
    const { lastIndex } = leader.replica!.view;
    pipeline(client, 'INCR n', 'INCR n');
    world.until(() => leader.replica!.view.lastIndex > lastIndex);
    assert.equal(node.replica!.view.stateAgeMs, null);
    world.kill(leader);
    node.diskDelayMs = 0;
    world.run(3000);
    assert.deepEqual(shown(client), [':1', ':2']);
  }

  it('hides a failover', () => {
    const { world, leader, node } = restarted();
    assertHidesFailover(world, leader, node, clientAfter(world, node));
  });

  it('hides a failover from a user with few permissions', () => {
    const { world, leader, followers } = inMode();
    const admin = world.client(leader);
    for (const line of [
      'ACL SETUSER admin on >a-long-password ~* &* +@all',
      'ACL SETUSER app on >another-password ~n +incr',
      'AUTH admin a-long-password',
      'ACL SETUSER default off',
    ])
      assert.equal(admin.ask(...line.split(' ')), '+OK');
    world.run(1000);
    const client = clientAfter(world, followers[0], 'AUTH app another-password');
    Object.defineProperty(followers[0].replica!.view, 'stateAgeMs', { value: null });
    assertHidesFailover(world, leader, followers[0], client);
  });
});

it('an idle follower sets fewer timers than it gets heartbeats', { skip: slow }, (t) => {
  const { world, followers } = inMode();
  world.run(3000);
  const timers = t.mock.method(followers[0].clock!, 'timer').mock;
  world.run(10_000);
  assert.ok(timers.callCount() < 200, `${timers.callCount()} timers`);
});
