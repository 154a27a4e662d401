import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { Subscription } from '../../../src/api/index.ts';
import { slow } from '../../amount.ts';
import { killAll, worlds } from '../test-world.ts';

const start = worlds();

/** Reads in the background. */
function collect(subscription: Subscription): string[] {
  const texts: string[] = [];
  void (async () => {
    for await (const text of subscription) texts.push(text);
  })();
  return texts;
}

describe('a subscription', () => {
  it('keeps the rest of a batch for the next loop', async () => {
    const { cluster } = await start();
    const db = cluster.connect();
    const news = await db.subscribe('news');
    for (const text of ['a', 'b', 'c']) await db.publish('news', text);
    await cluster.advance('1s');
    for await (const _ of news) break;
    const rest = collect(news);
    await cluster.advance('1ms');
    assert.deepEqual(rest, ['b', 'c']);
  });

  it("that isn't read drops its own messages, and doesn't stop the others", {
    skip: slow,
  }, async () => {
    const { cluster } = await start({ nodes: 1 });
    const db = cluster.connect();
    const gaps: string[] = [];
    const subscribe = (channel: string, name: string) =>
      db.subscribe(channel, { onGap: () => gaps.push(name) });
    const unread = await subscribe('big', 'unread');
    const slow = await subscribe('big', 'slow');
    const small = collect(await subscribe('small', 'small'));
    void slow[Symbol.asyncIterator]().next();
    for (let i = 0; i < 7; i++) await db.publish('big', `${i}`.repeat(1_000_000));
    await db.publish('small', 'hello');
    const [unreadTexts, slowTexts] = [collect(unread), collect(slow)];
    await cluster.advance('1s');
    assert.deepEqual([small, gaps], [['hello'], ['unread']]);
    const initials = (texts: string[]) => texts.map((text) => text[0]).join('');
    assert.deepEqual([initials(unreadTexts), initials(slowTexts)], ['56', '123456']);
  });

  for (const rule of ['+cluster', '-cluster']) {
    it(`leaves a node that is cut off, as a user with ${rule}`, async () => {
      const { cluster } = await start();
      const db = cluster.connect();
      await db.call('ACL', 'SETUSER', 'default', rule);
      let gaps = 0;
      const texts = collect(await db.subscribe('news', { onGap: () => gaps++ }));
      cluster.cutOff(db['hub']['stream']!.address.host, { clients: false });
      await cluster.advance('10s');
      await db.publish('news', 'hello');
      await cluster.advance('1s');
      assert.deepEqual([texts, gaps], [['hello'], 1]);
    });
  }

  it('stays, and says so, while no node has a leader', { skip: slow }, async () => {
    const { cluster, warnings } = await start();
    await cluster.connect().subscribe('news');
    for (const name of cluster.names) cluster.cutOff(name, { clients: false });
    await cluster.advance('20s');
    cluster.reconnect();
    await cluster.advance('10s');
    assert.deepEqual(warnings.slice(0, 1), [
      'news: no node delivers messages: n1:7001: the node has no leader',
    ]);
  });

  it('reports once that no node can be reached', { skip: slow }, async () => {
    const world = await start();
    const problems: Error[] = [];
    await world.cluster.connect().subscribe('news', { onProblem: (error) => problems.push(error) });
    killAll(world);
    await world.cluster.advance('20s');
    assert.equal(problems.length, 1);
  });
});
