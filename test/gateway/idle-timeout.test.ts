import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { bytesOf } from '../../src/base/bytes/bytes.ts';
import { slow } from '../amount.ts';
import { GatewayWorld, type Program, type Setup } from './gateway-world.ts';

const WAYS = ['a node', 'a gateway', 'a relay'] as const;

/** A cluster, and a function that connects a program in this way. */
function reached(way: (typeof WAYS)[number], setup: Setup = {}) {
  const world = new GatewayWorld({ ...setup, prepare: (early) => (early.follower = 'proxy') });
  const connect = (...lines: readonly string[]): Program => {
    if (way === 'a node') return world.programAt(world.followers[0]!.place, ...lines);
    return world.program(...(way === 'a relay' ? ['CLIENT REPLY ON'] : []), ...lines);
  };
  return { world, connect };
}

describe('CONFIG SET timeout', () => {
  for (const way of WAYS) {
    test(`closes idle clients, but no subscriber and no blocked or busy one, at ${way}`, {
      skip: way === 'a node' || way === 'a gateway' ? false : slow,
    }, () => {
      const { connect, world } = reached(way);
      const [busy, worker, subscriber] = [connect(), connect(), connect('SUBSCRIBE news')];
      assert.equal(busy.call('CONFIG SET timeout 2'), '+OK');
      const idle = [connect(), connect('SET k v'), connect('MULTI'), connect('SUBSCRIBE a')];
      idle[3]!.call('UNSUBSCRIBE');
      worker.pipeline('BLPOP jobs 0');
      for (const closed of [false, null, true]) {
        assert.equal(busy.call('CONFIG GET timeout'), '[$timeout $2]');
        world.run(1500);
        if (closed !== null) for (const program of idle) assert.equal(program.closed, closed);
      }
      busy.call('RPUSH jobs a', 'PUBLISH news b');
      assert.deepEqual([worker.take(), subscriber.take()], ['[$jobs $a]', '[$message $news $b]']);
      world.run(1500);
      assert.equal(worker.call('PING'), '+PONG');
      for (const program of idle) assert.deepEqual(program.unread, []);
    });

    test(`counts the time before it was set, and ends with 0, at ${way}`, { skip: slow }, () => {
      const { connect, world } = reached(way);
      const [leaked, worker] = [connect('PING'), connect()];
      worker.pipeline('BLPOP jobs 0');
      world.run(6000);
      world.direct('RPUSH jobs a');
      world.direct('CONFIG SET timeout 5');
      world.run(2000);
      assert.deepEqual([leaked.closed, worker.closed], [true, false]);
      world.direct('CONFIG SET timeout 0');
      world.run(8000);
      assert.equal(worker.closed, false);
    });
  }

  for (const way of ['a node', 'a gateway'] as const) {
    test(`spares a slow upload, and closes a client that doesn't read, at ${way}`, {
      skip: slow,
    }, () => {
      const { connect, world } = reached(way, { limits: { clientPauseOutputBytes: 20_000 } });
      const [uploader, deaf] = [connect(), connect(`SET k ${'v'.repeat(16_000)}`)];
      world.direct('CONFIG SET timeout 1');
      deaf.pause();
      deaf.pipeline('CLIENT SETNAME deaf', ...Array(200).fill('GET k'));
      for (const char of 'ECHO abcdefgh\r\n') {
        uploader.raw(bytesOf(char));
        world.run(500);
      }
      assert.equal(uploader.take(), '$abcdefgh');
      assert.doesNotMatch(uploader.call('CLIENT LIST'), /name=deaf/);
    });

    test(`doesn't count a pause of the server, at ${way}`, { skip: slow }, () => {
      const { connect, world } = reached(way);
      const program = connect('CONFIG SET timeout 1');
      const process = way === 'a node' ? world.followers[0]!.process! : world.gatewayProcess;
      world.run(400);
      process.pause();
      world.run(400);
      program.pipeline('PING');
      world.run(4000);
      process.resume();
      assert.equal(`${program.take()} ${program.call('PING')}`, '+PONG +PONG');
    });
  }

  test('spares a write that waits for a leader, and survives restarts', { skip: slow }, () => {
    const { connect, world } = reached('a gateway');
    const writer = connect('CONFIG SET timeout 1');
    for (const node of world.nodes) world.kill(node);
    writer.pipeline('INCR n');
    world.run(4000);
    world.repair();
    assert.equal(writer.take(), ':1');
    const direct = world.programAt(world.leader!.place, 'PING');
    world.run(3000);
    assert.deepEqual([writer.closed, direct.closed], [true, true]);
  });

  test('leaves the connections of followers and gateways open', { skip: slow }, () => {
    const { connect, world } = reached('a node');
    connect('CONFIG SET timeout 1', 'INCR n');
    const { dials } = world;
    world.run(5000);
    assert.match(world.direct('CLIENT LIST'), /lib-name=dkvs-follower-/);
    assert.equal(world.dials, dials);
  });

  test("has Redis's errors", { skip: slow }, () => {
    const world = new GatewayWorld();
    const set = (value: string) => world.direct(`CONFIG SET timeout ${value}`);
    for (const value of ['x', '1.5', '01', '5s', '9223372036854775808'])
      assert.match(set(value), /- argument couldn't be parsed into an integer$/);
    for (const value of ['-1', '2147483648'])
      assert.match(set(value), /- argument must be between 0 and 2147483647 inclusive$/);
    assert.equal(set('0'), '+OK');
    assert.equal(world.direct('CONFIG GET timeout'), '[$timeout $0]');
  });
});
