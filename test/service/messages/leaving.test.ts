import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { show, World } from '../../replica/world.ts';

/** A subscriber at a follower that hears the leader only when the test lets it. */
function lagging(...subscribing: string[]) {
  const world = new World(1, 3);
  world.startAll();
  const leader = world.elect();
  world.upgraded();
  const follower = world.followers[0]!;
  const subscriber = world.client(follower);
  subscriber.ask(...subscribing);
  world.run(10);
  subscriber.replies.length = 0;
  return { world, leader, follower, subscriber };
}

describe('a subscriber at a follower', () => {
  for (const [begin, publish, end] of [
    ['SUBSCRIBE', 'PUBLISH', 'UNSUBSCRIBE'],
    ['PSUBSCRIBE', 'PUBLISH', 'PUNSUBSCRIBE'],
    ['SSUBSCRIBE', 'SPUBLISH', 'SUNSUBSCRIBE'],
    ['SUBSCRIBE', 'PUBLISH', 'RESET'],
    ['SUBSCRIBE', 'PUBLISH', 'QUIT'],
  ] as const) {
    it(`gets a message that was acknowledged before its ${end}`, () => {
      const { world, leader, follower, subscriber } = lagging(begin, 'news');
      world.network.cutOneWay(leader.place.host, follower.place.host);
      assert.equal(world.client(leader).ask(publish, 'news', 'last'), ':0');
      subscriber.send(end);
      world.run(20);
      world.network.heal(leader.place.host, follower.place.host);
      world.run(1000);
      const replies = subscriber.replies.map(show);
      assert.match(replies[0]!, /\$news \$last\]$/);
      assert.equal(replies.length, 2);
      assert.equal(subscriber.closed, end === 'QUIT');
    });
  }

  it('waits only once for a pipeline of UNSUBSCRIBE', () => {
    const channels = Array.from({ length: 200 }, (_, i) => `channel ${i}`);
    const { world, follower, subscriber } = lagging('SUBSCRIBE', ...channels);
    const rounds = () => follower.replica!.view.log!.raft.status.reads.confirmed;
    const before = rounds();
    for (const channel of channels) subscriber.send('UNSUBSCRIBE', channel);
    assert.ok(world.until(() => subscriber.replies.length === channels.length));
    assert.ok(rounds() - before < 10, `${rounds() - before} rounds`);
  });

  it('can unsubscribe without a leader', () => {
    const { world, follower, subscriber } = lagging('SUBSCRIBE', 'news');
    for (const node of world.nodes) if (node !== follower) world.kill(node);
    assert.equal(subscriber.ask('UNSUBSCRIBE'), '[$unsubscribe $news :0]');
  });
});
