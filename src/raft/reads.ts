import { INDEX_ZERO, type Incarnation, type Index, NOBODY } from '../base/ids.ts';
import { mayReinstate } from './leader.ts';
import type { ReadIndex, ReadIndexResponse, ReadRound, ReadRoundResponse } from './messages.ts';
import type { Progress } from './progress.ts';
import type { RaftState } from './state.ts';

// Linearizable reads without a log entry (dissertation §6.4).
//
// A leader may have been deposed without knowing it. So a read waits for a round of messages that starts
// after it arrived: a majority is still in the leader's term, so until then no later leader can have
// committed anything. The read is answered from a state that has the leader's commitIndex. One round
// confirms all reads that were waiting when it started.
//
// A round needs only a majority's answers, so the leader first asks only the voters that were quickest in
// the previous round. It asks the others if the round isn't confirmed soon.

/** How long a round waits for the quickest voters, before the others are asked too. */
export const QUICKEST_WAIT_MS = 2;
/** One of this many rounds asks all voters at once, to find out whether others have become quicker. */
export const ROUNDS_PER_RACE = 32;

/**
 * The rounds in which one node confirms its reads. A leader asks the voters, and a follower its leader.
 */
export class ReadRounds {
  /** The number of the last read round that was started. A process never reuses a number, so a late
   *  answer can't confirm a later round. */
  last = 0;
  /** The last round is not confirmed yet. Only one round is open at a time. */
  isOpen = false;
  /** The messages of the open round must be sent, for the first time or again. */
  isDue = false;
  /** When the leader asks the voters that it has left out of the open round; Infinity if there are
   *  none. */
  othersDueMs = Number.POSITIVE_INFINITY;
  /** An answer has arrived that may confirm the open round. */
  hasAnswer = false;
  /** Whether reads are waiting for the next round to start. */
  isWanted = false;
  /** The last round that was confirmed, and the index that must be applied before its reads are
   *  answered. */
  confirmed = 0;
  index: Index = INDEX_ZERO;

  /** @returns the round that confirms a read which begins now */
  want(): number {
    this.isWanted = true;
    return this.last + 1;
  }

  /** Sends the open round's messages again, because they or their answers may have been lost. */
  repeat(): void {
    this.isDue = this.isOpen;
  }

  /** Called when this node's role changes. Its pending reads then wait for a new round. */
  restart(): void {
    this.isWanted ||= this.isOpen;
    this.close();
  }

  open(): void {
    this.last++;
    this.isOpen = true;
    this.isDue = true;
    this.isWanted = false;
  }

  confirm(index: Index): void {
    this.confirmed = this.last;
    this.index = index;
    this.close();
  }

  private close(): void {
    this.isOpen = false;
    this.isDue = false;
    this.othersDueMs = Number.POSITIVE_INFINITY;
  }
}

/** A follower's request for a read index, which the leader has not answered yet. */
export interface AskedIndex {
  readonly incarnation: Incarnation;
  /** The number that the follower gave its request. */
  readonly round: number;
  /** The read round of this leader that must be confirmed before the leader answers the follower. */
  readonly confirmedBy: number;
}

/** Starts a round that confirms waiting reads, and ends the open round once it is confirmed. Runs in each
 *  turn. */
export function runReadRounds(state: RaftState, nowMs: number): void {
  const { reads, role } = state;
  if (role !== 'leader') {
    if (reads.isWanted && !reads.isOpen) reads.open();
    if (reads.isDue && mayAskLeader(state)) askLeader(state);
    return;
  }
  if (state.heartbeatDue || reads.othersDueMs <= nowMs) reads.repeat();
  confirmRound(state);
  if (reads.isWanted && !reads.isOpen) {
    reads.open();
    confirmRound(state); // a single voter needs no messages
    if (reads.isDue && mayAskQuickest(state)) askQuickest(state, nowMs);
  }
  if (reads.isDue) askVoters(state);
}

/** Whether `runReadRounds` may have something to do. */
export function mayRunReadRounds(state: RaftState): boolean {
  const { reads, role } = state;
  if (!reads.isOpen) return reads.isWanted;
  return role === 'leader' ? reads.hasAnswer : reads.isDue && mayAskLeader(state);
}

const mayAskLeader = ({ currentTerm, durability, leaderId }: RaftState): boolean =>
  leaderId !== NOBODY && durability.isTermDurable(currentTerm);

