import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { slow } from '../../amount.ts';
import { type Node, smallLimits, World } from '../../replica/world.ts';

const PASSWORD = 'first password';
const NOAUTH = '-NOAUTH Authentication required.';

function worldWithPassword(seed: number, size = 3): World {
  const world = new World(seed, size);
  for (const node of world.nodes) node.adminPassword = bytesOf(PASSWORD);
  return world;
}

const logIn = (world: World, node: Node) => {
  const client = world.client(node);
  assert.equal(client.ask('AUTH', 'admin', PASSWORD), '+OK');
  return client;
};

const usersOf = ({ replica }: Node) =>
  // The users are part of the state, which the machine of a replica has.
  (replica as unknown as { context: { machine: { users: { changes: number } } } }).context.machine
    .users;

describe('a new cluster with a password for its administrator', () => {
  test('gets that user even if a state check is due before its first leader', {
    skip: slow,
  }, () => {
    const world = new World(1, 3, { ...smallLimits, stateCheckMs: 1 });
    for (const node of world.nodes) node.adminPassword = bytesOf(PASSWORD);
    world.startAll();
    const leader = world.elect();
    world.run(500);
    assert.equal(world.client(leader).ask('GET', 'k'), NOAUTH);
    logIn(world, leader);
  });

  test('has the user admin, and nobody gets in before', { skip: slow }, () => {
    for (let seed = 1; seed <= 4; seed++) {
      const world = worldWithPassword(seed);
      world.startAll();
      const replies: string[] = [];
      for (let i = 0; i < 100; i++) {
        for (const node of world.nodes) {
          const client = world.client(node);
          client.send('SET', 'k', 'anonymous');
          client.send('PUBLISH', 'c', 'anonymous');
          client.onChange = () => {
            const [last] = client.replies.slice(-1);
            replies.push(last?.kind === 'error' ? last.text : `${last?.kind}`);
          };
        }
        world.run(20);
      }
      assert.deepEqual([...new Set(replies)], ['NOAUTH Authentication required.']);
      const admin = logIn(world, world.leader!);
      assert.equal(admin.ask('GET', 'k'), '(nil)');
      assert.equal(admin.ask('ACL', 'USERS'), '[$admin $default]');
      assert.match(admin.ask('ACL', 'LIST'), /user admin on #\S+ ~\* resetchannels &\* \+@all/);
      assert.match(admin.ask('ACL', 'LIST'), /user default off /);
      assert.equal(admin.ask('SET', 'k', 'v'), '+OK');
      world.run(6000);
      for (const node of world.nodes) {
        assert.equal(usersOf(node).changes, 2);
        const events = node.logs.map(({ event }) => event);
        assert.equal(events.filter((event) => event === 'first-administrator').length, 1);
        assert.ok(!events.includes('open-cluster'));
      }
    }
  });

  test('can give its administrator another name', () => {
    const world = worldWithPassword(5);
    for (const node of world.nodes) node.adminUser = 'ops';
    world.startAll();
    const client = world.client(world.elect());
    assert.equal(client.ask('AUTH', 'ops', PASSWORD), '+OK');
    assert.equal(client.ask('ACL', 'USERS'), '[$default $ops]');
  });

  test('lets a login wait for the user', () => {
    const world = worldWithPassword(11);
    world.startAll();
    world.run(5);
    for (const node of world.nodes) {
      const client = world.client(node);
      const reply = client.ask('AUTH', 'admin', PASSWORD);
      assert.equal(reply, '+OK');
    }
    const alone = worldWithPassword(12);
    alone.start(alone.nodes[0]!);
    const client = alone.client(alone.nodes[0]!);
    const before = alone.scheduler.nowMs;
    assert.match(client.ask('AUTH', 'admin', PASSWORD), /^-TRYAGAIN the first user/);
    assert.ok(alone.scheduler.nowMs - before < 4500);
  });

  test('has it after any crash, once', { skip: slow }, () => {
    for (let seed = 20; seed < 40; seed++) {
      const world = worldWithPassword(seed);
      world.startAll();
      // Kills a node, mostly the leader, while it creates the user, and again.
      for (let i = 0; i < 3; i++) {
        world.until(() => world.leader !== null);
        world.run(world.scheduler.random.float() * 150);
        const victim = world.leader ?? world.nodes[i]!;
        world.powerOff(victim);
        world.run(world.scheduler.random.float() * 400);
        world.start(victim);
        const client = world.client(victim);
        client.send('SET', 'k', 'anonymous');
        client.onChange = () => {
          const [reply] = client.replies;
          assert.ok(reply === undefined || reply.kind === 'error', `seed ${seed}`);
        };
      }
      world.elect();
      world.upgraded();
      world.run(1000);
      const admin = logIn(world, world.elect());
      assert.equal(admin.ask('GET', 'k'), '(nil)');
      for (const node of world.nodes) assert.equal(usersOf(node).changes, 2, `seed ${seed}`);
    }
  });
});

describe('an existing cluster whose nodes get a password for an administrator', () => {
  for (const [what, command] of [
    ['data', ['SET', 'k', 'v']],
    ['clients that only read', ['GET', 'k']],
  ] as const) {
    test(`keeps its clients if it has ${what}`, { skip: slow }, () => {
      const world = new World(4, 3);
      world.startAll();
      const first = world.elect();
      world.upgraded();
      assert.doesNotMatch(world.client(first).ask(...command), /^-/);
      for (const node of world.nodes) {
        world.kill(node);
        node.adminPassword = bytesOf(PASSWORD);
        world.start(node);
        const client = world.client(node);
        client.send('CLIENT', 'CAPA', 'redirect');
        assert.equal(client.ask('PING'), '+OK');
        for (let i = 0; i < 50; i++) {
          const reply = client.ask('GET', 'k');
          assert.doesNotMatch(reply, /^-NOAUTH/);
          world.run(10);
        }
      }
      world.upgraded();
      world.run(1000);
      const client = world.client(world.elect());
      assert.equal(client.ask('ACL', 'USERS'), '[$default]');
      world.run(6000);
      for (const { logs } of world.nodes) {
        const said = logs.filter(({ event }) => event === 'open-cluster');
        assert.match(said.map(({ message }) => message).join('\n'), /^Anyone who .*default off"$/);
      }
    });
  }

  test('keeps its clients on a node that joins it', { skip: slow }, () => {
    const world = new World(5, 3);
    world.startAll();
    const leader = world.elect();
    world.upgraded();
    const client = world.client(leader);
    assert.equal(client.ask('SET', 'k', 'v'), '+OK');
    client.send('MEMBER', 'ADD', 'n4', 'n4:7001@17001');
    assert.ok(world.until(() => client.replies.length === 2));
    const [, reply] = client.replies;
    assert.ok(reply?.kind === 'array' && reply.items[1]?.kind === 'bulk');
    const joined = world.join(reply.items[1].bytes, bytesOf(PASSWORD));
    assert.doesNotMatch(world.client(joined).ask('GET', 'k'), /^-NOAUTH/);
    world.run(1000);
    assert.equal(world.client(leader).ask('ACL', 'USERS'), '[$default]');
  });
});
