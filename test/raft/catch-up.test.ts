import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { defaultLimits, type Limits } from '../../src/base/limits.ts';
import type { Entry } from '../../src/base/log/entry.ts';
import { nodeId } from '../../src/base/log/ids.ts';
import { encodeConfiguration } from '../../src/raft/configuration.ts';
import { whole } from '../../src/raft/configuration-change.ts';
import type { Leader } from '../../src/raft/leader.ts';
import { Pace, sendCost } from '../../src/raft/replication/catch-up.ts';
import { slow } from '../amount.ts';
import { Harness } from './harness.ts';

// Two entries a second, an entry counting some 300 bytes; and no burst worth the name.
const SLOW: Partial<Limits> = {
  catchUpBytesPerSecond: 600,
  readBackBytesMax: 1,
  logWindowBytesMax: 0,
};
const MISSED = 20;

/** Node 3 was away for a while, and is back: the leader, node 1, has asked its disk for the first
 *  entry that it lacks. */
function withLaggard(
  limits: Partial<Limits> = {},
  missed = MISSED,
  firstConfiguration?: Uint8Array,
): Harness {
  const harness = Harness.started({
    limits: { ...SLOW, ...limits },
    ...(firstConfiguration === undefined ? {} : { firstConfiguration }),
  });
  harness.elect(1);
  harness.isolate(3);
  for (let i = 0; i < missed; i++) harness.propose(1, `entry ${i}`);
  harness.settle();
  for (const { id } of harness.nodes)
    harness.act(id, (raft) => raft.applied(raft.status.commitIndex));
  harness.heal();
  return harness;
}

const reached = (harness: Harness) => harness.raft(3).status.log.lastIndex;
const lag = (harness: Harness) => harness.raft(1).status.log.lastIndex - reached(harness);

/** Time passes, tick by tick of the leader, and all that follows from each happens at once. */
function pass(harness: Harness, ms: number, then: () => void = () => {}): void {
  for (const endMs = harness.nowMs + ms; harness.nowMs < endMs;) {
    harness.timeout(1);
    harness.settle();
    then();
  }
}

describe('a follower that is far behind', () => {
  test('receives entries at a limited rate, and catches up', { skip: slow }, () => {
    const harness = withLaggard();
    pass(harness, 1000);
    const before = reached(harness);
    pass(harness, 4000);
    const fed = reached(harness) - before;
    assert.ok(fed >= 7 && fed <= 9, `${fed} entries in four seconds`);
    pass(harness, 20_000);
    assert.equal(lag(harness), 0);
  });

  test('gains on a log that grows by many chunks during each read from disk', () => {
    const limits = { ...defaultLimits, catchUpBytesPerSecond: 1024 };
    const [catchUp, log] = [{ grownCost: 0 }, { lastIndex: 0 }];
    const leader = { catchUp, state: { limits, log } } as Leader;
    const pace = new Pace();
    const reads = [0, 1000, 1000, 1, 0].map((entries) => {
      catchUp.grownCost += entries * sendCost({ record: new Uint8Array(1000) } as Entry);
      log.lastIndex += entries;
      assert.equal(pace.waitMs(0, leader), 0);
      return pace.nextReadBytes(leader);
    });
    assert.ok(reads[1]! >= 2_000_000, `${reads}`);
    assert.deepEqual(reads.slice(2), [4_000_000, 4000, 0]);
  });

  test('receives the next chunk when it is due', () => {
    const harness = withLaggard();
    pass(harness, 1000);
    const waits = new Set<number>();
    pass(harness, 2000, () => waits.add(harness.raft(1).nextTickMs - harness.nowMs));
    assert.ok(
      [...waits].some((ms) => ms > 0 && ms < harness.timing.heartbeatMs),
      `ticks are wanted after ${[...waits]} ms, a heartbeat being one in 50`,
    );
  });

  test('receives entries twice as fast as the log grows', () => {
    const harness = withLaggard();
    pass(harness, 1000);
    const before = lag(harness);
    for (let i = 0; i < before; i++) {
      harness.propose(1, `another ${i}`);
      pass(harness, 1);
    }
    // In that time, by the pace alone, it would have got some four of them.
    assert.ok(lag(harness) <= 1, `${lag(harness)} of ${before} are left`);
  });

  test('has no limit while it is needed for a majority', () => {
    const harness = withLaggard();
    pass(harness, 1000);
    assert.ok(lag(harness) > 10);
    harness.isolate(2);
    pass(harness, 500);
    assert.equal(lag(harness), 0);
  });

  test('has no limit while a majority seems up to date but nothing is committed', () => {
    const harness = withLaggard();
    pass(harness, 1000);
    assert.ok(lag(harness) > 10);
    const at = harness.propose(1, 'waits for a disk');
    const endMs = harness.nowMs + 400;
    while (harness.nowMs < endMs) {
      harness.timeout(1);
      // The disk of node 2 hangs: it answers heartbeats, and nothing else.
      for (let i = 0; i < 20; i++) {
        harness.deliverAll();
        harness.answerRead(1);
        harness.persist(1);
        harness.persist(3);
      }
    }
    assert.ok(harness.raft(2).status.stableIndex < at, 'node 2 has not written it');
    assert.ok(
      harness.raft(1).status.commitIndex >= at,
      `committed with node 3, ${lag(harness)} behind`,
    );
  });

  test('owes nothing for what it received while it was needed', () => {
    const harness = withLaggard({}, 100);
    pass(harness, 1000);
    harness.isolate(2);
    while (lag(harness) > 50) {
      harness.timeout(1);
      harness.deliverAll();
      harness.answerRead(1);
      harness.persist(3);
    }
    harness.heal();
    // Node 2 answers again before node 3 gets more.
    for (const endMs = harness.nowMs + 200; harness.nowMs < endMs; harness.deliverAll()) {
      harness.timeout(1);
    }
    pass(harness, 1000);
    const before = reached(harness);
    assert.ok(lag(harness) > 10);
    pass(harness, 4000);
    const fed = reached(harness) - before;
    assert.ok(fed >= 7 && fed <= 9, `${fed} entries in four seconds`);
  });

  test('has no limit when it is to become the leader', () => {
    const harness = withLaggard();
    pass(harness, 1000);
    harness.act(1, (raft) => assert.ok(raft.transferLeadership(harness.nowMs, nodeId(3))));
    pass(harness, harness.timing.heartbeatMs);
    assert.equal(harness.raft(3).status.role, 'leader');
  });

  test('receives a snapshot at a limited rate, too', () => {
    const harness = withLaggard({ snapshotChunkBytesMax: 100 });
    harness.snapshots.apply(1);
    harness.snapshots.write(1, 3000);
    harness.snapshots.publish(1);
    harness.snapshots.compact(1, true);
    const sent = () => harness.raft(1).state.progressOf(nodeId(3))?.sending?.offset ?? 0;
    pass(harness, 1000);
    const before = sent();
    pass(harness, 2000);
    assert.ok(sent() - before >= 1000 && sent() - before <= 1400, `${sent() - before} bytes`);
    harness.isolate(2);
    pass(harness, 500);
    assert.equal(lag(harness), 0, 'needed, and there');
  });

  test('receives one chunk for each heartbeat if it drops them all, as with a full disk', () => {
    const harness = withLaggard({ snapshotChunkBytesMax: 100, catchUpBytesPerSecond: 1e9 });
    harness.snapshots.apply(1);
    harness.snapshots.write(1, 3000);
    harness.snapshots.publish(1);
    harness.snapshots.compact(1, true);
    let chunks = 0;
    for (let heartbeat = 0; heartbeat < 10; heartbeat++) {
      harness.timeout(1);
      for (let exchange = 0; exchange < 20; exchange++) {
        harness.snapshots.answerRead(1);
        harness.deliverAll();
        for (const chunk of harness.node(3).chunks.splice(0)) {
          // The first window is sent before the leader knows of the error.
          if (chunk.bytes.length > 0 && heartbeat > 0) chunks++;
          harness.act(3, (raft) => raft.chunkTaken(chunk, 0));
        }
      }
    }
    assert.ok(chunks >= 5 && chunks <= 9, `${chunks} chunks`);
  });
});

