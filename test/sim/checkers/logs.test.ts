import { describe, test } from 'node:test';
import { CommitChecker } from '../../../src/sim/checkers/consensus/commits.ts';
import { LeaderCompletenessChecker } from '../../../src/sim/checkers/consensus/leader-completeness.ts';
import { LogChecker } from '../../../src/sim/checkers/consensus/logs.ts';
import { CheckerHarness, catches, entryOf } from './harness.ts';

describe('S4, S5, S17, S18: how logs may change', () => {
  const logs = () => new CheckerHarness(3, (runHistory) => new LogChecker(runHistory));

  test('a follower truncates conflicting entries and appends those of its leader', () => {
    const harness = logs();
    harness.enterTerm(1, 1);
    harness.lead(1);
    harness.append(1, 1, 1, 1);
    harness.enterTerm(2, 2);
    harness.append(2, 2);
    harness.enterTerm(1, 2);
    harness.truncate(1, 1);
    harness.append(1, 2);
  });

  test('S4: reports a leader that truncates its log', () => {
    const harness = logs();
    harness.enterTerm(1, 1);
    harness.lead(1);
    harness.append(1, 1, 1);
    catches('S4', () => harness.truncate(1, 2), /n1 leads term 1 and removes entry 2/);
  });

  test('S5: reports different entries with the same index and term', () => {
    const harness = logs();
    harness.enterTerm(1, 1);
    harness.enterTerm(2, 1);
    harness.appendEntries(1, [entryOf(1, 1, 'one')]);
    catches('S5', () => harness.appendEntries(2, [entryOf(1, 1, 'another')]), /entry 1 of term 1/);
  });

  test('S5: reports equal entries after different ones, also when found at a start', () => {
    const harness = logs();
    for (const id of [1, 2]) harness.enterTerm(id, 3);
    harness.append(1, 1, 3);
    harness.append(2, 2);
    catches('S5', () => harness.append(2, 3), /entry 2 of term 3/);
  });

  test('S17: reports the removal of an entry that the node knows to be committed', () => {
    const harness = logs();
    harness.enterTerm(1, 1);
    harness.append(1, 1, 1);
    harness.commit(1, 2);
    harness.enterTerm(1, 2);
    catches('S17', () => harness.truncate(1, 2), /removes entry 2, although its commitIndex is 2/);
  });

  test('S17: reports the removal of an entry that did not conflict', () => {
    const harness = logs();
    harness.enterTerm(1, 1);
    harness.append(1, 1, 1, 1);
    harness.truncate(1, 2);
    catches(
      'S17',
      () => harness.append(1, 1),
      /removed entry 2 of term 1, then appended the same entry/,
    );
  });

  test("S18: reports an entry of a later term than the node's own", () => {
    const harness = logs();
    harness.enterTerm(1, 1);
    catches('S18', () => harness.append(1, 2), /in term 1, appends entry 1 of term 2/);
  });
});

describe('S7, S8, S10, S11: what may be committed', () => {
  const commits = () => new CheckerHarness(3, (runHistory) => new CommitChecker(runHistory));

  test('a leader commits an entry of its term, and with it the earlier ones', () => {
    const harness = commits();
    for (const id of [1, 2]) {
      harness.enterTerm(id, 2);
      harness.append(id, 1, 2);
    }
    harness.lead(1);
    harness.commit(1, 2);
    harness.commit(2, 1);
    harness.commit(2, 2);
    harness.step(2);
  });

  test('S11: reports an entry of an earlier term committed by counting (Figure 8)', () => {
    const harness = commits();
    harness.enterTerm(1, 2);
    harness.append(1, 1, 2);
    harness.lead(1);
    catches('S11', () => harness.commit(1, 1), /commits entry 1 of the earlier term 1 by counting/);
  });

  test('S8: reports a commit index that goes back', () => {
    const harness = commits();
    harness.beginTerm([entryOf(1, 1), entryOf(2, 1)]);
    harness.commit(2, 2);
    catches('S8', () => harness.commit(2, 1), /n2 goes back from 2 to 1/);
  });

  test('S10: reports indexes beyond the end of the log', () => {
    const harness = commits();
    harness.beginTerm();
    harness.state(2).commitIndex = harness.state(1).log.lastIndex;
    harness.step(2);
    harness.state(2).appliedIndex = (harness.state(2).commitIndex + 1) as never;
    catches('S10', () => harness.step(2), /has applied entry 2/);
  });

  test('S7: reports a commit of an entry that differs from the ledger', () => {
    const harness = commits();
    harness.beginTerm();
    harness.enterTerm(3, 2);
    harness.truncate(3, 1);
    harness.append(3, 2);
    catches('S7', () => harness.commit(3, 1), /other entries were committed there first/);
  });
});

describe('S6, S19: committed entries in later logs', () => {
  const completeness = () =>
    new CheckerHarness(3, (runHistory) => new LeaderCompletenessChecker(runHistory));

  test('accepts a later leader with all entries, and a shorter log that could not win', () => {
    const harness = completeness();
    harness.beginTerm();
    harness.step(1);
    harness.enterTerm(2, 2);
    harness.lead(2);
    harness.step(2);
  });

  test('S6: reports a leader that lacks committed entries', () => {
    const harness = completeness();
    harness.beginTerm();
    harness.enterTerm(3, 2);
    harness.truncate(3, 1);
    catches('S6', () => harness.lead(3), /n3 leads term 2, but its log lacks entries up to 1/);
  });

  test('a leader that counts its votes late may lack what a later term has committed', () => {
    const harness = completeness();
    harness.beginTerm();
    for (const id of [2, 3]) harness.enterTerm(id, 3);
    harness.lead(2);
    harness.append(2, 3);
    harness.append(3, 3);
    harness.commit(2, 2);
    harness.enterTerm(1, 2);
    harness.lead(1);
    harness.step(1);
  });

  test('S6: reports a commit that a leader of a later term lacks', () => {
    const harness = completeness();
    harness.beginTerm();
    harness.enterTerm(3, 2);
    harness.lead(3);
    harness.append(1, 1);
    catches('S6', () => harness.commit(1, 2), /n3 leads term 2, but its log lacks entries up to 2/);
  });

  test('S19: reports a log that would win although it lacks a committed entry', () => {
    const harness = completeness();
    harness.beginTerm();
    harness.enterTerm(3, 2);
    harness.truncate(3, 1);
    harness.append(3, 2);
    catches('S19', () => harness.step(3), /the log of n3, up to 1 of term 2/);
  });

  test('S19: accepts a committed entry that can still lose, as in Figure 8', () => {
    const harness = new CheckerHarness(
      5,
      (runHistory) => new LeaderCompletenessChecker(runHistory),
    );
    harness.beginTerm();
    for (const id of [1, 2, 3, 4]) harness.enterTerm(id, 2);
    harness.lead(1);
    harness.append(1, 2);
    harness.append(2, 2);
    harness.enterTerm(5, 3);
    harness.lead(5);
    harness.append(5, 3);
    for (const id of [1, 2, 3, 4]) harness.enterTerm(id, 4);
    harness.lead(1);
    harness.append(1, 4);
    harness.append(2, 4);
    harness.append(3, 2, 4);
    harness.commit(1, 3);
    // Node 4 receives one entry and learns that it is committed, but has no entry of term 4 yet.
    harness.append(4, 2);
    harness.commit(4, 2);
    harness.step(4);
    harness.append(4, 4);
    catches(
      'S19',
      () => {
        harness.enterTerm(5, 5);
        harness.append(5, 5);
        harness.step(4);
      },
      /the log of n5, up to 3 of term 5/,
    );
  });
});
