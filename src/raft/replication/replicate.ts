import { assert } from '../../base/assert.ts';
import type { Entry } from '../../base/log/entry.ts';
import { type Index, indexPlus } from '../../base/log/ids.ts';
import { advanceCommit } from '../commit.ts';
import type { ReadEntries } from '../effects.ts';
import { continueTransfer } from '../election/leadership-transfer.ts';
import type { Leader } from '../leader.ts';
import type { RaftLog } from '../log.ts';
import type {
  AppendEntries,
  AppendEntriesResponse,
  InstallSnapshotResponse,
  SuspectResponse,
} from '../messages.ts';
import type { Progress } from '../progress.ts';
import {
  followSnapshot,
  readSnapshots,
  sendSnapshot,
  snapshotHeartbeat,
} from '../snapshots/send-snapshot.ts';
import type { RaftState } from '../state.ts';
import { rateAllows, sendCost } from './catch-up.ts';

// How a leader replicates its log (§5.3, and "Rules for Servers, Leaders" in Figure 2).

const NO_ENTRIES: readonly Entry[] = [];

/**
 * Sends each follower the entries and heartbeats that are due. It runs once in each turn, so all
 * proposals of a turn share one AppendEntries, and the leader's own disk writes them at the same
 * time (dissertation §10.2.1).
 */
export function replicate(leader: Leader, nowMs: number): void {
  const { state } = leader;
  // S3: AppendEntries don't wait for the disk, so their term must already be durable.
  assert(
    state.durability.isTermDurable(state.currentTerm),
    () => `leader ${state.id} of term ${state.currentTerm}, which is not durable`,
  );
  const batches = new Batches(state.log);
  leader.announcements.beginTurn(nowMs, state.commitIndex);
  leader.catchUp.beginTurn();
  for (const progress of leader.followers) {
    // §7: "when the leader has already discarded the next log entry that it needs to send". The
    // term of the base is known, so the first entry after it can be sent.
    if (progress.nextIndex <= state.log.base.index) progress.becomeSnapshot();
    if (progress.state === 'snapshot') sendSnapshot(leader, nowMs, progress);
    else if (progress.state === 'probe') sendProbe(leader, progress, batches);
    else sendPipelined(leader, nowMs, progress, batches);
  }
  readSnapshots(leader, nowMs);
  leader.heartbeatsSent();
}

function appendEntries(
  { state }: Leader,
  { nextIndex, peer: to }: Progress,
  entries: readonly Entry[],
): AppendEntries {
  const { commitIndex: leaderCommit, currentTerm: term, id: from, log } = state;
  const prevLogIndex = indexPlus(nextIndex, -1);
  const prevLogTerm = log.termAt(prevLogIndex);
  const kind = 'AppendEntries';
  return { kind, from, to, term, prevLogIndex, prevLogTerm, leaderCommit, entries };
}

/** Handles a follower's answer to AppendEntries. step.ts has checked the term. */
export function handleAppendEntriesResponse(
  leader: Leader,
  nowMs: number,
  response: AppendEntriesResponse,
): void {
  const progress = leader.senderOf(response);
  if (progress === null) return;
  progress.answered(nowMs);
  const grew = followResponse(leader, progress, response);
  const wasSuspect = progress.noteNotSuspect(response);
  if (grew || wasSuspect) advanceCommit(leader);
  if (response.success) continueTransfer(leader);
}

/**
 * Updates what is known about the follower's log.
 * @returns whether matchIndex has grown.
 */
export function followResponse(
  leader: Leader,
  progress: Progress,
  response: AppendEntriesResponse | SuspectResponse,
): boolean {
  const { log } = leader.state;
  if (!response.success) {
    // §5.3: "the leader can decrement nextIndex to bypass all of the conflicting entries in that
    // term". The follower's hint skips a term of its log, and this skips one of the leader's.
    const mayAgreeAt = log.findConflictByTerm(response.hintIndex, response.hintTerm);
    progress.refused(response.matchIndex, mayAgreeAt);
    return false;
  }
  assert(
    response.matchIndex <= log.lastIndex,
    () => `S15: ${response.from} acknowledges ${response.matchIndex} > ${log.lastIndex}`,
  );
  const grew = progress.acknowledged(response.matchIndex);
  followSnapshot(leader, progress);
  return grew;
}

