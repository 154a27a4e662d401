import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { GATEWAY } from '../../src/sim/programs/gateway-host.ts';
import { slow } from '../amount.ts';
import { GatewayWorld, type Program } from './gateway-world.ts';

// The commands of a client that has closed run in their order of arrival, while the cluster is healthy.
// They are dropped after a blocked command, and once their link has failed.

const ENTRANCES = ['the leader', 'a follower', 'the gateway'] as const;
type Entrance = (typeof ENTRANCES)[number];

function setUp(entrance: Entrance) {
  const world = new GatewayWorld({
    prepare: (one) => {
      one.follower = 'standalone';
      one.secret = new Uint8Array(32).fill(7);
    },
  });
  // A pipeline must arrive in one piece.
  Object.assign(world.network.options, { splitChance: 0 });
  const node = entrance === 'the leader' ? world.leader! : world.followers[0]!;
  const address = entrance === 'the gateway' ? GATEWAY : node.place;
  const connect = (...lines: string[]) => world.programAt(address, ...lines);
  return { connect, world };
}

/** Closes both directions, so that the first reply resets the connection. */
function close(program: Program): void {
  program.onChange = () => program.abandon();
  program.end();
}

const times = (count: number, ...lines: string[]) => Array(count).fill(lines).flat();

for (const entrance of ENTRANCES) {
  describe(`at ${entrance}`, { skip: slow }, () => {
    for (const [what, lines] of [
      ['writes', times(500, 'INCR n')],
      ['reads and writes', times(500, 'GET n', 'INCR n')],
      ['transactions', times(500, 'MULTI', 'INCR n', 'EXEC')],
    ] as const)
      for (const how of ['closes', 'resets the connection at the first reply'] as const)
        test(`500 ${what} all run if their client ${how}`, () => {
          const { connect, world } = setUp(entrance);
          const script = connect('SET n 0');
          script.pipeline('CLIENT SETNAME script', ...lines);
          if (how === 'closes') close(script);
          else script.onChange = () => script.abandon();
          world.run(500);
          assert.equal(world.direct('GET n'), '$500');
          assert.doesNotMatch(connect().call('CLIENT LIST'), /name=script/);
        });

    for (const line of [
      'BLPOP permit 0',
      'BLMOVE permit taken LEFT LEFT 0',
      'XREAD BLOCK 0 STREAMS s $',
      'WAIT 5 0',
    ])
      for (const leave of ['end', 'abandon'] as const)
        test(`a write after ${line} doesn't run if the client leaves with ${leave}()`, () => {
          const { connect, world } = setUp(entrance);
          const worker = connect('SET k before');
          worker.pipeline(line, 'SET k after');
          world.run(50);
          worker[leave]();
          world.run(100);
          assert.ok(worker.closed);
          assert.equal(world.direct('GET k'), '$before');
        });

    test("a write after a pop doesn't run if the client has closed before the pop found nothing", () => {
      const { connect, world } = setUp(entrance);
      const script = connect();
      script.pipeline('SET k before', 'BLPOP permit 0', 'SET k after');
      script.end();
      assert.equal(script.take(3), '+OK (nil) (closed)');
      assert.equal(world.direct('GET k'), '$before');
    });

    test('a write after a pop runs if the pop has found an element', () => {
      const { connect, world } = setUp(entrance);
      const script = connect('RPUSH permit 1');
      script.pipeline('BLPOP permit 0', 'SET k after');
      script.end();
      assert.equal(script.take(2), '[$permit $1] +OK');
      assert.equal(world.direct('GET k'), '$after');
    });

    test('a write after a pop that has timed out runs while the client stays', () => {
      const { connect } = setUp(entrance);
      assert.equal(connect().call('BLPOP permit 0.01', 'INCR n'), '(nil) :1');
    });

    for (const [what, before] of [
      ['alone', []],
      ['after a login', ['AUTH ann secret']],
      ['after 20 writes', times(20, 'INCR n')],
      ['after 200 writes', times(200, 'INCR n')],
    ] as const)
      test(`a write ${what} comes before one that is sent 10 ms after its client has closed`, () => {
        const { connect, world } = setUp(entrance);
        world.direct('ACL SETUSER ann on >secret ~* +@all');
        const steady = connect('AUTH ann secret', 'SET k none');
        const hosts = [GATEWAY.host, ...world.nodes.map(({ place }) => place.host)];
        world.network.shapeAll(hosts, { roundTripMs: 16, megabitsPerSecond: 1000 });
        for (let i = 0; i < 5; i++) {
          const script = connect();
          script.pipeline(...before, 'SET k old');
          close(script);
          world.run(10);
          assert.equal(steady.call('SET k new'), '+OK');
          world.run(500);
          assert.equal(steady.call('GET k'), '$new');
        }
      });
  });
}

