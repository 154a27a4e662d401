import { describe, test } from 'node:test';
import { EntryType, sealEntry, unsealedRecord } from '../../../src/base/log/entry.ts';
import { index, nodeId, term } from '../../../src/base/log/ids.ts';
import { type Configuration, encodeConfiguration } from '../../../src/raft/configuration.ts';
import {
  finished,
  joint,
  withAddress,
  withLearner,
  withoutMember,
  withVote,
} from '../../../src/raft/configuration-change.ts';
import { ConfigurationChecker } from '../../../src/sim/checkers/consensus/configurations.ts';
import { MemberChecker } from '../../../src/sim/checkers/consensus/member-changes.ts';
import { CommitDurabilityChecker } from '../../../src/sim/checkers/storage/commit-durability.ts';
import { CheckerHarness, catches } from './harness.ts';

const configuration: Configuration = {
  clusterId: new Uint8Array(16).fill(1),
  members: [1, 2, 3, 4, 5].map((id) => {
    return { id: nodeId(id), name: `n${id}`, host: `n${id}`, port: 7001, peerPort: 17_001 };
  }),
  voters: [1, 2, 3, 4, 5].map(nodeId),
  outgoing: [],
};
const toFourAndFive = joint(configuration, [1, 4, 5].map(nodeId));

function change(harness: CheckerHarness, id: number, next: Configuration): void {
  const { currentTerm, log } = harness.state(id);
  const record = unsealedRecord(encodeConfiguration(next));
  const at = index(log.lastIndex + 1);
  const entry = sealEntry(record, EntryType.Configuration, term(currentTerm), at);
  harness.appendEntries(id, [entry]);
  harness.state(id).followConfiguration();
}

describe('S20: a leader', () => {
  const leading = () => {
    const harness = new CheckerHarness(5, () => new ConfigurationChecker());
    harness.beginTerm();
    change(harness, 1, configuration);
    harness.commit(1, 2);
    return harness;
  };

  test('changes the voters in two steps', () => {
    const harness = leading();
    change(harness, 1, toFourAndFive);
    harness.commit(1, 3);
    change(harness, 1, finished(toFourAndFive));
  });

  test('must not begin the second step before the first is committed', () => {
    const harness = leading();
    change(harness, 1, toFourAndFive);
    catches('S20', () => change(harness, 1, finished(toFourAndFive)), /another one is uncommitted/);
  });

  test('must not change the voters in one step', () => {
    const harness = leading();
    const atOnce = finished(toFourAndFive);
    catches('S20', () => change(harness, 1, atOnce), /from the voters 1,2,3,4,5 to 1,4,5 at once/);
  });
});

describe('S24: members change as asked', () => {
  const added = { name: 'n6', host: 'n6', port: 7001, peerPort: 17_001 };
  const place = 'n6:7001@17001';
  const six = nodeId(6);
  const begin = () => {
    const harness = new CheckerHarness(5, (runHistory) => new MemberChecker(runHistory));
    harness.beginTerm();
    commit(harness, configuration);
    return harness;
  };
  const commit = (harness: CheckerHarness, next: Configuration) => {
    change(harness, 1, next);
    harness.commit(1, harness.state(1).log.lastIndex);
  };
  /** An operator asks, and these configurations are committed before the answer. */
  const ask = (harness: CheckerHarness, words: string, ...steps: readonly Configuration[]) => {
    const request = { args: words.split(' ') };
    harness.checkers.membersAsked(request);
    for (const step of steps) commit(harness, step);
    const reply = { kind: 'array', items: [{ kind: 'integer', value: 6 }] } as const;
    harness.checkers.membersAnswered(request, reply, true);
  };
  const replacing = withLearner(configuration, added, nodeId(1));

  test('one joins, takes the place of another, moves and leaves', () => {
    const harness = begin();
    ask(harness, `ADD n6 ${place} REPLACE n1`, replacing);
    const voting = withVote(replacing, six);
    commit(harness, voting);
    commit(harness, finished(voting));
    const moved = withAddress(finished(voting), { ...added, id: six, host: 'other' });
    ask(harness, 'MOVE n6 other:7001@17001', moved);
    ask(harness, 'REMOVE n6', withoutMember(moved, six));
  });

  test('a learner disappears when another member leaves', () => {
    const harness = begin();
    const learning = withLearner(configuration, added);
    ask(harness, `ADD n6 ${place}`, learning);
    const leaving = withoutMember(learning, nodeId(2));
    ask(harness, 'REMOVE n2', leaving);
    const next = withoutMember(finished(leaving), six);
    catches('S24', () => commit(harness, next), /n6 \(6\) is not a member any more/);
  });

  test('a member leaves before its successor has a vote', () => {
    const harness = begin();
    ask(harness, `ADD n6 ${place} REPLACE n1`, replacing);
    const next = withoutMember(replacing, nodeId(1));
    catches('S24', () => commit(harness, next), /n1 \(1\) loses its vote/);
  });

  test('a successor gets a vote, and the member stays', () => {
    const harness = begin();
    ask(harness, `ADD n6 ${place} REPLACE n1`, replacing);
    const next = joint(replacing, [1, 2, 3, 4, 5, 6].map(nodeId));
    catches('S24', () => commit(harness, next), /n6 has a vote, but n1 still has its own/);
  });

  test('a successor is removed, and added again in no other’s place', () => {
    const harness = begin();
    ask(harness, `ADD n6 ${place} REPLACE n1`, replacing);
    const without = withoutMember(replacing, six);
    ask(harness, 'REMOVE n6', without);
    const again = withLearner(without, added);
    ask(harness, `ADD n6 ${place}`, again);
    commit(harness, withVote(again, nodeId(7)));
  });

  test('a successor is added again, and forgets whose place it takes', () => {
    const harness = begin();
    ask(harness, `ADD n6 ${place} REPLACE n1`, replacing);
    const again = withLearner(withoutMember(replacing, six), added);
    ask(harness, `ADD n6 ${place}`, again);
    const next = withVote(again, nodeId(7));
    catches('S24', () => commit(harness, next), /n6 has a vote, but n1 still has its own/);
  });

  test('a member is somewhere else than asked', () => {
    const harness = begin();
    const moved = withAddress(configuration, { ...configuration.members[0]!, host: 'other' });
    catches(
      'S24',
      () => commit(harness, moved),
      /n1 \(1\) is at other:7001@17001, but no operator/,
    );
  });

  test('an operator is told that a change is done, and it isn’t', () => {
    const remove = () => ask(begin(), 'REMOVE n2');
    catches('S24', remove, /told that REMOVE n2 is done/);
  });
});

describe('S12: while the members change,', () => {
  const committing = (...synced: readonly number[]) => {
    const harness = new CheckerHarness(5, (runHistory) => new CommitDurabilityChecker(runHistory));
    harness.beginTerm();
    for (const id of [1, 2, 3, 4, 5]) change(harness, id, toFourAndFive);
    for (const id of synced) harness.sync(id);
    harness.commit(1, 2);
  };

  test('an entry is committed with two majorities', () => committing(1, 2, 4));

  test('the majority of the new voters is not enough', () => {
    catches('S12', () => committing(1, 4), /not durable on a majority/);
  });

  test('the majority of the old voters is not enough', () => {
    catches('S12', () => committing(1, 2, 3), /not durable on a majority/);
  });
});
