import assert from 'node:assert/strict';
import { it } from 'node:test';
import type { RecentEvent } from '../../../src/protocol/status.ts';
import { slow } from '../../amount.ts';
import { type Node, World } from '../world.ts';

it('STATUS has the latest elections and failures, with their times', { skip: slow }, () => {
  const world = new World(1, 3);
  const eventsOf = (node: Node): readonly RecentEvent[] =>
    JSON.parse(world.client(node).ask('STATUS').slice(1)).events;
  world.startAll();
  const first = world.elect();
  world.run(3000);
  world.kill(first);
  const second = world.elect();
  world.run(3000);
  world.start(first);
  world.run(3000);
  const events = eventsOf(second);
  const [old, next] = [first.member.name, second.member.name];
  assert.deepEqual(
    events.map(({ event, member }) => `${event} ${member}`),
    [
      'recovered null',
      `leader ${old}`,
      `peer-lost ${old}`,
      `leader ${next}`,
      `peer-connected ${old}`,
    ],
  );
  assert.ok(events[3]!.atMs - events[1]!.atMs >= 3000);

  for (let i = 0; i < 8; i++) {
    world.kill(first);
    world.run(200);
    world.start(first);
    world.run(1000);
  }
  assert.equal(eventsOf(second).length, 10, 'both elections, and the eight latest other events');
});
