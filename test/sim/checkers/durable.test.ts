import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { index, nodeId, term } from '../../../src/base/log/ids.ts';
import { MatchIndexChecker } from '../../../src/sim/checkers/consensus/match-index.ts';
import { CommitDurabilityChecker } from '../../../src/sim/checkers/storage/commit-durability.ts';
import { PromiseChecker } from '../../../src/sim/checkers/storage/promises.ts';
import { RecoveryChecker } from '../../../src/sim/checkers/storage/recovery.ts';
import { SuspectChecker } from '../../../src/sim/checkers/storage/suspects.ts';
import { CheckerHarness, catches } from './harness.ts';

describe('D1: persist before promising', () => {
  const promises = () => new CheckerHarness(3, (runHistory) => new PromiseChecker(runHistory));

  test('accepts a durable vote, a durable acknowledgement, and messages that promise nothing', () => {
    const harness = promises();
    harness.enterTerm(2, 1, 1);
    harness.send(2, { kind: 'PreVote', term: term(2) });
    harness.saveState(2, 1, 1);
    harness.grant(2, 1);
    harness.append(2, 1);
    harness.sync(2);
    harness.acknowledge(2, 1);
  });

  test('reports a vote that is durable in one slot only', () => {
    const harness = promises();
    harness.enterTerm(2, 1, 1);
    harness.saveState(2, 1, 1, [1]);
    catches('D1', () => harness.grant(2, 1), /could leave term 0/);
  });

  test('reports a vote if another one is durable', () => {
    const harness = promises();
    harness.enterTerm(2, 1, 1);
    harness.saveState(2, 1, 3);
    catches('D1', () => harness.grant(2, 1), /a vote for node 3/);
  });

  test("reports a campaign before the candidate's own vote is durable", () => {
    const harness = promises();
    harness.enterTerm(2, 1, 2);
    harness.saveState(2, 1, 0);
    catches('D1', () => harness.send(2, { kind: 'RequestVote' }));
  });

  test('accepts a corrupt slot only if the fault plan has destroyed it', () => {
    const harness = promises();
    harness.enterTerm(2, 1, 1);
    harness.saveState(2, 1, 1);
    harness.writeDurably(2, 1, 200, new Uint8Array([1]), 4096, 'damage');
    catches('D1', () => harness.grant(2, 1), /only 1 of the two slots/);
    harness.actor(2).damage.hardState = true;
    harness.grant(2, 1);
  });

  test('reports an acknowledgement of an entry that is not synced', () => {
    const harness = promises();
    harness.enterTerm(2, 1);
    harness.saveState(2, 1, 0);
    harness.append(2, 1);
    harness.sync(2);
    harness.append(2, 1);
    catches('D1', () => harness.acknowledge(2, 2), /up to 2 in term 1, but .* end at 1/);
  });

  test("reports an acknowledgement of an entry that differs from the leader's", () => {
    const harness = promises();
    harness.beginTerm();
    harness.enterTerm(3, 2);
    harness.saveState(3, 2, 3);
    harness.lead(3);
    harness.append(3, 2);
    harness.sync(3);
    harness.enterTerm(2, 2);
    harness.saveState(2, 2, 3);
    harness.append(2, 1);
    harness.sync(2);
    catches('D1', () => harness.acknowledge(2, 2), /differ from those of n3/);
  });
});

describe('D2: recovery keeps promises', () => {
  const recovery = () => new CheckerHarness(3, (runHistory) => new RecoveryChecker(runHistory));
  const promised = () => {
    const harness = recovery();
    harness.beginTerm();
    harness.acknowledge(2, 1);
    harness.enterTerm(2, 2, 3);
    harness.saveState(2, 2, 3);
    harness.grant(2, 3);
    return harness;
  };

  test('accepts a start that has everything except what a later leader removed', () => {
    const harness = promised();
    harness.stop(2);
    harness.start(2);
    harness.truncate(2, 1);
    harness.append(2, 2);
    harness.sync(2);
    harness.stop(2);
    harness.start(2);
  });

  test('accepts the old log after a crash, if a snapshot had replaced it only in memory', () => {
    const harness = recovery();
    harness.beginTerm();
    harness.append(2, 1);
    harness.sync(2);
    harness.acknowledge(2, 2);
    harness.enterTerm(3, 2);
    harness.lead(3);
    harness.append(3, 2);
    harness.commit(3, 2);
    harness.enterTerm(2, 2);
    harness.reset(2, 2, 2);
    harness.stop(2);
    harness.start(2);
    assert.equal(harness.state(2).log.termAt(index(2)), 1);
  });

  test('reports a start that finds less than is on disk', () => {
    const harness = promised();
    harness.stop(2);
    catches('D2', () => harness.start(2, { lastIndex: 0 }), /recovers a log up to 0/);
  });

  test('reports a forgotten vote', () => {
    const harness = promised();
    harness.stop(2);
    harness.saveState(2, 2, 0);
    catches('D2', () => harness.start(2), /voted for node 3 in term 2/);
  });

  test('reports a forgotten term', () => {
    const harness = promised();
    harness.stop(2);
    harness.saveState(2, 1, 1);
    catches('D2', () => harness.start(2), /starts in term 1, although it has promised term 2/);
  });

  test('S18: reports entries of a later term than the recovered one', () => {
    const harness = promised();
    harness.append(2, 3);
    harness.sync(2);
    harness.stop(2);
    catches('S18', () => harness.start(2), /starts in term 2, but its last entry is of term 3/);
  });

  test('reports acknowledged entries that the start has dropped', () => {
    const harness = promised();
    harness.stop(2);
    harness.eraseLog(2);
    catches('D2', () => harness.start(2), /has acknowledged entries up to 1/);
  });
});

