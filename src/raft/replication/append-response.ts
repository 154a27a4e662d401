import { INDEX_ZERO, type Index, type NodeId, TERM_ZERO } from '../../base/log/ids.ts';
import type { AppendEntriesResponse, SuspectResponse } from '../messages.ts';
import type { RaftState } from '../state.ts';

/** Builds the answer to AppendEntries. A suspect answers with a SuspectResponse, which doesn't count
 *  towards a commit. */
export function appendEntriesResponse(
  state: RaftState,
  to: NodeId,
  success: boolean,
  matchIndex: Index,
  hintIndex = INDEX_ZERO,
  hintTerm = TERM_ZERO,
): AppendEntriesResponse | SuspectResponse {
  const { id: from, currentTerm: term, incarnation } = state;
  if (state.isSuspect) {
    const kind = 'SuspectResponse';
    return { kind, from, to, term, incarnation, success, matchIndex, hintIndex, hintTerm };
  }
  const kind = 'AppendEntriesResponse';
  const isLoading = state.loading.isActive;
  return { kind, from, to, term, incarnation, success, matchIndex, hintIndex, hintTerm, isLoading };
}
