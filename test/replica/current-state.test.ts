import assert from 'node:assert/strict';
import { it } from 'node:test';
import { World } from './world.ts';

it('the state of a new leader ages until it has applied an entry of its term', () => {
  const world = new World(1, 3);
  world.startAll();
  world.upgraded();
  world.run(200);
  const killedMs = world.scheduler.nowMs;
  world.kill(world.elect());
  world.until(() => world.leader !== null);
  const { view } = world.leader!.replica!;
  const ageMs = () => view.stateAgeMs!;
  // The follower answers heartbeats, but can't store the leader's first entry yet.
  world.followers[0]!.diskDelayMs = 200;
  world.run(150);
  assert.ok(view.role === 'leader' && view.lastApplied < view.lastIndex);
  assert.ok(ageMs() >= world.scheduler.nowMs - killedMs, `${ageMs()} ms`);
  world.elect();
  assert.ok(ageMs() < 100, `${ageMs()} ms`);
});
