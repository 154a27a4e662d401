import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defaultLimits } from '../../../src/base/limits.ts';
import { index, TERM_ZERO, term } from '../../../src/base/log/ids.ts';
import { StateMachine } from '../../../src/kv/state-machine.ts';
import { DeliveryStart } from '../../../src/service/messages/delivery-start.ts';
import { Subscribed } from '../../../src/service/messages/subscribed.ts';
import { Subscriptions } from '../../../src/service/messages/subscriptions.ts';

test('a node delivers the messages after the commit index of a leader', () => {
  const start = new DeliveryStart();
  assert.equal(start.isBefore(index(100)), false);
  assert.equal(start.heard(term(3), index(10), term(3)), true);
  assert.equal(start.heard(term(3), index(20), term(3)), false, 'it never changes');
  assert.equal(start.isBefore(index(10)), false);
  assert.equal(start.isBefore(index(11)), true);
});

test('the commit index of a new leader says nothing before it has committed an entry of its term', () => {
  const start = new DeliveryStart();
  assert.equal(start.heard(term(3), index(0), TERM_ZERO), false, 'after a restart of all nodes');
  assert.equal(start.heard(term(3), index(0), TERM_ZERO), false);
  assert.equal(start.heard(term(4), index(5), term(2)), false, 'another leader, which knows more');
  assert.equal(start.heard(term(4), index(90), TERM_ZERO), true, 'its commit index has moved');
  assert.equal(start.isBefore(index(90)), false);
});

test('a client that subscribes during the replay gets none of its messages', () => {
  const machine = new StateMachine();
  const subscriptions = new Subscriptions(machine, defaultLimits, () => 0);
  let delivered = 0;
  const deliver = () => {
    delivered++;
  };
  const subscriber = {
    subscribed: new Subscribed(),
    protocol: 2,
    gateway: null,
    profile: { isOnlySentinel: false },
    permissions: null,
    deliver,
    shed() {},
    expel() {},
    cursor: null,
    output: { unsentBytes: 0 },
  } as const;
  subscriptions.subscribe(subscriber, 'channel', 'news');
  const apply = (at: number) => {
    machine.publications.add('news', 'text');
    return subscriptions.applied(index(at));
  };
  assert.equal(apply(9), 0, 'before the start is known');
  subscriptions.start.heard(term(3), index(11), term(3));
  assert.deepEqual([apply(10), apply(11), delivered], [0, 0, 0]);
  assert.deepEqual([apply(12), delivered], [1, 1]);
});