test('a learner receives entries at a limited rate, even if commits wait for a disk', {
  skip: slow,
}, () => {
  const members = [1, 2, 3].map((id) => ({
    id: nodeId(id),
    name: `n${id}`,
    host: '127.0.0.1',
    port: 7000 + id,
    peerPort: 17_000 + id,
  }));
  const voters = [nodeId(1), nodeId(2)];
  const configuration = whole({ clusterId: new Uint8Array(16), members, voters });
  // With less, it would get a vote.
  const missed = 1100;
  const harness = withLaggard({}, missed, encodeConfiguration(configuration));
  pass(harness, 1000);
  const before = reached(harness);
  harness.isolate(2);
  harness.propose(1, 'waits for node 2');
  // Soon after, the leader steps down.
  pass(harness, 250);
  assert.deepEqual(harness.leaders(), [1]);
  assert.ok(reached(harness) - before <= 5, `${reached(harness) - before} entries`);
});

test('a follower that lacks little never waits', () => {
  const harness = withLaggard({ catchUpBytesPerSecond: defaultLimits.catchUpBytesPerSecond });
  harness.timeout(1);
  harness.settle();
  assert.equal(lag(harness), 0);
});

describe('Pace', () => {
  const limits = { ...defaultLimits, catchUpBytesPerSecond: 100_000, inflightBytesMax: 5000 };
  const at = (grownCost: number) => ({ catchUp: { grownCost }, state: { limits } }) as Leader;

  test('saves up one burst at most', () => {
    const pace = new Pace();
    pace.waitMs(0, at(0));
    assert.equal(pace.waitMs(60_000, at(0)), 0);
    pace.spend(1000);
    assert.equal(pace.waitMs(60_000, at(0)), 0, '10 ms were saved up');
    pace.spend(1000);
    assert.equal(pace.waitMs(60_000, at(0)), 10);
    assert.equal(pace.waitMs(60_009.5, at(0)), 1, 'whole milliseconds, and never none of them');
    assert.equal(pace.waitMs(60_010, at(0)), 0);
  });

  test('earns twice the growth of the log', () => {
    const pace = new Pace();
    pace.waitMs(0, at(700));
    pace.spend(3000);
    assert.equal(pace.waitMs(0, at(700)), 20);
    assert.equal(pace.waitMs(0, at(1200)), 10);
    assert.equal(pace.waitMs(0, at(1700)), 0);
    assert.equal(pace.waitMs(0, at(1_000_000)), 0);
    pace.spend(5001);
    assert.equal(pace.waitMs(0, at(1_000_000)), 1, 'up to a window');
  });
});
