import assert from 'node:assert/strict';
import { test } from 'node:test';
import { UnknownOutcomeError } from 'dkvs';
import { testCluster } from 'dkvs/testing';
import { Shop } from './shop.js';

test('two instances sell the last item only once', async () => {
  await using cluster = await testCluster();
  const [one, other] = [new Shop(cluster.connect()), new Shop(cluster.connect())];
  await one.restock('tea', 1);
  const outcomes = await Promise.all([one.order('1', 'tea'), other.order('2', 'tea')]);
  assert.deepEqual(outcomes.sort(), ['bought', 'sold-out']);
  assert.deepEqual(await one.item('tea'), { left: 0, sold: 1 });
});

test('orders go on when the leader crashes', async () => {
  await using cluster = await testCluster();
  const shop = new Shop(cluster.connect());
  await shop.restock('tea', 5);
  cluster.kill('leader');
  assert.equal(await shop.order('1', 'tea'), 'bought');
  assert.deepEqual(await shop.item('tea'), { left: 4, sold: 1 });
});

test('a retry after a lost reply buys nothing more', async () => {
  await using cluster = await testCluster();
  const shop = new Shop(cluster.connect());
  await shop.restock('tea', 5);
  const lost = cluster.loseReply(() => shop.order('1', 'tea'));
  await assert.rejects(lost, UnknownOutcomeError);
  assert.equal(await shop.order('1', 'tea'), 'bought');
  assert.equal(await shop.order('1', 'coffee'), 'conflict');
  assert.deepEqual(await shop.item('tea'), { left: 4, sold: 1 });
});

test('a receipt is retried until it is sent, and the ranking follows within a minute', async () => {
  await using cluster = await testCluster();
  const db = cluster.connect();
  const shop = new Shop(db);
  let tries = 0;
  shop.start(async () => {
    if (++tries === 1) throw new Error('the mail server is down');
  });
  await shop.restock('tea', 5);
  await shop.order('1', 'tea');
  await cluster.advance('1m');
  assert.deepEqual([tries, await db.get('receipts-sent')], [2, '1']);
  assert.deepEqual(await shop.bestsellers(), [{ member: 'tea', score: 1 }]);
});

test('a supplier may restock ten times a minute', async () => {
  await using cluster = await testCluster();
  const shop = new Shop(cluster.connect());
  for (let i = 0; i < 10; i++) assert.equal(await shop.restockDelay('ann'), 0);
  await cluster.advance(await shop.restockDelay('ann'));
  assert.equal(await shop.restockDelay('ann'), 0);
});
