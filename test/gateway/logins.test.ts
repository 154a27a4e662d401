import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { bytesOf } from '../../src/base/bytes/bytes.ts';
import { slow } from '../amount.ts';
import { GatewayWorld } from './gateway-world.ts';

/** A cluster that requires a login. Ann may use only her own keys, and no command about connections. */
function protectedWorld() {
  const world = new GatewayWorld({
    prepare: ({ nodes }) => {
      for (const node of nodes) node.adminPassword = bytesOf('the-secret-of-the-admin');
    },
  });
  const admin = world.program(
    'AUTH admin the-secret-of-the-admin',
    'ACL SETUSER ann on >secret ~ann:* +get +incr',
  );
  return { world, admin };
}

describe('after the gateway has switched nodes, a connection', { skip: slow }, () => {
  test('has its login, protocol, database, name and id', () => {
    const { world, admin } = protectedWorld();
    admin.call('CONFIG SET databases 16', 'HELLO 3 SETNAME worker', 'SELECT 3', 'HSET h f v');
    const id = admin.call('CLIENT ID');
    world.kill(world.leader!);
    const replies = admin.call('ACL WHOAMI', 'HGETALL h', 'CLIENT GETNAME', 'CLIENT ID');
    assert.equal(replies, `$admin {$f=$v} $worker ${id}`);
    assert.equal(admin.call('SELECT 0', 'EXISTS h'), '+OK :0');
  });

  for (const login of ['AUTH ann secret', 'HELLO 2 AUTH ann secret']) {
    test(`has the permissions of ${login}, and its write has run once`, () => {
      const { world } = protectedWorld();
      const ann = world.program(login);
      assert.match(ann.call('AUTH admin wrong'), /^-WRONGPASS /);
      ann.pipeline('INCR ann:n', 'INCR other', 'INCR ann:n');
      world.kill(world.doubt('INCR', 'applied'));
      assert.match(ann.take(3), /^:1 -NOPERM .* :2$/);
    });
  }

  test('has no login if it had none, or after RESET', () => {
    const { world, admin } = protectedWorld();
    const anonymous = world.program();
    assert.equal(admin.call('RESET'), '+RESET');
    anonymous.pipeline('INCR n');
    admin.pipeline('INCR n');
    world.kill(world.leader!);
    for (const program of [anonymous, admin]) assert.match(program.take(), /^-NOAUTH /);
  });

  for (const change of [
    'ACL SETUSER ann resetpass >other',
    'ACL SETUSER ann off',
    'ACL DELUSER ann',
  ]) {
    test(`is closed after ${change}, and no password is logged`, () => {
      const { world, admin } = protectedWorld();
      const ann = world.program('AUTH ann secret', 'INCR ann:n');
      admin.call(change);
      world.kill(world.leader!);
      assert.equal(ann.call('INCR ann:n'), '(closed)');
      assert.equal(admin.call('INCR ann:n'), ':2');
      assert.doesNotMatch(JSON.stringify(world.logs), /secret/);
    });
  }
});

test("a deleted user's write in doubt doesn't hold up the other clients", { skip: slow }, () => {
  const world = new GatewayWorld();
  const other = world.program('ACL SETUSER ann on >secret ~* +@all');
  const ann = world.program('AUTH ann secret');
  ann.pipeline('INCR n');
  const leader = world.doubt('INCR', 'lost');
  ann.abandon();
  world.direct('ACL DELUSER ann');
  world.resetLinks(leader);
  assert.equal(other.call('INCR n'), ':1');
});

test('a client that has left during its login overwrites no later write', { skip: slow }, () => {
  const { world, admin } = protectedWorld();
  admin.call('SET ann:n 0');
  const ann = world.program();
  ann.pipeline('AUTH ann secret', 'INCR ann:n');
  world.untilSent('AUTH', ({ process }) => process!.pause());
  world.run(100);
  ann.end();
  world.run(10);
  assert.equal(admin.call('SET ann:n 10'), '+OK');
  world.run(500);
  assert.equal(admin.call('GET ann:n'), '$10');
});

