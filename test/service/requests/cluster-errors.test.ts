import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { FollowerMode } from '../../../src/service/options.ts';
import { slow } from '../../amount.ts';
import { WorldClient } from '../../client/world-client.ts';
import { show, smallLimits, World } from '../../replica/world.ts';

const SCRIPT = "redis.call('INCR', KEYS[1]) return redis.error_reply(ARGV[1])";
/** What a node could say about a command. */
const CLUSTER_ERRORS = [
  'REDIRECT n1:7001',
  'MOVED 1 n1:7001',
  'CLUSTERDOWN no leader',
  'TRYAGAIN later',
  'NOTAPPLIED never',
  'UNKNOWN perhaps',
  'NOSESSION none',
  'ONCEFULL no room',
  'ACKNOWLEDGED before',
  'REPLYTOOLONG gone',
  'CANCELLED the command was not applied, and never will be',
  'NOPERM not you',
  "ERR unknown command 'ONCE'",
  "ERR unknown command 'READS'",
  'ERR ONCE needs feature level 2: upgrade n1',
];

function start(follower: FollowerMode, limits = smallLimits): World {
  const world = new World(1, 3, limits);
  world.follower = follower;
  world.startAll();
  world.elect();
  world.upgraded();
  world.run(200);
  return world;
}

interface Asker {
  ask(...args: string[]): string;
}

function assertRunsOnce(client: Asker): void {
  for (const text of CLUSTER_ERRORS) {
    assert.equal(client.ask('EVAL', SCRIPT, '1', text, text), `-${text}`);
    assert.equal(client.ask('GET', text), '$1', text);
    assert.equal(client.ask('EVAL_RO', 'return {err=ARGV[1]}', '0', text), `-${text}`);
  }
}

describe("a script's error that reads like a cluster error", () => {
  for (const exactlyOnce of [true, false]) {
    test(`is the result for the client library ${exactlyOnce ? 'with' : 'without'} a session`, {
      skip: slow,
    }, () => {
      assertRunsOnce(new WorldClient(start('redirect'), { exactlyOnce, reads: 'index' }));
    });
  }

  test('passes through a follower', { skip: slow }, () => {
    const world = start('proxy');
    assertRunsOnce(world.client(world.followers[0]!));
  });

  test('passes through a follower that only forwards commands without keys', { skip: slow }, () => {
    const world = start('redirect');
    const client = world.client(world.followers[0]!);
    for (const text of CLUSTER_ERRORS) {
      assert.equal(client.ask('EVAL', 'return {err=ARGV[1]}', '0', text), `-${text}`);
    }
  });

  test('is marked only for a client that has asked for it', () => {
    const world = start('proxy');
    for (const node of world.nodes) {
      const client = world.client(node);
      const heard = (...args: string[]) => {
        client.heard = '';
        client.ask(...args);
        return client.heard;
      };
      const script = ['EVAL', SCRIPT, '1', 'n', 'CLUSTERDOWN x'];
      assert.equal(heard(...script), '-CLUSTERDOWN x\r\n');
      client.ask('CLIENT', 'CAPA', 'results');
      assert.equal(heard(...script), '|1\r\n$6\r\nresult\r\n#t\r\n-CLUSTERDOWN x\r\n');
      assert.match(heard('ONCE', 'f'.repeat(32), '1', 'INCR', 'n'), /^-NOSESSION/);
      client.ask('RESET');
      assert.equal(heard(...script), '-CLUSTERDOWN x\r\n');
    }
  });

  test('is still the result when the leader dies before its reply', { skip: slow }, () => {
    const world = start('proxy');
    const library = new WorldClient(world, { exactlyOnce: true });
    for (const text of ['NOSESSION none', 'TRYAGAIN later', CLUSTER_ERRORS[10]!]) {
      const leader = world.elect();
      const forwarded = world.client(world.followers[0]!);
      library.ask('DEL', 'a');
      forwarded.ask('DEL', 'b');
      const { view } = leader.replica!;
      const last = view.lastIndex + 2;
      const called = library.call('EVAL', SCRIPT, '1', 'a', text);
      forwarded.send('EVAL', SCRIPT, '1', 'b', text);
      assert.ok(world.until(() => world.followers[0]!.replica!.view.lastIndex >= last));
      world.kill(leader);
      library.finish();
      assert.ok(world.until(() => forwarded.replies.length === 2));
      assert.deepEqual([called.text, show(forwarded.replies[1]!)], [`-${text}`, `-${text}`]);
      assert.equal(library.ask('MGET', 'a', 'b'), '[$1 $1]');
      world.start(leader);
      world.run(1000);
    }
  });

  test('keeps its mark in a session, also in a snapshot', {
    skip: slow,
  }, () => {
    const world = start('redirect', { ...smallLimits, snapshotLogBytesMin: 4096 });
    const once = (...words: string[]) => {
      const client = world.client(world.elect());
      client.ask('CLIENT', 'CAPA', 'results');
      client.ask('ONCE', ...words);
      return client.replies[1]!;
    };
    const id = show(once('OPEN')).slice(1);
    const script = [id, '1', 'EVAL', SCRIPT, '1', 'n', 'TRYAGAIN x'];
    const plain = { kind: 'error', text: 'TRYAGAIN x' };
    assert.deepEqual(once(...script), { ...plain, isResult: true });
    const stored = { ...plain, isResult: true };
    assert.deepEqual(once(...script), stored);
    const writer = world.client(world.leader!);
    const hasSnapshots = () =>
      world.nodes.every(({ logs }) => /snapshot/i.test(JSON.stringify(logs)));
    for (let i = 0; i < 100 && !hasSnapshots(); i++) {
      writer.ask('SET', 'k', 'x'.repeat(4096));
      world.run(100);
    }
    assert.ok(hasSnapshots());
    world.run(1000);
    for (const node of world.nodes) world.kill(node);
    world.startAll();
    assert.deepEqual(once(...script), stored);
  });
});