function send(leader: Leader, progress: Progress, entries: readonly Entry[]): void {
  const request = appendEntries(leader, progress, entries);
  leader.state.outbox.send(request);
  progress.told(request);
}

function sendHeartbeat(leader: Leader, progress: Progress): void {
  send(leader, progress, NO_ENTRIES);
}

function sendEntries(leader: Leader, progress: Progress, entries: readonly Entry[]): void {
  send(leader, progress, entries);
  if (progress.isCatchingUp) for (const entry of entries) progress.pace.spend(sendCost(entry));
  progress.sent(indexPlus(progress.nextIndex, entries.length - 1), sizeOf(entries));
}

function sizeOf(entries: readonly Entry[]): number {
  let bytes = 0;
  for (let i = 0; i < entries.length; i++) bytes += entries[i]!.record.length;
  return bytes;
}

// What `replicate` sends to one follower: probing, pipelining and batching (dissertation §10.2.2).

/**
 * Looks for the index where the logs agree: sends one AppendEntries, and then only heartbeats.
 */
function sendProbe(leader: Leader, progress: Progress, batches: Batches): void {
  if (progress.probeInFlight) {
    if (leader.heartbeatDue) sendHeartbeat(leader, progress);
    return;
  }
  // Entries are read from disk only once it is known where the logs agree. A probe is often sent in
  // vain, so it carries no more from memory than one read from disk would return.
  const { limits, log } = leader.state;
  const { appendEntriesBytesMax, readBackBytesMax } = limits;
  const inMemory = progress.nextIndex >= log.firstIndexInMemory;
  const entries = inMemory ? batches.from(progress.nextIndex, appendEntriesBytesMax) : NO_ENTRIES;
  sendEntries(leader, progress, sizeOf(entries) > readBackBytesMax ? NO_ENTRIES : entries);
}

function sendPipelined(leader: Leader, nowMs: number, progress: Progress, batches: Batches): void {
  const { limits, log } = leader.state;
  // The heartbeat is sent as a separate message before any new entries. It is answered without an fsync,
  // so a follower with a slow disk doesn't seem lost. It refers to the last entry sent so far, so the
  // follower refuses it if earlier messages were lost.
  if (leader.heartbeatDue) sendHeartbeat(leader, progress);
  while (progress.nextIndex <= log.lastIndex && progress.hasRoom(limits.inflightBytesMax)) {
    const isInMemory = progress.nextIndex >= log.firstIndexInMemory;
    if (!isInMemory) progress.startCatchingUp();
    if (progress.isCatchingUp && !rateAllows(leader, nowMs, progress)) return;
    if (!isInMemory) {
      readBack(leader, progress);
      return;
    }
    const entries = batches.from(progress.nextIndex, chunkBytesMax(leader, progress));
    sendEntries(leader, progress, entries);
  }
  if (progress.nextIndex > log.lastIndex) progress.caughtUp();
  if (leader.announcements.dueMsOf(progress, log.lastIndex) <= nowMs)
    sendHeartbeat(leader, progress);
}

/** Whether `replicate` may have something to send. */
export function mayReplicate({ followers, heartbeatDue, state }: Leader): boolean {
  if (heartbeatDue) return true;
  for (const progress of followers) {
    // A snapshot transfer is rare and short, so simply assume that it has something to send.
    if (progress.state === 'snapshot') return true;
    const isWaiting =
      progress.state === 'probe'
        ? progress.probeInFlight
        : progress.nextIndex > state.log.lastIndex;
    if (!isWaiting) return true;
  }
  return false;
}

/** Builds a heartbeat for each follower. */
export function heartbeats(leader: Leader): readonly AppendEntries[] {
  return leader.followers.map((progress) =>
    progress.nextIndex > leader.state.log.base.index
      ? appendEntries(leader, progress, NO_ENTRIES)
      : snapshotHeartbeat(leader, progress),
  );
}

