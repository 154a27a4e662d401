import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LEVEL_WITH } from '../../../src/base/log/feature-level.ts';
import { timingFor } from '../../../src/raft/timing.ts';
import { slow } from '../../amount.ts';
import { World } from '../../replica/world.ts';
import { clientAfter } from '../sentinel/cluster.ts';

test('a follower forwards for users, even if it connected before the cluster had any', {
  skip: slow,
}, () => {
  const world = new World(1, 3);
  world.follower = 'standalone';
  world.secret = new Uint8Array(32).fill(7);
  world.timing = timingFor(500, 1500);
  world.startAll();
  const leader = world.elect();
  const follower = world.followers[0]!;
  const client = clientAfter(world, follower, 'SET early 1');
  assert.ok(follower.replica!.view.clusterLevel < LEVEL_WITH.users);
  world.upgraded();
  clientAfter(world, leader, 'ACL SETUSER ann on >pw ~* +@all');
  assert.deepEqual([client.ask('AUTH', 'ann', 'pw'), client.ask('GET', 'early')], ['+OK', '$1']);
});
