import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { FollowerMode } from '../../../src/service/options.ts';
import { slow } from '../../amount.ts';
import { type Node, type SimClient, show, World } from '../../replica/world.ts';

function startWorld(seed: number, follower: FollowerMode = 'redirect', size = 3) {
  const world = new World(seed, size);
  world.follower = follower;
  world.startAll();
  const leader = world.elect();
  world.upgraded();
  const writer = world.client(leader);
  assert.equal(writer.ask('SET', 'key', 'value'), '+OK');
  return { world, leader, writer, follower: world.followers[0]! };
}

const lastIndex = (node: Node) => node.replica!.view.lastIndex;

/** What the client gets for commands that it sends at once. */
function pipeline(world: World, client: SimClient, lines: readonly string[]): readonly string[] {
  const before = client.replies.length;
  for (const line of lines) client.send(...line.split(' '));
  assert.ok(world.until(() => client.replies.length === before + lines.length));
  return client.replies.slice(before).map(show);
}

describe('read levels', () => {
  test('a leader answers reads of level index without an entry, and others with one', () => {
    const { world, leader } = startWorld(1);
    const client = world.client(leader);
    const before = lastIndex(leader);
    const { syncs } = leader.replica!.view.stats.storageStats;
    assert.equal(client.ask('READS', 'INDEX', 'GET', 'key'), '$value');
    assert.equal(client.ask('READS', 'index'), '+OK');
    assert.equal(client.ask('MGET', 'key', 'none'), '[$value (nil)]');
    assert.equal(client.ask('DBSIZE'), ':1');
    assert.equal(lastIndex(leader), before);
    assert.equal(leader.replica!.view.stats.storageStats.syncs, syncs);
    assert.equal(client.ask('READS', 'log', 'GET', 'key'), '$value');
    assert.equal(lastIndex(leader), before + 1);
    assert.equal(client.ask('RANDOMKEY'), '$key');
    assert.equal(lastIndex(leader), before + 2, 'its reply depends on the entry');
  });

  test('a follower answers clients that ask for it, and redirects the others', {
    skip: slow,
  }, () => {
    const { world, writer, follower } = startWorld(2);
    const client = world.client(follower);
    assert.match(client.ask('GET', 'key'), /^-MOVED /);
    assert.equal(client.ask('READONLY'), '+OK');
    for (let i = 0; i < 20; i++) {
      assert.equal(writer.ask('SET', 'key', `${i}`), '+OK');
      assert.equal(client.ask('GET', 'key'), `$${i}`);
    }
    assert.match(client.ask('SET', 'key', 'x'), /^-MOVED /);
    assert.equal(client.ask('READWRITE'), '+OK');
    assert.match(client.ask('GET', 'key'), /^-MOVED /);
    assert.equal(client.ask('READS', 'INDEX', 'GET', 'key'), '$19');
  });

  test('with --reads index, followers answer the reads that they would forward', () => {
    const world = new World(3, 3);
    world.follower = 'proxy';
    world.reads = 'index';
    world.startAll();
    const leader = world.elect();
    world.upgraded();
    const client = world.client(world.followers[0]!);
    assert.equal(client.ask('SET', 'key', 'value'), '+OK');
    const before = lastIndex(leader);
    assert.equal(client.ask('GET', 'key'), '$value');
    assert.equal(lastIndex(leader), before);
    assert.match(client.ask('READS'), /^\[\$index :\d+\]$/);
  });

  for (const mode of ['redirect', 'proxy'] as const) {
    test(`the commands of a connection take effect in their order (${mode})`, () => {
      const { world, leader, follower } = startWorld(4, mode);
      for (const node of mode === 'proxy' ? [leader, follower] : [leader]) {
        const client = world.client(node);
        assert.equal(client.ask('READS', 'index'), '+OK');
        assert.equal(client.ask('SET', 'key', '0'), '+OK');
        const lines = ['GET key', 'GET key', 'SET key 1', 'GET key', 'SET key 2', 'GET key'];
        const expected = ['$0', '$0', '+OK', '$1', '+OK', '$2'];
        assert.deepEqual(pipeline(world, client, lines), expected);
        const atEnd = ['GET key', 'MULTI', 'SET key 3', 'EXEC', 'GET key', 'READS INDEX GET key'];
        const replies = ['$2', '+OK', '+QUEUED', '[+OK]', '$3', '$3'];
        assert.deepEqual(pipeline(world, client, atEnd), replies);
      }
    });
  }

  test('a follower forwards a read that has to follow a write, and adds the age once', () => {
    const { world, follower } = startWorld(10, 'proxy');
    const client = world.client(follower);
    const [, reply] = pipeline(world, client, ['SET key 1', 'READS STALE GET key']);
    assert.match(reply!, /^\[\$1 :\d+\]$/);
  });

  test('stale reads never go back after one that the leader has answered', { skip: slow }, () => {
    const { world, follower } = startWorld(11, 'proxy');
    const client = world.client(follower);
    assert.equal(client.ask('READS', 'stale'), '+OK');
    for (let i = 0; i < 20; i++) {
      const replies = pipeline(world, client, [`SET key ${i}`, 'GET key']);
      assert.deepEqual([...replies, client.ask('GET', 'key')], ['+OK', `$${i}`, `$${i}`]);
    }
  });

  test('without a majority, index is refused, and stale says how old the state is', () => {
    const { world, leader } = startWorld(5);
    for (const other of world.followers) world.kill(other);
    const client = world.client(leader);
    client.ask('CLIENT', 'CAPA', 'redirect');
    const sinceMs = world.scheduler.nowMs;
    assert.match(client.ask('READS', 'index', 'GET', 'key'), /^-CLUSTERDOWN .*nothing was applied/);
    assert.ok(world.scheduler.nowMs - sinceMs <= 2000);
    world.run(3000);
    const [, age] = /^\[\$value :(\d+)\]$/.exec(client.ask('READS', 'stale', 'GET', 'key')) ?? [];
    const passedMs = world.scheduler.nowMs - sinceMs;
    assert.ok(Math.abs(passedMs - Number(age)) < 200, `${age} of ${passedMs} ms`);
  });

  test('reads survive a change of the leader', () => {
    const { world, leader, follower } = startWorld(6);
    const client = world.client(follower);
    assert.equal(client.ask('READONLY'), '+OK');
    world.kill(leader);
    assert.equal(client.ask('GET', 'key'), '$value');
  });

  test('a key expires for all levels, and its time to live goes down without entries', () => {
    const { world, leader, writer, follower } = startWorld(7);
    writer.ask('SET', 'short', 'x', 'PX', '3000');
    const before = lastIndex(leader);
    const client = world.client(follower);
    client.ask('READONLY');
    world.run(1000);
    const left = Number(client.ask('PTTL', 'short').slice(1));
    assert.ok(left > 1900 && left < 2060, `${left} ms`);
    assert.equal(lastIndex(leader), before);
    assert.match(client.ask('READS', 'stale', 'GET', 'short'), /^\[\$x :\d+\]$/);
    world.run(2060);
    assert.match(client.ask('READS', 'stale', 'GET', 'short'), /^\[\(nil\) :\d+\]$/);
    world.run(100);
    assert.equal(client.ask('GET', 'short'), '(nil)');
  });

  test('READS refuses what it cannot run', () => {
    const { world, leader } = startWorld(9);
    const client = world.client(leader);
    assert.equal(client.ask('READS', 'fast'), '-ERR syntax error');
    assert.match(client.ask('READS', 'index', 'SET', 'a', 'b'), /^-ERR READS can only run/);
    assert.match(client.ask('READS', 'index', 'PING'), /^-ERR READS can only run/);
    assert.match(client.ask('READS', 'index', 'GET'), /^-ERR wrong number of arguments/);
    assert.match(client.ask('READS', 'index', 'NONE'), /^-ERR unknown command/);
    client.ask('MULTI');
    assert.match(client.ask('READS', 'index', 'GET', 'key'), /^-ERR Command not allowed inside/);
    assert.match(client.ask('EXEC'), /^-EXECABORT/);
  });
});
