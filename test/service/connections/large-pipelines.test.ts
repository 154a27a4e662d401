import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { slow } from '../../amount.ts';
import { type Node, type SimClient, show, smallLimits, World } from '../../replica/world.ts';

const KIB = 1024;
/** One backlog may have 2 MiB, which are about 200 pairs. */
const limits = {
  ...smallLimits,
  clientPauseOutputBytes: 64 * KIB,
  clientOutputBytesMax: 1024 * KIB,
  clientStrangersBytesMax: 1024 * KIB,
  clientsBytesMax: 8192 * KIB,
  clientStuckMs: 10_000,
};
const valueAt = (i: number) => String(i).padEnd(10_000, 'x');
const eventsOf = ({ logs }: Node) =>
  logs.map(({ event }) => event).filter((event) => event.startsWith('client-'));

function cluster(size = 1) {
  const world = new World(1, size, limits);
  world.follower = 'proxy';
  world.startAll();
  const leader = world.elect();
  world.upgraded();
  return { world, leader };
}

/** Writes pairs of SET and GET, and reads nothing. */
function writePairs(client: SimClient, pairs: number, key = 'k'): SimClient {
  client.ask('PING');
  client.replies.length = 0;
  client.pause();
  for (let i = 0; i < pairs; i++) {
    client.send('SET', key, valueAt(i));
    client.send('GET', key);
  }
  return client;
}

/** Lets each client read once it has written everything, and checks the replies. */
function complete(world: World, clients: readonly SimClient[], pairs: number): void {
  const writing = new Set(clients);
  world.until(() => {
    for (const client of writing)
      if (client.unsentBytes === 0 && writing.delete(client)) client.resume();
    return clients.every(({ replies }) => replies.length === 2 * pairs);
  });
  const wanted = Array.from({ length: pairs }, (_, i) => ['+OK', `$${valueAt(i)}`]).flat();
  for (const { replies } of clients) assert.deepEqual(replies.map(show), wanted);
}

describe('a client that writes before it reads', { skip: slow }, () => {
  for (const role of ['leader', 'follower']) {
    it(`gets all replies from a ${role}, which runs few commands ahead`, () => {
      const { world, leader } = cluster(3);
      const node = role === 'leader' ? leader : world.followers[0]!;
      const client = writePairs(world.client(node), 180);
      world.run(2 * limits.clientStuckMs);
      assert.equal(client.unsentBytes, 0);
      assert.ok(leader.machine.revision < 50, `${leader.machine.revision} writes have run`);
      complete(world, [client], 180);
    });
  }

  it('gets all replies after it has closed its side', () => {
    const { world, leader } = cluster();
    const client = writePairs(world.client(leader), 180);
    client.end();
    world.run(1000);
    complete(world, [client], 180);
    world.until(() => client.closed);
  });

  it('finishes beside others, although their pipelines exceed the memory of all clients', () => {
    const { world, leader } = cluster();
    const clients = [...'abcdefgh'].map((key) => writePairs(world.client(leader), 200, key));
    world.run(500);
    assert.ok(clients.some(({ unsentBytes }) => unsentBytes > 0));
    complete(world, clients, 200);
    assert.deepEqual(eventsOf(leader), []);
  });

  it('is disconnected beyond the limit, and does not block another one meanwhile', () => {
    const { world, leader } = cluster();
    const stuck = writePairs(world.client(leader), 400);
    world.run(limits.clientStuckMs - 2000);
    complete(world, [writePairs(world.client(leader), 180, 'other')], 180);
    assert.equal(stuck.closed, false);
    world.until(() => leader.replica!.view.stats.clients === 1);
    assert.deepEqual(eventsOf(leader), ['client-stuck']);
  });

  it('stays connected beyond the limit while it reads now and then', () => {
    const { world, leader } = cluster();
    const client = writePairs(world.client(leader), 500);
    client.onChange = () => client.pause();
    for (let i = 0; i < 4; i++) {
      world.run(limits.clientStuckMs / 2);
      assert.ok(client.unsentBytes > 0);
      client.resume();
    }
    client.onChange = () => {};
    complete(world, [client], 500);
  });

  it('gets no buffer before it has logged in', () => {
    const { world, leader } = cluster();
    assert.equal(world.client(leader).ask('ACL', 'SETUSER', 'default', '>secret'), '+OK');
    const client = world.client(leader);
    assert.match(client.ask('GET', 'k'), /^-NOAUTH/);
    client.pause();
    client.raw(bytesOf('GET k\r\n'.repeat(200_000)));
    world.run(1000);
    assert.ok(client.unsentBytes > 800 * KIB, `${client.unsentBytes} bytes are left`);
  });
});
