import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RaftDriver } from '../../src/replica/raft-driver.ts';
import { World } from './world.ts';

test('a blocked leader gets a few turns to read its followers before it steps down', () => {
  const world = new World(1, 3);
  world.startAll();
  world.elect();
  world.run(2000);
  const replica = world.leader!.replica!;
  const driver = replica.view.log as RaftDriver;
  // A late tick uses up the core's grace.
  const lateMs = driver.raft.nextTickMs + 50;
  driver.tick(lateMs);
  const roles = [1, 2, 3, 4].map((turn) => {
    replica.stillBusy(400);
    driver.tick(lateMs + turn * 400);
    return driver.raft.status.role;
  });
  assert.deepEqual(roles, ['leader', 'leader', 'leader', 'follower']);
});
