import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { concatBytes } from '../../../src/base/bytes/bytes.ts';
import { encodeRequest } from '../../../src/protocol/resp/request-writer.ts';
import { slow } from '../../amount.ts';
import { type Node, type SimClient, show, smallLimits, World } from '../../replica/world.ts';

// What clients of Redis Cluster need to find the leader. The clients are in test/real/redis/.

interface Cluster {
  readonly world: World;
  readonly leader: Node;
  readonly follower: Node;
}

function started(seed: number, size = 3, follower: 'redirect' | 'proxy' = 'redirect'): Cluster {
  const world = new World(seed, size, { ...smallLimits, allowFlushall: true });
  world.follower = follower;
  world.startAll();
  const leader = world.elect();
  world.upgraded();
  world.run(200);
  return { world, leader, follower: world.followers[0]! };
}

/** The node loses all others, but no connection ends. */
function cutOff(world: World, node: Node): void {
  for (const other of world.nodes) {
    if (other !== node) world.network.cut(node.member.host, other.member.host);
  }
}

/** Sends all lines in one write; one reply each. */
function pipeline(world: World, client: SimClient, ...lines: readonly string[]): string[] {
  const before = client.replies.length;
  client.raw(concatBytes(lines.map((line) => encodeRequest(line.split(' ')))));
  const isDone = () => client.replies.length === before + lines.length;
  assert.ok(world.until(isDone), `${client.replies.length - before} of ${lines.length} replies`);
  return client.replies.slice(before).map(show);
}

const LISTS = ['SLOTS', 'SHARDS', 'NODES'] as const;
const NO_LEADER = /^-CLUSTERDOWN n\d knows of no leader .* reaches 1 of 3 members/;

describe('CLUSTER SLOTS, SHARDS and NODES', () => {
  test('are refused by a node that is cut off, leader or not, within 1 s', { skip: slow }, () => {
    for (const which of ['leader', 'follower'] as const) {
      const cluster = started(1);
      const { world } = cluster;
      const node = cluster[which];
      const client = world.client(node);
      client.ask('PING');
      cutOff(world, node);
      assert.ok(world.until(() => node.replica!.view.leader === null));
      for (const list of LISTS) {
        const sinceMs = world.scheduler.nowMs;
        assert.match(client.ask('CLUSTER', list), NO_LEADER, `${which}: ${list}`);
        assert.ok(world.scheduler.nowMs - sinceMs <= 1000);
      }
      world.network.healAll();
      world.run(2000);
      for (const list of LISTS) {
        const reply = client.ask('CLUSTER', list);
        for (const { member } of world.nodes) assert.match(reply, new RegExp(`${member.host}\\b`));
      }
    }
  });

  test('wait for an election', () => {
    const { world, leader, follower } = started(2);
    const client = world.client(follower);
    client.ask('PING');
    world.kill(leader);
    assert.ok(world.until(() => follower.replica!.view.leader === null));
    const answer = client.ask('CLUSTER', 'SLOTS');
    const next = world.leader!.member.host;
    assert.ok(answer.startsWith(`[[:0 :16383 [$${next} :7001 `), answer);
  });

  test('name a majority at any time, so that clients know a node of the next one', {
    skip: slow,
  }, () => {
    const { world, leader } = started(3, 5);
    const client = world.client(leader);
    const counts = new Set<number>();
    for (const [i, other] of world.followers.entries()) {
      world.kill(other);
      for (let step = 0; step < 20; step++) {
        const answer = client.ask('CLUSTER', 'SLOTS');
        if (answer.startsWith('-CLUSTERDOWN')) continue;
        const nodes = answer.match(/:7001/g)!.length;
        assert.ok(nodes >= 3, `${nodes} nodes after ${i + 1} were killed`);
        counts.add(nodes);
        world.run(50);
      }
    }
    assert.ok(counts.has(3) && counts.has(4), 'those that are down are missing otherwise');
  });

  test('reply at once to clients of DKVS, which look for members that have moved', () => {
    const { world, leader } = started(4);
    const client = world.client(leader);
    client.ask('CLIENT', 'CAPA', 'redirect');
    cutOff(world, leader);
    world.run(2000);
    for (const list of LISTS) {
      const reply = client.ask('CLUSTER', list);
      for (const { member } of world.nodes) assert.match(reply, new RegExp(`${member.host}\\b`));
    }
  });
});

