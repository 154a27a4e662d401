import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { slow } from '../../amount.ts';
import { show, World } from '../../replica/world.ts';

const VALUE = 'x'.repeat(10_000);

function started(seed: number) {
  const world = new World(seed, 3);
  world.follower = 'proxy';
  world.startAll();
  world.elect();
  world.upgraded();
  return { world, leader: world.elect() };
}

describe('a client that sends much more while its command waits', () => {
  for (const when of ['at once', 'later', 'behind another client'] as const) {
    test(`gets no element after it has closed: ${when}`, { skip: slow }, () => {
      const { world, leader } = started(1);
      for (const node of [leader, world.followers[0]!]) {
        const [client, other] = [world.client(node), world.client(node)];
        if (when === 'behind another client') other.send('BLPOP', 'q', '0.5');
        world.run(50);
        client.send('BLPOP', 'q', '0');
        if (when === 'later') world.run(50);
        for (let i = 0; i < 20; i++) client.send('SET', 'k', VALUE);
        client.end();
        world.run(1000);
        assert.equal(other.ask('RPUSH', 'q', 'job'), ':1');
        world.run(100);
        assert.equal(other.ask('LPOP', 'q'), '$job');
      }
    });
  }

  test('is disconnected after it has closed during a WAIT without a timeout', {
    skip: slow,
  }, () => {
    const { world, leader } = started(4);
    const client = world.client(leader);
    client.send('WAIT', '3', '0');
    for (let i = 0; i < 20; i++) client.send('SET', 'k', VALUE);
    client.end();
    assert.ok(world.reaches(() => client.closed));
  });

  test('gets its element and all replies if it stays', { skip: slow }, () => {
    const { world, leader } = started(2);
    const client = world.client(leader);
    client.send('BLPOP', 'q', '0');
    for (let i = 0; i < 100; i++) client.send('SET', 'k', VALUE);
    world.run(1000);
    world.client(leader).ask('RPUSH', 'q', 'job');
    world.until(() => client.replies.length === 101);
    assert.deepEqual([...new Set(client.replies.map(show))], ['[$q $job]', '+OK']);
  });

  test('gets an error for the wait above 16 MiB, and keeps its connection', { skip: slow }, () => {
    const { world, leader } = started(3);
    const client = world.client(leader);
    client.send('BLPOP', 'q', '0');
    client.send('SET', 'k', new Uint8Array(17 * 1024 * 1024));
    client.send('PING');
    world.until(() => client.replies.length === 3, 60_000);
    assert.match(show(client.replies[0]!), /^-UNBLOCKED more than 16777216 bytes/);
    assert.equal(show(client.replies[2]!), '+PONG');
  });
});
