import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { index, nodeId, term } from '../../../src/base/ids.ts';
import { MatchIndexJudge } from '../../../src/sim/judges/consensus/match-index.ts';
import { CommitDurabilityJudge } from '../../../src/sim/judges/storage/commit-durability.ts';
import { PromiseJudge } from '../../../src/sim/judges/storage/promises.ts';
import { RecoveryJudge } from '../../../src/sim/judges/storage/recovery.ts';
import { SuspectJudge } from '../../../src/sim/judges/storage/suspects.ts';
import { catches, Stage } from './stage.ts';

describe('D1: persist before promising', () => {
  const promises = () => new Stage(3, (chronicle) => new PromiseJudge(chronicle));

  test('accepts a durable vote, a durable acknowledgement, and messages that promise nothing', () => {
    const stage = promises();
    stage.enterTerm(2, 1, 1);
    stage.send(2, { kind: 'PreVote', term: term(2) });
    stage.saveState(2, 1, 1);
    stage.grant(2, 1);
    stage.append(2, 1);
    stage.sync(2);
    stage.acknowledge(2, 1);
  });

  test('reports a vote that is durable in one slot only', () => {
    const stage = promises();
    stage.enterTerm(2, 1, 1);
    stage.saveState(2, 1, 1, [1]);
    catches('D1', () => stage.grant(2, 1), /could leave term 0/);
  });

  test('reports a vote if another one is durable', () => {
    const stage = promises();
    stage.enterTerm(2, 1, 1);
    stage.saveState(2, 1, 3);
    catches('D1', () => stage.grant(2, 1), /a vote for node 3/);
  });

  test("reports a campaign before the candidate's own vote is durable", () => {
    const stage = promises();
    stage.enterTerm(2, 1, 2);
    stage.saveState(2, 1, 0);
    catches('D1', () => stage.send(2, { kind: 'RequestVote' }));
  });

  test('accepts a corrupt slot only if the fault plan has destroyed it', () => {
    const stage = promises();
    stage.enterTerm(2, 1, 1);
    stage.saveState(2, 1, 1);
    stage.writeDurably(2, 1, 200, new Uint8Array([1]), 4096, 'damage');
    catches('D1', () => stage.grant(2, 1), /only 1 of the two slots/);
    stage.actor(2).damage.hardState = true;
    stage.grant(2, 1);
  });

  test('reports an acknowledgement of an entry that is not synced', () => {
    const stage = promises();
    stage.enterTerm(2, 1);
    stage.saveState(2, 1, 0);
    stage.append(2, 1);
    stage.sync(2);
    stage.append(2, 1);
    catches('D1', () => stage.acknowledge(2, 2), /up to 2 in term 1, but .* end at 1/);
  });

  test("reports an acknowledgement of an entry that differs from the leader's", () => {
    const stage = promises();
    stage.beginTerm();
    stage.enterTerm(3, 2);
    stage.saveState(3, 2, 3);
    stage.lead(3);
    stage.append(3, 2);
    stage.sync(3);
    stage.enterTerm(2, 2);
    stage.saveState(2, 2, 3);
    stage.append(2, 1);
    stage.sync(2);
    catches('D1', () => stage.acknowledge(2, 2), /differ from those of n3/);
  });
});

describe('D2: recovery keeps promises', () => {
  const recovery = () => new Stage(3, (chronicle) => new RecoveryJudge(chronicle));
  const promised = () => {
    const stage = recovery();
    stage.beginTerm();
    stage.acknowledge(2, 1);
    stage.enterTerm(2, 2, 3);
    stage.saveState(2, 2, 3);
    stage.grant(2, 3);
    return stage;
  };

  test('accepts a start that has everything except what a later leader removed', () => {
    const stage = promised();
    stage.stop(2);
    stage.start(2);
    stage.truncate(2, 1);
    stage.append(2, 2);
    stage.sync(2);
    stage.stop(2);
    stage.start(2);
  });

  test('accepts the old log after a crash, if a snapshot had replaced it only in memory', () => {
    const stage = recovery();
    stage.beginTerm();
    stage.append(2, 1);
    stage.sync(2);
    stage.acknowledge(2, 2);
    stage.enterTerm(3, 2);
    stage.lead(3);
    stage.append(3, 2);
    stage.commit(3, 2);
    stage.enterTerm(2, 2);
    stage.reset(2, 2, 2);
    stage.stop(2);
    stage.start(2);
    assert.equal(stage.state(2).log.termAt(index(2)), 1);
  });

  test('reports a start that finds less than is on disk', () => {
    const stage = promised();
    stage.stop(2);
    catches('D2', () => stage.start(2, { lastIndex: 0 }), /recovers a log up to 0/);
  });

  test('reports a forgotten vote', () => {
    const stage = promised();
    stage.stop(2);
    stage.saveState(2, 2, 0);
    catches('D2', () => stage.start(2), /voted for node 3 in term 2/);
  });

  test('reports a forgotten term', () => {
    const stage = promised();
    stage.stop(2);
    stage.saveState(2, 1, 1);
    catches('D2', () => stage.start(2), /starts in term 1, although it has promised term 2/);
  });

  test('S18: reports entries of a later term than the recovered one', () => {
    const stage = promised();
    stage.append(2, 3);
    stage.sync(2);
    stage.stop(2);
    catches('S18', () => stage.start(2), /starts in term 2, but its last entry is of term 3/);
  });

  test('reports acknowledged entries that the start has dropped', () => {
    const stage = promised();
    stage.stop(2);
    stage.eraseLog(2);
    catches('D2', () => stage.start(2), /has acknowledged entries up to 1/);
  });
});

