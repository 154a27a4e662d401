import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeRequest } from '../../src/protocol/resp/request-writer.ts';
import type { RaftDriver } from '../../src/replica/driver/raft-driver.ts';
import { World } from './world.ts';

function started() {
  const world = new World(1, 3);
  world.startAll();
  world.elect();
  world.run(2000);
  const replica = world.leader!.replica!;
  return { world, replica, driver: replica.view.log as RaftDriver };
}

test("the time in which a leader is blocked doesn't count as silence of its disk", () => {
  const { world, replica, driver } = started();
  const { durability } = driver.raft.state;
  world.client(world.leader!).raw(encodeRequest(['SET', 'k', 'v']));
  world.until(() => durability.silentMs(Number.POSITIVE_INFINITY) > 0);
  const laterMs = driver.raft.nextTickMs + 5000;
  replica.stillBusy(400);
  driver.tick(laterMs);
  assert.deepEqual(
    [durability.silentMs(laterMs), driver.raft.state.isStorageStalled(laterMs + 2000)],
    [0, true],
  );
});

test('a blocked leader gets a few turns to read its followers before it steps down', () => {
  const { replica, driver } = started();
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
