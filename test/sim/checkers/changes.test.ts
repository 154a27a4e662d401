import { describe, test } from 'node:test';
import { defaultLimits } from '../../../src/base/limits.ts';
import { type Entry, EntryType, sealEntry, unsealedRecord } from '../../../src/base/log/entry.ts';
import { encodeFeatureLevel } from '../../../src/base/log/feature-level.ts';
import { index, revision, term } from '../../../src/base/log/ids.ts';
import type { Change } from '../../../src/kv/changes/history.ts';
import { StateMachine } from '../../../src/kv/state-machine.ts';
import { ChangesChecker } from '../../../src/sim/checkers/clients/changes.ts';
import { CheckerHarness, catches, setEntry } from './harness.ts';

const raise = sealEntry(
  unsealedRecord(encodeFeatureLevel(3)),
  EntryType.FeatureLevel,
  term(1),
  index(1),
);
const entries = [raise, setEntry(2, 1, 'a', 'one'), setEntry(3, 1, 'b', 'two')];

/** Node 1 has applied all entries. */
function applied(): CheckerHarness {
  const harness = new CheckerHarness(2, (runHistory) => new ChangesChecker(runHistory));
  harness.beginTerm(entries);
  for (const at of [1, 2, 3]) harness.apply(1, at);
  return harness;
}

/** What clients report after node 1 has applied all entries. */
function reader(): ChangesChecker {
  let checker: ChangesChecker | null = null;
  const harness = new CheckerHarness(1, (runHistory) => {
    checker = new ChangesChecker(runHistory);
    return checker;
  });
  harness.beginTerm(entries);
  for (const at of [1, 2, 3]) harness.apply(1, at);
  return checker!;
}

const one: Change = { revision: revision(1), kind: 'set', key: 'a', value: 'one' };
const two: Change = { revision: revision(2), kind: 'set', key: 'b', value: 'two' };

/** Node 2 receives a snapshot of a machine that has applied these entries. */
function install(
  harness: CheckerHarness,
  own: readonly Entry[],
  historyBytesMax = defaultLimits.historyBytesMax,
): void {
  const machine = new StateMachine(undefined, { ...defaultLimits, historyBytesMax });
  for (const entry of own) machine.apply(entry);
  harness.actor(2).machine = machine;
  harness.installSnapshot(2, own.length);
}

describe('R6, the history of changes', () => {
  test('is the same on all nodes', () => {
    const harness = applied();
    install(harness, entries);
    install(harness, entries.slice(0, 2));
  });

  test('has a wrong change', () => {
    const other = [...entries.slice(0, 2), setEntry(3, 1, 'b', 'three')];
    const words = /n2 installs a snapshot up to 3, .* has set b three at revision 2, not set b two/;
    catches('R6', () => install(applied(), other), words);
  });

  test('lacks a change', () => {
    const noop = sealEntry(unsealedRecord(new Uint8Array()), EntryType.Noop, term(1), index(3));
    const short = [...entries.slice(0, 2), noop];
    catches('R6', () => install(applied(), short), /has no other change, not set b two/);
  });

  test('begins later than the limit demands', () => {
    catches('R6', () => install(applied(), entries, 30), /begins at revision 2, not 1/);
  });
});

describe('R6, clients that follow changes', () => {
  test('get each change once and in order', () => {
    const checker = reader();
    checker.changesRead({ prefix: '', from: 1, next: 2, changes: [one] });
    checker.changesRead({ prefix: '', from: 2, next: 3, changes: [two] });
    checker.changesRead({ prefix: 'b', from: 1, next: 3, changes: [two] });
    // The next node hasn't got so far yet.
    checker.changesRead({ prefix: '', from: 3, next: 3, changes: [] });
  });

  test('miss a change', () => {
    const report = { prefix: '', from: 1, next: 3, changes: [two] };
    catches('R6', () => reader().changesRead(report), /has set b two .*, not set a one/);
  });

  test('get a change twice', () => {
    const report = { prefix: '', from: 2, next: 3, changes: [one, two] };
    catches('R6', () => reader().changesRead(report), /has set a one .*, not set b two/);
  });

  test('continue after changes that are still to come', () => {
    const report = { prefix: '', from: 3, next: 5, changes: [] };
    catches('R6', () => reader().changesRead(report), /can't continue there/);
  });

  test('are told a revision where no history begins', () => {
    reader().changesLost({ from: 0, begin: 1 });
    catches('R6', () => reader().changesLost({ from: 1, begin: 2 }), /no history began there/);
  });
});
