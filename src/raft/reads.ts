import { INDEX_ZERO, type Incarnation, type Index, NOBODY, type NodeId } from '../base/log/ids.ts';
import type { Leader } from './leader.ts';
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
//
// Between nearby nodes, the next round starts when the last one is confirmed, so many reads share it.
// Between distant ones, that would cost up to a second round trip. So a round that isn't confirmed soon
// lets the next one start, and the answer to a round confirms all earlier ones too.

/** How long a round waits for the quickest voters, before the others are asked or the next starts. */
export const QUICKEST_WAIT_MS = 2;
/** One of this many rounds asks all voters at once, to find out whether others have become quicker. */
export const ROUNDS_PER_RACE = 32;
/** The most pending requests of one follower. It repeats a request that the leader has dropped. */
const ASKED_MAX = 1024;

/**
 * The rounds in which one node confirms its reads. A leader asks the voters, and a follower its leader.
 */
export class ReadRounds {
  /** The number of the last read round that was started. A process never reuses a number, so a late
   *  answer can't confirm a later round. */
  last = 0;
  /** The rounds up to this one are confirmed or given up. The later ones are open. */
  private closed = 0;
  /** The messages of the last round must be sent, for the first time or again. */
  isDue = false;
  /** When the last round has been open for `QUICKEST_WAIT_MS`; Infinity after that, and if it is closed. */
  slowAtMs = Number.POSITIVE_INFINITY;
  /** Whether the leader has left out some voters from the last round. */
  hasUnasked = false;
  /** An answer has arrived that may confirm an open round. */
  hasAnswer = false;
  /** Whether reads are waiting for the next round to start. */
  isWanted = false;
  /** The last round that was confirmed, and the index that must be applied before its reads are
   *  answered. */
  confirmed = 0;
  index: Index = INDEX_ZERO;

  get isOpen(): boolean {
    return this.last > this.closed;
  }

  /** When `runReadRounds` has something to do, unless an answer arrives first. */
  get dueMs(): number {
    return this.isWanted || this.hasUnasked ? this.slowAtMs : Number.POSITIVE_INFINITY;
  }

  awaits(round: number): boolean {
    return round > this.closed && round <= this.last;
  }

  /** @returns the round that confirms a read which begins now */
  want(): number {
    this.isWanted = true;
    return this.last + 1;
  }

  /** Sends the last round's messages again, because they or their answers may have been lost. */
  repeat(): void {
    this.isDue = this.isOpen;
  }

  /** Called when this node's role changes. Its pending reads then wait for a new round. */
  restart(): void {
    this.isWanted ||= this.isOpen;
    this.hasAnswer = false;
    this.close(this.last);
  }

  open(nowMs: number): void {
    this.last++;
    this.isDue = true;
    this.isWanted = false;
    this.slowAtMs = nowMs + QUICKEST_WAIT_MS;
  }

  confirm(round: number, index: Index): void {
    this.confirmed = round;
    this.index = index;
    this.close(round);
  }

