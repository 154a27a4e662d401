import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { defaultTiming } from '../../../src/raft/timing.ts';
import { SAVE_END_AFTER_MS } from '../../../src/replica/running/disk-maintenance.ts';
import { statusJson } from '../../../src/replica/view/status-json.ts';
import { amount, slow } from '../../amount.ts';
import { seeds } from '../../seeds.ts';
import { type Node, World } from '../world.ts';

const SEEDS = seeds(amount(3, 20));
const START_MS = 60_000;

/** Whether a node leads, and has committed an entry of its term. */
function serves({ leader }: World): boolean {
  const raft = leader?.replica?.view.raft;
  return raft?.state.asLeader?.hasCommittedInTerm === true;
}

/** A new cluster, with its first leader. @param syncMs by node */
function started(seed: number, syncMs: readonly number[], oneWayMs = 0): World {
  const world = new World(seed, syncMs.length);
  for (const [at, node] of world.nodes.entries()) node.diskDelayMs = syncMs[at]!;
  world.network.slowDown(oneWayMs);
  world.startAll();
  assert.ok(
    world.until(() => serves(world), START_MS),
    `seed ${seed}: no first leader`,
  );
  return world;
}

/** Kills the leader. @returns the time until the next one has committed an entry */
function failoverMs(world: World, isNoticed = true): number {
  const leader = world.leader!;
  const sinceMs = world.scheduler.nowMs;
  if (!isNoticed) {
    for (const { member } of world.followers) world.network.cut(leader.member.host, member.host);
  }
  world.kill(leader);
  world.until(() => serves(world), START_MS);
  return world.scheduler.nowMs - sinceMs;
}

const termOf = (world: World) => world.leader?.replica?.view.term;
const logged = (node: Node, event: string) => node.logs.filter((line) => line.event === event);
const statusOf = (node: Node) => JSON.parse(statusJson(node.replica!.view));
const all = (nodes: number, ms: number): number[] => Array(nodes).fill(ms);

describe('L15: a new cluster starts, keeps its leader, and replaces it within ten syncs and 3 s', () => {
  const cases: readonly (readonly [syncMs: readonly number[], oneWayMs: number])[] = [
    [all(3, 250), 0],
    [all(3, 700), 0],
    // A vote takes longer than `storageStallMs`, but no single sync does.
    [all(3, 1400), 0],
    [all(5, 250), 0],
    [all(5, 700), 0],
    [all(7, 700), 0],
    // The candidate's own disk doesn't tell how long the voter needs.
    [[0, 0, 700], 0],
    [[700, 700, 0], 0],
    [[0, 700, 250, 700, 0], 0],
    // A round trip takes longer than the minimum election timeout.
    [all(3, 0), 200],
    [all(5, 0), 100],
    [all(3, 700), 100],
  ];
  for (const [syncMs, oneWayMs] of cases) {
    test(`syncs of ${syncMs.join(', ')} ms, and messages of ${oneWayMs} ms`, { skip: slow }, () => {
      for (const seed of SEEDS) {
        const world = started(seed, syncMs, oneWayMs);
        const term = termOf(world);
        const slowestMs = Math.max(...syncMs);
        world.run(1000 + (6 + (seed % 21) / 7) * slowestMs);
        assert.equal(termOf(world), term, `seed ${seed}: the first leader stays`);
        const tookMs = failoverMs(world, seed % 2 === 1);
        assert.ok(tookMs <= 10 * slowestMs + 3000, `seed ${seed}: ${tookMs} ms`);
      }
    });
  }
});

test('L15: disks that became slow after the last write delay the election, but don’t prevent it', () => {
  const world = started(1, all(3, 0));
  // The last write is that of the log's end.
  world.run(SAVE_END_AFTER_MS + 1000);
  for (const node of world.nodes) node.diskDelayMs = 700;
  assert.ok(failoverMs(world) < 5 * 700 + 50, 'two syncs for each vote, and one for the entry');
});

test('L15: once the disks are fast again, so is the next failover', { skip: slow }, () => {
  const world = started(1, all(5, 700));
  for (const node of world.nodes) node.diskDelayMs = 0;
  world.run(2000);
  assert.ok(failoverMs(world) < 10);
  world.run(1000);
  assert.ok(failoverMs(world, false) < defaultTiming.electionTimeoutMaxMs + 10);
});

