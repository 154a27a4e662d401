import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { CleanStop } from '../../src/server/gateway/clean-stop.ts';
import { SimClock } from '../../src/sim/platform/clock.ts';
import { slow } from '../amount.ts';
import { GatewayWorld } from './gateway-world.ts';

/** Begins a clean stop. @returns whether it is done */
function stop({ gateway }: GatewayWorld): () => boolean {
  let isDone = false;
  gateway.stop(() => {
    assert.ok(!isDone);
    isDone = true;
  });
  return () => isDone;
}

describe('a clean stop', { skip: slow }, () => {
  test('closes idle clients, subscribers and waiting workers immediately', () => {
    const world = new GatewayWorld();
    const programs = [world.program(), world.program('INCR n'), world.program('SUBSCRIBE news')];
    programs[0]!.pipeline('BLPOP jobs 0');
    world.run(50);
    world.until(stop(world), 50);
    world.direct('RPUSH jobs a');
    world.until(() => programs.every(({ closed }) => closed), 50);
    assert.equal(world.direct('LLEN jobs'), ':1');
  });

  for (const [command, reply] of [
    ['LPOP jobs', '$a'],
    ['BLPOP jobs 0', '[$jobs $a]'],
  ] as const) {
    test(`waits for the result of a ${command} in doubt, and starts no new command`, () => {
      const world = new GatewayWorld();
      const program = world.program('RPUSH jobs a b');
      program.pipeline(command);
      const leader = world.doubt('jobs', 'applied');
      const isDone = stop(world);
      program.pipeline(command);
      assert.ok(!world.reaches(isDone, 200));
      world.kill(leader);
      world.until(isDone);
      world.gateway.close();
      assert.equal(program.take(2), `${reply} (closed)`);
      assert.equal(world.direct('LLEN jobs'), ':1');
    });
  }

  test('answers exactly the commands of a pipeline that have run', () => {
    const world = new GatewayWorld();
    const program = world.program();
    program.pipeline(...Array.from({ length: 1500 }, () => 'INCR n'));
    world.untilSent('INCR');
    world.until(stop(world));
    world.gateway.close();
    world.until(() => program.closed);
    assert.equal(world.direct('GET n'), `$${program.replies.length}`);
  });

  test('lets a client finish its transaction after WATCH', () => {
    const world = new GatewayWorld();
    const program = world.program('WATCH n');
    const isDone = stop(world);
    assert.ok(!world.reaches(isDone, 200));
    const replies = ['GET n', 'MULTI', 'INCR n', 'EXEC', 'PING'].map((line) => program.call(line));
    assert.equal(replies.join(' '), '(nil) +OK +QUEUED [:1] (closed)');
    world.until(isDone);
  });

  test('lets a client finish its transaction if its WATCH was in flight', () => {
    const world = new GatewayWorld();
    const program = world.program('PING');
    program.pipeline('WATCH n');
    world.untilSent('WATCH');
    stop(world);
    assert.equal(program.take(), '+OK');
    assert.equal(program.call('MULTI', 'INCR n', 'EXEC'), '+OK +QUEUED [:1]');
  });

  for (const line of ['WATCH n', 'MULTI']) {
    test(`closes a client whose ${line} waits for a leader, without answering later commands`, () => {
      const world = new GatewayWorld();
      const program = world.program('PING');
      for (const node of [world.leader!, world.followers[0]!]) world.kill(node);
      world.run(20);
      program.pipeline(line, 'GET a');
      world.run(5);
      world.until(stop(world), 1000);
      assert.equal(program.take(), '(closed)');
    });
  }

  test('serves a client that has sent its commands and closed its side', () => {
    const world = new GatewayWorld();
    const script = world.program();
    script.pipeline('CLIENT SETNAME script', 'INCR n');
    script.end();
    world.untilSent('SETNAME');
    world.run(1);
    world.until(stop(world));
    assert.equal(script.take(3), '+OK :1 (closed)');
  });

  test('ends in time after a forgotten WATCH, and logs why it closes that client', () => {
    const world = new GatewayWorld();
    const program = world.program('WATCH n');
    let isDone = false;
    world.gateway.stop(() => (isDone = true), 1000);
    assert.ok(!world.reaches(() => isDone, 990));
    world.until(() => isDone && program.closed, 150);
    assert.match(world.logs.at(-1)!.message, /WATCH or MULTI had no EXEC/);
  });

  test('waits for an idle transaction but not for short ones, and serves new clients meanwhile', () => {
    const world = new GatewayWorld();
    const [idle, busy] = [world.program('WATCH n'), world.program('WATCH n')];
    let isQuiet = false;
    world.gateway.awaitTransactions(5000, () => (isQuiet = true));
    const work = (untilMs: number) => {
      while (world.scheduler.nowMs < untilMs) busy.call('MULTI', 'EXEC', 'WATCH n');
    };
    work(world.scheduler.nowMs + 500);
    assert.equal(world.program().call('INCR n'), ':1');
    assert.ok(!isQuiet);
    assert.equal(idle.call('MULTI', 'INCR n', 'EXEC'), '+OK +QUEUED (nil)');
    work(world.scheduler.nowMs + 210);
    assert.ok(isQuiet);
  });

  test('gives the whole timeout to a write that arrives while it waits for a forgotten WATCH', () => {
    const world = new GatewayWorld();
    world.program('WATCH forgotten');
    const clock = new SimClock(world.scheduler, world.gatewayProcess);
    const cleanStop = new CleanStop(world.gateway, { close: () => {}, graceMs: 0 }, clock);
    const ends: boolean[] = [];
    cleanStop.begin({ timeoutMs: 10_000, successorWaits: true }, (isClean) => ends.push(isClean));
    world.run(8800);
    const late = world.program('SET n 0');
    for (const node of world.nodes) world.cutFromGateway(node);
    late.pipeline('INCR n');
    world.run(3000);
    assert.deepEqual(ends, []);
    world.network.healAll();
    assert.equal(late.take(2), ':1 (closed)');
    world.until(() => ends.length > 0);
    assert.deepEqual(ends, [true]);
  });

  test('cancels the write of a client that has left', () => {
    const world = new GatewayWorld();
    const program = world.program('SET n 0');
    program.pipeline('INCR n');
    world.doubt('INCR', 'late');
    program.abandon();
    world.run(5);
    world.until(stop(world));
    world.gateway.close();
    world.run(7000);
    assert.equal(world.direct('GET n'), '$0');
    assert.equal(world.network.host('gateway')!.streams.size, 0);
  });
});