describe('a command at a node that is cut off', () => {
  test('is redirected to another voter once, but not as the first of its connection', () => {
    for (const which of ['leader', 'follower'] as const) {
      const cluster = started(5);
      const { world } = cluster;
      const node = cluster[which];
      const others = world.nodes.filter((other) => other !== node);
      cutOff(world, node);
      world.run(2000);
      const named = new Set<string>();
      for (let i = 0; i < 4; i++) {
        const client = world.client(node);
        assert.match(client.ask('SET', 'foo', '1'), NO_LEADER);
        const [, slot, address] = client.ask('SET', 'foo', '1').split(' ');
        assert.equal(slot, '12182');
        named.add(address!);
        assert.match(client.ask('SET', 'foo', '1'), NO_LEADER);
        assert.match(client.ask('DBSIZE'), NO_LEADER);
      }
      assert.deepEqual([...named].sort(), others.map(({ member }) => `${member.host}:7001`).sort());
    }
  });

  test('is redirected with all others that wait, in the same words', () => {
    const { world, leader } = started(19); // the commands arrive in one packet
    const client = world.client(leader);
    client.ask('GET', 'a');
    cutOff(world, leader);
    world.run(2000);
    const replies = pipeline(world, client, 'SET a 1', 'GET b', 'DBSIZE', 'SET c 1');
    assert.match(replies[0]!, /^-MOVED 15495 n\d:7001$/);
    assert.equal(new Set(replies).size, 1, replies.join());
  });

  test('is redirected with WATCH, so that the transaction runs elsewhere', () => {
    const { world, leader } = started(17);
    const client = world.client(leader);
    assert.equal(client.ask('WATCH', 'foo'), '+OK');
    cutOff(world, leader);
    world.run(2000);
    // Elsewhere it would run without the watched key.
    const replies = pipeline(world, client, 'MULTI', 'SET a 1', 'EXEC');
    assert.deepEqual(replies, ['+OK', '+QUEUED', '(nil)']);
    assert.match(client.ask('WATCH', 'foo'), /^-MOVED 12182 n\d:7001$/);
    const next = world.leader!;
    world.network.healAll();
    assert.ok(world.until(() => leader.replica!.view.leader?.name === next.member.name));
    const moved = `-MOVED 15495 ${next.member.host}:7001`;
    assert.deepEqual(pipeline(world, client, 'MULTI', 'SET a 1', 'EXEC').slice(0, 2), [
      '+OK',
      moved,
    ]);
  });

  test('is redirected again later: the others may have a leader by then', () => {
    const { world, leader } = started(7);
    const client = world.client(leader);
    cutOff(world, leader);
    world.run(2000);
    const ask = () => client.ask('GET', 'a').slice(0, 6);
    assert.deepEqual([ask(), ask(), ask(), ask()], ['-CLUST', '-MOVED', '-CLUST', '-CLUST']);
    world.run(3000);
    assert.deepEqual([ask(), ask()], ['-MOVED', '-CLUST']);
  });

  test('is refused if the client reads REDIRECT, types, or is never redirected', () => {
    const clientOf = (mode: 'redirect' | 'proxy') => {
      const { world, leader } = started(8, 3, mode);
      for (const other of world.followers) world.kill(other);
      world.run(2000);
      return { world, client: world.client(leader) };
    };
    const reading = clientOf('redirect').client;
    reading.ask('CLIENT', 'CAPA', 'redirect');
    assert.match(reading.ask('SET', 'a', '1'), NO_LEADER);
    const { world, client: typing } = clientOf('redirect');
    typing.type('SET a 1');
    assert.ok(world.until(() => typing.replies.length === 1));
    assert.match(show(typing.replies[0]!), NO_LEADER);
    assert.match(clientOf('proxy').client.ask('SET', 'a', '1'), NO_LEADER);
  });

  test('that reads from a follower is redirected, too', () => {
    const { world, follower } = started(9);
    const client = world.client(follower);
    client.ask('READONLY');
    assert.equal(client.ask('GET', 'foo'), '(nil)');
    cutOff(world, follower);
    world.run(2000);
    assert.match(client.ask('GET', 'foo'), /^-MOVED 12182 n\d:7001$/);
    assert.match(client.ask('GET', 'foo'), NO_LEADER);
  });
});

