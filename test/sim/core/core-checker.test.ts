import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { incarnation, index, nodeId, term } from '../../../src/base/log/ids.ts';
import type { TraceEvent } from '../../../src/raft/trace.ts';
import { CoreChecker } from '../../../src/sim/core/core-checker.ts';
import { Violation } from '../../../src/sim/observer.ts';
import { failureOf, hasUsefulStack } from '../../../src/sim/run-failure.ts';
import { entryOf, Harness } from '../../raft/harness.ts';
import { acknowledgement, preVote, requestVote, requestVoteResponse } from '../../raft/say.ts';

/** Three cores. n1 leads term 1 and has committed entries 1 and 2, which the checker has seen. */
function led(): { readonly harness: Harness; readonly checker: CoreChecker } {
  const harness = new Harness();
  const checker = checkerOf(harness);
  for (const { id } of harness.nodes) harness.start(id);
  harness.elect(1);
  harness.propose(1, 'an entry');
  harness.settle();
  assert.equal(checker.history.ledger.size, 2);
  return { harness, checker };
}

function checkerOf(harness: Harness): CoreChecker {
  const checker = new CoreChecker(harness);
  harness.witnesses.push(checker);
  return checker;
}

function catches(invariant: string, act: () => void, text: RegExp): void {
  assert.throws(act, (error: unknown) => {
    assert.ok(error instanceof Violation, `${error}`);
    assert.equal(error.invariant, invariant);
    assert.match(error.text, text);
    return true;
  });
}

const leads = (node: number, ofTerm: number): TraceEvent => ({
  kind: 'role',
  node: nodeId(node),
  term: term(ofTerm),
  role: 'leader',
  reason: 'a test',
});

const commits = (node: number, ofTerm: number, commitIndex: number): TraceEvent => ({
  kind: 'commit',
  node: nodeId(node),
  term: term(ofTerm),
  commitIndex: index(commitIndex),
});

describe('core checker: leaders and logs', () => {
  test('S1: reports two leaders in one term', () => {
    const { harness, checker } = led();
    catches('S1', () => checker.traced(harness.node(2), leads(2, 1)), /n1 and n2 both lead term 1/);
  });

  test('S1: reports a leader whose votes are of an earlier term', () => {
    const { harness, checker } = led();
    catches('S1', () => checker.traced(harness.node(1), leads(1, 2)), /term 2 without a quorum/);
  });

  test('S5: reports different entries with the same index and term', () => {
    const { checker } = led();
    const other = Harness.started();
    other.elect(1);
    other.propose(1, 'something else');
    const event = { kind: 'append', from: index(2), to: index(2) } as TraceEvent;
    catches(
      'S5',
      () => checker.traced(other.node(1), event),
      /entry 2 of term 1 in the log of n1 differs/,
    );
  });

  test('S6: reports a later leader without a committed entry, at its election or at the commit', () => {
    const { checker } = led();
    const other = Harness.started();
    catches(
      'S6',
      () => checker.traced(other.node(2), leads(2, 2)),
      /n2 leads term 2, but lacks committed entry 1/,
    );

    const { harness } = led();
    const late = new CoreChecker(harness);
    const later = Harness.withLogs([[2], [], []]);
    later.elect(1);
    harness.node(3).raft = later.raft(1);
    const event = commits(1, 1, 2);
    catches(
      'S6',
      () => late.traced(harness.node(1), event),
      /n3 leads term 3, but lacks committed entry 1/,
    );
  });

  test('S7: reports the commit of another entry', () => {
    const { checker } = led();
    const other = Harness.withLogs([[1, 2], [], []]);
    catches('S7', () => checker.traced(other.node(1), commits(1, 2, 2)), /n1 commits another .* 2/);
  });

  test('S19: reports a log that would win without a committed entry', () => {
    const { harness, checker } = led();
    harness.node(2).raft = Harness.withLogs([[9], [], []]).raft(1);
    catches(
      'S19',
      () => checker.stepped(harness.node(3)),
      /would win against n3, but lacks committed entry 1/,
    );
  });

  test('S19: accepts a committed entry that can still lose, as in Figure 8', () => {
    const logs = [[1, 2], [1, 2], [1], [1], [1, 3]];
    const harness = Harness.withLogs(logs, { limits: { appendEntriesBytesMax: 1 } });
    checkerOf(harness);
    harness.isolate(5);
    harness.cut(1, 4);
    harness.elect(1);
    assert.equal(harness.raft(1).status.commitIndex, 3);
    harness.heal();
    harness.isolate(5);
    // Node 4 gets one entry at a time, read back from the leader's disk, with the leader's commit
    // index.
    const isWaiting = () => harness.raft(4).status.commitIndex < 2;
    while (isWaiting()) {
      if (harness.messages.length === 0) harness.timeout(1);
      while (harness.messages.length > 0 && isWaiting()) {
        harness.deliverAt(0);
        for (const { id } of harness.nodes) harness.persist(id);
        harness.answerRead(1);
      }
    }
    assert.deepEqual(harness.terms(4), [1, 2]);
    assert.deepEqual(harness.terms(5), [1, 3], 'it would win against node 4');
    harness.run(2000);
    assert.deepEqual(harness.terms(4), [1, 2, 4]);
  });
});

