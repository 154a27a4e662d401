import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { incarnation, NOBODY, nodeId, term } from '../../src/base/log/ids.ts';
import type { Message } from '../../src/raft/messages.ts';
import {
  acknowledgement,
  appendEntries,
  preVote,
  preVoteResponse,
  refusal,
  requestVoteResponse,
  suspectResponse,
  timeoutNow,
} from './say.ts';
import { Solo, snapshotOf } from './solo.ts';

const leaderGone = (node: Solo) =>
  node.turn((raft) => raft.peerProcessGone(node.nowMs, nodeId(2), incarnation(1)));

describe("after the leader's process has ended", () => {
  test('a node waits 4 ms for each remaining member with a higher id, but not beyond its timeout', () => {
    for (const [nowMs, dueMs] of [
      [100, 112],
      [295, 300],
    ] as const) {
      const node = Solo.follower([1], { nodes: 5 });
      node.nowMs = nowMs;
      leaderGone(node);
      assert.equal(node.raft.nextTickMs, dueMs);
    }
  });

  test('pre-votes are repeated after 50 to 70 ms, until a leader is heard or a term begins', () => {
    for (const event of [appendEntries(2, 1, 1, [1, 1]), preVoteResponse(3, 1, 2, false)]) {
      const node = Solo.follower();
      const pauseMs = (drawsLongest: boolean) => {
        node.drawsLongest = drawsLongest;
        node.timeout();
        return node.raft.nextTickMs - node.nowMs;
      };
      leaderGone(node);
      assert.deepEqual([pauseMs(false), pauseMs(true)], [50, 70]);
      node.hear(event);
      assert.deepEqual([pauseMs(false), pauseMs(true)], [300, 600]);
    }
  });
});

test('a follower keeps its leader after any new connection but that of its next process', () => {
  const node = Solo.follower();
  for (const [peer, life] of [
    [2, 1],
    [3, 2],
    [9, 2],
  ] as const)
    node.connected(peer, life);
  assert.equal(node.raft.status.leaderId, 2);
  const joining = new Solo();
  joining.hear(appendEntries(2, 1, 1, [0, 0]));
  joining.connected(2, 5);
  assert.equal(joining.raft.status.leaderId, 2);
});

test('a follower keeps its leader when the process of another follower ends', () => {
  const node = Solo.follower();
  node.turn((raft) => raft.peerProcessGone(node.nowMs, nodeId(3), incarnation(1)));
  assert.deepEqual([node.raft.status.leaderId, node.raft.nextTickMs], [2, 300]);
});

test('a node follows a leader that its configuration lacks', () => {
  const node = Solo.follower();
  node.hear(appendEntries(9, 1, 2, [1, 1]));
  const { status } = node.raft;
  assert.deepEqual([status.leaderId, status.isPeerSuspect(nodeId(9))], [9, false]);
});

test('the only voter campaigns after the delay that its host asks for', () => {
  assert.equal(new Solo({ nodes: 1, onlyVoterDelayMs: 70 }).raft.nextTickMs, 70);
});

test('L18: a leader that yields keeps its term, and lets the others campaign for 3 s more', () => {
  const node = Solo.leader();
  node.turn((raft) => raft.yieldLeadership(node.nowMs));
  const { nextTickMs, search, status } = node.raft;
  assert.deepEqual([status.role, status.currentTerm], ['follower', 1]);
  assert.deepEqual([search.deposedAtMs, nextTickMs], [node.nowMs, node.nowMs + 3300]);
});

test('a leader that has lost its quorum counts the followers that still answered', () => {
  const node = Solo.leader({ nodes: 5 });
  while (node.raft.status.role === 'leader' && node.nowMs < 2000) {
    node.acknowledge(2);
    node.timeout();
  }
  assert.equal(node.raft.search.reachableVoters, 2);
});

test('a new connection repeats a campaign only to a peer that has not granted it', () => {
  const node = new Solo({ nodes: 5 });
  node.timeout();
  node.hear(preVoteResponse(2, 1, 1, true));
  assert.deepEqual([node.connected(2), node.connected(3)], [[], ['3 PreVote term=1 last=0/0']]);
  node.hear(preVoteResponse(3, 1, 1, true), requestVoteResponse(2, 1, 1, true));
  assert.deepEqual(
    [node.connected(2), node.connected(3)],
    [[], ['later 3 RequestVote term=1 last=0/0']],
  );
});

test('a pre-vote counts only for the term and the attempt that asked for it', () => {
  const node = Solo.follower([1], { nodes: 5 });
  node.timeout();
  node.hear(preVoteResponse(2, 1, 2, true));
  node.timeout();
  node.hear(
    preVoteResponse(3, 1, 2, true),
    preVoteResponse(4, 1, 1, true),
    preVoteResponse(5, 1, 1, false),
  );
  assert.equal(node.raft.status.role, 'precandidate');
});

