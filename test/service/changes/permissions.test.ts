import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { Prng } from '../../../src/base/prng.ts';
import { READING_FEEDS } from '../../../src/kv/access/permission-history.ts';
import { findCommand } from '../../../src/protocol/commands/command-table.ts';
import { slow } from '../../amount.ts';
import { pick } from '../../kv/generated/syntax.ts';
import { type Node, type SimClient, show, smallLimits, World } from '../../replica/world.ts';

const tooOld = (at: number): string =>
  `-TOOOLD the keys that this user may read have changed at revision ${at}: ` +
  `read the keys again and continue FROM ${at + 1}`;

/** A cluster in which `ann` has these key rules. */
function started(rules: string, { size = 1, seed = 1 } = {}) {
  const world = new World(seed, size, { ...smallLimits, snapshotLogBytesMin: 64 * 1024 });
  world.startAll();
  const leader = world.elect();
  const admin = world.client(leader);
  const run = (...lines: readonly string[]) => {
    for (const line of lines) assert.doesNotMatch(admin.ask(...line.split(' ')), /^-/, line);
  };
  world.until(() => leader.machine.featureLevel === leader.featureLevel);
  run(`ACL SETUSER ann on nopass +@all ${rules}`, 'ACL SETUSER bob on nopass +@all ~a:*');
  world.run(200);
  const ann = (node: Node = leader): SimClient => {
    const client = world.client(node);
    assert.equal(client.ask('AUTH', 'ann', 'pw'), '+OK');
    client.replies.length = 0;
    return client;
  };
  return { world, leader, run, ann };
}

describe('CHANGES from before the user could read the feed', () => {
  const SECRET = ['SET key secret', 'DEL key', 'SELECT 1', 'SET key secret', 'DEL key'];
  const cases = {
    'a new user': ['+get', 'DELUSER eve', 'SETUSER eve on nopass allkeys +@all', [0, 1]],
    'a user that gains the command': ['+@connection', 'USERS', 'SETUSER eve +@read', [0, 1]],
    'a user that is turned on': ['+@all', 'SETUSER eve off', 'SETUSER eve on', [0, 1]],
    'a user that gets a password': ['+@all', 'SETUSER eve resetpass', 'SETUSER eve nopass', [0, 1]],
    'a user that gains a database': ['+@read', 'USERS', 'SETUSER eve +select|1', [1]],
  } as const;
  for (const [who, [rules, before, grant, databases]] of Object.entries(cases)) {
    it(`shows nothing to ${who}, also after a restart`, () => {
      const { world, leader, run } = started('~a:*');
      run(`ACL SETUSER eve on nopass allkeys ${rules}`, `ACL ${before}`, ...SECRET);
      const { revision } = leader.machine;
      run(`ACL ${grant}`, 'SET key public');
      for (const isRestarted of [false, true]) {
        if (isRestarted) {
          world.kill(leader);
          world.start(leader);
          world.elect();
        }
        const eve = world.client(leader);
        assert.equal(eve.ask('AUTH', 'eve', 'pw'), '+OK');
        const first = `${revision - SECRET.length + 2}`;
        if (databases.length === 1) assert.match(eve.ask('CHANGES', '', 'FROM', first), /secret/);
        for (const database of databases) {
          assert.equal(eve.ask('SELECT', `${database}`), '+OK');
          assert.equal(eve.ask('CHANGES', '', 'FROM', first), tooOld(revision));
        }
        assert.match(eve.ask('CHANGES', '', 'FROM', `${revision + 1}`), /\$key \$public/);
      }
    });
  }

  it('goes by the same flags as the command', () => {
    const { flags, group, name } = findCommand(bytesOf('changes'))!;
    assert.deepEqual({ flags, group, name }, READING_FEEDS);
  });
});

