import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NOBODY, nodeId, term } from '../../src/base/log/ids.ts';
import type { Message } from '../../src/raft/messages.ts';
import { Harness } from './harness.ts';
import {
  acknowledgement,
  appendEntries,
  describe,
  preVote,
  reinstate,
  requestVote,
  suspectResponse,
  timeoutNow,
} from './say.ts';
import { Solo } from './solo.ts';

// A node with a corrupt log has no vote until the leader has repaired it. See
// docs/internals/suspect-mode.md.

const sent = (harness: Harness): string[] => harness.messages.map(describe);
const fromNode3 = (message: Message) => message.from === 3;

/** Node 1 leads term 1; all three hold entries up to `last`; then node 3 starts with a corrupt log. */
function withSuspect(last: number, keep: number): Harness {
  const harness = Harness.started();
  harness.elect(1);
  for (let at = 2; at <= last; at++) harness.propose(1, `${at}`);
  harness.settle();
  harness.crash(3);
  harness.corruptLog(3, keep);
  harness.start(3);
  return harness;
}

/** Node 1 has just won term 2 with the vote of node 2, which is gone since; node 3 is a suspect. */
function withUnprovenLeader(): Harness {
  const harness = Harness.withLogs([[1], [1], [1]]);
  harness.crash(3);
  harness.corruptLog(3, 0);
  harness.start(3);
  harness.forgetLeaders();
  harness.timeout(1);
  if (harness.raft(1).status.role === 'follower') harness.timeout(1);
  for (const node of [2, 1, 1, 2, 2, 1]) {
    harness.deliverAll((message) => message.to === node);
    harness.persist(node);
  }
  assert.equal(harness.raft(1).status.role, 'leader');
  harness.crash(2);
  harness.drop();
  return harness;
}

const standing = (harness: Harness, leader: number, of: number) =>
  harness.raft(leader).status.progressOf(nodeId(of))?.standing;

test('a suspect confirms no reads, and begins none', () => {
  const harness = withSuspect(3, 1);
  harness.crash(2);
  harness.act(1, (raft) => raft.beginRead());
  harness.deliverAll();
  assert.deepEqual(
    sent(harness).filter((line) => line.includes('ReadRound')),
    [],
  );
  assert.equal(harness.raft(3).beginRead(), null);
});

test('a suspect grants no vote and no pre-vote, and answers with a message of its own kind', () => {
  const harness = withSuspect(3, 1);
  harness.forgetLeaders();
  harness.deliver(preVote(2, 3, 2, [9, 1]));
  harness.deliver(requestVote(2, 3, 2, [9, 1]));
  harness.persist(3);
  assert.deepEqual(sent(harness).slice(-2), [
    '3->2 SuspectResponse term=1 life=2 refused=0 hint=0/0',
    '3->2 SuspectResponse term=2 life=2 refused=0 hint=0/0',
  ]);
  assert.equal(harness.raft(3).status.votedFor, 0);
  harness.deliver(requestVote(2, 3, 1, [9, 1]));
  assert.match(sent(harness).at(-1)!, /SuspectResponse term=2/, 'nor to one of an earlier term');
});

test('a suspect never campaigns, even if its leader is gone or asks for it', () => {
  const harness = withSuspect(3, 1);
  harness.drop();
  harness.deliver(appendEntries(1, 3, 1, [1, 1]));
  assert.equal(harness.raft(3).status.leaderId, 1);
  harness.deliver(timeoutNow(1, 3, 1));
  harness.act(3, (raft) => raft.peerProcessGone(harness.nowMs, nodeId(1), 1 as never));
  for (let i = 0; i < 5; i++) harness.timeout(3);
  assert.deepEqual(
    [harness.raft(3).status.role, harness.raft(3).status.currentTerm],
    ['follower', 1],
  );
  assert.equal(harness.raft(3).status.leaderId, 0, 'but it no longer believes in the leader');
  assert.deepEqual(
    sent(harness).filter((line) => !line.includes('SuspectResponse')),
    [],
  );
});

