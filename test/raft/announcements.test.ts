import assert from 'node:assert/strict';
import { test } from 'node:test';
import { incarnation, nodeId } from '../../src/base/log/ids.ts';
import { ANNOUNCE_AFTER_MS } from '../../src/raft/replication/announcements.ts';
import { Harness } from './harness.ts';

function atRest(): Harness {
  const harness = Harness.started();
  harness.elect(1);
  harness.timeout(1);
  harness.settle();
  return harness;
}

/** Lets time pass for the leader, which ticks only if it asks for that. @returns who gets a message */
function pass(harness: Harness, ms = ANNOUNCE_AFTER_MS): number[] {
  const before = harness.messages.length;
  harness.nowMs += ms;
  if (harness.raft(1).nextTickMs <= harness.nowMs)
    harness.act(1, (raft) => raft.tick(harness.nowMs));
  return harness.messages.slice(before).map(({ to }) => to);
}

test('a quiet leader announces a commit to each follower once', () => {
  const harness = atRest();
  assert.deepEqual(pass(harness), []);
  const at = harness.propose(1, 'x');
  harness.settle();
  assert.deepEqual(pass(harness), [2, 3]);
  harness.settle();
  for (const { up } of harness.nodes) assert.equal(up.status.commitIndex, at);
  assert.equal(harness.raft(1).nextTickMs, harness.raft(1).state.asLeader!.heartbeatTimer.dueMs);
});

test('a client that writes again immediately causes no announcement', () => {
  const harness = atRest();
  for (let write = 0; write < 10; write++) {
    harness.propose(1, 'x');
    assert.deepEqual(pass(harness, 2), []);
    harness.settle();
    assert.deepEqual(pass(harness, ANNOUNCE_AFTER_MS / 2), []);
  }
});

test('a slow follower gets its announcement when it has acknowledged the log', () => {
  const harness = atRest();
  harness.propose(1, 'x');
  harness.deliverAll();
  for (const id of [1, 2]) harness.persist(id);
  harness.deliverAll();
  assert.deepEqual(pass(harness), [2]);
  assert.deepEqual(pass(harness), []);
  harness.settle();
  assert.equal(harness.raft(3).status.commitIndex, harness.raft(1).status.commitIndex);
});

test('a follower that is being probed gets no announcement', () => {
  const harness = atRest();
  harness.propose(1, 'x');
  harness.settle();
  harness.act(1, (raft) => raft.peerConnected(harness.nowMs, nodeId(3), incarnation(1)));
  assert.equal(harness.raft(1).state.asLeader!.followers[1]!.state, 'probe');
  assert.deepEqual(pass(harness), [2]);
});