test("at the gateway, scripts with the same key don't wait for each other's replies", {
  skip: slow,
}, () => {
  const { connect, world } = setUp('the gateway');
  const steady = connect('SET n 0');
  const hosts = world.nodes.map(({ place }) => place.host);
  world.network.shapeAll(hosts, { roundTripMs: 40, megabitsPerSecond: 1000 });
  for (let i = 0; i < 10; i++) {
    const script = connect();
    script.pipeline(...times(20, 'INCR n'));
    close(script);
    world.run(2);
  }
  steady.pipeline('INCR n');
  assert.equal(steady.take(1, 150), ':201');
});

for (const [what, lines] of [
  ['a long value', [`RPUSH log ${'x'.repeat(5000)}`]],
  ['a read', [...times(4, 'RPUSH log x'), 'LLEN log']],
] as const)
  test(`at the gateway, scripts with ${what} don't run one at a time`, { skip: slow }, () => {
    const { connect, world } = setUp('the gateway');
    const scripts = Array.from({ length: 20 }, () => connect('SET warm 1'));
    const hosts = world.nodes.map(({ place }) => place.host);
    world.network.shapeAll(hosts, { roundTripMs: 40, megabitsPerSecond: 1000 });
    for (const script of scripts) {
      script.pipeline(...lines);
      script.end();
      world.run(2);
    }
    world.run(350);
    assert.ok(scripts.every(({ closed }) => closed));
  });

test("at the gateway, a dead client's long pipeline holds up other writers only briefly", {
  skip: slow,
}, () => {
  const { connect, world } = setUp('the gateway');
  const [dead, steady] = [connect('SET n 0'), connect('SET other 1')];
  const hosts = world.nodes.map(({ place }) => place.host);
  world.network.shapeAll(hosts, { roundTripMs: 16, megabitsPerSecond: 1000 });
  dead.pipeline(...times(1000, 'WATCH k', 'MULTI', 'INCR n', 'EXEC'));
  world.run(300);
  dead.abandon();
  world.run(50);
  steady.pipeline('SET other 2');
  assert.equal(steady.take(1, 1000), '+OK');
});

