import type { Entry } from '../../src/base/log/entry.ts';
import { incarnation, index, nodeId, term } from '../../src/base/log/ids.ts';
import type {
  AppendEntries,
  AppendEntriesResponse,
  PreVote,
  PreVoteResponse,
  Reinstate,
  RequestVote,
  RequestVoteResponse,
  SuspectResponse,
  TimeoutNow,
} from '../../src/raft/messages.ts';

// Messages as tests write them down, and the other way round.

export function preVote(
  from: number,
  to: number,
  ofTerm: number,
  last: readonly [index: number, term: number],
): PreVote {
  return {
    kind: 'PreVote',
    from: nodeId(from),
    to: nodeId(to),
    term: term(ofTerm),
    lastLogIndex: index(last[0]),
    lastLogTerm: term(last[1]),
  };
}

export function preVoteResponse(
  from: number,
  to: number,
  ofTerm: number,
  voteGranted: boolean,
): PreVoteResponse {
  return {
    kind: 'PreVoteResponse',
    from: nodeId(from),
    to: nodeId(to),
    term: term(ofTerm),
    voteGranted,
  };
}

export function requestVote(
  from: number,
  to: number,
  ofTerm: number,
  last: readonly [index: number, term: number],
  leadershipTransfer = false,
): RequestVote {
  return {
    ...preVote(from, to, ofTerm, last),
    kind: 'RequestVote',
    leadershipTransfer,
  };
}

export function requestVoteResponse(
  from: number,
  to: number,
  ofTerm: number,
  voteGranted: boolean,
): RequestVoteResponse {
  const response = preVoteResponse(from, to, ofTerm, voteGranted);
  return { ...response, kind: 'RequestVoteResponse' };
}

export function appendEntries(
  from: number,
  to: number,
  ofTerm: number,
  prev: readonly [index: number, term: number],
  entries: readonly Entry[] = [],
  leaderCommit = 0,
): AppendEntries {
  return {
    kind: 'AppendEntries',
    from: nodeId(from),
    to: nodeId(to),
    term: term(ofTerm),
    prevLogIndex: index(prev[0]),
    prevLogTerm: term(prev[1]),
    leaderCommit: index(leaderCommit),
    entries,
  };
}

export function acknowledgement(
  from: number,
  to: number,
  ofTerm: number,
  matchIndex: number,
  life = 1,
): AppendEntriesResponse {
  return {
    kind: 'AppendEntriesResponse',
    from: nodeId(from),
    to: nodeId(to),
    term: term(ofTerm),
    incarnation: incarnation(life),
    success: true,
    matchIndex: index(matchIndex),
    hintIndex: index(0),
    hintTerm: term(0),
    isLoading: false,
  };
}

export function refusal(
  from: number,
  to: number,
  ofTerm: number,
  rejected: number,
  hint: readonly [index: number, term: number],
  life = 1,
): AppendEntriesResponse {
  return {
    ...acknowledgement(from, to, ofTerm, rejected, life),
    success: false,
    hintIndex: index(hint[0]),
    hintTerm: term(hint[1]),
  };
}

export function timeoutNow(from: number, to: number, ofTerm: number): TimeoutNow {
  return { kind: 'TimeoutNow', from: nodeId(from), to: nodeId(to), term: term(ofTerm) };
}

/** As `acknowledgement`, from a suspect in this incarnation. */
export function suspectResponse(
  from: number,
  to: number,
  ofTerm: number,
  matchIndex: number,
  life: number,
): SuspectResponse {
  return {
    ...acknowledgement(from, to, ofTerm, matchIndex, life),
    kind: 'SuspectResponse',
  };
}

export function reinstate(
  from: number,
  to: number,
  ofTerm: number,
  life: number,
  wholeIndex: number,
): Reinstate {
  return {
    ...timeoutNow(from, to, ofTerm),
    kind: 'Reinstate',
    incarnation: incarnation(life),
    wholeIndex: index(wholeIndex),
  };
}

export { describe } from '../../src/sim/core/notation.ts';