test('a pre-candidate goes before an equal rival with a lower id, for a limited time', () => {
  function grants(
    afterMs: number,
    hasAnswered: boolean,
    rival = preVote(2, 3, 1, [0, 0]),
  ): boolean {
    const node = new Solo({ id: nodeId(3) });
    node.timeout();
    if (hasAnswered) node.hear(preVoteResponse(2, 3, 0, false));
    node.nowMs += afterMs;
    return node.hear(rival)[0]!.endsWith('granted');
  }
  assert.deepEqual([grants(19, true), grants(20, true)], [false, true]);
  assert.deepEqual([grants(599, false), grants(600, false)], [false, true]);
  for (const better of [
    preVote(2, 3, 2, [0, 0]),
    preVote(2, 3, 1, [1, 0]),
    preVote(2, 3, 1, [0, 1]),
  ]) {
    assert.equal(grants(0, false, better), true);
  }
});

describe('TimeoutNow starts no election', () => {
  const reasons: Record<string, () => Solo> = {
    'on a suspect': () =>
      Solo.follower([1], { hardState: { currentTerm: term(1), votedFor: NOBODY, suspect: true } }),
    'on a node that campaigns already': () => new Solo().campaign(),
    'on a node whose disk has stalled': () => {
      const node = new Solo();
      node.hear(appendEntries(2, 1, 1, [0, 0]));
      node.nowMs += 1501;
      return node;
    },
    'if another node leads the term': () => {
      const node = new Solo();
      node.hear(appendEntries(3, 1, 1, [0, 0]));
      return node;
    },
  };
  for (const [reason, make] of Object.entries(reasons)) {
    test(reason, () => assert.deepEqual(make().hear(timeoutNow(2, 1, 1)), []));
  }
});

test('a transfer lasts an election timeout, plus the time that its target took to catch up', () => {
  for (const [caughtUpMs, endMs] of [
    [0, 300],
    [100, 400],
    [null, 300],
  ] as const) {
    const node = Solo.leader();
    node.propose(50);
    node.sync();
    const sinceMs = node.nowMs;
    node.raft.transferLeadership(sinceMs, nodeId(2));
    while (node.raft.changeRefusal === 'transferring' && node.nowMs < 2000) {
      node.acknowledge(3);
      if (node.nowMs - sinceMs === caughtUpMs) node.acknowledge(2);
      node.timeout();
    }
    assert.equal(node.nowMs - sinceMs, endMs);
  }
});

test('a transfer passes over a follower that the host finds unfit, and waits for one that loads', () => {
  const node = Solo.leader();
  node.propose(50);
  node.sync();
  node.raft.transferLeadership(node.nowMs, null, (id) => id === 2);
  assert.deepEqual(node.hear({ ...acknowledgement(3, 1, 1, 2), isLoading: true }), []);
  assert.deepEqual(node.acknowledge(3), ['3 TimeoutNow term=1']);
  assert.deepEqual(node.acknowledge(3), []);
});

test('the search remembers when the node was deposed, and when it found the next leader', () => {
  const node = Solo.leader();
  const { search } = node.raft;
  assert.deepEqual(
    [Solo.follower().raft.search.deposedAtMs, search.deposedAtMs],
    [Infinity, Infinity],
  );
  const heartbeat = appendEntries(2, 1, 2, [0, 0]);
  for (const message of [refusal(2, 1, 2, 1, [0, 0]), heartbeat, heartbeat]) {
    node.nowMs += 10;
    node.hear(message);
  }
  assert.deepEqual([search.deposedAtMs, search.leaderFoundAtMs], [310, 320]);
});

describe('what a message proves about its sender', () => {
  const proofs: Record<Message['kind'], [hearsUs: boolean, isSound: boolean]> = {
    PreVote: [false, true],
    PreVoteResponse: [true, true],
    RequestVote: [false, true],
    RequestVoteResponse: [true, true],
    AppendEntries: [false, true],
    AppendEntriesResponse: [true, true],
    TimeoutNow: [false, true],
    SuspectResponse: [true, false],
    Reinstate: [false, true],
    InstallSnapshot: [false, true],
    InstallSnapshotResponse: [true, false],
    ReceiveProgress: [true, false],
    ReadRound: [false, true],
    ReadRoundResponse: [true, true],
    ReadIndex: [false, true],
    ReadIndexResponse: [true, true],
  };
  const kinds = Object.keys(proofs) as Message['kind'][];
  const fields = {
    lastLogIndex: 0,
    lastLogTerm: 0,
    prevLogIndex: 0,
    prevLogTerm: 0,
    entries: [],
    snapshot: snapshotOf(1),
  };

  test('only an answer shows that it can be reached, even one of an earlier term', () => {
    for (const kind of kinds) {
      const node = Solo.follower();
      node.timeout();
      node.hearFrom(2, kind, { ...fields, term: 0 });
      assert.equal(node.raft.search.reachableVoters, proofs[kind][0] ? null : 1, kind);
    }
  });

  test('only a message that no suspect sends shows that its log is repaired', () => {
    for (const kind of kinds) {
      const node = Solo.follower();
      node.timeout();
      node.hear(suspectResponse(2, 1, 1, 0, 1));
      node.hearFrom(2, kind, fields);
      assert.equal(node.raft.status.isPeerSuspect(nodeId(2)), !proofs[kind][1], kind);
    }
  });
});