describe('core checker: durability', () => {
  test('S12: reports a commit before a majority has it on disk', () => {
    const { harness, checker } = led();
    harness.propose(1, 'in memory');
    catches('S12', () => checker.traced(harness.node(1), commits(1, 1, 3)), /3 .* 0 durable/);
  });

  test('S13: reports a committed entry that is left on one disk', () => {
    const { harness, checker } = led();
    harness.node(2).image.entries.pop();
    checker.durable();
    harness.node(3).image.entries.pop();
    catches('S13', () => checker.durable(), /2 is left on 1 disks/);
  });

  test('S15: reports an acknowledgement of a different entry', () => {
    const { harness, checker } = led();
    const { image } = harness.node(2);
    image.entries[1] = entryOf(2, 7);
    const message = acknowledgement(2, 1, 1, 2);
    catches(
      'S15',
      () => checker.sent(harness.node(2), message),
      /n2 acknowledges entry 2, but has ano/,
    );
  });

  test("S15: reports a leader that still counts entries lost before the follower's restart", () => {
    const { harness, checker } = led();
    const [leader, follower] = [harness.node(1), harness.node(2)];
    checker.stepped(leader);
    follower.image.hardState = { ...follower.image.hardState, suspect: true };
    follower.image.entries.length = 1;
    follower.incarnation = incarnation(follower.incarnation + 1);
    checker.stepped(leader);
    leader.up.state.peer(follower.id)!.incarnation = follower.incarnation;
    catches(
      'S15',
      () => checker.stepped(leader),
      /n1 has matchIndex 2 for n2, whose durable log ends at 1/,
    );
  });

  test('D1: reports an acknowledgement or a vote that is not durable', () => {
    const { harness, checker } = led();
    const node = harness.node(2);
    catches('D1', () => checker.sent(node, acknowledgement(2, 1, 1, 3)), /n2 acknowledges entry 3/);
    node.image.hardState = { ...node.image.hardState, votedFor: nodeId(0) };
    const vote = requestVoteResponse(2, 1, 1, true);
    catches('D1', () => checker.sent(node, vote), /votes for n1 before the vote is durable/);
  });

  test('S2: reports two votes in one term', () => {
    const { harness, checker } = led();
    const vote = requestVoteResponse(2, 3, 1, true);
    catches(
      'S2',
      () => checker.sent(harness.node(2), vote),
      /n2 in term 1 votes twice: for n1 and for n3/,
    );
  });

  test('S3: reports a message of a term that is not durable, except for a pre-vote', () => {
    const { harness, checker } = led();
    checker.sent(harness.node(2), preVote(2, 1, 2, [2, 1]));
    const message = requestVote(2, 1, 2, [2, 1]);
    catches('S3', () => checker.sent(harness.node(2), message), /RequestVote of term 2/);
  });

  test('D2: reports a start that has forgotten a term or a vote', () => {
    const { harness, checker } = led();
    const node = harness.node(2);
    node.image.hardState = { ...node.image.hardState, votedFor: nodeId(3) };
    catches('D2', () => checker.started(node), /n2 has forgotten its vote for n1/);
    node.image.hardState = { ...node.image.hardState, currentTerm: term(0) };
    catches('D2', () => checker.started(node), /n2 has forgotten term 1/);
  });

  test('D3: reports a suspect that acknowledges entries', () => {
    const { harness, checker } = led();
    harness.crash(2);
    harness.corruptLog(2, 0);
    const node = harness.node(2);
    node.incarnation = incarnation(2);
    const message = acknowledgement(2, 1, 1, 0, 2);
    catches(
      'D3',
      () => checker.sent(node, message),
      /n2 is a suspect, but sends AppendEntriesResponse/,
    );
  });
});

