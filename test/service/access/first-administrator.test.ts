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

describe('a cluster that has run, and whose nodes get a password for an administrator', () => {
  const CHANGED = 'changed password';
  const administrator = (name: string) =>
    `ACL SETUSER ${name} on >pw allkeys allchannels allcommands`;

  /** Runs the commands without a login, and restarts all nodes with the password. */
  function restartedAfter(...commands: readonly string[]): World {
    const world = new World(4, 3);
    world.startAll();
    const client = world.client(world.elect());
    for (const command of ['SET k v', ...commands]) client.send(...command.split(' '));
    assert.ok(world.until(() => client.replies.length === commands.length + 1));
    world.run(200);
    for (const node of world.nodes) {
      world.kill(node);
      node.adminPassword = bytesOf(PASSWORD);
    }
    world.startAll();
    return world;
  }

  /** Everything that anonymous clients are told for this long, at any node and in any way. */
  function anonymousReplies(world: World, forMs: number, nodes = world.nodes): string {
    const clients = [];
    for (let ms = 0; ms < forMs; ms += 20) {
      for (const node of nodes) {
        for (const login of [false, true]) {
          const client = world.client(node);
          if (login) client.send('AUTH', 'default', 'anything');
          client.send('READS', 'stale', 'GET', 'k');
          client.send('GET', 'k');
          clients.push(client);
        }
      }
      world.run(20);
    }
    world.run(3000);
    const texts = clients.flatMap(({ replies }) =>
      replies.map((reply) => (reply.kind === 'error' ? reply.text.split(' ')[0] : reply.kind)),
    );
    return [...new Set(texts)]
      .filter((code) => code !== 'TRYAGAIN')
      .sort()
      .join();
  }

  const warnings = ({ logs }: Node) =>
    logs.flatMap(({ event, message }) => (event === 'open-cluster' ? message : [])).join('\n');

  const OPEN = {
    'only data': [],
    'a user beside default': ['ACL SETUSER app on >pw allkeys +@read'],
    'a default user that was only limited': ['ACL SETUSER default -flushall'],
    'an administrator of a different name': [administrator('ops')],
  };
  for (const [what, commands] of Object.entries(OPEN)) {
    test(`is closed, and serves no anonymous command meanwhile, if it has ${what}`, {
      skip: commands.length > 0 && slow,
    }, () => {
      const world = restartedAfter(...commands);
      assert.equal(anonymousReplies(world, 800), 'NOAUTH,WRONGPASS');
      const admin = logIn(world, world.elect());
      assert.equal(admin.ask('GET', 'k'), '$v');
      assert.match(admin.ask('ACL', 'LIST'), /user default off /);
    });
  }

  test('keeps the password of an administrator that exists', { skip: slow }, () => {
    const world = restartedAfter(administrator('admin'));
    assert.equal(anonymousReplies(world, 800), 'NOAUTH,WRONGPASS');
    const client = world.client(world.elect());
    assert.match(client.ask('AUTH', 'admin', PASSWORD), /^-WRONGPASS/);
    assert.equal(client.ask('AUTH', 'admin', 'pw'), '+OK');
  });

  test('is closed if default was changed, but can still manage users', { skip: slow }, () => {
    const world = restartedAfter(administrator('ops'), 'ACL SETUSER default -flushall');
    assert.equal(anonymousReplies(world, 800), 'NOAUTH,WRONGPASS');
    logIn(world, world.elect());
  });

  test('resets no password, and closes no default user that an administrator has opened', {
    skip: slow,
  }, () => {
    const world = restartedAfter();
    const admin = logIn(world, world.elect());
    assert.equal(admin.ask('ACL', 'SETUSER', 'admin', 'resetpass', `>${CHANGED}`), '+OK');
    assert.equal(admin.ask('ACL', 'SETUSER', 'default', 'on', '-@all', '+get'), '+OK');
    for (const node of world.nodes) world.kill(node);
    world.startAll();
    const leader = world.elect();
    world.run(6000);
    const client = world.client(leader);
    assert.equal(client.ask('GET', 'k'), '$v');
    assert.match(client.ask('AUTH', 'admin', PASSWORD), /^-WRONGPASS/);
    assert.equal(client.ask('AUTH', 'admin', CHANGED), '+OK');
    assert.match(warnings(leader), /^Clients need no login, because an administrator/);
  });

  test('refuses anonymous clients, and says why, if a lesser user has the name', {
    skip: slow,
  }, () => {
    const world = restartedAfter('ACL SETUSER admin on >pw allkeys +get');
    assert.equal(anonymousReplies(world, 100), 'NOAUTH');
    world.run(4000);
    const client = world.client(world.elect());
    assert.equal(client.ask('AUTH', 'admin', 'pw'), '+OK');
    assert.match(client.ask('SET', 'k', 'w'), /^-NOPERM/);
    assert.match(warnings(world.leader!), /the user admin exists.*--admin-user/);
  });

  for (const way of ['restarts', 'joins'] as const) {
    test(`is closed by one follower that ${way} with it`, { skip: slow }, () => {
      const world = new World(5, 3);
      world.startAll();
      const leader = world.elect();
      const client = world.client(leader);
      assert.equal(client.ask('SET', 'k', 'v'), '+OK');
      let node = world.nodes.find((one) => one !== leader)!;
      if (way === 'joins') {
        client.send('MEMBER', 'ADD', 'n4', 'n4:7001@17001');
        assert.ok(world.until(() => client.replies.length === 2));
        const [, reply] = client.replies;
        assert.ok(reply?.kind === 'array' && reply.items[1]?.kind === 'bulk');
        node = world.join(reply.items[1].bytes, bytesOf(PASSWORD));
      } else {
        world.kill(node);
        node.adminPassword = bytesOf(PASSWORD);
        world.start(node);
      }
      assert.match(anonymousReplies(world, 500, [node]), /^NOAUTH(,WRONGPASS)?$/);
      world.run(6000);
      assert.equal(world.client(leader).ask('GET', 'k'), NOAUTH);
      assert.equal(logIn(world, world.elect()).ask('GET', 'k'), '$v');
    });
  }
});