describe('S12, S13, S14: committed entries stay durable on a majority', () => {
  const durable = () => new Stage(3, (chronicle) => new CommitDurabilityJudge(chronicle));

  test('accepts two copies of three, and one node that is missing the entry', () => {
    const stage = durable();
    for (const id of [1, 2, 3]) stage.enterTerm(id, 1);
    stage.lead(1);
    stage.append(1, 1);
    stage.append(2, 1);
    stage.sync(1);
    stage.sync(2);
    stage.commit(1, 1);
    stage.corrupt(2);
    stage.step(2);
  });

  test('S12: reports a commit that is durable only on the leader', () => {
    const stage = durable();
    for (const id of [1, 2, 3]) stage.enterTerm(id, 1);
    stage.lead(1);
    stage.append(1, 1);
    stage.append(2, 1);
    stage.sync(1);
    catches('S12', () => stage.commit(1, 1), /lose it on n2 .* n3/);
  });

  test('S13: reports a follower that durably removes a committed entry', () => {
    const stage = durable();
    stage.beginTerm();
    for (const id of [2, 3]) {
      stage.enterTerm(id, 2);
      stage.truncate(id, 1);
      stage.append(id, 2);
    }
    stage.sync(2);
    stage.step(2);
    stage.sync(3);
    catches('S13', () => stage.step(3), /entry 1 was committed/);
  });

  test('S12: does not count a node that the leader knows to be a suspect', () => {
    const stage = new Stage(3, (chronicle) => new CommitDurabilityJudge(chronicle));
    stage.beginTerm();
    stage.state(1).peer(nodeId(2))!.standing = 'suspect';
    stage.append(1, 1);
    stage.sync(1);
    stage.append(2, 1);
    stage.sync(2);
    catches('S12', () => stage.commit(1, 2));
  });
});

describe('D3, D5: damaged nodes abstain, stopped nodes are silent', () => {
  const damaged = () => new Stage(3, (chronicle) => new SuspectJudge(chronicle));

  /** Node 3 has lost its log, and is a suspect. */
  const suspect = () => {
    const stage = damaged();
    stage.beginTerm();
    stage.corrupt(3);
    stage.stop(3);
    stage.start(3, {}, true);
    return stage;
  };

  test('a suspect may vote again once it has everything that was committed when it started', () => {
    const stage = suspect();
    catches('D3', () => stage.grant(3, 2), /n3 is a suspect, but sends RequestVoteResponse/);
    stage.eraseLog(3);
    stage.append(3, 1);
    stage.sync(3);
    stage.reinstate(3);
    stage.grant(3, 2);
    assert.equal(stage.actor(3).damage.log, false);
  });

  test('reports a suspect that is reinstated too early', () => {
    const stage = suspect();
    stage.eraseLog(3);
    stage.append(3, 1);
    catches(
      'D3',
      () => stage.reinstate(3),
      /lacks entries up to \d+ that were committed when it started/,
    );
  });

  test('accepts the loss of entries whose truncation was in flight when a read failed', () => {
    const stage = damaged();
    stage.beginTerm();
    stage.append(3, 1);
    stage.sync(3);
    stage.enterTerm(3, 2);
    stage.truncate(3, 2);
    stage.judges.damaged(stage.actor(3), { what: 'unreadable', path: '', offset: 0, length: 0 });
    stage.sync(3);
    stage.stop(3);
    stage.start(3);
    assert.equal(stage.state(3).log.lastIndex, 1);
  });

  test('reports a node that has lost entries and does not become a suspect', () => {
    const stage = damaged();
    stage.beginTerm();
    stage.corrupt(3);
    stage.stop(3);
    catches('D3', () => stage.start(3), /does not become a suspect/);
  });

  test('reports pre-votes and acknowledgements of a suspect, but not its refusals', () => {
    const stage = suspect();
    const preVote = { kind: 'PreVoteResponse', voteGranted: true, to: nodeId(2) } as const;
    catches('D3', () => stage.send(3, preVote));
    stage.send(3, { ...preVote, voteGranted: false });
    catches('D3', () => stage.acknowledge(3, 0));
    stage.send(3, { kind: 'SuspectResponse', success: true, matchIndex: index(0) });
  });

  test('reports activity of a stopped node', () => {
    const stage = damaged();
    stage.beginTerm();
    const { currentTerm } = stage.state(3);
    stage.stop(3);
    const event = { kind: 'term', node: nodeId(3), term: currentTerm } as const;
    catches('D5', () => stage.trace(3, event), /n3, which has stopped/);
  });
});

describe('S15, S16: matchIndex', () => {
  const matches = () => {
    const stage = new Stage(3, (chronicle) => new MatchIndexJudge(chronicle));
    stage.beginTerm();
    return stage;
  };
  const match = (stage: Stage, follower: number, at: number) => {
    const progress = stage.state(1).peer(nodeId(follower))!;
    progress.matchIndex = index(at);
    progress.nextIndex = index(at + 1);
    stage.step(1);
  };

  test('accepts entries that are durable on the follower', () => {
    const stage = matches();
    match(stage, 2, 1);
    match(stage, 3, 1);
  });

  test('S15: reports entries that are only in the memory of the follower', () => {
    const stage = matches();
    stage.append(1, 1);
    stage.append(2, 1);
    catches('S15', () => match(stage, 2, 2), /has matchIndex 2 for n2/);
  });

  test('S16: reports a matchIndex that goes back', () => {
    const stage = matches();
    match(stage, 2, 1);
    catches('S16', () => match(stage, 2, 0), /matchIndex 0 \(1 before\)/);
  });
});
