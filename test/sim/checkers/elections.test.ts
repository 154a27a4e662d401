import { describe, test } from 'node:test';
import { nodeId, term } from '../../../src/base/log/ids.ts';
import { ElectionChecker } from '../../../src/sim/checkers/consensus/elections.ts';
import { TermChecker } from '../../../src/sim/checkers/consensus/terms.ts';
import { CheckerHarness, catches } from './harness.ts';

const election = (size = 3) =>
  new CheckerHarness(size, (runHistory) => new ElectionChecker(runHistory));

/** The candidate votes for itself, and gets the votes of these other nodes. */
function campaign(harness: CheckerHarness, candidate: number, inTerm: number, voters: number[]) {
  harness.enterTerm(candidate, inTerm, candidate);
  for (const voter of voters) {
    harness.enterTerm(voter, inTerm, candidate);
    harness.grant(voter, candidate);
  }
}

describe('S1: a term has at most one leader', () => {
  test('accepts one leader per term', () => {
    const harness = election();
    campaign(harness, 1, 1, [3]);
    harness.lead(1);
    campaign(harness, 2, 2, [3]);
    harness.lead(2);
  });

  test('reports a second leader, even if the first is down', () => {
    const harness = election();
    campaign(harness, 1, 1, [3]);
    harness.lead(1);
    harness.stop(1);
    harness.enterTerm(2, 1);
    catches('S1', () => harness.lead(2), /n1 and n2 both won term 1/);
  });
});

describe('S1: a leader has the votes of a quorum', () => {
  test('accepts an only voter, which sends no message', () => {
    const harness = election(1);
    campaign(harness, 1, 1, []);
    harness.lead(1);
  });

  test('counts no vote of an earlier term, none for a rival, and none twice', () => {
    const harness = election(5);
    campaign(harness, 1, 1, [2]);
    campaign(harness, 5, 2, [4]);
    campaign(harness, 1, 2, [3, 3]);
    catches('S1', () => harness.lead(1), /n1 leads term 2 without a quorum.* \[1,3\]$/);
  });
});

describe('S2: a node votes once per term', () => {
  test('accepts a repeated vote, and another vote in a later term', () => {
    const harness = election();
    harness.enterTerm(1, 1, 2);
    harness.grant(1, 2);
    harness.grant(1, 2);
    harness.enterTerm(1, 2, 3);
    harness.grant(1, 3);
    harness.send(1, { kind: 'RequestVoteResponse', voteGranted: false, to: nodeId(2) });
  });

  test('reports votes for two candidates, with a restart in between', () => {
    const harness = election();
    harness.enterTerm(1, 1, 2);
    harness.grant(1, 2);
    harness.stop(1);
    harness.start(1);
    harness.enterTerm(1, 1, 3);
    catches('S2', () => harness.grant(1, 3), /term 1, n1 voted twice: for node 2 and for node 3/);
  });

  test('counts the vote of a candidate for itself', () => {
    const harness = election();
    harness.enterTerm(1, 1, 1);
    harness.send(1, { kind: 'RequestVote' });
    catches('S2', () => harness.grant(1, 3));
  });
});

describe('S3: terms never decrease', () => {
  const terms = () => new CheckerHarness(3, () => new TermChecker());

  test('accepts growing terms, also across a restart', () => {
    const harness = terms();
    harness.enterTerm(1, 1);
    harness.enterTerm(1, 4);
    harness.saveState(1, 4, 0);
    harness.grant(1, 2);
    harness.stop(1);
    harness.start(1);
    // A pre-vote names a term that hasn't begun.
    harness.send(1, { kind: 'PreVote', term: term(5) });
    harness.stop(1);
    harness.start(1);
  });

  test('reports a lower term in memory', () => {
    const harness = terms();
    harness.enterTerm(1, 4);
    catches('S3', () => harness.enterTerm(1, 3), /from term 4 to 3/);
  });

  test('reports a term that was announced and then forgotten in a restart', () => {
    const harness = terms();
    harness.enterTerm(1, 4);
    harness.grant(1, 2);
    harness.stop(1);
    catches('S3', () => harness.start(1), /starts in term 0, but has sent messages in term 4/);
  });

  test('accepts that a restart forgets a term that was never announced', () => {
    const harness = terms();
    harness.enterTerm(1, 4);
    harness.stop(1);
    harness.start(1);
  });
});