test('a suspect’s acknowledgements count only after it is reinstated', () => {
  const harness = withSuspect(3, 1);
  harness.crash(2);
  const last = harness.propose(1, 'new');
  harness.act(1, (raft) => raft.peerConnected(harness.nowMs, nodeId(3), 2 as never));
  // Everything but the word that it is whole again.
  for (let round = 0; round < 10; round++) {
    harness.drop(({ kind }) => kind === 'Reinstate');
    harness.deliverAll();
    for (const id of [1, 3]) harness.persist(id);
  }
  assert.deepEqual(
    [harness.raft(3).status.stableIndex, harness.raft(1).status.commitIndex],
    [last, last - 1],
  );
  harness.run(100);
  assert.deepEqual(
    [harness.raft(3).status.isSuspect, harness.raft(1).status.commitIndex],
    [false, last],
  );
});

test('a suspect is reinstated once it has everything that the leader had when it learned of it', () => {
  const harness = withSuspect(5, 2);
  harness.drop();
  harness.deliver(suspectResponse(3, 1, 1, 2, 2));
  assert.equal(standing(harness, 1, 3), 'suspect');
  harness.propose(1, 'later');
  harness.drop();
  const asked = () => harness.messages.some(({ kind }) => kind === 'Reinstate');
  harness.deliver(suspectResponse(3, 1, 1, 4, 2));
  assert.ok(!asked());
  harness.deliver(suspectResponse(3, 1, 1, 5, 2));
  assert.ok(asked(), 'what came later it gets like anybody');
});

test('a leader that has committed no entry of its own term reinstates no suspect', () => {
  const harness = withUnprovenLeader();
  const asked = () => harness.messages.some(({ kind }) => kind === 'Reinstate');
  harness.deliver(suspectResponse(3, 1, 2, 2, 2));
  assert.ok(!asked());
  harness.persist(1);
  harness.deliver(acknowledgement(2, 1, 2, 2));
  assert.equal(harness.raft(1).status.commitIndex, 2);
  harness.deliver(suspectResponse(3, 1, 2, 2, 2));
  assert.ok(asked());
});

test('an acknowledgement from before the corruption, or a Reinstate for an earlier process, is ignored', () => {
  const harness = withSuspect(5, 2);
  harness.drop();
  harness.deliver(suspectResponse(3, 1, 1, 2, 2));
  harness.deliver(acknowledgement(3, 1, 1, 5, 1));
  assert.deepEqual(
    [standing(harness, 1, 3), harness.raft(1).status.progressOf(nodeId(3))?.matchIndex],
    ['suspect', 2],
  );
  for (const life of [1, 3]) harness.deliver(reinstate(1, 3, 1, life, 2));
  harness.persist(3);
  assert.ok(harness.raft(3).status.isSuspect);
  // A suspect's word that arrives late does not undo what the same incarnation has said since.
  harness.deliver(acknowledgement(3, 1, 1, 5, 2));
  harness.deliver(suspectResponse(3, 1, 1, 2, 2));
  assert.equal(standing(harness, 1, 3), 'sound');
});

test('a suspect remains one until its reinstatement is durable', () => {
  const harness = withSuspect(3, 3);
  harness.drop();
  harness.deliver(reinstate(1, 3, 1, 2, 3));
  harness.deliver(appendEntries(1, 3, 1, [3, 1]));
  assert.match(sent(harness).at(-1)!, /3->1 SuspectResponse/);
  harness.crash(3);
  harness.start(3);
  assert.ok(harness.raft(3).status.isSuspect);
  harness.deliver(reinstate(1, 3, 1, 3, 3));
  harness.persist(3);
  harness.deliver(appendEntries(1, 3, 1, [3, 1]));
  assert.equal(sent(harness).at(-1), '3->1 AppendEntriesResponse term=1 match=3');
});

test('leadership is never transferred to a suspect', () => {
  const harness = withSuspect(3, 3);
  harness.crash(2);
  harness.drop();
  harness.deliver(suspectResponse(3, 1, 1, 0, 2));
  harness.nowMs += harness.timing.electionTimeoutMinMs - 1;
  harness.deliver(suspectResponse(3, 1, 1, 0, 2));
  harness.act(1, (raft) => {
    assert.ok(!raft.transferLeadership(harness.nowMs, nodeId(3)));
    assert.ok(!raft.transferLeadership(harness.nowMs + 2, null));
  });
});

