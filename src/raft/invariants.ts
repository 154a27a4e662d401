import { assert } from '../base/assert.ts';
import {
  INDEX_ZERO,
  type Incarnation,
  type Index,
  NOBODY,
  type NodeId,
  type Term,
} from '../base/log/ids.ts';
import type { HardState } from '../base/log/persist.ts';
import type { LogPoint } from '../base/log/snapshot.ts';
import { type TermRun, TermRuns } from '../base/log/term-runs.ts';
import type { Leader } from './leader.ts';
import type { RaftState } from './state.ts';
import type { Role } from './trace.ts';

// The invariants of a single node. They are all checked here, not where the state changes. SPEC.md
// explains the numbers S1 to S22.

/** Checks the invariants of the current state. Runs once in each turn, also in production. */
export function checkState(state: RaftState): void {
  const leader = state.asLeader;
  const what = brokenRule(state) ?? (leader === null ? null : brokenLeaderRule(leader));
  if (what !== null) report(state, what);
}

/** A separate function, so that passing checks allocate nothing. */
function report({ id, role, currentTerm }: RaftState, what: string): void {
  assert(false, () => `node ${id}, ${role} in term ${currentTerm}: ${what}`);
}

function brokenRule(state: RaftState): string | null {
  const { appliedIndex: applied, commitIndex: commit, currentTerm, log, role, stableIndex } = state;
  const { base, configurations, lastIndex, lastTerm } = log;
  const snapshot = state.snapshot?.index ?? INDEX_ZERO;
  if (applied > commit || commit > lastIndex) return 'S10: applied <= commit <= last';
  if (base.index > snapshot || snapshot > commit) return 'S10: base <= snapshot <= commit';
  if (base.term > lastTerm) return 'S18: the base is of a later term than the last';
  if (lastTerm > currentTerm) return 'S18: the last entry is of a later term';
  if (stableIndex > lastIndex) return 'stableIndex <= lastIndex';
  if (state.durability.durable.currentTerm > currentTerm) return 'S3: durable term <= current term';
  if (log.firstIndexInMemory > Math.max(stableIndex, base.index) + 1)
    return 'entries that are not durable are in memory';
  if (log.clusterLevel > state.featureLevel)
    return 'this build supports the feature level in its log';
  if (role === 'leader' && log.clusterLevel < state.oldestLevel)
    return "S23: a leader's log has the oldest level that is supported";
  if (state.isSuspect && role !== 'follower') return 'D3: a suspect follows';
  if (state.hardState.suspect && !state.isSuspect)
    return 'D3: a suspect is one in its durable state, too';
  if (state.membership !== configurations.membership)
    return 'S20: the latest configuration in the log is in force';
  if (configurations.since > lastIndex) return 'S20: it is in the log';
  if (role === 'candidate' && state.votedFor !== state.id) return 'S2: a candidate has voted';
  if (role === 'candidate' && !state.mayCampaign) return 'S20: only a voter campaigns';
  return null;
}

function brokenLeaderRule({ followers, state, termStart }: Leader): string | null {
  const { commitIndex, currentTerm, durability, id, limits, log } = state;
  if (state.votedFor !== id) return 'S2: a leader has voted for itself';
  if (state.leaderOfTerm !== id) return 'S1: a leader leads its term';
  if (!durability.isTermDurable(currentTerm)) return 'S3: a leader has a durable term';
  if (log.lastTerm !== currentTerm) return '§8: a leader has started its term with an entry';
  if (log.firstIndexInMemory > Math.max(termStart, commitIndex + 1))
    return 'L8: a leader keeps what it counts as uncommitted';
  for (const progress of followers) {
    const { inflights, nextIndex } = progress;
    const isSuspect = progress.standing === 'suspect';
    if (progress.matchIndex >= nextIndex) return 'S16: matchIndex < nextIndex';
    if (progress.state === 'snapshot' && nextIndex > log.base.index)
      return 'L7: only a follower that needs removed entries gets a snapshot';
    if (isSuspect && progress.countedIndex !== INDEX_ZERO) return 'D3: a suspect does not count';
    if (isSuspect && progress.wholeIndex === INDEX_ZERO) return 'D3: a suspect has a wholeIndex';
    if (nextIndex > log.lastIndex + 1) return 'nextIndex <= lastIndex + 1';
    if (progress.state !== 'replicate' && inflights.count > 0) return 'a probe has no pipeline';
    if (inflights.count > limits.inflightMessagesMax) return 'L8: messages in flight are bounded';
  }
  return null;
}

/** Checks every entry in memory. This is slow, so only tests and the simulator call it. */
export function checkWindow(state: RaftState): void {
  let bytes = 0;
  let { firstIndexInMemory: at } = state.log;
  for (; at <= state.log.lastIndex; at = (at + 1) as Index) {
    const entry = state.log.entryAt(at);
    assert(
      entry.index === at && entry.term === state.log.termAt(at),
      () => `S18: entry ${entry.index} of term ${entry.term} stands at ${at}`,
    );
    bytes += entry.record.length;
  }
  assert(bytes === state.log.bytesInMemory, () => `window: ${bytes} bytes are in memory`);
}