  private close(round: number): void {
    this.closed = round;
    if (this.isOpen) return;
    this.isDue = false;
    this.hasUnasked = false;
    this.slowAtMs = Number.POSITIVE_INFINITY;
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

/** Starts a round that confirms waiting reads, and ends the open rounds that are confirmed. Runs in each
 *  turn. */
export function runReadRounds(state: RaftState, nowMs: number): void {
  const { asLeader: leader, reads } = state;
  if (reads.slowAtMs <= nowMs) {
    reads.slowAtMs = Number.POSITIVE_INFINITY;
    if (reads.hasUnasked) reads.repeat();
  }
  if (leader === null) {
    if (mayOpen(state)) reads.open(nowMs);
    if (reads.isDue && mayAskLeader(state)) askLeader(state);
    return;
  }
  if (leader.heartbeatDue) reads.repeat();
  confirmRound(leader);
  if (mayOpen(state)) {
    reads.open(nowMs);
    confirmRound(leader); // a single voter needs no messages
    if (reads.isDue && mayAskQuickest(leader)) askQuickest(leader);
  }
  if (reads.isDue) askVoters(leader);
}

/** Whether `runReadRounds` may have something to do. */
export function mayRunReadRounds(state: RaftState): boolean {
  const { reads, role } = state;
  if (mayOpen(state)) return true;
  if (!reads.isOpen) return false;
  return role === 'leader' ? reads.hasAnswer : reads.isDue && mayAskLeader(state);
}

const mayOpen = ({ reads }: RaftState): boolean =>
  reads.isWanted && reads.slowAtMs === Number.POSITIVE_INFINITY;

const mayAskLeader = ({ currentTerm, durability, leaderId }: RaftState): boolean =>
  leaderId !== NOBODY && durability.isTermDurable(currentTerm);

function confirmRound(leader: Leader): void {
  const { commitIndex, reads } = leader.state;
  reads.hasAnswer = false;
  if (!reads.isOpen || !leader.hasCommittedInTerm) return;
  const round = answeredRound(leader);
  if (!reads.awaits(round)) return;
  reads.confirm(round, commitIndex);
  for (const { asked, peer } of leader.followers) {
    while (asked.length > 0 && asked.peek()!.confirmedBy <= round) {
      giveIndex(leader, peer, asked.shift()!);
    }
  }
}

/** The last round that a majority has answered. */
function answeredRound(leader: Leader): number {
  return leader.reached(leader.state.reads.last, (progress) => progress.confirmedRound);
}

/** Whether the new round may leave out the slower voters. After a change of the leader or the members,
 *  the quickest ones may not be a majority. */
function mayAskQuickest(leader: Leader): boolean {
  const previous = leader.state.reads.last - 1;
  if (previous % ROUNDS_PER_RACE === 0) return false;
  return leader.reached(previous, (progress) => progress.quickRound) >= previous;
}

function askQuickest({ followers, state }: Leader): void {
  const { reads } = state;
  reads.isDue = false;
  reads.hasUnasked = true;
  for (const progress of followers)
    if (progress.quickRound === reads.last - 1) ask(state, progress);
}

function askVoters({ followers, state }: Leader): void {
  const { reads } = state;
  reads.isDue = false;
  reads.hasUnasked = false;
  for (const progress of followers) ask(state, progress);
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
  if (state.isSuspect) return;
  state.respond({ kind: 'ReadRoundResponse', from: state.id, to, term: state.currentTerm, round });
}

/** Each process numbers its rounds from 1. But only one process ever leads a term, so this
 *  answers a round of this leader. */
export function handleReadRoundResponse(leader: Leader, { from, round }: ReadRoundResponse): void {
  const { reads } = leader.state;
  const progress = leader.progressOf(from)!;
  if (round <= progress.confirmedRound) return;
  const isAwaited = reads.awaits(round);
  if (isAwaited) reads.hasAnswer = true;
  progress.confirmed(round, isAwaited && answeredRound(leader) < round);
}

/**
 * Handles a follower's request for a read index. The request proves that the follower was still in this
 * term after its reads arrived. If follower and leader form a majority, the leader answers without asking
 * the others.
 */
export function handleReadIndex(leader: Leader, { from, incarnation, round }: ReadIndex): void {
  const { state } = leader;
  const progress = leader.progressOf(from);
  if (progress === null) return;
  const { asked } = progress;
  const latest = asked.length === 0 ? null : asked.at(asked.length - 1);
  if (latest?.round === round && latest.incarnation === incarnation) return;
  if (leader.hasCommittedInTerm && state.quorum.isMajority(new Set([state.id, from]))) {
    giveIndex(leader, from, { incarnation, round });
  } else if (asked.length < ASKED_MAX) {
    asked.push({ incarnation, round, confirmedBy: state.reads.want() });
  }
}

function giveIndex({ state }: Leader, to: NodeId, asked: Omit<AskedIndex, 'confirmedBy'>): void {
  const { incarnation, round } = asked;
  const { commitIndex: index, currentTerm: term, id: from, outbox } = state;
  outbox.send({ kind: 'ReadIndexResponse', from, to, term, incarnation, round, index });
}

export function handleReadIndexResponse(state: RaftState, response: ReadIndexResponse): void {
  const { incarnation, reads, role } = state;
  const isAwaited = reads.awaits(response.round);
  if (role === 'leader' || !isAwaited || response.incarnation !== incarnation) return;
  reads.confirm(response.round, response.index);
}