describe('S12, S13, S14: committed entries stay durable on a majority', () => {
  const durable = () =>
    new CheckerHarness(3, (runHistory) => new CommitDurabilityChecker(runHistory));

  test('accepts two copies of three, and one node that is missing the entry', () => {
    const harness = durable();
    for (const id of [1, 2, 3]) harness.enterTerm(id, 1);
    harness.lead(1);
    harness.append(1, 1);
    harness.append(2, 1);
    harness.sync(1);
    harness.sync(2);
    harness.commit(1, 1);
    harness.corrupt(2);
    harness.step(2);
  });

  test('S12: reports a commit that is durable only on the leader', () => {
    const harness = durable();
    for (const id of [1, 2, 3]) harness.enterTerm(id, 1);
    harness.lead(1);
    harness.append(1, 1);
    harness.append(2, 1);
    harness.sync(1);
    catches('S12', () => harness.commit(1, 1), /lose it on n2 .* n3/);
  });

  test('S13: reports a follower that durably removes a committed entry', () => {
    const harness = durable();
    harness.beginTerm();
    for (const id of [2, 3]) {
      harness.enterTerm(id, 2);
      harness.truncate(id, 1);
      harness.append(id, 2);
    }
    harness.sync(2);
    harness.step(2);
    harness.sync(3);
    catches('S13', () => harness.step(3), /entry 1 was committed/);
  });

  test('S12: does not count a node that the leader knows to be a suspect', () => {
    const harness = new CheckerHarness(3, (runHistory) => new CommitDurabilityChecker(runHistory));
    harness.beginTerm();
    harness.state(1).progressOf(nodeId(2))!.standing = 'suspect';
    harness.append(1, 1);
    harness.sync(1);
    harness.append(2, 1);
    harness.sync(2);
    catches('S12', () => harness.commit(1, 2));
  });
});

describe('D3, D5: damaged nodes abstain, stopped nodes are silent', () => {
  const damaged = () => new CheckerHarness(3, (runHistory) => new SuspectChecker(runHistory));

  /** Node 3 has lost its log, and is a suspect. */
  const suspect = () => {
    const harness = damaged();
    harness.beginTerm();
    harness.corrupt(3);
    harness.stop(3);
    harness.start(3, {}, true);
    return harness;
  };

  test('a suspect may vote again once it has everything that was committed when it started', () => {
    const harness = suspect();
    catches('D3', () => harness.grant(3, 2), /n3 is a suspect, but sends RequestVoteResponse/);
    harness.eraseLog(3);
    harness.append(3, 1);
    harness.sync(3);
    harness.reinstate(3);
    harness.grant(3, 2);
    assert.equal(harness.actor(3).damage.log, false);
  });

  test('reports a suspect that is reinstated too early', () => {
    const harness = suspect();
    harness.eraseLog(3);
    harness.append(3, 1);
    catches(
      'D3',
      () => harness.reinstate(3),
      /lacks entries up to \d+ that were committed when it started/,
    );
  });

  test('accepts the loss of entries whose truncation was in flight when a read failed', () => {
    const harness = damaged();
    harness.beginTerm();
    harness.append(3, 1);
    harness.sync(3);
    harness.enterTerm(3, 2);
    harness.truncate(3, 2);
    harness.checkers.damaged(harness.actor(3), {
      what: 'unreadable',
      path: '',
      offset: 0,
      length: 0,
    });
    harness.sync(3);
    harness.stop(3);
    harness.start(3);
    assert.equal(harness.state(3).log.lastIndex, 1);
  });

  test('reports a node that has lost entries and does not become a suspect', () => {
    const harness = damaged();
    harness.beginTerm();
    harness.corrupt(3);
    harness.stop(3);
    catches('D3', () => harness.start(3), /does not become a suspect/);
  });

  test('reports pre-votes and acknowledgements of a suspect, but not its refusals', () => {
    const harness = suspect();
    const preVote = { kind: 'PreVoteResponse', voteGranted: true, to: nodeId(2) } as const;
    catches('D3', () => harness.send(3, preVote));
    harness.send(3, { ...preVote, voteGranted: false });
    catches('D3', () => harness.acknowledge(3, 0));
    harness.send(3, { kind: 'SuspectResponse', success: true, matchIndex: index(0) });
  });

  test('reports activity of a stopped node', () => {
    const harness = damaged();
    harness.beginTerm();
    const { currentTerm } = harness.state(3);
    harness.stop(3);
    const event = { kind: 'term', node: nodeId(3), term: currentTerm } as const;
    catches('D5', () => harness.trace(3, event), /n3, which has stopped/);
  });
});

describe('S15, S16: matchIndex', () => {
  const matches = () => {
    const harness = new CheckerHarness(3, (runHistory) => new MatchIndexChecker(runHistory));
    harness.beginTerm();
    return harness;
  };
  const match = (harness: CheckerHarness, follower: number, at: number) => {
    const progress = harness.state(1).progressOf(nodeId(follower))!;
    progress.matchIndex = index(at);
    progress.nextIndex = index(at + 1);
    harness.step(1);
  };

  test('accepts entries that are durable on the follower', () => {
    const harness = matches();
    match(harness, 2, 1);
    match(harness, 3, 1);
  });

  test('S15: reports entries that are only in the memory of the follower', () => {
    const harness = matches();
    harness.append(1, 1);
    harness.append(2, 1);
    catches('S15', () => match(harness, 2, 2), /has matchIndex 2 for n2/);
  });

  test('S16: reports a matchIndex that goes back', () => {
    const harness = matches();
    match(harness, 2, 1);
    catches('S16', () => match(harness, 2, 0), /matchIndex 0 \(1 before\)/);
  });
});