function confirmRound(state: RaftState): void {
  const { commitIndex, peers, reads } = state;
  reads.hasAnswer = false;
  if (!reads.isOpen || !mayGiveIndex(state)) return;
  if (!hasMajority(state)) return;
  reads.confirm(commitIndex);
  for (const progress of peers) {
    const { asked, peer } = progress;
    if (asked === null || asked.confirmedBy > reads.confirmed) continue;
    progress.asked = null;
    giveIndex(state, peer, asked);
  }
}

/** Whether a majority has answered the last round. */
function hasMajority({ quorum, reads }: RaftState): boolean {
  return quorum.reached(reads.last, (progress) => progress.confirmedRound) >= reads.last;
}

/** §8: a new leader doesn't know what its predecessors have committed until it has committed an entry of
 *  its own term. */
const mayGiveIndex = mayReinstate;

/** Whether the new round may leave out the slower voters. After a change of the leader or the members,
 *  the quickest ones may not be a majority. */
function mayAskQuickest({ quorum, reads }: RaftState): boolean {
  const previous = reads.last - 1;
  if (previous % ROUNDS_PER_RACE === 0) return false;
  return quorum.reached(previous, (progress) => progress.quickRound) >= previous;
}

function askQuickest(state: RaftState, nowMs: number): void {
  const { peers, reads } = state;
  reads.isDue = false;
  reads.othersDueMs = nowMs + QUICKEST_WAIT_MS;
  for (const progress of peers) if (progress.quickRound === reads.last - 1) ask(state, progress);
}

function askVoters(state: RaftState): void {
  const { peers, reads } = state;
  reads.isDue = false;
  reads.othersDueMs = Number.POSITIVE_INFINITY;
  for (const progress of peers) ask(state, progress);
}

function ask(state: RaftState, { confirmedRound, peer: to }: Progress): void {
  const { currentTerm: term, id: from, outbox, quorum, reads } = state;
  if (confirmedRound === reads.last || !quorum.has(to)) return;
  outbox.send({ kind: 'ReadRound', from, to, term, round: reads.last });
}

function askLeader(state: RaftState): void {
  const { currentTerm: term, id: from, incarnation, leaderId: to, outbox, reads } = state;
  reads.isDue = false;
  outbox.send({ kind: 'ReadIndex', from, to, term, incarnation, round: reads.last });
}

/**
 * Confirms to the leader that this node is still in its term, and promises nothing else. As for the other
 * handlers, step.ts has checked that the message has the current term.
 */
export function handleReadRound(state: RaftState, { from: to, round }: ReadRound): void {
  const { currentTerm: term, durability, id: from, outbox } = state;
  if (state.isSuspect) return;
  const response = { kind: 'ReadRoundResponse', from, to, term, round } as const;
  if (durability.isTermDurable(term)) outbox.send(response);
  else outbox.promise(response);
}

export function handleReadRoundResponse(state: RaftState, response: ReadRoundResponse): void {
  const progress = state.peer(response.from)!;
  if (response.round <= progress.confirmedRound) return;
  // An answer to an earlier round changes nothing: other voters have already confirmed that one.
  if (response.round === state.reads.last) {
    if (!hasMajority(state)) progress.quickRound = response.round;
    state.reads.hasAnswer = true;
  }
  progress.confirmedRound = response.round;
}

/**
 * Handles a follower's request for a read index. The request proves that the follower was still in this
 * term after its reads arrived. If follower and leader form a majority, the leader answers without asking
 * the others.
 */
export function handleReadIndex(state: RaftState, { from, incarnation, round }: ReadIndex): void {
  const progress = state.peer(from);
  if (state.role !== 'leader' || progress === null) return;
  // A repeated request must not delay the answer to the first one.
  if (progress.asked?.round === round && progress.asked.incarnation === incarnation) return;
  if (mayGiveIndex(state) && state.quorum.hasAll(new Set([state.id, from]))) {
    giveIndex(state, from, { incarnation, round });
  } else {
    progress.asked = { incarnation, round, confirmedBy: state.reads.want() };
  }
}

function giveIndex(
  state: RaftState,
  to: ReadIndexResponse['to'],
  { incarnation, round }: Pick<AskedIndex, 'incarnation' | 'round'>,
): void {
  const { commitIndex: index, currentTerm: term, id: from, outbox } = state;
  outbox.send({ kind: 'ReadIndexResponse', from, to, term, incarnation, round, index });
}

export function handleReadIndexResponse(state: RaftState, response: ReadIndexResponse): void {
  const { incarnation, reads, role } = state;
  const isAwaited = reads.isOpen && response.round === reads.last;
  if (role === 'leader' || !isAwaited || response.incarnation !== incarnation) return;
  reads.confirm(response.index);
}
