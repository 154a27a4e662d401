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
