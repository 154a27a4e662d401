import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { slow } from '../amount.ts';
import { GatewayWorld } from './gateway-world.ts';

function subscribed(...before: readonly string[]) {
  const world = new GatewayWorld();
  const subscriber = world.program(...before);
  subscriber.pipeline('SUBSCRIBE news');
  const node = world.untilSent('news');
  assert.match(subscriber.take(), /\[\$subscribe \$news :1\]/);
  assert.notEqual(node, world.leader);
  return { world, subscriber, node };
}

describe('a subscriber', { skip: slow }, () => {
  test("gets each message once through the leader's failure", () => {
    const { world, subscriber } = subscribed();
    const publisher = world.program('PING');
    publisher.pipeline('PUBLISH news a', 'PUBLISH news b');
    world.kill(world.doubt('PUBLISH', 'applied'));
    assert.equal(publisher.take(2), ':1 :1');
    assert.equal(publisher.call('PUBLISH news c'), ':1');
    const messages = [...'abc'].map((text) => `[$message $news $${text}]`);
    assert.equal(subscriber.take(4, 7000), `${messages.join(' ')} (waiting)`);
  });

  for (const fault of ['kill', 'cutFromGateway', 'cutFromPeers', 'resetLinks'] as const) {
    test(`is closed, so that no gap is silent, after ${fault}() of its node`, () => {
      const { world, subscriber, node } = subscribed();
      const other = world.program('PING');
      world[fault](node);
      assert.equal(subscriber.take(1, 12_000), '(closed)');
      assert.equal(other.call('PUBLISH news a'), ':0');
      assert.equal(world.gateway.stats.subscribers, 0);
    });
  }

  test('is closed if its machine has rebooted without a reset', () => {
    const { world, subscriber, node } = subscribed();
    world.cutFromGateway(node);
    world.powerOff(node);
    world.run(500);
    world.repair();
    assert.equal(subscriber.take(), '(closed)');
  });

  test("that gives up on its frozen node doesn't hold up the writers", () => {
    const { world, subscriber, node } = subscribed();
    const writer = world.program('SET n 0');
    node.process!.pause();
    subscriber.pipeline('UNSUBSCRIBE', 'QUIT');
    subscriber.end();
    world.run(5);
    writer.pipeline('INCR n');
    assert.equal(writer.take(1, 2000), ':1');
  });

  test('misses nothing while its node is briefly frozen', () => {
    const { world, subscriber, node } = subscribed();
    node.process!.pause();
    world.direct('PUBLISH news a');
    world.run(2000);
    node.process!.resume();
    assert.equal(subscriber.take(), '[$message $news $a]');
  });

  test('gets the result of its write in flight before it is closed', () => {
    const { world, subscriber, node } = subscribed('HELLO 3');
    subscriber.pipeline('INCR n');
    world.doubt('INCR', 'applied');
    world.kill(node);
    assert.equal(subscriber.take(2), ':1 (closed)');
  });

  test('survives its node after its last UNSUBSCRIBE', () => {
    const { world, subscriber, node } = subscribed();
    assert.equal(subscriber.call('UNSUBSCRIBE'), '[$unsubscribe $news :0]');
    world.kill(node);
    world.run(100);
    assert.equal(subscriber.call('INCR n'), ':1');
  });

  test('stays through a pause of the gateway itself', () => {
    const { world, subscriber } = subscribed();
    world.gatewayProcess.pause();
    world.run(12_000);
    world.gatewayProcess.resume();
    assert.equal(world.program().call('PUBLISH news a'), ':1');
    assert.equal(subscriber.take(), '[$message $news $a]');
  });
});