describe('at a node', { skip: slow }, () => {
  for (const entrance of ['the leader', 'a follower'] as const)
    for (const afterMs of [2, 100])
      test(`at ${entrance}, a pipeline doesn't undo a write from ${afterMs} ms after its close`, () => {
        const { connect, world } = setUp(entrance);
        const [script, steady] = [connect('SET n 0'), connect('SET k none')];
        const hosts = world.nodes.map(({ place }) => place.host);
        world.network.shapeAll(hosts, { roundTripMs: 16, megabitsPerSecond: 1000 });
        script.pipeline(...times(10, 'WATCH n', 'MULTI', 'INCR n', 'EXEC'), 'SET k old');
        close(script);
        world.run(afterMs);
        assert.equal(steady.call('SET k new'), '+OK');
        world.run(2000);
        assert.equal(steady.call('GET k'), '$new');
      });

  test('a pipeline runs to its end beside writes to other keys', () => {
    const { connect, world } = setUp('the leader');
    const [script, steady] = [connect('SET n 0'), connect()];
    script.pipeline(...times(100, 'GET n', 'INCR n'));
    close(script);
    for (let i = 0; i < 20; i++) assert.equal(steady.call('SET other 1'), '+OK');
    world.run(500);
    assert.equal(steady.call('GET n'), '$100');
  });

  test('the rest of a pipeline is dropped if the leader fails after the client has closed', () => {
    const { connect, world } = setUp('a follower');
    const script = connect('SET n 0');
    const hosts = world.nodes.map(({ place }) => place.host);
    world.network.shapeAll(hosts, { roundTripMs: 16, megabitsPerSecond: 1000 });
    script.pipeline(...times(500, 'GET n', 'INCR n'));
    close(script);
    world.until(() => script.closed);
    world.run(5);
    world.kill(world.leader!);
    world.run(3000);
    const count = Number(world.direct('GET n').slice(1));
    assert.ok(count > 0 && count < 100, `${count} writes have run`);
  });

  test("a client that has died doesn't keep its place with a wait that never ends", () => {
    const { connect, world } = setUp('the leader');
    const script = connect('CLIENT SETNAME script');
    script.pipeline(...times(100, 'GET n', 'INCR n'), 'WAIT 5 0', 'SET n 0');
    close(script);
    world.run(500);
    assert.equal(world.direct('GET n'), '$100');
    assert.doesNotMatch(connect().call('CLIENT LIST'), /name=script/);
  });
});

describe('while the leader is frozen, the gateway', { skip: slow }, () => {
  for (const [how, isNew] of [
    ['an open', false],
    ['a new', true],
  ] as const)
    for (const [tries, waitMs] of [
      [1, 250],
      [1, 50],
      [3, 40],
    ] as const)
      test(`runs a resent write once: ${tries} × ${waitMs} ms on ${how} connection`, () => {
        const world = new GatewayWorld();
        world.program('SET n 0');
        const open = Array.from({ length: tries }, () => world.program('PING'));
        world.leader!.process!.pause();
        for (let i = 0; i < tries; i++) {
          const program = isNew ? world.program() : open[i]!;
          program.pipeline('INCR n');
          world.run(waitMs);
          assert.deepEqual(program.unread, []);
          close(program);
        }
        const again = world.program();
        assert.equal(again.call('INCR n'), ':1');
        world.repair();
        assert.equal(again.call('GET n'), '$1');
      });

  test('still serves a script that has only closed its sending side', () => {
    const world = new GatewayWorld();
    const script = world.program('SET n 0');
    world.leader!.process!.pause();
    script.pipeline('INCR n');
    script.end();
    assert.equal(script.take(), ':1');
  });

  test("doesn't resend a script's write once a later write to its key has started", () => {
    const world = new GatewayWorld();
    const [script, steady] = [world.program('SET k none'), world.program('SET k none')];
    world.leader!.process!.pause();
    script.pipeline('SET k old');
    script.end();
    world.run(10);
    assert.equal(steady.call('SET k new'), '+OK');
    assert.match(script.take(), /^-LOADING /);
    world.repair();
    assert.equal(steady.call('GET k'), '$new');
  });
});

test('the reads of a client that has reset its connection produce no replies', {
  skip: slow,
}, () => {
  const { connect, world } = setUp('the leader');
  const outputBytes = () =>
    Number(/total_net_output_bytes:(\d+)/.exec(connect().call('INFO stats'))![1]);
  const script = connect(`SET long ${'v'.repeat(10_000)}`);
  const before = outputBytes();
  script.pipeline('PING', ...times(500, 'GET long'));
  script.onChange = () => script.abandon();
  world.run(1000);
  assert.match(connect().call('INFO commandstats'), /cmdstat_get:calls=500,/);
  const replies = Math.round((outputBytes() - before) / 10_000);
  assert.ok(replies < 100, `${replies} replies`);
});
