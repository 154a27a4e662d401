import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Entry } from '../../src/base/log/entry.ts';
import { index } from '../../src/base/log/ids.ts';
import { checkWindow } from '../../src/raft/invariants.ts';
import { entryOf, Harness } from './harness.ts';
import { appendEntries } from './say.ts';

const limits = { uncommittedBytesMax: 300, logWindowBytesMax: 100 };
const MEMORY_MAX = limits.uncommittedBytesMax + limits.logWindowBytesMax;
const TERMS = 5;

/** Entries of one leader, about as many bytes as it may have uncommitted. */
function entriesOf(term: number, from: number): readonly Entry[] {
  const entries: Entry[] = [];
  for (let bytes = 0, at = from; bytes < limits.uncommittedBytesMax; at++) {
    const entry = entryOf(at, term);
    entries.push(entry);
    bytes += entry.record.length;
  }
  return entries;
}

/** Node 1 has got entries from leaders of several terms, none of which could commit anything. */
function withManyLeaders(): Harness {
  const harness = Harness.withLogs([[1], [1], [1]], { limits });
  let last: readonly [number, number] = [1, 1];
  for (let term = 2; term < 2 + TERMS; term++) {
    const entries = entriesOf(term, last[0] + 1);
    harness.deliver(appendEntries(2 + (term % 2), 1, term, last, entries));
    harness.settle();
    last = [entries.at(-1)!.index, term];
  }
  return harness;
}

test('L8: entries that several leaders have left uncommitted do not all stay in memory', () => {
  const { log, commitIndex } = withManyLeaders().raft(1).state;
  assert.equal(commitIndex, 0);
  assert.ok(log.bytesInMemory <= MEMORY_MAX, `${log.bytesInMemory} bytes`);
  assert.ok(log.bytesInMemory > limits.uncommittedBytesMax, 'the latest entries stay');
});

test('a leader commits earlier entries that are no longer in memory', () => {
  const harness = withManyLeaders();
  const { state } = harness.raft(1);
  const inherited = state.log.lastIndex;
  assert.ok(state.log.firstIndexInMemory > 2);
  harness.elect(1);
  checkWindow(state);
  harness.until(
    () => state.commitIndex > inherited,
    () => {
      harness.timeout(1);
      harness.settle();
    },
  );
  assert.equal(state.asLeader!.uncommittedBytes, 0);
  assert.equal(harness.raft(2).status.log.termAt(index(2)), 2);
});
