import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Index, index, term } from '../../src/base/log/ids.ts';
import { contradictedBy, contradicts } from '../../src/raft/contradiction.ts';
import type { Message } from '../../src/raft/messages.ts';
import type { RaftStatus } from '../../src/raft/status.ts';

/** The terms of the entries 0 to 6. The log begins after entry 2, and 5 is committed. */
const TERMS = [0, 1, 2, 2, 3, 3, 4];
const pointOf = (at: number, inTerm: number) => ({ index: index(at), term: term(inTerm) });
const log = { base: pointOf(2, 2), termAt: (at: Index) => term(TERMS[at]!) };

test('an entry contradicts a log if no log can have both', () => {
  const conflicts = (at: number) =>
    [1, 2, 3, 4].filter((inTerm) => contradicts(pointOf(at, inTerm), log, index(5)));
  assert.deepEqual(conflicts(1), [3, 4], 'before the base');
  assert.deepEqual(conflicts(2), [1, 3, 4]);
  assert.deepEqual(conflicts(5), [1, 2, 4]);
  assert.deepEqual(conflicts(6), [1, 2], 'after the commit index');
});

test("a leader's entries, heartbeats and snapshots are compared, unless its term is over", () => {
  const status = { commitIndex: 5, currentTerm: 5, log } as RaftStatus;
  const contradicted = (fields: object) =>
    contradictedBy(status, { term: 5, ...fields } as Message);
  const append = (prevLogIndex: number, prevLogTerm: number, ...terms: number[]) => {
    const entries = terms.map((inTerm, at) => pointOf(prevLogIndex + 1 + at, inTerm));
    return { kind: 'AppendEntries', prevLogIndex, prevLogTerm, entries };
  };
  assert.equal(contradicted(append(3, 2, 3, 3, 5)), 0, 'an uncommitted entry may be replaced');
  assert.equal(contradicted(append(3, 2, 3, 5)), 5);
  assert.equal(contradicted(append(0, 0, 5)), 5);
  assert.equal(contradicted(append(4, 5)), 5);
  assert.equal(contradicted({ ...append(4, 4), term: 4 }), 0);
  assert.equal(contradicted({ kind: 'InstallSnapshot', snapshot: pointOf(4, 5) }), 5);
  assert.equal(contradicted({ kind: 'InstallSnapshot', snapshot: pointOf(9, 5) }), 0);
});
