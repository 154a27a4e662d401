import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Departures, type Writer } from '../../src/gateway/connections/departures.ts';
import type { Clock } from '../../src/platform/clock.ts';
import { GATEWAY } from '../../src/sim/programs/gateway-host.ts';
import { slow } from '../amount.ts';
import { GatewayWorld } from './gateway-world.ts';

const ROUND_TRIP_MS = 40;

function distantWorld(): GatewayWorld {
  const world = new GatewayWorld();
  const shape = { roundTripMs: ROUND_TRIP_MS, megabitsPerSecond: 1000 };
  for (const { place } of world.nodes) world.network.shapeAll([GATEWAY.host, place.host], shape);
  return world;
}

/** Sends commands on a new connection, and closes it without reading, as a script does. */
function sendAndClose(world: GatewayWorld, lines: readonly string[], afterMs = 0): void {
  const script = world.program();
  script.onChange = () => script.abandon();
  script.pipeline(...lines);
  world.scheduler.after(afterMs, () => script.end());
}

describe('while nothing fails, clients that send and close', { skip: slow }, () => {
  for (const [how, lines, afterMs] of [
    ['one command', ['INCR n'], 0],
    ['one command, 30 ms before they close', ['INCR n'], 30],
    ['several batches', ['HELLO 3', 'CLIENT SETNAME a', 'PING', 'CLIENT SETNAME b', 'INCR n'], 0],
  ] as const) {
    test(`are all served, and delay no other client: ${how}`, () => {
      const world = distantWorld();
      const steady = world.program('SET n 0', 'SET n 0');
      for (let i = 0; i < 40; i++) {
        for (let script = 0; script < 2; script++) sendAndClose(world, lines, afterMs);
        world.run(5);
        steady.pipeline('SET steady 1');
        // A write may have to open a session first.
        assert.equal(steady.take(1, 2.5 * ROUND_TRIP_MS), '+OK');
      }
      world.run(10 * ROUND_TRIP_MS);
      assert.equal(steady.call('GET n'), '$80');
      steady.end();
      world.run(1000);
      assert.deepEqual(world.gateway.leftovers(), []);
    });
  }
});

test('a pipeline runs to its end although its client has closed without reading', {
  skip: slow,
}, () => {
  const world = new GatewayWorld();
  world.program('SET n 0');
  sendAndClose(world, Array(500).fill('INCR n'));
  world.run(500);
  assert.equal(world.direct('GET n'), '$500');
});

