import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Harness } from './harness.ts';
import {
  appendEntries,
  preVote,
  preVoteResponse,
  requestVote,
  requestVoteResponse,
  describe as say,
} from './say.ts';

const SAVING_MS = 1400;

const sent = (harness: Harness) => harness.messages.map(say);

/** Node 1 is a candidate in term 1. Its vote isn't durable yet. */
function withCandidate(): Harness {
  const harness = Harness.started();
  harness.timeout(1);
  harness.deliver(preVoteResponse(2, 1, 1, true));
  harness.drop();
  return harness;
}

/** Node 1 has voted for node 2 in term 1. Its vote isn't durable yet. */
function withVoter(): Harness {
  const harness = Harness.started();
  harness.deliver(requestVote(2, 1, 1, [0, 0]));
  return harness;
}

/** Time passes, with the ticks of node 1. */
function pass(harness: Harness, ms: number): void {
  const untilMs = harness.nowMs + ms;
  while (harness.raft(1).nextTickMs <= untilMs) harness.timeout(1);
  harness.nowMs = untilMs;
}

function grantsPreVote(harness: Harness): boolean {
  harness.drop();
  harness.deliver(preVote(3, 1, 2, [0, 0]));
  assert.equal(harness.messages.length, 1, 'the answer doesn’t wait for the disk');
  return sent(harness)[0]!.endsWith('granted');
}

for (const [role, begin] of [
  ['candidate', withCandidate],
  ['follower', withVoter],
] as const) {
  test(`L15: a ${role} neither campaigns nor grants pre-votes while it saves its vote, and as long again`, () => {
    const harness = begin();
    pass(harness, SAVING_MS);
    assert.equal(grantsPreVote(harness), false);
    harness.persist(1);
    pass(harness, SAVING_MS - 1);
    assert.equal(grantsPreVote(harness), false);
    pass(harness, 1);
    assert.equal(grantsPreVote(harness), true);
    pass(harness, harness.timing.electionTimeoutMinMs - 1);
    assert.equal(harness.raft(1).status.role, role);
    pass(harness, harness.timing.electionTimeoutMaxMs);
    assert.equal(harness.raft(1).status.role, 'precandidate');
  });

  test(`L15: a ${role} whose vote is saved quickly keeps its election timeout`, () => {
    const harness = begin();
    const { nextTickMs } = harness.raft(1);
    pass(harness, 20);
    harness.persist(1);
    assert.equal(harness.raft(1).nextTickMs, nextTickMs);
    assert.equal(grantsPreVote(harness), true);
  });
}

test('L15: the adaptive timeout ends with the election, so a silent leader is replaced as soon as ever', () => {
  const harness = withVoter();
  pass(harness, SAVING_MS);
  harness.persist(1);
  harness.deliver(appendEntries(2, 1, 1, [0, 0]));
  pass(harness, harness.timing.electionTimeoutMaxMs);
  assert.equal(harness.raft(1).status.role, 'precandidate');
});

test('L15: after a disk has hung for a minute, the node doesn’t wait another minute', () => {
  const harness = withVoter();
  pass(harness, 60_000);
  harness.persist(1);
  pass(harness, 2 * harness.timing.storageStallMs + harness.timing.electionTimeoutMaxMs);
  assert.equal(harness.raft(1).status.role, 'precandidate');
});

test('L15: a vote that arrives after the candidate’s timeout counts', () => {
  const harness = withCandidate();
  harness.persist(1);
  pass(harness, SAVING_MS);
  assert.equal(harness.raft(1).status.role, 'precandidate');
  harness.deliver(requestVoteResponse(2, 1, 1, true));
  assert.equal(harness.raft(1).status.role, 'leader');
  assert.equal(harness.raft(1).status.currentTerm, 1);
});

test('S1: votes and pre-votes are not added up', () => {
  const harness = Harness.started({ nodes: 5 });
  harness.timeout(1);
  for (const peer of [2, 3]) harness.deliver(preVoteResponse(peer, 1, 1, true));
  harness.persist(1);
  harness.timeout(1);
  harness.deliver(preVoteResponse(2, 1, 2, true));
  harness.deliver(requestVoteResponse(3, 1, 1, true));
  assert.equal(harness.raft(1).status.role, 'precandidate');
});

test('S1: late votes don’t let a node win the same term again, after a restart or a step-down', () => {
  const restart = (harness: Harness) => {
    harness.crash(1);
    harness.start(1);
  };
  const stepDown = (harness: Harness) => pass(harness, harness.timing.electionTimeoutMaxMs);
  for (const end of [restart, stepDown]) {
    const harness = withCandidate();
    harness.persist(1);
    harness.deliver(requestVoteResponse(2, 1, 1, true));
    end(harness);
    harness.timeout(1);
    for (const peer of [2, 3]) harness.deliver(requestVoteResponse(peer, 1, 1, true));
    assert.equal(harness.raft(1).status.role, 'precandidate');
  }
});

test('L15: of two pre-candidates whose requests have crossed, the higher id goes first until it has the answer', () => {
  const harness = Harness.started();
  harness.timeout(3);
  harness.nowMs += 200;
  harness.drop();
  harness.deliver(preVote(2, 3, 1, [0, 0]));
  harness.deliver(preVoteResponse(2, 3, 0, false));
  harness.deliver(preVote(2, 3, 1, [0, 0]));
  assert.deepEqual(sent(harness), [
    '3->2 PreVoteResponse term=0 refused',
    '3->2 PreVoteResponse term=1 granted',
  ]);
});

test('L5: a leader whose votes were slow waits longer for its first answers, but not for long', () => {
  const harness = withCandidate();
  const { electionTimeoutMaxMs, electionTimeoutMinMs, heartbeatMs } = harness.timing;
  harness.persist(1);
  pass(harness, 10_000);
  harness.deliver(requestVoteResponse(2, 1, 1, true));
  harness.persist(1);
  pass(harness, electionTimeoutMaxMs);
  assert.equal(harness.raft(1).status.role, 'leader');
  pass(harness, electionTimeoutMinMs + heartbeatMs);
  assert.equal(harness.raft(1).status.role, 'follower');
});
