import type { Index, NodeId, Term } from '../../base/ids.ts';
import type { AppendEntriesResponse, SuspectResponse } from '../messages.ts';
import type { RaftState } from '../state.ts';

/** Builds the answer to AppendEntries. A suspect answers with a SuspectResponse, which doesn't count
 *  towards a commit. */
export function appendEntriesResponse(
  state: RaftState,
  to: NodeId,
  success: boolean,
  matchIndex: Index,
  hintIndex: Index,
  hintTerm: Term,
): AppendEntriesResponse | SuspectResponse {
  const { id: from, currentTerm: term, incarnation } = state;
  if (!state.isSuspect) {
    return {
      kind: 'AppendEntriesResponse',
      from,
      to,
      term,
      incarnation,
      success,
      matchIndex,
      hintIndex,
      hintTerm,
      isLoading: state.loading.isActive,
    };
  }
  return {
    kind: 'SuspectResponse',
    from,
    to,
    term,
    incarnation,
    success,
    matchIndex,
    hintIndex,
    hintTerm,
  };
}
