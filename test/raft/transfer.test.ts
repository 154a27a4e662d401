import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytesOf } from '../../src/base/bytes/bytes.ts';
import { EntryType, unsealedRecord } from '../../src/base/log/entry.ts';
import { nodeId } from '../../src/base/log/ids.ts';
import { Harness } from './harness.ts';
import { describe as say, timeoutNow } from './say.ts';

const sent = (harness: Harness) => harness.messages.map(say);

function withLeader(nodes = 3): Harness {
  const harness = Harness.started({ nodes });
  harness.elect(1);
  return harness;
}

function transfer(harness: Harness, to: number | null): boolean {
  let begun = false;
  harness.act(1, (raft) => {
    begun = raft.transferLeadership(harness.nowMs, to === null ? null : nodeId(to));
  });
  return begun;
}

function propose(harness: Harness, id = 1): unknown {
  let result: unknown;
  harness.act(id, (raft) => {
    result = raft.propose(EntryType.Command, unsealedRecord(bytesOf('x')));
  });
  return result;
}

test('§3.10: the target campaigns at once, and wins although the others have just heard the leader', () => {
  const harness = withLeader();
  harness.timeout(1);
  harness.settle();
  assert.equal(transfer(harness, 3), true);
  assert.deepEqual(sent(harness), ['1->3 TimeoutNow term=1']);
  harness.deliverAll();
  harness.persist(3);
  assert(sent(harness).includes('3->1 RequestVote term=2 last=1/1 transfer'));
  harness.settle();
  assert.deepEqual(harness.leaders(), [3]);
  assert.equal(harness.raft(1).status.leaderId, 3);
});

test('§3.10: during a transfer, the leader refuses proposals and sends the target all entries', () => {
  const harness = withLeader();
  harness.isolate(3);
  propose(harness);
  harness.settle();
  assert.equal(transfer(harness, 3), true);
  assert.equal(propose(harness), 'transferring');
  assert.deepEqual(sent(harness), [], 'node 3 has not everything yet');
  harness.heal();
  harness.timeout(1);
  harness.settle();
  assert.deepEqual(harness.leaders(), [3]);
  assert.equal(harness.raft(3).status.log.lastIndex, 3);
});

test('the target is asked only when everything is committed, so that clients get their replies', () => {
  const harness = withLeader(5);
  for (const id of [2, 4, 5]) harness.isolate(id);
  propose(harness);
  harness.settle();
  assert.equal(transfer(harness, 3), true);
  assert.deepEqual(sent(harness), [], 'two of five nodes have the entry');
  harness.heal();
  harness.timeout(1);
  harness.settle();
  assert.deepEqual(harness.leaders(), [3]);
});

test('§3.10, L9: a failed transfer ends within an election timeout', () => {
  const harness = withLeader();
  harness.isolate(3);
  transfer(harness, 3);
  const begun = harness.nowMs;
  harness.until(
    () => propose(harness) !== 'transferring',
    () => harness.run(10),
  );
  assert(harness.nowMs - begun <= harness.timing.electionTimeoutMaxMs);
  assert.deepEqual(harness.leaders(), [1]);
});

test('without a named target, the most up-to-date reachable follower is chosen', () => {
  const harness = withLeader(5);
  harness.isolate(2);
  propose(harness);
  harness.settle();
  assert.equal(transfer(harness, null), true);
  assert.deepEqual(sent(harness), ['1->3 TimeoutNow term=1']);
});

test('a transfer to itself, a non-member or an unreachable node does not start', () => {
  const harness = withLeader();
  assert.equal(transfer(harness, 1), false);
  assert.equal(transfer(harness, 9), false);
  harness.act(2, (raft) => assert.equal(raft.transferLeadership(0, nodeId(3)), false));
  harness.nowMs += harness.timing.electionTimeoutMinMs;
  assert.equal(transfer(harness, null), false);
  assert.equal(transfer(harness, 2), true);
  assert.equal(transfer(harness, 3), false, 'one at a time');
});

test('a repeated or late TimeoutNow does nothing', () => {
  const harness = withLeader();
  transfer(harness, 3);
  harness.settle();
  harness.act(3, (raft) => raft.step(harness.nowMs, timeoutNow(1, 3, 1)));
  assert.equal(harness.raft(3).status.role, 'leader');
  harness.act(2, (raft) => raft.step(harness.nowMs, timeoutNow(1, 2, 1)));
  harness.act(2, (raft) => raft.step(harness.nowMs, timeoutNow(1, 2, 2)));
  assert.equal(harness.raft(2).status.role, 'follower', 'node 1 does not lead term 2');
});
