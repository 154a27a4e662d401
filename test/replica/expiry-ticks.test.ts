import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { World } from './world.ts';

describe('an idle cluster', () => {
  test('removes a key within 100 ms of its deadline, and appends nothing else', () => {
    const world = new World(81, 3);
    world.startAll();
    const leader = world.elect();
    world.upgraded();
    assert.equal(world.client(leader).ask('SET', 'brief', 'value', 'PX', '500'), '+OK');
    const { view } = leader.replica!;
    const keys = () => world.nodes.map(({ machine }) => [...machine.keysBefore(Infinity)].length);
    const { lastIndex } = view;
    world.run(480);
    assert.deepEqual(keys(), [1, 1, 1]);
    assert.equal(view.lastIndex, lastIndex);
    world.run(120);
    assert.deepEqual(keys(), [0, 0, 0]);
    world.run(3000);
    assert.equal(view.lastIndex, lastIndex + 1);
  });

  test('removes keys with many deadlines together', () => {
    const world = new World(82, 3);
    world.startAll();
    const leader = world.elect();
    world.upgraded();
    const client = world.client(leader);
    for (let i = 0; i < 200; i++) client.send('SET', `k${i}`, 'value', 'PX', `${1000 + i}`);
    assert.ok(world.until(() => client.replies.length === 200));
    const { lastIndex } = leader.replica!.view;
    world.run(2000);
    assert.equal(client.ask('DBSIZE'), ':0');
    const ticks = leader.replica!.view.lastIndex - lastIndex - 1;
    assert.ok(ticks >= 2 && ticks <= 8, `${ticks} ticks`);
  });
});
