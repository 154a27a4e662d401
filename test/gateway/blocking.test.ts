import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { slow } from '../amount.ts';
import { FATES, GatewayWorld, LATE_MS } from './gateway-world.ts';

const POPS = [
  ['BLPOP jobs 0', 'RPUSH jobs a b', '[$jobs $a]', 'LLEN jobs'],
  ['BLMOVE jobs taken LEFT LEFT 0', 'RPUSH jobs a b', '$a', 'LLEN jobs'],
  ['BLMPOP 0 1 jobs LEFT', 'RPUSH jobs a b', '[$jobs [$a]]', 'LLEN jobs'],
  ['BZPOPMIN jobs 0', 'ZADD jobs 1 a 2 b', '[$jobs $a $1]', 'ZCARD jobs'],
] as const;

describe('a blocking pop', { skip: slow }, () => {
  for (const [pop, push, reply, length] of POPS) {
    test(`continues to wait at the next leader: ${pop}`, () => {
      const world = new GatewayWorld();
      const worker = world.program();
      worker.pipeline(pop, length);
      world.run(100);
      world.kill(world.leader!);
      assert.equal(worker.take(1, 1000), '(waiting)');
      world.direct(push);
      assert.equal(worker.take(2, 50), `${reply} :1`);
    });
  }

  for (const fate of FATES) {
    test(`pops exactly one element if its attempt is ${fate}`, () => {
      const world = new GatewayWorld();
      const worker = world.program('RPUSH jobs a b');
      worker.pipeline('BLPOP jobs 1');
      world.doubt('BLPOP', fate);
      assert.equal(worker.take(), '[$jobs $a]');
      world.run(LATE_MS);
      assert.equal(worker.call('LLEN jobs'), ':1');
    });
  }

  test('loses no element if the gateway is cut off from the node at which it waits', () => {
    const world = new GatewayWorld();
    const worker = world.program();
    worker.pipeline('BLPOP jobs 0');
    world.run(100);
    world.cutFromGateway(world.leader!);
    world.direct('RPUSH jobs a');
    assert.equal(worker.take(), '[$jobs $a]');
  });

  test('keeps its deadline through a failover', () => {
    const world = new GatewayWorld();
    const worker = world.program();
    worker.pipeline('BLPOP jobs 3');
    world.run(1000);
    world.kill(world.leader!);
    assert.equal(worker.take(1, 1990), '(waiting)');
    assert.equal(worker.take(1, 100), '(nil)');
  });

  for (const leave of ['end', 'abandon'] as const) {
    test(`pops no element after its client has left with ${leave}()`, () => {
      const world = new GatewayWorld();
      const worker = world.program();
      worker.pipeline('BLPOP jobs 0');
      world.run(100);
      worker[leave]();
      world.run(5);
      const producer = world.program('RPUSH jobs a');
      world.run(100);
      assert.equal(producer.call('LLEN jobs'), ':1');
    });
  }

  test('is not repeated for a client that has left', () => {
    const world = new GatewayWorld();
    const worker = world.program('SET n 0');
    worker.pipeline('BLPOP jobs 0');
    const leader = world.doubt('BLPOP', 'lost');
    worker.end();
    world.run(200);
    world.direct('RPUSH jobs a');
    world.resetLinks(leader);
    world.run(500);
    assert.equal(world.direct('LLEN jobs'), ':1');
  });

  test('with XREADGROUP delivers its entry although the first reply was lost', () => {
    const world = new GatewayWorld();
    const worker = world.program('XADD s 1-1 f v', 'XGROUP CREATE s g 0');
    worker.pipeline('XREADGROUP GROUP g c BLOCK 0 STREAMS s >');
    world.kill(world.doubt('XREADGROUP', 'applied'));
    assert.equal(worker.take(), '[[$s [[$1-1 [$f $v]]]]]');
  });
});

test('XREAD with $ is not run after a rejected CLIENT CACHING, but the next command is', () => {
  const program = new GatewayWorld().program();
  const replies = program.call('CLIENT CACHING YES', 'XREAD BLOCK 5 STREAMS s t $ $', 'PING');
  assert.match(replies, /-ERR not run, because the CLIENT CACHING before it .* \+PONG$/);
});

describe('XREAD with $ gets the entry that was added during a failover', { skip: slow }, () => {
  for (const [name, before] of Object.entries({
    'to a new stream': [],
    'after older entries': ['XADD s 1-1 f old'],
    'after deleted entries': ['XADD s 1-1 f old', 'XDEL s 1-1'],
    'with RESP3': ['HELLO 3', 'XADD s 1-1 f old'],
  })) {
    test(name, () => {
      const world = new GatewayWorld();
      const reader = world.program(...before);
      reader.pipeline('XREAD BLOCK 0 STREAMS s $');
      world.run(100);
      world.cutFromGateway(world.leader!);
      world.direct('XADD s 2-1 f new');
      assert.match(reader.take(), /\$s.\[\[\$2-1 \[\$f \$new\]\]\]/);
    });
  }
});
