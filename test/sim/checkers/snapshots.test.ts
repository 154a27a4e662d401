import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { index } from '../../../src/base/log/ids.ts';
import { LogChecker } from '../../../src/sim/checkers/consensus/logs.ts';
import { StateMachineChecker } from '../../../src/sim/checkers/consensus/state-machines.ts';
import { SnapshotChecker } from '../../../src/sim/checkers/storage/snapshots.ts';
import { CheckerHarness, catches, entryOf, setEntry } from './harness.ts';

const three = [entryOf(1, 1), setEntry(2, 1, 'k', 'v'), setEntry(3, 1, 'k', 'w')];

describe('S21: snapshots', () => {
  const snapshots = () => new CheckerHarness(3, (runHistory) => new SnapshotChecker(runHistory));

  test('accepts a durable snapshot of committed entries', () => {
    const harness = snapshots();
    harness.beginTerm(three);
    harness.saveSnapshot(1, 2);
    harness.takeSnapshot(1, 2);
    harness.saveSnapshot(1, 3);
    harness.takeSnapshot(1, 3);
    assert.deepEqual(harness.runHistory.records[0]!.image.snapshot, { index: 3, term: 1 });
  });

  test('reports a snapshot of uncommitted entries', () => {
    const harness = snapshots();
    harness.beginTerm(three);
    harness.saveSnapshot(1, 4);
    catches('S21', () => harness.takeSnapshot(1, 4), /of term -1/);
  });

  test('reports a snapshot with another term than the committed entry', () => {
    const harness = snapshots();
    harness.beginTerm(three);
    catches('S21', () => harness.installSnapshot(2, 3, 2), /entry 3 of term 2.*is of term 1/);
  });

  test('reports a snapshot that is not durable', () => {
    const harness = snapshots();
    harness.beginTerm(three);
    catches('S21', () => harness.takeSnapshot(1, 3), /a power cut would leave none/);
  });

  test('reports a snapshot that is older than the previous one', () => {
    const harness = snapshots();
    harness.beginTerm(three);
    harness.installSnapshot(2, 3);
    catches('S21', () => harness.installSnapshot(2, 2), /entry 2, after one up to entry 3/);
  });
});

describe('replacing a log with a snapshot', () => {
  const logs = () => new CheckerHarness(3, (runHistory) => new LogChecker(runHistory));

  test('is allowed for a log that is too short or conflicts', () => {
    const harness = logs();
    harness.enterTerm(1, 1);
    harness.lead(1);
    harness.appendEntries(1, three);
    harness.commit(1, 3);
    harness.enterTerm(2, 2);
    harness.append(2, 2, 2, 2, 2);
    harness.reset(2, 3, 1);
    assert.equal(harness.runHistory.records[1]!.log.lastIndex, 3);
  });

  test('S17: is reported for a log that contains the last entry of the snapshot', () => {
    const harness = logs();
    harness.beginTerm(three);
    catches('S17', () => harness.reset(2, 2, 1), /although the log contains that entry/);
  });

  test('S4: is reported for the log of a leader', () => {
    const harness = logs();
    harness.beginTerm(three);
    catches('S4', () => harness.reset(1, 3, 1), /leads term 1 and replaces its own log/);
  });
});

describe('installing a snapshot in a state machine', () => {
  const machines = () => new CheckerHarness(3, (runHistory) => new StateMachineChecker(runHistory));
  const jump = (harness: CheckerHarness, id: number, from: number) => {
    const machine = harness.actor(id).machine!;
    Object.assign(harness.actor(id), { machine: { lastApplied: index(3), hash: () => from } });
    return machine;
  };

  test('accepts the state that other nodes had at that entry', () => {
    const harness = machines();
    harness.beginTerm(three);
    for (const at of [1, 2, 3]) harness.apply(1, at);
    jump(harness, 2, harness.actor(1).machine!.hash());
    harness.installSnapshot(2, 3);
  });

  test('S21: reports another state', () => {
    const harness = machines();
    harness.beginTerm(three);
    for (const at of [1, 2, 3]) harness.apply(1, at);
    jump(harness, 2, 5);
    catches('S21', () => harness.installSnapshot(2, 3), /has the hash 5/);
  });

  test('S9: reports a jump back, or to an index without a snapshot', () => {
    const harness = machines();
    harness.beginTerm(three);
    for (const at of [1, 2, 3]) harness.apply(1, at);
    catches(
      'S9',
      () => harness.installSnapshot(1, 2),
      /snapshot up to entry 2, and lastApplied goes from 3 to 3/,
    );
    catches(
      'S9',
      () => harness.installSnapshot(2, 3),
      /snapshot up to entry 3, and lastApplied goes from 0 to 0/,
    );
  });
});
