import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { slow } from '../../amount.ts';
import { type Node, type SimClient, World } from '../../replica/world.ts';

function cluster(): World {
  const world = new World(2, 3);
  world.follower = 'proxy';
  world.startAll();
  world.elect();
  world.upgraded();
  return world;
}

function subscribed(world: World, node: Node, ...command: string[]): SimClient {
  const client = world.client(node);
  client.ask(...command);
  return client;
}

function exec(client: SimClient, ...commands: string[]): string {
  for (const command of ['MULTI', ...commands]) client.ask(...command.split(' '));
  return client.ask('EXEC');
}

const PLACES = [
  ['at the leader', 'leader', 'leader'],
  ['at a follower, with the subscriber at the leader', 'follower', 'leader'],
  ['at a follower, with the subscriber there', 'follower', 'follower'],
] as const;

for (const [where, publisherAt, subscriberAt] of PLACES) {
  describe(`PUBLISH ${where}, counts its receivers`, () => {
    function prepared(): SimClient {
      const world = cluster();
      const nodes = { leader: world.leader!, follower: world.followers[0]! };
      subscribed(world, nodes[subscriberAt], 'SUBSCRIBE', 'news');
      subscribed(world, nodes[subscriberAt], 'PSUBSCRIBE', 'n*');
      return world.client(nodes[publisherAt]);
    }

    it('alone', () => {
      const publisher = prepared();
      assert.equal(publisher.ask('PUBLISH', 'news', 'a'), ':2');
      assert.equal(publisher.ask('PUBLISH', 'other', 'a'), ':0');
      assert.equal(publisher.ask('SPUBLISH', 'news', 'a'), ':0');
    });

    it('in a transaction', () => {
      const publisher = prepared();
      const commands = ['DEL k', 'PUBLISH news a', 'PUBLISH other a', 'PUBLISH new a'];
      assert.equal(exec(publisher, ...commands), '[:0 :2 :0 :1]');
      publisher.ask('WATCH', 'k');
      assert.equal(exec(publisher, 'PING', ...commands), '[+PONG :0 :2 :0 :1]');
      const guarded = 'TRANSACTION IFNULL HGET h f 2 DEL k 3 PUBLISH news a ATOMIC';
      assert.equal(publisher.ask(...guarded.split(' ')), '[:0 :2]');
    });

    it('in a session, also when it is repeated', () => {
      const publisher = prepared();
      const session = publisher.ask('ONCE', 'OPEN').slice(1);
      const once = (command: string) => publisher.ask('ONCE', session, ...command.split(' '));
      for (let i = 0; i < 2; i++) {
        assert.equal(once('1 PUBLISH news a'), ':2');
        assert.equal(once('2 TRANSACTION 2 INCR k 3 PUBLISH new a'), '[:1 :1]');
      }
    });
  });
}

describe('PUBLISH in a script', () => {
  const SCRIPT = "return redis.call(ARGV[1], 'ne' .. ARGV[2], 'text')";
  const publish = (client: SimClient, rest = 'ws', name = 'PUBLISH') =>
    client.ask('EVAL', SCRIPT, '0', name, rest);

  it('counts the subscribers that the leader has at that moment', () => {
    const world = cluster();
    const leader = world.leader!;
    const publisher = world.client(world.followers[0]!);
    assert.equal(publish(publisher), ':0');
    const subscriber = subscribed(world, leader, 'SUBSCRIBE', 'news', `ne${'w'.repeat(100)}`);
    assert.equal(publish(publisher), ':1');
    assert.equal(publish(publisher, 'w'.repeat(100)), ':1');
    subscribed(world, leader, 'PSUBSCRIBE', 'n?w*', 'old*');
    assert.deepEqual(
      [publish(publisher), publish(publisher, 'w'), publish(publisher, 'x')],
      [':2', ':1', ':0'],
    );
    assert.equal(publish(publisher, 'ws', 'SPUBLISH'), ':0');
    subscribed(world, leader, 'SSUBSCRIBE', 'news');
    assert.equal(publish(publisher, 'ws', 'SPUBLISH'), ':1');
    subscriber.ask('UNSUBSCRIBE', 'news');
    assert.equal(exec(publisher, "EVAL return(redis.call('PUBLISH','news','a')) 0"), '[:1]');
  });

  it('stores the same count on all nodes, also on one that loads a snapshot', {
    skip: slow,
  }, () => {
    const world = cluster();
    const [leader, follower] = [world.leader!, world.followers[0]!];
    const channels = Array.from({ length: 500 }, (_, i) => `channel ${i}`);
    subscribed(world, leader, 'SUBSCRIBE', ...channels, 'news');
    const client = world.client(leader);
    publish(client);
    world.kill(follower);
    for (let i = 0; i < 200; i++) client.ask('SET', 'filler', 'x'.repeat(4000));
    world.start(follower);
    world.run(2000);
    assert.ok(follower.machine.hasSubscriberCounts);
    client.ask('EVAL', "redis.call('SET', 'n', redis.call('PUBLISH', 'news', 'a'))", '0');
    world.run(200);
    assert.equal(client.ask('GET', 'n'), '$1');
    assert.equal(follower.machine.hash(), leader.machine.hash());
  });

  it("doesn't count the subscribers of the previous leader", () => {
    const world = cluster();
    subscribed(world, world.leader!, 'SUBSCRIBE', 'news');
    assert.equal(publish(world.client(world.leader!)), ':1');
    world.kill(world.leader!);
    assert.equal(publish(world.client(world.elect())), ':0');
  });

  it('counts for a user while the default user is turned off', () => {
    const world = cluster();
    const [publisher, subscriber] = [world.client(world.leader!), world.client(world.leader!)];
    publisher.ask('ACL', 'SETUSER', 'app', 'on', 'nopass', '+@all', '~*', '&*');
    for (const client of [publisher, subscriber]) client.ask('AUTH', 'app', 'any');
    assert.equal(publisher.ask('ACL', 'SETUSER', 'default', 'off'), '+OK');
    subscriber.ask('SUBSCRIBE', 'news');
    assert.equal(publish(publisher), ':1');
  });

  it('costs an entry only if subscriptions have changed since the last script', () => {
    const world = cluster();
    const { machine } = world.leader!;
    const client = world.client(world.leader!);
    const entriesOf = (action: () => void) => {
      const before = machine.lastApplied;
      action();
      return machine.lastApplied - before;
    };
    assert.equal(
      entriesOf(() => publish(client)),
      1,
    );
    for (const channel of ['a', 'b']) subscribed(world, world.leader!, 'SUBSCRIBE', channel);
    assert.equal(
      entriesOf(() => client.ask('SET', 'k', 'v')),
      1,
    );
    assert.equal(
      entriesOf(() => publish(client)),
      2,
    );
    assert.equal(
      entriesOf(() => publish(client)),
      1,
    );
  });
});