describe('core checker: snapshots', () => {
  /** Node 1 has a snapshot up to entry 2, and its log starts after it. */
  function compacted() {
    const { harness, checker } = led();
    harness.snapshots.apply(1);
    harness.snapshots.write(1, 50);
    harness.snapshots.publish(1);
    harness.snapshots.compact(1, true);
    return { harness, checker, snapshot: harness.node(1).image.snapshots[0]! };
  }

  test('S21: reports a snapshot with another term or state, or of uncommitted entries', () => {
    const { harness, checker, snapshot } = compacted();
    const node = harness.node(1);
    checker.snapshotTaken(node, snapshot);
    const other = { ...snapshot, term: term(7) };
    catches('S21', () => checker.snapshotTaken(node, other), /n1 takes a snapshot up to 2, term 7/);
    const later = { ...snapshot, index: index(9) };
    catches('S21', () => checker.snapshotTaken(node, later), /n1 takes a snapshot up to 9/);
    const earlier = { ...snapshot, index: index(1) };
    catches('S21', () => checker.snapshotTaken(node, earlier), /after entry 1 differs/);
    node.machine.hash ^= 1;
    catches('S21', () => checker.applied(node), /after entry 2 differs from the ledger/);
  });

  test('S13: counts entries before the base of a log, which are in its snapshot', () => {
    const { harness, checker } = compacted();
    harness.node(2).image.entries.pop();
    checker.durable();
    harness.node(3).image.entries.pop();
    catches('S13', () => checker.durable(), /2 is left on 1 disks/);
  });

  test('D4: reports a chunk that is not from the snapshot that it names', () => {
    const { harness, checker, snapshot } = compacted();
    const { bytes } = harness.snapshots.fileOf(snapshot);
    const head = { from: nodeId(1), to: nodeId(3), term: term(1) } as const;
    const chunk = {
      kind: 'InstallSnapshot',
      ...head,
      snapshot,
      offset: 10,
      isAwaited: false,
    } as const;
    checker.sent(harness.node(1), { ...chunk, bytes: bytes.slice(10, 20) });
    const wrong = { ...chunk, bytes: bytes.slice(11, 21) };
    catches('D4', () => checker.sent(harness.node(1), wrong), /bytes that are not in snapshot 1/);
  });
});

test('an assertion of the core that names an invariant becomes a violation of it', () => {
  const { harness } = led();
  const { state } = harness.raft(3);
  const tamper = () => {
    state.commitIndex = index(9);
  };
  catches('S10', () => harness.act(3, tamper), /S10: applied <= commit <= last/);
});

test('a failed assertion of the core is a violation that keeps its stack', () => {
  const { harness } = led();
  assert.throws(
    () => harness.act(1, (raft) => raft.applied(index(9))),
    (error: Violation) => {
      assert.equal(error.invariant, 'S10');
      assert.match(error.stack!, /at Raft\.applied/);
      return hasUsefulStack(failureOf(error, [], 0));
    },
  );
  assert.ok(!hasUsefulStack(failureOf(new Violation('S1', 'two leaders'), [], 0)));
});