test('L15: distant followers that notice the leader’s end together don’t split the vote', {
  skip: slow,
}, () => {
  for (const seed of SEEDS) {
    const world = started(seed, all(3, 0), 60);
    world.run(1000);
    const term = termOf(world)!;
    failoverMs(world);
    assert.equal(termOf(world), term + 1, `seed ${seed}`);
  }
});

test('L10: a slow disk isn’t stalled while the log needs many syncs for a new segment', {
  skip: slow,
}, () => {
  const world = started(1, all(3, 700));
  const leader = world.leader!;
  const term = termOf(world);
  const client = world.client(leader);
  const hasRolled = () => leader.replica!.view.stats.storageStats.segments >= 3;
  for (let i = 0; i < 100 && !hasRolled(); i++) {
    client.send('SET', 'k', 'v'.repeat(16_000));
    world.run(1000);
  }
  assert.ok(hasRolled());
  assert.equal(termOf(world), term);
  assert.deepEqual(logged(leader, 'disk-stalled'), []);
});

test('L10: syncs above storageStallMs stay a stall, and the nodes say so', { skip: slow }, () => {
  const world = started(1, all(3, 0));
  const leader = world.leader!;
  for (const node of world.nodes) node.diskDelayMs = 2 * defaultTiming.storageStallMs;
  world.client(leader).send('SET', 'k', 'v');
  const withinMs = defaultTiming.storageStallMs + 2 * defaultTiming.heartbeatMs;
  assert.ok(world.until(() => world.leader === null, withinMs));
  world.run(defaultTiming.electionTimeoutMaxMs + 1);
  for (const node of world.nodes) {
    assert.equal(statusOf(node).diskSpeed, 'stalled');
    assert.match(logged(node, 'disk-stalled')[0]!.message, /raise --election-timeout/);
  }
});

test('without a leader, a command is refused as soon as on fast disks, and no member seems unreachable', () => {
  const world = started(1, all(3, 700));
  world.run(5000);
  const clients = world.followers.map((node) => world.client(node));
  world.kill(world.leader!);
  world.run(10);
  const sinceMs = world.scheduler.nowMs;
  for (const client of clients) assert.match(client.ask('SET', 'k', 'v'), /^-/);
  assert.ok(world.scheduler.nowMs - sinceMs < 1000);
  world.until(() => {
    for (const { replica } of world.followers) {
      assert.ok(replica!.view.hopefulUntilMs > sinceMs + defaultTiming.electionTimeoutMaxMs);
    }
    return serves(world);
  });
});

describe('the log and STATUS name the cause', () => {
  test('slow disks, and their recovery', () => {
    const world = started(1, all(3, 250));
    for (const node of world.nodes) {
      assert.match(logged(node, 'disk-slow')[0]!.message, /an fsync takes 250 ms/);
      const { diskSpeed, recentFsyncMs } = statusOf(node);
      assert.deepEqual([diskSpeed, recentFsyncMs], ['slow', 250]);
      node.diskDelayMs = 0;
    }
    world.run(2000);
    for (const node of world.nodes) {
      assert.equal(logged(node, 'disk-fast').length, 1);
      assert.equal(statusOf(node).diskSpeed, 'ok');
    }
  });

  test('distant members', () => {
    const leader = started(1, all(3, 0), 100).leader!;
    assert.match(logged(leader, 'slow-votes')[0]!.message, /The votes took 20\d ms .* distant/);
    const { diskSpeed, slowVotesMs } = statusOf(leader);
    assert.equal(diskSpeed, 'ok');
    assert.ok(slowVotesMs >= 200 && slowVotesMs < 210);
  });

  test('nothing if all is well, or after one slow sync', () => {
    const world = started(1, all(3, 0));
    const leader = world.leader!;
    leader.diskDelayMs = 500;
    world.client(leader).ask('SET', 'k', 'v');
    leader.diskDelayMs = 0;
    world.run(2000);
    assert.deepEqual(
      leader.logs.filter(({ event }) => /slow|stalled|fast/.test(event)),
      [],
    );
    assert.equal(statusOf(leader).slowVotesMs, null);
  });
});
