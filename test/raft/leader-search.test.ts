import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Harness } from './harness.ts';

/** A cluster at rest whose leader is node 1. */
function withLeader(nodes = 3): Harness {
  const harness = Harness.started({ nodes });
  harness.elect(1);
  harness.timeout(1);
  harness.settle();
  return harness;
}

const search = (harness: Harness, id: number) => harness.raft(id).search;

/** Heartbeats of node 1 that no node receives, until it steps down. */
function cutOff(harness: Harness): void {
  harness.until(
    () => harness.raft(1).status.role !== 'leader',
    () => {
      harness.timeout(1);
      harness.drop();
    },
  );
}

/** The node's election timeout ends. The first tick is late, so it doesn't count against the leader. */
function campaign(harness: Harness, id: number): void {
  harness.forgetLeaders();
  harness.until(
    () => harness.raft(id).status.role === 'precandidate',
    () => harness.timeout(id),
  );
}

test('while a leader is known, the search has no deadline', () => {
  const harness = withLeader();
  for (const id of [1, 2, 3]) {
    assert.equal(search(harness, id).hopefulUntilMs, Number.POSITIVE_INFINITY);
    assert.equal(search(harness, id).reachableVoters, null);
  }
});

test('a leader that has lost its followers gives up at once, until a majority answers', () => {
  const harness = withLeader();
  cutOff(harness);
  assert.equal(search(harness, 1).deposedAtMs, harness.nowMs);
  assert.ok(search(harness, 1).hopefulUntilMs < harness.nowMs);
  assert.equal(search(harness, 1).reachableVoters, 1);

  campaign(harness, 1);
  assert.ok(search(harness, 1).hopefulUntilMs < harness.nowMs, 'asked again, and still unanswered');
  harness.settle();
  assert.equal(harness.raft(1).status.role, 'leader');
  assert.equal(search(harness, 1).hopefulUntilMs, Number.POSITIVE_INFINITY);
  assert.equal(search(harness, 1).deposedAtMs, Number.POSITIVE_INFINITY);
});

test('in a cluster of five, one answer is not enough', () => {
  const harness = withLeader(5);
  campaign(harness, 2);
  harness.drop(({ to }) => to !== 3);
  harness.settle();
  assert.equal(search(harness, 2).reachableVoters, 2);
  assert.ok(
    search(harness, 2).hopefulUntilMs < harness.nowMs + harness.timing.electionTimeoutMinMs,
  );
});

test('if a majority answers but elects no leader, there is time for another election', () => {
  const harness = withLeader();
  const askedMs = harness.raft(2).nextTickMs;
  // Node 3 still hears the leader, and refuses.
  harness.until(
    () => harness.nowMs + harness.timing.heartbeatMs >= askedMs,
    () => {
      harness.timeout(1);
      harness.drop(({ from, to }) => from === 2 || to === 2);
      harness.settle();
    },
  );
  harness.timeout(2);
  harness.drop(({ to }) => to === 1);
  harness.settle();
  assert.equal(harness.raft(2).status.role, 'precandidate');
  assert.equal(search(harness, 2).reachableVoters, null);
  const { electionTimeoutMinMs: min, electionTimeoutMaxMs: max } = harness.timing;
  assert.equal(search(harness, 2).hopefulUntilMs, askedMs + max + (2 / 3) * min);
});

test('a node that has just started waits for the others to start', () => {
  const harness = Harness.started();
  harness.timeout(1);
  harness.drop();
  harness.timeout(1);
  harness.drop();
  assert.ok(search(harness, 1).hopefulUntilMs >= 10_000);
});