describe('CHANGES across a change of permissions', () => {
  it('names the position after the last change, and goes on from there', () => {
    const { run, ann } = started('~a:* ~b:*');
    run(
      'SET a:1 x',
      'ACL SETUSER ann resetkeys ~b:*',
      'DEL a:1',
      'ACL SETUSER ann ~a:*',
      'SET a:2 y',
    );
    for (const from of ['1', '2', '3', '4'])
      assert.equal(ann().ask('CHANGES', 'a:', 'FROM', from), tooOld(4));
    assert.equal(ann().ask('CHANGES', 'a:', 'FROM', '5'), '[:6 [[:5 $set $a:2 $y]]]');
    assert.equal(ann().ask('CHANGES', 'b:', 'FROM', '1'), '[:6 []]');
  });

  it('ends a wait at once, on every node, also for a prefix that was hidden', () => {
    const { world, run, ann } = started('~a:*', { size: 3 });
    const waits = world.nodes.flatMap((node) =>
      ['a:', 'b:', 'c:'].map((prefix) => {
        const client = ann(node);
        client.send('CHANGES', prefix, 'FROM', '1', 'BLOCK', '0');
        return client;
      }),
    );
    world.run(100);
    run('ACL SETUSER ann resetkeys ~b:*');
    world.run(200);
    assert.deepEqual(
      waits.map(({ replies }) => replies.map(show).join()),
      world.nodes.flatMap(() => [tooOld(1), tooOld(1), '']),
    );
  });

  it('lets a wait go on after changes that leave its keys alone', () => {
    const { world, run, ann } = started('~*:x ~a:*');
    const client = ann();
    client.send('CHANGES', 'a:', 'FROM', '1', 'BLOCK', '0');
    world.run(100);
    run('ACL SETUSER ann >pw', 'ACL SETUSER ann ~b:*', 'ACL DELUSER bob', 'SET a:1 x');
    world.run(100);
    assert.deepEqual(client.replies.map(show), ['[:4 [[:3 $set $a:1 $x]]]']);
  });

  it('notices a user that was deleted and created again', () => {
    const { run, ann } = started('~a:*');
    run('ACL DELUSER ann', 'ACL SETUSER ann on nopass +@all ~b:*');
    assert.equal(ann().ask('CHANGES', 'b:', 'FROM', '1'), tooOld(1));
  });

  it('gives the same answer after a restart and after a snapshot', { skip: slow }, () => {
    const { world, leader, run, ann } = started('~a:*', { size: 3 });
    const [lagging, restarted] = world.followers as [Node, Node];
    world.kill(lagging);
    run('ACL SETUSER ann resetkeys', 'ACL SETUSER ann ~a:*');
    for (let i = 0; i < 50; i++) {
      run(`SET b ${'v'.repeat(8000)}`);
      world.run(100);
    }
    world.kill(restarted);
    for (const node of [lagging, restarted]) world.start(node);
    world.until(
      () => world.nodes.every(({ machine }) => machine.revision === leader.machine.revision),
      20_000,
    );
    for (const node of world.nodes) {
      assert.ok(
        JSON.parse(world.client(node).ask('STATUS').slice(1)).snapshotIndex > 10,
        'the node has a snapshot with the change',
      );
      assert.equal(ann(node).ask('CHANGES', 'a:', 'FROM', '2'), tooOld(2));
    }
  });

  for (const seed of [1, 2, 3]) {
    it(`keeps a reader's copy right, seed ${seed}`, { skip: slow }, () => {
      const { world, leader, run, ann } = started('~a*', { size: 3, seed });
      const random = new Prng(seed);
      const keys = ['a', 'aa', 'ab', 'b', 'ba', 'bb'];
      const rules = ['~a*', '~b*', '~aa*', '~*a', '~ab', '%W~b*', '%R~*', '~?b*'];
      const fresh = ann();
      const readable = (prefix: string) => fresh.ask('KEYS', `${prefix}*`).match(/\w+/g) ?? [];
      const readers = ['', 'a', 'aa', 'b'].map((prefix) => ({
        prefix,
        from: 1,
        copy: new Set<string>(),
      }));
      const clients = world.nodes.map(ann);
      let reloads = 0;
      for (let round = 0; round < 60; round++) {
        for (let i = random.below(4); i >= 0; i--) {
          const key = pick(random, keys);
          const limit = `ACL SETUSER ann resetkeys ${pick(random, rules)} ${pick(random, rules)}`;
          run(random.chance(0.2) ? limit : pick(random, [`SET ${key} v`, `DEL ${key}`]));
        }
        const reader = pick(random, readers);
        while (reader.from <= leader.machine.revision) {
          const reply = pick(random, clients).ask(
            'CHANGES',
            reader.prefix,
            'FROM',
            `${reader.from}`,
            'COUNT',
            '2',
          );
          reader.from = Number(/^\[:(\d+)|FROM (\d+)$/.exec(reply)!.findLast(Boolean));
          if (reply.startsWith('-TOOOLD')) {
            reader.copy = new Set(readable(reader.prefix));
            reloads++;
          }
          for (const [, event, key] of reply.matchAll(/\$(set|del) \$(\w+)/g))
            reader.copy[event === 'set' ? 'add' : 'delete'](key!);
        }
        assert.deepEqual([...reader.copy].sort(), readable(reader.prefix), `round ${round}`);
      }
      assert.ok(reloads > 0);
    });
  }
});