describe('a client that has closed before its write has run', { skip: slow }, () => {
  const wrong = (login: string, count: number) =>
    Array.from({ length: count }, (_, at) => `${login} ann wrong${at}`);

  for (const [what, lines] of [
    ['wrong passwords', wrong('AUTH', 20)],
    ['wrong passwords in HELLO', wrong('HELLO 2 AUTH', 20)],
    ['TOP', ['TOP 600000']],
    ['PREFIXES', ['PREFIXES 600000 20']],
  ] as const)
    for (const [afterMs, laterMs] of [
      [0, 510],
      [100, 510],
      [0, 2010],
    ] as const)
      test(`neither holds up a later write nor undoes it: ${what}, ${afterMs} + ${laterMs} ms`, () => {
        const world = new GatewayWorld();
        const [careless, steady] = [world.program('SET k none'), world.program('SET n 0')];
        careless.pipeline(...lines, 'SET k old');
        world.run(afterMs);
        careless.end();
        world.run(laterMs);
        steady.pipeline('SET k new');
        assert.equal(steady.take(1, 20), '+OK');
        world.run(6000);
        assert.equal(steady.call('GET k'), '$new');
      });

  test("is served, and delays nobody, while its login waits behind another's wrong password", () => {
    const world = new GatewayWorld();
    const [script, steady] = [world.program('SET k none'), world.program('SET n 0')];
    world.direct('ACL SETUSER ann on >secret ~* +@all');
    assert.match(world.program().call('AUTH ann wrong'), /^-WRONGPASS/);
    script.pipeline('AUTH ann secret', 'SET k mine');
    script.end();
    for (let i = 0; i < 4; i++) {
      world.run(50);
      steady.pipeline('INCR n');
      assert.equal(steady.take(1, 20), `:${i + 1}`);
    }
    assert.deepEqual(script.unread, []);
    assert.equal(script.take(2), '+OK +OK');
  });

  test("doesn't delay a write to its key while it is guessing its first password", () => {
    const world = new GatewayWorld();
    const steady = world.program('SET k none');
    world.direct('ACL SETUSER ann on >secret ~* +@all');
    steady.call('AUTH ann secret');
    steady.call('ACL SETUSER default resetpass >other');
    assert.match(world.program().call('AUTH ann wrong'), /^-WRONGPASS/);
    sendAndClose(world, ['AUTH ann guess', 'SET k old']);
    world.run(10);
    steady.pipeline('SET k new');
    assert.equal(steady.take(1, 20), '+OK');
  });

  test('is served after one wrong password, however long that has waited', () => {
    const world = new GatewayWorld();
    const script = world.program('SET k none');
    world.direct('ACL SETUSER ann on >new ~* +@all');
    for (const line of wrong('AUTH', 4)) world.program().pipeline(line);
    world.run(20);
    script.pipeline('AUTH ann old', 'AUTH ann new', 'SET k mine');
    script.end();
    world.run(600);
    assert.deepEqual(script.unread, []);
    assert.match(script.take(3), /^-WRONGPASS .* \+OK \+OK$/);
  });

  test('delays no steady writer with wrong passwords', () => {
    const world = new GatewayWorld();
    world.direct('ACL SETUSER ann on >secret ~* +@all');
    const steady = world.program('SET n 0');
    const careless = world.program('AUTH ann secret');
    careless.pipeline(...wrong('AUTH', 12), 'SET k old');
    careless.end();
    for (let i = 1; i <= 300; i++) {
      steady.pipeline('INCR n');
      assert.equal(steady.take(1, 20), `:${i}`);
      world.run(5);
    }
  });

  test('is served after many wrong passwords if no writer waits for it', () => {
    const world = new GatewayWorld();
    const script = world.program('SET k none');
    world.direct('ACL SETUSER ann on >new ~* +@all');
    script.pipeline(...wrong('AUTH', 5), 'AUTH ann new', 'SET k mine');
    script.end();
    assert.match(script.take(7), /^(-WRONGPASS [^+]*){5}\+OK \+OK$/);
  });

  test('is not taken for a guesser because of typos before its last login', () => {
    const world = new GatewayWorld();
    const [script, steady] = [world.program('DEL list'), world.program('SET n 0')];
    world.direct('ACL SETUSER ann on >secret ~* +@all');
    for (const line of wrong('AUTH', 2)) script.call(line);
    script.call('AUTH ann secret');
    world.run(600);
    const { process } = world.leader!;
    process!.pause();
    script.pipeline('AUTH ann secret', 'RPUSH list first');
    script.end();
    world.run(60);
    steady.pipeline('RPUSH list second');
    world.run(10);
    process!.resume();
    assert.equal(steady.take(), ':2');
  });

  test('is abandoned as a guesser only for a writer that waits for it, not for another', () => {
    let nowMs = 0;
    const departures = new Departures({ now: () => nowMs } as Clock);
    const abandoned: string[] = [];
    const client = (name: string, isGuessing = false): Writer => ({
      isGuessing,
      isHalfClosed: false,
      isReset: false,
      hasBegun: false,
      hasSentAll: false,
      node: null,
      writtenKeys: () => new Set([name]),
      noteFollower: () => {},
      abandon: () => abandoned.push(name),
      wake: () => {},
    });
    const write = () =>
      departures.allows(client('writer'), { count: departures.count, atMs: nowMs });
    departures.update(client('guesser', true), 'halfClosed');
    departures.update(client('other'), 'givenUp');
    assert.equal(write(), false);
    assert.deepEqual(abandoned, []);
    nowMs = 501;
    write();
    assert.deepEqual(abandoned, ['guesser']);
  });

  test('still comes first if its login waits for a stalled leader', () => {
    const world = new GatewayWorld();
    const [script, steady] = [world.program('DEL list'), world.program('SET n 0')];
    world.direct('ACL SETUSER ann on >secret ~* +@all');
    const { process } = world.leader!;
    process!.pause();
    script.pipeline('AUTH ann secret', 'RPUSH list first');
    script.end();
    world.run(60);
    steady.pipeline('RPUSH list second');
    world.run(10);
    process!.resume();
    assert.equal(steady.take(), ':2');
  });
});

