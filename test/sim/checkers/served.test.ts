import { describe, test } from 'node:test';
import { Entry, EntryType } from '../../../src/base/log/entry.ts';
import { index, term } from '../../../src/base/log/ids.ts';
import { ServedEntryChecker } from '../../../src/sim/checkers/storage/served-entries.ts';
import { CheckerHarness, catches, entryOf, setEntry } from './harness.ts';

describe('D4: only verified entries are sent', () => {
  const entries = () => [entryOf(1, 1), setEntry(2, 1, 'k', 'old'), setEntry(3, 1, 'k', 'new')];

  /** Node 1 leads, and has these three entries. */
  function leading(): CheckerHarness {
    const harness = new CheckerHarness(3, (runHistory) => new ServedEntryChecker(runHistory));
    harness.beginTerm(entries());
    return harness;
  }

  const serve = (harness: CheckerHarness, prevLogIndex: number, ...served: Entry[]) =>
    harness.send(1, { kind: 'AppendEntries', prevLogIndex: index(prevLogIndex), entries: served });

  test("accepts entries of the leader's log, from any index on", () => {
    const harness = leading();
    serve(harness, 0, ...entries());
    serve(harness, 2, ...entries().slice(2));
    serve(harness, 3);
  });

  test('reports a flipped bit', () => {
    const [, second] = entries();
    second!.record[second!.record.length - 1]! ^= 4;
    catches('D4', () => serve(leading(), 1, second!), /does not match its checksum/);
  });

  test('reports an intact entry from another index, as after a misdirected read', () => {
    const { record } = entries()[2]!;
    const misread = new Entry(index(2), term(1), EntryType.Command, record);
    catches('D4', () => serve(leading(), 1, misread), /in place of entry 2; its record says 3/);
    catches('D4', () => serve(leading(), 1, entries()[2]!), /in place of entry 2/);
  });

  test('reports an entry with the right index and term that was never in the log', () => {
    const other = setEntry(2, 1, 'k', 'odd');
    catches('D4', () => serve(leading(), 1, other), /differs from the entry in its own log/);
  });

  test('checks only the checksum if the leader was deposed in the same turn', () => {
    const harness = leading();
    harness.enterTerm(1, 2);
    harness.truncate(1, 2);
    harness.send(1, {
      kind: 'AppendEntries',
      term: term(1),
      prevLogIndex: index(1),
      entries: entries().slice(1),
    });
  });
});