test('suspects count towards a leader’s quorum only if that leader can repair them', () => {
  const mended = withSuspect(3, 1);
  mended.crash(2);
  const hear = (harness: Harness, term: number) => {
    for (let at = 0; at < 10; at++) {
      harness.nowMs = harness.raft(1).nextTickMs;
      harness.act(1, (raft) => raft.tick(harness.nowMs));
      if (harness.raft(1).status.role === 'leader')
        harness.deliver(suspectResponse(3, 1, term, 0, 2));
    }
    return harness.raft(1).status.role;
  };
  assert.equal(hear(mended, 1), 'leader');
  assert.notEqual(hear(withUnprovenLeader(), 2), 'leader');
});

test('a candidate learns that suspects prevent its election, until they are repaired', () => {
  const harness = withSuspect(3, 1);
  harness.crash(1);
  harness.drop();
  harness.timeout(2);
  harness.timeout(2);
  harness.deliverAll();
  harness.deliverAll(fromNode3);
  assert.ok(harness.raft(2).status.isPeerSuspect(nodeId(3)));
  assert.notEqual(harness.raft(2).status.role, 'leader');
  harness.start(1);
  harness.elect(1);
  harness.run(200);
  assert.ok(!harness.raft(3).status.isSuspect);
  harness.deliver(preVote(3, 2, 3, [9, 2]));
  assert.ok(!harness.raft(2).status.isPeerSuspect(nodeId(3)));
});

test('a candidate learns this from a suspect in an earlier term, too', () => {
  const harness = Harness.withLogs([[1, 2], [1], [1]]);
  for (const id of [2, 3]) {
    harness.crash(id);
    harness.corruptLog(id, 1);
    harness.node(id).image.hardState = {
      ...harness.node(id).image.hardState,
      currentTerm: term(id - 1),
    };
    harness.start(id);
  }
  harness.run(1000);
  const known = () => [2, 3].map((id) => harness.raft(1).status.isPeerSuspect(nodeId(id)));
  assert.deepEqual(known(), [true, true]);
  harness.act(1, (raft) => raft.peerConnected(harness.nowMs, nodeId(2), 9 as never));
  assert.deepEqual(known(), [false, true], 'another incarnation may be no suspect');
});

test('a suspect that is the only voter waits', () => {
  const harness = new Harness({ nodes: 1 });
  harness.start(1);
  harness.elect(1);
  harness.crash(1);
  harness.corruptLog(1, 0);
  harness.start(1);
  harness.run(5000);
  assert.deepEqual(
    [harness.raft(1).status.role, harness.raft(1).status.isSuspect],
    ['follower', true],
  );
});

test('a late answer from before its reinstatement does not make a follower a suspect again', () => {
  const node = Solo.leader();
  assert.deepEqual(node.hear(suspectResponse(2, 1, 1, 1, 1), suspectResponse(2, 1, 0, 1, 1)), []);
  assert.equal(node.raft.status.isPeerSuspect(nodeId(2)), false);
});

test('a peer counts as a suspect across connections, but not across a restart', () => {
  const node = Solo.follower();
  node.hear(suspectResponse(3, 1, 1, 0, 1));
  const isSuspectAs = (life: number) => {
    node.connected(3, life);
    return node.raft.status.isPeerSuspect(nodeId(3));
  };
  assert.deepEqual([isSuspectAs(1), isSuspectAs(2)], [true, false]);
  node.hear(suspectResponse(3, 1, 1, 0, 1));
  assert.equal(isSuspectAs(2), false);
});

test('S3: a suspect names a new term only once that is durable', () => {
  const node = new Solo({ hardState: { currentTerm: term(1), votedFor: NOBODY, suspect: true } });
  assert.match(node.hear(requestVote(2, 1, 0, [0, 0])).join(), /^2 SuspectResponse term=1/);
  assert.match(node.hear(requestVote(2, 1, 2, [0, 0])).join(), /^later 2 SuspectResponse term=2/);
});