describe('a client that leaves during its first logins, of which some are wrong', {
  skip: slow,
}, () => {
  function leave() {
    const { world, admin } = protectedWorld();
    admin.call('SET ann:n 0');
    world.program('AUTH ann secret');
    for (let i = 0; i < 4; i++) world.program().pipeline(`AUTH ann other${i}`);
    const ann = world.program();
    ann.pipeline('AUTH ann secret', 'AUTH ann a', 'AUTH ann b', 'AUTH ann c', 'INCR ann:n');
    world.run(10);
    ann.end();
    return { world, admin };
  }

  test('delays no writer, and its write runs', () => {
    const { world, admin } = leave();
    for (let i = 1; i <= 300; i++) {
      admin.pipeline('INCR steady');
      assert.equal(admin.take(1, 20), `:${i}`);
      world.run(10);
    }
    assert.equal(admin.call('GET ann:n'), '$1');
  });

  test('overwrites no later write after a failover', () => {
    const { world, admin } = leave();
    world.run(600);
    assert.equal(admin.call('SET ann:n 10'), '+OK');
    world.kill(world.leader!);
    world.run(5000);
    assert.equal(admin.call('GET ann:n'), '$10');
  });
});

test('a user who was deleted and created again can write through a failover', {
  skip: slow,
}, () => {
  const { world, admin } = protectedWorld();
  world.program('AUTH ann secret', 'INCR ann:n');
  admin.call('ACL DELUSER ann', 'ACL SETUSER ann on >secret ~* +incr');
  const ann = world.program('AUTH ann secret', 'INCR ann:n');
  world.kill(world.leader!);
  assert.equal(ann.call('INCR ann:n'), ':3');
});

test('a connection stays open if the gateway repeats its login while the cluster restarts', {
  skip: slow,
}, () => {
  const { world } = protectedWorld();
  const ann = world.program('AUTH ann secret', 'INCR ann:n');
  for (const node of world.nodes) world.powerOff(node);
  ann.pipeline('INCR ann:n');
  world.startAll();
  assert.equal(ann.take(), ':2');
});

test("a client that leaves during slow logins doesn't delay other writers", { skip: slow }, () => {
  const world = new GatewayWorld();
  const [leaver, writer] = [world.program('PING'), world.program('PING')];
  leaver.pipeline(...Array(12).fill('AUTH nobody wrong'), 'PING');
  leaver.end();
  world.run(10);
  writer.pipeline('INCR n');
  assert.equal(writer.take(1, 50), ':1');
});

describe("after a failover, a logged-in program isn't delayed by the wrong passwords of others", {
  skip: slow,
}, () => {
  for (const kind of ['the same', 'different ones'] as const) {
    test(`while thirty connections retry wrong passwords (${kind})`, () => {
      const { world } = protectedWorld();
      const ann = world.program('AUTH ann secret', 'INCR ann:n');
      for (let at = 0; at < 30; at++) {
        const stranger = world.program();
        const retry = () => stranger.pipeline(`AUTH ann old${kind === 'the same' ? '' : at}`);
        stranger.onChange = retry;
        retry();
      }
      world.run(500);
      world.kill(world.leader!);
      world.run(600);
      ann.pipeline('INCR ann:n');
      assert.equal(ann.take(1, 700), ':2');
    });
  }

  test('while three hundred connections repeat their login with a removed password', () => {
    const { world, admin } = protectedWorld();
    const earlier = Array.from({ length: 300 }, () => world.program('AUTH ann secret'));
    admin.call('ACL SETUSER ann resetpass >new');
    const ann = world.program('AUTH ann new');
    world.kill(world.leader!);
    for (const program of [...earlier, ann]) program.pipeline('INCR ann:n');
    assert.equal(ann.take(1, 1300), ':1');
  });
});