/**
 * The batches of entries that are sent in one turn. Followers that need the same entries share one array.
 */
class Batches {
  private readonly log: RaftLog;
  private readonly made: { readonly entries: readonly Entry[]; readonly bytesMax: number }[] = [];

  constructor(log: RaftLog) {
    this.log = log;
  }

  /** As many entries from `index` on as fit into `bytesMax`. All of them are in memory. */
  from(index: Index, bytesMax: number): readonly Entry[] {
    const { log } = this;
    if (index > log.lastIndex) return NO_ENTRIES;
    for (const made of this.made) {
      if (made.entries[0]!.index === index && made.bytesMax === bytesMax) return made.entries;
    }
    const entries = log.slice(index, log.lastIndex, bytesMax);
    this.made.push({ entries, bytesMax });
    return entries;
  }
}

// Followers that are far behind.

/** Handling a large message would delay other followers and clients, so a follower that is catching
 *  up gets small ones. */
function chunkBytesMax({ state }: Leader, { isCatchingUp }: Progress): number {
  const { appendEntriesBytesMax, readBackBytesMax } = state.limits;
  return isCatchingUp ? Math.min(appendEntriesBytesMax, readBackBytesMax) : appendEntriesBytesMax;
}

/** The follower needs entries that are no longer in memory. The host reads them from disk. */
function readBack(leader: Leader, progress: Progress): void {
  const { state } = leader;
  const { entriesRead } = progress.member;
  if (entriesRead.isPending || progress.readFailed) return;
  const request: ReadEntries = {
    follower: progress.peer,
    from: progress.nextIndex,
    to: indexPlus(state.log.firstIndexInMemory, -1),
    bytesMax: Math.max(chunkBytesMax(leader, progress), progress.pace.nextReadBytes(leader)),
  };
  state.outbox.reads.push(entriesRead.begin(request));
}

/** Sends entries that were read from disk, if the follower still needs them. */
export function entriesRead(
  state: RaftState,
  request: ReadEntries,
  entries: readonly Entry[],
): void {
  const leader = state.asLeader;
  if (!state.peer(request.follower)?.entriesRead.end(request) || leader === null) return;
  const progress = leader.progressOf(request.follower)!;
  progress.readEnded(entries.length === 0);
  const useful =
    progress.state === 'replicate' &&
    progress.nextIndex === request.from &&
    // The log may have been compacted during the read, so the term of the previous entry may be unknown.
    request.from > state.log.base.index &&
    progress.hasRoom(state.limits.inflightBytesMax);
  if (!useful) return;

  // Another leader may have replaced the entries while the disk was reading.
  const end = entries.findIndex(
    ({ index, term }, i) => index !== request.from + i || !state.log.matches(index, term),
  );
  if (end === 0) progress.readEnded(true);
  else sendInChunks(leader, progress, end < 0 ? entries : entries.slice(0, end));
}

/** Sends as many messages as the entries need, and as the follower's window takes. */
function sendInChunks(leader: Leader, progress: Progress, entries: readonly Entry[]): void {
  const { appendEntriesBytesMax, inflightBytesMax } = leader.state.limits;
  for (let to = 0; to < entries.length && progress.hasRoom(inflightBytesMax);) {
    const from = to;
    let bytes = 0;
    do bytes += entries[to++]!.record.length;
    while (to < entries.length && bytes < appendEntriesBytesMax);
    sendEntries(leader, progress, entries.slice(from, to));
  }
}

/**
 * Handles a follower's answer to InstallSnapshot; step.ts has checked the term. It acknowledges no
 * entries, and only shows that the follower is alive and how much of the snapshot it has.
 */
export function handleInstallSnapshotResponse(
  leader: Leader,
  nowMs: number,
  response: InstallSnapshotResponse,
): void {
  const progress = leader.senderOf(response);
  if (progress === null) return;
  progress.answered(nowMs);
  if (progress.state === 'snapshot')
    progress.sending?.answered(nowMs, response, leader.state.limits);
}
