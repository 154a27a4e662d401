import assert from 'node:assert/strict';
import { test } from 'node:test';
import { show, World } from '../../replica/world.ts';

const BEFORE = [
  'DEL k',
  'SET k old',
  'SET k new',
  'SET k old EX 100',
  'SET k old PX 1',
  'RPUSH k a',
];

/** All that a client and a subscriber can see of the command, after each kind of earlier value. */
function effectsOf(command: string): string[] {
  const world = new World(1, 1);
  world.startAll();
  const node = world.elect();
  world.upgraded();
  const [client, subscriber] = [world.client(node), world.client(node)];
  const ask = (words: string) => client.ask(...words.split(' '));
  assert.equal(ask('CONFIG SET notify-keyspace-events EA'), '+OK');
  subscriber.ask('PSUBSCRIBE', '*');
  const effects = BEFORE.flatMap((before) => {
    ask(before);
    world.run(500);
    assert.match(ask(command), /\+OK/);
    return ['GETREV k', 'TYPE k', 'PTTL k', 'DBSIZE'].map(ask);
  });
  world.run(100);
  return [...effects, ask('CHANGES k FROM 1'), ...subscriber.replies.map(show)];
}

// The state machine applies a SET without options directly. In a transaction, it runs `set.apply`.
test('a plain SET has the same effects as its definition', () => {
  assert.deepEqual(effectsOf('SET k new'), effectsOf('TRANSACTION 3 SET k new'));
});
