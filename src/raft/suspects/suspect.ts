import { assert } from '../../base/assert.ts';
import { INDEX_ZERO, type NodeId } from '../../base/log/ids.ts';
import type { Message, Reinstate, SuspectResponse } from '../messages.ts';
import { appendEntriesResponse } from '../replication/append-response.ts';
import type { RaftState } from '../state.ts';

// A node whose log was corrupt is a suspect. Its log may lack entries that it has acknowledged, so
// it doesn't vote, lead or count towards a majority until a leader has repaired the log.
// docs/internals/suspect-mode.md explains why this is safe.

/** Answers a request for a vote or pre-vote by saying that this node is a suspect, and so has no vote. */
export function answerAsSuspect(state: RaftState, to: NodeId): void {
  state.respond(appendEntriesResponse(state, to, false, INDEX_ZERO));
}

/** A leader has repaired this node's log. step.ts has checked the term. */
export function handleReinstate(state: RaftState, request: Reinstate): void {
  // Ignore the message if it is a duplicate, or was meant for an earlier process of this node. That
  // process may have had more entries than this one.
  if (!state.hardState.suspect || request.incarnation !== state.incarnation) return;
  // A snapshot is about to replace the log, so ignore the message. The leader sends it again once the
  // snapshot is acknowledged.
  if (state.durability.isResetting) return;
  assert(
    state.durability.stableIndex >= request.wholeIndex,
    () => `D3: whole at ${request.wholeIndex}, but ${state.durability.stableIndex} is durable`,
  );
  state.reinstate();
}

/** True for the messages that a suspect never sends, which prove that the sender's log is intact. */
const PROVES_NOT_SUSPECT: Record<Message['kind'], boolean> = {
  PreVote: true,
  PreVoteResponse: true,
  RequestVote: true,
  RequestVoteResponse: true,
  AppendEntries: true,
  AppendEntriesResponse: true,
  TimeoutNow: true,
  SuspectResponse: false,
  Reinstate: true,
  InstallSnapshot: true,
  InstallSnapshotResponse: false,
  ReceiveProgress: false,
  ReadRound: true,
  ReadRoundResponse: true,
  ReadIndex: true,
  ReadIndexResponse: true,
};

/** Notes that the sender is not a suspect, if its message proves that. */
export function noteNotSuspect(state: RaftState, { from, kind }: Message): void {
  if (PROVES_NOT_SUSPECT[kind]) state.peer(from)?.noteSuspect(false);
}

/** Notes that the sender is a suspect, unless the message is from an earlier process. */
export function noteSuspect(state: RaftState, { from, incarnation }: SuspectResponse): void {
  const peer = state.peer(from)!;
  if (incarnation < peer.incarnation) return;
  peer.runsAs(incarnation);
  peer.noteSuspect(true);
}