describe('a command without a key', () => {
  test('works at every node', { skip: slow }, () => {
    for (const mode of ['redirect', 'proxy'] as const) {
      const { world, leader } = started(10, 3, mode);
      for (const node of world.nodes) {
        const client = world.client(node);
        const sha = client.ask('SCRIPT', 'LOAD', 'return 1');
        assert.match(sha, /^\$[\da-f]{40}$/);
        assert.equal(client.ask('SCRIPT', 'EXISTS', sha.slice(1)), '[:1]');
        assert.equal(client.ask('CONFIG', 'SET', 'notify-keyspace-events', 'KEA'), '+OK');
        assert.equal(client.ask('EVAL', 'return 2', '0'), ':2');
        assert.equal(client.ask('SCRIPT', 'FLUSH'), '+OK');
        assert.equal(world.client(leader).ask('SET', 'a', '1'), '+OK');
        assert.equal(client.ask('DBSIZE'), ':1');
        assert.deepEqual(pipeline(world, client, 'MULTI', 'FLUSHALL', 'PING', 'DBSIZE', 'EXEC'), [
          ...['+OK', '+QUEUED', '+QUEUED', '+QUEUED'],
          '[+OK +PONG :0]',
        ]);
      }
    }
  });

  test('takes effect in its place among the commands of its connection', () => {
    const { world, leader, follower } = started(11);
    world.client(leader).ask('SET', 'a', '1');
    const client = world.client(follower);
    const replies = pipeline(world, client, 'DBSIZE', 'SET b 1', 'FLUSHALL', 'DBSIZE', 'PING');
    const moved = `-MOVED 3300 ${leader.member.host}:7001`;
    assert.deepEqual(replies, [':1', moved, '+OK', ':0', '+PONG']);
  });

  test('keeps its place if this node becomes the leader', { skip: slow }, () => {
    for (let seed = 20; seed < 25; seed++) {
      const { world, leader } = started(seed);
      const next = world.followers.at(-1)!;
      const client = world.client(next);
      client.ask('PING');
      world.kill(leader);
      assert.ok(world.until(() => next.replica!.view.leader === null));
      const replies = pipeline(world, client, 'SET a 1', 'FLUSHALL', 'SET b 1', 'DBSIZE');
      assert.deepEqual(replies, ['+OK', '+OK', '+OK', ':1']);
      assert.equal(world.leader, next);
    }
  });

  test('of a user is forwarded only if the follower can prove that it is a member', () => {
    for (const secret of [null, new Uint8Array(32).fill(7)]) {
      const world = new World(12, 3);
      world.secret = secret;
      world.startAll();
      const leader = world.elect();
      world.upgraded();
      const rules = ['on', '>secret', '~*', '&*', '+@all'];
      assert.equal(world.client(leader).ask('ACL', 'SETUSER', 'app', ...rules), '+OK');
      world.run(200);
      const client = world.client(world.followers[0]!);
      assert.equal(client.ask('AUTH', 'app', 'secret'), '+OK');
      const reply = client.ask('ACL', 'SETUSER', 'other', 'on', '>password');
      assert.equal(reply, secret === null ? `-MOVED 0 ${leader.member.host}:7001` : '+OK');
      world.run(200);
      const found = world.client(leader).ask('ACL', 'GETUSER', 'other');
      assert.equal(found === '(nil)', secret === null);
    }
  });

  test('needs the same permissions as at the leader', () => {
    const world = new World(13, 3, { ...smallLimits, allowFlushall: true });
    world.secret = new Uint8Array(32).fill(7);
    world.startAll();
    const leader = world.elect();
    world.upgraded();
    const rules = ['on', '>secret', '~*', '&*', '+@all', '-flushall'];
    assert.equal(world.client(leader).ask('ACL', 'SETUSER', 'app', ...rules), '+OK');
    world.run(200);
    for (const node of world.nodes) {
      const client = world.client(node);
      client.ask('AUTH', 'app', 'secret');
      assert.match(client.ask('FLUSHALL'), /^-NOPERM /);
      assert.equal(client.ask('DBSIZE'), ':0');
    }
  });

  test('is redirected for clients that understand REDIRECT', () => {
    const { world, leader, follower } = started(14);
    const client = world.client(follower);
    client.ask('CLIENT', 'CAPA', 'redirect');
    assert.equal(client.ask('FLUSHALL'), `-REDIRECT ${leader.member.host}:7001`);
  });
});
