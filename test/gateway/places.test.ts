import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { Address } from '../../src/platform/network.ts';
import { TOO_MANY_CLIENTS } from '../../src/protocol/errors.ts';
import { GATEWAY, SECOND_GATEWAY } from '../../src/sim/programs/gateway-host.ts';
import { slow } from '../amount.ts';
import { GatewayWorld, Program, type Setup } from './gateway-world.ts';
import { PROBE } from './probe.ts';

const LIMIT = 8;
const limits = { clientsMax: LIMIT };
const LOGIN = 'AUTH default secret';

/** Opens connections from one host until one is refused. @returns those that are served */
function leak(world: GatewayWorld, to: Address, host = 'leaker', first = 'PING'): Program[] {
  const served: Program[] = [];
  for (;;) {
    const program = new Program(world, host, to);
    const reply = program.call(first);
    if (reply === `-${TOO_MANY_CLIENTS}`) return served;
    assert.match(reply, /^\+/);
    assert.ok(served.push(program) < 1000, 'there is no limit');
  }
}

function assertServed(programs: readonly Program[]): void {
  for (const program of programs) assert.match(program.call('INCR n'), /^:/);
}

describe('a program that leaks connections', () => {
  test('is refused only by its own gateway, which has its whole limit', () => {
    const world = new GatewayWorld({ limits });
    const other = world.addGateway(SECOND_GATEWAY);
    assert.equal(leak(world, GATEWAY).length, LIMIT);
    world.run(300);
    assert.equal(world.gateway.stats.refusedConnections, 1);
    assert.equal(other.whyNotReady, null);
    assert.equal(leak(world, SECOND_GATEWAY).length, LIMIT);
    assert.match(world.direct('STATUS'), /^\$/);
  });

  test(`leaves room for others, also after a failover, if its gateway has a higher limit`, {
    skip: slow,
  }, () => {
    const world = new GatewayWorld({ limits });
    const careless = world.addGateway(SECOND_GATEWAY, { clientsMax: 100 });
    const polite = Array.from({ length: LIMIT - 1 }, () => world.program('PING'));
    const leaked = leak(world, SECOND_GATEWAY);
    assert.equal(leaked.length, LIMIT);
    world.run(500);
    assert.match(`${careless.whyNotReady}`, /the node n. has too many clients/);
    assert.equal(world.gateway.whyNotReady, null);
    world.kill(world.leader!);
    assertServed([...leaked, ...polite, world.program()]);
  });

  test("at a node leaves room for other hosts, and for its host's gateway and library", {
    skip: slow,
  }, () => {
    const world = new GatewayWorld({ limits });
    const { place } = world.leader!;
    const { host } = SECOND_GATEWAY;
    assert.equal(leak(world, place, host).length, LIMIT);
    assert.equal(world.direct('PING'), '+PONG');
    const library = new Program(world, host, place);
    assert.equal(library.call('CLIENT CAPA redirect details results ordered'), '+OK');
    world.addGateway(SECOND_GATEWAY);
    assert.equal(leak(world, SECOND_GATEWAY).length, LIMIT);
  });

  test("on many hosts fills twice the node's limit and its extra places, and no more", {
    skip: slow,
  }, () => {
    const world = new GatewayWorld({ limits: { clientsMax: 100 } });
    const counts = [0, 1, 2, 3, 4].map((at) => leak(world, world.leader!.place, `h${at}`).length);
    // The gateway's trunk and probe have two places.
    assert.deepEqual(counts, [100, 100, 24, 5, 1]);
  });
});