describe('during a failure', { skip: slow }, () => {
  for (const fault of ['stalls', 'is killed'] as const) {
    test(`clients that send and close all run before a later write, if the leader ${fault}`, () => {
      const world = distantWorld();
      const steady = world.program('SET n 0', 'SET n 0');
      const leader = world.leader!;
      if (fault === 'stalls') leader.process!.pause();
      else world.kill(leader);
      for (let i = 0; i < 30; i++) {
        sendAndClose(world, ['INCR n']);
        world.run(4);
      }
      steady.pipeline('INCR n');
      world.run(5);
      leader.process?.resume();
      assert.equal(steady.take(1, 1200), ':31');
    });
  }

  test('the writes of successive clients that send and close keep their order', () => {
    const world = new GatewayWorld();
    world.program('DEL list').end();
    const { process } = world.leader!;
    process!.pause();
    sendAndClose(world, ['CLIENT SETNAME a', 'PING', 'CLIENT SETNAME b', 'RPUSH list first']);
    world.run(60);
    sendAndClose(world, ['RPUSH list second']);
    world.run(10);
    process!.resume();
    world.run(200);
    assert.equal(world.direct('LRANGE list 0 -1'), '[$first $second]');
  });

  test('the writes of a program that gives up twice run in order, or never', () => {
    const world = new GatewayWorld();
    const programs = [0, 1, 2].map(() => world.program('DEL list'));
    const { process } = world.leader!;
    process!.pause();
    for (const [at, program] of programs.entries()) {
      program.pipeline('CLIENT SETNAME a', 'SELECT 0', `RPUSH list ${at}`);
      if (at === 0) program.pipeline('CLIENT SETNAME b', 'RPUSH list 0');
      world.run(40);
      program.end();
      world.run(1);
    }
    process!.resume();
    world.run(500);
    assert.equal(world.direct('LRANGE list 0 -1'), '[$0 $0 $1 $2]');
  });

  for (const [who, waitMs, last] of [
    ['gives up with QUIT', 100, ['QUIT']],
    ['has only sent and closed', 0, []],
  ] as const) {
    test(`a client that ${who} doesn't overwrite a later write if only its own link stalls`, () => {
      const world = new GatewayWorld();
      const [first, second] = [world.program('SET k 0'), world.program('SET k 0')];
      const busy = world.program('SET other 1');
      busy.onChange = () => busy.pipeline('SET other 1');
      busy.onChange();
      first.pipeline('SET k old');
      const arrive = world.holdBack('old');
      world.run(waitMs);
      if (last.length > 0) first.pipeline(...last);
      first.end();
      world.run(waitMs === 0 ? 600 : 1);
      second.pipeline('SET k new');
      world.run(50);
      busy.onChange = () => {};
      arrive();
      world.run(50);
      world.resetLinks(world.leader!);
      assert.equal(second.take(), '+OK');
      world.run(50);
      assert.equal(second.call('GET k'), '$new');
    });
  }

  test('the writes of a hundred clients that give up together are resolved concurrently', () => {
    const world = distantWorld();
    const steady = world.program('SET n 0');
    const programs = Array.from({ length: 100 }, () => world.program());
    for (const program of programs) program.pipeline('PING');
    world.run(500);
    const { process } = world.leader!;
    process!.pause();
    for (const program of programs) program.pipeline('CLIENT SETNAME a', 'INCR n');
    world.run(120);
    for (const program of programs) program.end();
    world.run(1);
    steady.pipeline('INCR n');
    process!.resume();
    assert.equal(steady.take(1, 1000), ':101');
  });
});
