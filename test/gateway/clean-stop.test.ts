import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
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
    test(`delivers the result of ${command} in doubt, and starts nothing new`, () => {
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