describe('connections without a login', () => {
  const probe = PROBE.join(' ');
  const inTrunk = (program: Program) => program.type('GATEWAY TRUNK 1 name 1');
  const sending = (line: string) => (program: Program) => program.pipeline(line);
  const STRANGERS: Readonly<Record<string, (program: Program) => void>> = {
    [probe]: sending(probe),
    'GATEWAY TRUNK': inTrunk,
    'GATEWAY SESSION': sending('GATEWAY SESSION'),
    'HELLO 3': sending('HELLO 3'),
    RESET: sending('RESET'),
    'a wrong password': sending('AUTH nobody wrong'),
    'CLIENT REPLY ON': sending('CLIENT REPLY ON'),
    PING: sending('PING'),
  };

  function protectedWorld(setup: Setup = {}): GatewayWorld {
    const world = new GatewayWorld({ limits, ...setup });
    world.direct('ACL SETUSER default >secret');
    world.run(200); // the followers, to which clients are relayed, learn the password
    return world;
  }

  /** Takes all places that a host can get. */
  function crowd(world: GatewayWorld, to: Address, host: string, say: (one: Program) => void) {
    const strangers = Array.from({ length: LIMIT + 40 }, () => {
      const program = new Program(world, host, to);
      program.pause();
      say(program);
      world.run(3);
      return program;
    });
    world.run(1100);
    return strangers;
  }

  for (const [name, say] of Object.entries(STRANGERS)) {
    for (const where of ['node', 'gateway'] as const) {
      test(`give way at a ${where} after ${name}`, {
        skip: where === 'node' && name.startsWith('GATEWAY') ? false : slow,
      }, () => {
        const world = protectedWorld();
        const to = where === 'node' ? world.leader!.place : GATEWAY;
        crowd(world, to, 'host', say);
        const users = leak(world, to, 'host', LOGIN);
        assert.equal(users.length, LIMIT);
        assertServed(users);
      });
    }
  }

  test('give way if they only probe, even where no login is needed', { skip: slow }, () => {
    const world = new GatewayWorld({ limits });
    crowd(world, world.leader!.place, 'host', sending(probe));
    assert.equal(leak(world, world.leader!.place, 'host').length, LIMIT);
  });

  test("don't include a relayed client that has logged in since", { skip: slow }, () => {
    const world = protectedWorld();
    const relayed = [LOGIN, 'HELLO 2 AUTH default secret'].map((line) => {
      const program = world.program(probe);
      assert.doesNotMatch(program.call(line), /^-/);
      return program;
    });
    world.run(1100);
    assert.equal(leak(world, GATEWAY, 'host', LOGIN).length, LIMIT - 2);
    for (const program of relayed) assert.equal(program.call('PING'), '+PONG');
  });

  for (const say of [inTrunk, sending(probe)]) {
    test(`from many hosts leave a gateway its trunk, and let a new one in (${say.name || probe})`, {
      skip: slow,
    }, () => {
      const world = protectedWorld();
      const relayed = world.program(LOGIN, 'WATCH k', 'CLIENT REPLY ON');
      const user = world.program(LOGIN);
      const { dials } = world;
      for (const host of [SECOND_GATEWAY.host, 'a', 'b', 'c'])
        crowd(world, world.leader!.place, host, say);
      assertServed([relayed, user, ...leak(world, GATEWAY, 'host', LOGIN)]);
      assert.deepEqual([world.gateway.stats.connections, world.dials], [LIMIT, dials]);
      world.addGateway(SECOND_GATEWAY);
      assert.equal(leak(world, SECOND_GATEWAY, 'host', LOGIN).length, LIMIT);
    });
  }

  test('include the connections of an idle gateway, which comes back', { skip: slow }, () => {
    const world = protectedWorld();
    const { dials } = world;
    world.run(1100);
    const users = [0, 1, 2, 3, 4, 5, 6, 7, 8, 9].flatMap((at) =>
      leak(world, world.leader!.place, `h${at}`, LOGIN),
    );
    world.run(500);
    assert.ok(world.dials > dials, 'the gateway has kept its trunk');
    for (const user of users.slice(0, 10)) user.end();
    world.run(1000);
    assertServed([world.program(LOGIN)]);
  });
});

test('a trunk that closes without a link returns its place', () => {
  const world = new GatewayWorld({ limits });
  const leader = world.leader!;
  const spare = new Program(world, 'spare', leader.place);
  spare.pause();
  spare.type('GATEWAY TRUNK 1 name 1');
  world.run(20);
  spare.abandon();
  world.run(20);
  assert.deepEqual(leader.replica!.service.leftovers(), []);
});
