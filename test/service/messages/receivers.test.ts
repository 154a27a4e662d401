import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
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