interface Match {
  readonly index: Index;
  readonly incarnation: Incarnation;
}

/** The state of a node at one moment, to be compared with a later one. */
export interface Observation {
  readonly role: Role;
  readonly hardState: HardState;
  readonly commitIndex: Index;
  readonly base: LogPoint;
  readonly snapshotIndex: Index;
  readonly lastIndex: Index;
  readonly termRuns: readonly TermRun[];
  readonly durableTerm: Term;
  readonly leaderOfTerm: NodeId;
  /** What this node knew about the log of each follower, if it led. */
  readonly matches: ReadonlyMap<NodeId, Match>;
}

export function observe(state: RaftState): Observation {
  return {
    role: state.role,
    hardState: state.hardState,
    commitIndex: state.commitIndex,
    base: state.log.base,
    snapshotIndex: state.snapshot?.index ?? INDEX_ZERO,
    lastIndex: state.log.lastIndex,
    termRuns: state.log.termRuns(),
    durableTerm: state.durability.durable.currentTerm,
    leaderOfTerm: state.leaderOfTerm,
    matches: new Map(
      state.asLeader?.followers.map(({ peer, matchIndex: index, incarnation }) => [
        peer,
        { index, incarnation },
      ]),
    ),
  };
}

/** Checks that a node's state has changed only in legal ways between two observations of the same
 *  process. */
export function checkTransition(before: Observation, after: Observation): void {
  const holds = (ok: boolean, what: string) => assert(ok, () => what);
  const termBefore = before.hardState.currentTerm;
  const termAfter = after.hardState.currentTerm;
  const sameTerm = termBefore === termAfter;

  holds(termAfter >= termBefore, `S3: term ${termBefore} -> ${termAfter}`);
  holds(after.durableTerm >= before.durableTerm, 'S3: the durable term decreases');
  holds(before.hardState.suspect || !after.hardState.suspect, 'D3: only a start finds corruption');
  holds(after.commitIndex >= before.commitIndex, 'S8: commitIndex decreases');
  holds(
    sharesPrefix(before, after, before.commitIndex),
    `S17: a committed entry up to ${before.commitIndex} was replaced`,
  );
  holds(after.base.index >= before.base.index, 'S18: the base goes back');
  holds(after.snapshotIndex >= before.snapshotIndex, 'S21: the snapshot goes back');
  holds(keepsWhatMatches(before, after), 'S17: a reset removed entries that match the snapshot');
  if (!sameTerm) return;

  const { votedFor } = before.hardState;
  holds(votedFor === NOBODY || votedFor === after.hardState.votedFor, 'S2: a vote was changed');
  holds(
    before.leaderOfTerm === NOBODY || before.leaderOfTerm === after.leaderOfTerm,
    'S1: the leader of the term was changed',
  );
  if (before.role !== 'leader' || after.role !== 'leader') return;
  holds(sharesPrefix(before, after, before.lastIndex), 'S4: a leader changed its own log');
  holds(
    after.commitIndex === before.commitIndex ||
      new TermRuns(after.termRuns, after.base).termAt(after.commitIndex) === termAfter,
    `S11: a leader committed ${after.commitIndex}, an entry of an earlier term, by counting`,
  );
  for (const [peer, match] of before.matches) {
    const now = after.matches.get(peer);
    if (now === undefined) continue;
    const isSameProcess = now.incarnation === match.incarnation;
    holds(!isSameProcess || now.index >= match.index, `S16: match ${match.index} -> ${now.index}`);
  }
}

/** Whether the node has kept the entries after a snapshot's last entry, as it must if its log had that
 *  entry (§7: "retain log entries following"). */
function keepsWhatMatches(before: Observation, after: Observation): boolean {
  const { base, lastIndex } = after;
  const isInLog = base.index > before.base.index && base.index <= before.lastIndex;
  if (!isInLog || lastIndex >= before.lastIndex) return true;
  return new TermRuns(before.termRuns, before.base).termAt(base.index) !== base.term;
}

/** Whether the logs before and after a step have the same terms up to `upTo`. Entries that either log has
 *  compacted are not compared. */
function sharesPrefix(before: Observation, after: Observation, upTo: Index): boolean {
  if (after.lastIndex < upTo) return false;
  const from = Math.max(before.base.index, after.base.index) as Index;
  if (upTo < from) return true;
  const one = runsFrom(before, from, upTo);
  const other = runsFrom(after, from, upTo);
  return (
    one.length === other.length &&
    one.every((run, i) => run.from === other[i]!.from && run.term === other[i]!.term)
  );
}

/** The terms of the entries from `from` to `upTo`, run-length encoded. */
function runsFrom({ termRuns, base }: Observation, from: Index, upTo: Index): readonly TermRun[] {
  const term = new TermRuns(termRuns, base).termAt(from);
  return [{ term, from }, ...termRuns.filter((run) => run.from > from && run.from <= upTo)];
}
