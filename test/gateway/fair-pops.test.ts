import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { GATEWAY } from '../../src/sim/programs/gateway-host.ts';
import { slow } from '../amount.ts';
import { GatewayWorld, type Program } from './gateway-world.ts';

/** Starts workers that wait one after the other. */
function waiting(world: GatewayWorld, count: number, line = 'BLPOP jobs 0'): Program[] {
  return Array.from({ length: count }, () => {
    const worker = world.program('PING');
    worker.pipeline(line);
    world.run(20);
    return worker;
  });
}

describe('the client that has waited longest gets the element', { skip: slow }, () => {
  for (const [push, pop] of [
    ['LPUSH token t', 'BLPOP token 0'],
    ['ZADD token 1 t', 'BZPOPMIN token 0'],
    ['RPUSH token t', 'BLMPOP 0 2 none token LEFT'],
  ] as const) {
    for (const isForwarded of [false, true]) {
      test(`if each client sends ${pop} right after ${push}${isForwarded ? ', at a follower' : ''}`, () => {
        const world = new GatewayWorld();
        if (isForwarded) world.cutFromGateway(world.leader!);
        world.program('DEL token');
        const clients = waiting(world, 4, pop);
        world.direct(push);
        for (let turn = 0; turn < 20; turn++) {
          const client = clients[turn % 4]!;
          assert.match(client.take(turn < 4 ? 1 : 2, 100), /\$t\b/, `turn ${turn}`);
          client.pipeline(push, pop);
        }
      });
    }
  }

  test('if a new pop also names a key for which no client waits', () => {
    const world = new GatewayWorld();
    const newcomer = world.program('SET n 0');
    const [oldest] = waiting(world, 1);
    world.client(world.leader!).send('RPUSH', 'jobs', 'a');
    world.holdBack('BLPOP');
    newcomer.pipeline('BLPOP jobs other 0');
    assert.equal(newcomer.take(1, 100), '(waiting)');
    assert.equal(world.direct('LLEN jobs'), ':1');
    assert.deepEqual(oldest!.unread, []);
    world.resetLinks(world.leader!);
  });

  test('if a new pop arrives while the push is in flight', () => {
    const world = new GatewayWorld();
    const [newcomer, producer] = [world.program('SET n 0'), world.program('SET n 0')];
    for (let afterMs = 0; afterMs < 8; afterMs += 0.5) {
      const [oldest] = waiting(world, 1);
      producer.pipeline('RPUSH jobs a');
      world.run(afterMs);
      newcomer.pipeline('BLPOP jobs 0');
      assert.equal(oldest!.take(1, 100), '[$jobs $a]', `after ${afterMs} ms`);
      world.direct('RPUSH jobs b');
      assert.equal(newcomer.take(), '[$jobs $b]');
    }
  });

  test("if a client pops directly at the node after the gateway's client was woken", () => {
    const world = new GatewayWorld();
    const [oldest] = waiting(world, 1);
    const direct = world.client(world.leader!);
    direct.send('RPUSH', 'jobs', 'a');
    direct.send('BLPOP', 'jobs', '0');
    assert.equal(oldest!.take(1, 100), '[$jobs $a]');
  });
});

describe('a blocking pop that arrives while other clients wait', { skip: slow }, () => {
  test('needs only one request if there are enough elements', () => {
    const world = new GatewayWorld();
    const newcomer = world.program('SET n 0');
    const workers = waiting(world, 3);
    let waits = 0;
    world.tap = (text) => {
      waits += Number(text.includes('WAIT'));
      return text;
    };
    assert.equal(newcomer.call('RPUSH jobs a b c d', 'BLPOP jobs 0').slice(0, 9), ':4 [$jobs');
    for (const worker of workers) assert.match(worker.take(), /^\[\$jobs /);
    assert.equal(waits, 0);
  });

  test('still gets the element that it had popped before its link broke', () => {
    const world = new GatewayWorld();
    const worker = world.program('RPUSH jobs a');
    worker.pipeline('BLPOP jobs 0');
    const leader = world.doubt('BLPOP', 'applied');
    world.client(leader).send('BLPOP', 'jobs', '0');
    world.run(20);
    world.resetLinks(leader);
    assert.equal(worker.take(), '[$jobs $a]');
  });

  test('adds only one log entry if it times out', () => {
    const world = new GatewayWorld();
    waiting(world, 1);
    const worker = world.program('SET n 0');
    const { view } = world.leader!.replica!;
    const before = view.lastIndex;
    assert.equal(worker.call('BLPOP jobs 0.1'), '(nil)');
    assert.equal(world.leader!.replica!.view.lastIndex - before, 1);
  });

  /** Imitates a link of a frozen gateway: it waits for an element, but never pops it when it is woken. */
  function frozenWaiter(world: GatewayWorld, attach: string): void {
    const link = world.client(world.leader!);
    link.raw(Uint8Array.from(attach, (char) => char.charCodeAt(0)));
    link.send('ONCE', 'WAIT', 'BLPOP', 'jobs', '0');
    world.run(2);
  }

  function withFrozenWaiters(count: number) {
    const world = new GatewayWorld();
    let attach = '';
    world.tap = (text) => {
      if (text.includes('ATTACH')) attach = text;
      return text;
    };
    const worker = world.program('SET n 0');
    for (let i = 0; i < count; i++) frozenWaiter(world, attach);
    return { world, worker };
  }

  test('gets an element that was reserved for a frozen gateway, instead of timing out', () => {
    const { worker } = withFrozenWaiters(1);
    assert.equal(worker.call('RPUSH jobs a', 'BLPOP jobs 0.05'), ':1 [$jobs $a]');
  });

  test('gets an element within seconds, although a frozen gateway has a hundred waiters', () => {
    const { worker } = withFrozenWaiters(100);
    worker.pipeline('RPUSH jobs a', 'BLPOP jobs 0');
    assert.equal(worker.take(2, 2500), ':1 [$jobs $a]');
  });
});

describe('CLIENT UNBLOCK ends a pop', { skip: slow }, () => {
  for (const [option, reply] of [
    ['TIMEOUT', /^\(nil\)$/],
    ['ERROR', /^-UNBLOCKED /],
  ] as const) {
    test(`that has found no element and isn't waiting at the node yet, with ${option}`, () => {
      const world = new GatewayWorld();
      const worker = world.program('SET n 0');
      const id = worker.call('CLIENT ID').slice(1);
      worker.pipeline('BLPOP jobs 0');
      world.untilSent('WAIT', ({ place }) =>
        world.network.clogOneWay(GATEWAY.host, place.host, world.scheduler.nowMs + 50),
      );
      assert.equal(world.direct(`CLIENT UNBLOCK ${id} ${option}`), ':1');
      assert.match(worker.take(1, 200), reply);
      assert.equal(world.direct(`CLIENT UNBLOCK ${id}`), ':0');
      assert.equal(worker.call('RPUSH jobs a', 'BLPOP jobs 0'), ':1 [$jobs $a]');
    });
  }
});
