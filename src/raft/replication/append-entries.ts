import { assert } from '../../base/assert.ts';
import {
  INDEX_ZERO,
  type Index,
  indexPlus,
  NO_INCARNATION,
  NOBODY,
  type NodeId,
  type Term,
} from '../../base/log/ids.ts';
import type { FreeMessage } from '../effects.ts';
import type { AppendEntries } from '../messages.ts';
import { becomeFollower } from '../roles.ts';
import type { RaftState } from '../state.ts';
import { appendEntriesResponse } from './append-response.ts';

// What a follower does with AppendEntries (§5.3, and "Receiver implementation" in Figure 2).

/** Figure 2, AppendEntries RPC. Step 1, the check of the term, was made in step.ts. */
export function handleAppendEntries(state: RaftState, nowMs: number, request: AppendEntries): void {
  hearLeader(state, nowMs, request.from);

  // Step 2: refuse if the log has no entry at prevLogIndex whose term matches prevLogTerm.
  if (!state.log.matches(request.prevLogIndex, request.prevLogTerm)) {
    refuse(state, request.from, request.prevLogIndex, request.prevLogTerm);
    return;
  }
  // The last index that this request covers. Later entries of this log may differ from the
  // leader's.
  const lastNewIndex = indexPlus(request.prevLogIndex, request.entries.length);
  assertContiguous(state, request, lastNewIndex);
  appendNewEntries(state, request);

  // Step 5: commit up to the minimum of leaderCommit and the index of the request's last entry. The last
  // entry of this log must not be used, because it may differ from the leader's.
  const commitIndex = Math.min(request.leaderCommit, lastNewIndex) as Index;
  if (commitIndex > state.commitIndex) state.commitTo(commitIndex);
  acknowledge(state, request.from, lastNewIndex, request.entries.length === 0);
}

/** Steps 3 and 4: delete conflicting entries, and append those that are missing. Matching entries
 *  stay, because the request may be an old one and the log may have grown since. */
function appendNewEntries(state: RaftState, request: AppendEntries): void {
  const { entries } = request;
  let at = 0;
  while (at < entries.length && state.log.matches(entries[at]!.index, entries[at]!.term)) at++;
  if (at === entries.length) return;

  const first = entries[at]!.index;
  if (first <= state.log.lastIndex) truncate(state, first);
  for (; at < entries.length; at++) state.log.append(entries[at]!);
  state.appended(first);
}

function truncate(state: RaftState, from: Index): void {
  assert(
    from > state.commitIndex,
    () => `S17: node ${state.id} would remove ${from}, but ${state.commitIndex} is committed`,
  );
  state.log.truncate(from);
  state.durability.truncated(from);
  state.trace?.({ kind: 'truncate', node: state.id, term: state.currentTerm, from });
}

/** §5.2: a message from the leader of this term restarts the election timer, and ends a campaign. */
export function hearLeader(state: RaftState, nowMs: number, leader: NodeId): void {
  followLeader(state, nowMs, leader);
  // Beyond Figure 2: loading.ts and reads.ts.
  state.followLoading(nowMs);
  state.reads.repeat();
}

/** Recognizes the leader of the current term, and postpones the next election. */
export function followLeader(state: RaftState, nowMs: number, leader: NodeId): void {
  state.recognizeLeader(leader);
  // §5.2: "the candidate recognizes the leader as legitimate and returns to follower state".
  const follower = becomeFollower(state, nowMs, state.currentTerm, 'heard the leader');
  const isChange = follower.leaderId !== leader;
  follower.follow(leader, state.peer(leader)?.incarnation ?? NO_INCARNATION);
  if (isChange) state.trace?.({ kind: 'leader', node: state.id, term: state.currentTerm, leader });
  state.electionTimer.leaderHeard(nowMs);
}

/**
 * Tells the leader that this log equals its own up to `index`. That promises that these entries are
 * durable (D1). This log may be longer, but its entries after `index` may differ from the leader's.
 */
export function acknowledge(
  state: RaftState,
  to: NodeId,
  index: Index,
  isHeartbeat: boolean,
): void {
  const { durability } = state;
  // A heartbeat is answered at once, for the entries that are already durable. Otherwise a slow
  // fsync would look like a lost follower. The entries in progress are acknowledged later.
  const claimed = isHeartbeat && index > durability.stableIndex ? durability.stableIndex : index;
  const response = appendEntriesResponse(state, to, true, claimed);
  const durable = durability.isTermDurable(state.currentTerm) && claimed <= durability.stableIndex;
  if (durable) state.outbox.send(response);
  else state.outbox.promiseAcknowledgement(response);
}

/** Refuses an AppendEntries, because the log has no matching entry (§5.3) or the request is of an earlier
 *  term (§5.1). */
export function refuse(state: RaftState, to: NodeId, prevLogIndex: Index, prevLogTerm: Term): void {
  const { log } = state;
  // The hint for the leader is never before the log's base: entries up to there are committed, so the
  // logs agree.
  const mayAgreeAt = log.findConflictByTerm(prevLogIndex, prevLogTerm);
  const hintIndex = Math.max(mayAgreeAt, log.base.index) as Index;
  const hintTerm = log.termAt(hintIndex);
  state.respond(appendEntriesResponse(state, to, false, prevLogIndex, hintIndex, hintTerm));
}

/** Asserts that the request's entries follow prevLogIndex without a gap. The log checks their terms
 *  (S18). */
function assertContiguous(state: RaftState, request: AppendEntries, lastNewIndex: Index): void {
  const { entries } = request;
  if (entries.length === 0) return;
  const first = entries[0]!;
  const last = entries[entries.length - 1]!;
  assert(
    first.index === request.prevLogIndex + 1 &&
      last.index === lastNewIndex &&
      last.term <= state.currentTerm,
    () => `AppendEntries after ${request.prevLogIndex} contains ${first.index}..${last.index}`,
  );
}

/** The message that a follower sends while it is too busy to read heartbeats, so that the leader keeps
 *  its quorum. It acknowledges no entry, so only its term must be durable (S3). */
export function stillFollowing(state: RaftState): readonly FreeMessage[] {
  const { currentTerm, durability, leaderId } = state;
  if (leaderId === NOBODY || !durability.isTermDurable(currentTerm)) return [];
  return [appendEntriesResponse(state, leaderId, true, INDEX_ZERO)];
}
