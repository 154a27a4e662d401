import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { slow } from '../../amount.ts';
import { WorldClient } from '../../client/world-client.ts';
import { smallLimits, World } from '../../replica/world.ts';

const { entryBytesMax, valueBytesMax } = smallLimits;
const TOO_LONG = new RegExp(`^-ERR \\w+ is \\d+ bytes; the limit is ${entryBytesMax}$`);

/** Its parser doesn't check the length. The weights together have this many bytes. */
function union(bytes = 3 * valueBytesMax): string[] {
  const weights = [0, 1, 2].map((i) => '1'.padStart(Math.floor((bytes + i) / 3), '0'));
  return ['ZUNIONSTORE', 'to', '3', 'a', 'b', 'c', 'WEIGHTS', ...weights];
}

function start(): World {
  const world = new World(1, 3);
  world.follower = 'proxy';
  world.secret = bytesOf('a secret that all members have');
  world.startAll();
  world.elect();
  world.upgraded();
  world.run(200);
  return world;
}

function assertAllRun(world: World): void {
  assert.deepEqual(
    world.nodes.map(({ failure }) => failure),
    [null, null, null],
  );
  assert.equal(world.client(world.leader!).ask('SET', 'k', 'v'), '+OK');
}

describe('a command that is longer than an entry', () => {
  test('is refused on every way to the log', () => {
    const world = start();
    for (const node of [world.leader!, world.followers[0]!]) {
      const client = world.client(node);
      const id = client.ask('ONCE', 'OPEN').slice(1);
      const [, , ...read] = union();
      assert.match(client.ask(...union()), TOO_LONG);
      assert.match(client.ask('ZUNION', ...read), TOO_LONG);
      assert.match(client.ask('READS', 'LOG', 'ZUNION', ...read), TOO_LONG);
      assert.match(client.ask('ONCE', id, '1', ...union()), TOO_LONG);
      assert.match(client.ask('EXPLAIN', ...union()), TOO_LONG);
      assert.match(client.ask('TRANSACTION', `${union().length}`, ...union()), TOO_LONG);
      const name = 'x'.repeat(entryBytesMax - 10);
      assert.match(
        client.ask('XREADGROUP', 'GROUP', name, name, 'BLOCK', '0', 'STREAMS', 's', '>'),
        /^-ERR .* the limit is/,
      );
    }
    assert.match(new WorldClient(world, { exactlyOnce: true }).ask(...union()), TOO_LONG);
    assertAllRun(world);
  });

  test('may be so only by its session and its user', { skip: slow }, () => {
    const world = start();
    const user = 'u'.repeat(100);
    world.client(world.leader!).ask('ACL', 'SETUSER', user, 'on', 'nopass', '~*', '+@write');
    world.run(200);
    for (const node of [world.leader!, world.followers[0]!]) {
      const client = world.client(node);
      assert.equal(client.ask('AUTH', user, 'any'), '+OK');
      const replies = new Set<string>();
      for (let bytes = entryBytesMax - 320; bytes < entryBytesMax; bytes += 16) {
        replies.add(client.ask(...union(bytes)).replace(TOO_LONG, 'too long'));
      }
      assert.deepEqual([...replies], [':0', 'too long']);
    }
    assertAllRun(world);
  });

  test('never comes from the address of a member', () => {
    const world = start();
    const address = `${'h'.repeat(entryBytesMax - 10)}:7001`;
    assert.match(
      world.client(world.leader!).ask('MEMBER', 'ADD', 'n4', address),
      /^-ERR an address/,
    );
    assertAllRun(world);
  });

  test('is refused even if a node makes it itself', () => {
    const world = start();
    const { log } = world.leader!.replica!.view;
    assert.equal(log!.propose(new Uint8Array(entryBytesMax + 1)), 'too-long');
    assertAllRun(world);
  });
});
