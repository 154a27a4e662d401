import type { Entry } from '../../base/log/entry.ts';
import { INDEX_ZERO, type Index } from '../../base/log/ids.ts';
import { CATCH_UP_PACE } from '../../base/shares.ts';
import type { Leader } from '../leader.ts';
import { isVoter } from '../membership.ts';
import type { Progress } from '../progress.ts';
import type { RaftState } from '../state.ts';

// How fast a leader sends entries to a follower that is far behind. At full speed, the transfer
// would use a whole core and much of the leader's disk, and slow down clients. So the rate is
// limited, unless the cluster needs this follower for a majority.

/** The fixed cost of decoding, storing and applying an entry, expressed in bytes. */
const ENTRY_COST = 256;
/** After this many heartbeats without a commit, the leader assumes that it needs a lagging follower for
 *  its majority. */
const STALL_HEARTBEATS = 2;

/** The cost of sending this entry to a follower, in bytes. */
export function sendCost({ record }: Entry): number {
  return record.length + ENTRY_COST;
}

/** The rate limit allows bursts of this many ms worth of bytes. A follower that lacks no more than one
 *  burst never waits. */
const BURST_MS = 10;

/** What a leader knows for the rate limits of all its followers. */
export class CatchUp {
  /** The cost of sending everything that this leader has appended. */
  grownCost = 0;
  /** When a rate limit next lets a follower receive entries. */
  dueMs = Number.POSITIVE_INFINITY;
  /** The last commitIndex that was seen, and since when it has not advanced although entries wait. */
  private seenCommitIndex: Index = INDEX_ZERO;
  private seenCommitMs = 0;

  appended(entry: Entry): void {
    this.grownCost += sendCost(entry);
  }

  /** Each turn finds out anew which followers must wait. */
  beginTurn(): void {
    this.dueMs = Number.POSITIVE_INFINITY;
  }

  /** Whether commits have stopped although enough followers seem up to date, for example because one of
   *  their disks hangs. */
  isCommitStalled({ commitIndex, log, timing }: RaftState, nowMs: number): boolean {
    if (commitIndex !== this.seenCommitIndex || commitIndex === log.lastIndex) {
      // While no entry waits, nothing is timed: the next call may come long after the next entry.
      this.seenCommitIndex = commitIndex === log.lastIndex ? INDEX_ZERO : commitIndex;
      this.seenCommitMs = nowMs;
    }
    return nowMs - this.seenCommitMs >= STALL_HEARTBEATS * timing.heartbeatMs;
  }
}

/** Limits the rate at which one follower receives entries. */
export class Pace {
  /** How many bytes may still be sent. Sending is allowed unless the credit is negative, and one message
   *  may overdraw it. */
  private credit = 0;
  private atMs = 0;
  private grownCost = 0;
  private hasBegun = false;
  /** The log at the last read from disk; null before the first. */
  private atRead: { readonly grownCost: number; readonly lastIndex: number } | null = null;

  /** Restarts the rate limit. Time that passes and bytes that are sent before the next `waitMs` don't
   *  count. */
  begin(): void {
    this.hasBegun = false;
    this.atRead = null;
  }

  /**
   * How much the next read from disk must ask for to keep pace with the log. A read takes at least a
   * turn, in which a busy leader appends far more than a small chunk. It may return only half.
   */
  nextReadBytes({ catchUp: { grownCost }, state: { limits, log } }: Leader): number {
    const before = this.atRead;
    this.atRead = { grownCost, lastIndex: log.lastIndex };
    if (before === null || grownCost === before.grownCost) return 0;
    const cost = grownCost - before.grownCost;
    const bytes = cost - ENTRY_COST * (log.lastIndex - before.lastIndex);
    const times = Math.min(2 * CATCH_UP_PACE, this.credit / cost);
    return Math.floor(Math.min(times * bytes, limits.inflightBytesMax / 2));
  }

  spend(cost: number): void {
    this.credit -= cost;
  }

  /** How long to wait before sending more, in whole milliseconds; 0 if it may be sent now. */
  waitMs(nowMs: number, { catchUp: { grownCost }, state: { limits } }: Leader): number {
    const perMs = limits.catchUpBytesPerSecond / 1000;
    const burst = BURST_MS * perMs;
    if (!this.hasBegun) {
      this.hasBegun = true;
      this.credit = burst;
      this.grownCost = grownCost;
    } else if (this.credit < burst) {
      this.credit = Math.min(burst, this.credit + (nowMs - this.atMs) * perMs);
    }
    // The log's growth adds credit too. That credit may exceed one burst, because a single turn may
    // append more than a burst.
    const given = CATCH_UP_PACE * (grownCost - this.grownCost);
    this.credit = Math.min(this.credit + given, Math.max(burst, limits.inflightBytesMax));
    this.atMs = nowMs;
    this.grownCost = grownCost;
    return this.credit >= 0 ? 0 : Math.ceil(-this.credit / perMs);
  }
}

/** Whether the rate limit lets a follower that is catching up receive more now. If not, schedules the
 *  leader's next tick for when it does. */
export function rateAllows(leader: Leader, nowMs: number, progress: Progress): boolean {
  const waitMs = progress.pace.waitMs(nowMs, leader);
  if (waitMs === 0) return true;
  if (isNeeded(leader, nowMs, progress)) {
    // The cluster needs this follower, so what it receives isn't charged to its rate limit. Otherwise it
    // would get nothing for a long time afterwards.
    progress.pace.begin();
    return true;
  }
  leader.catchUp.dueMs = Math.min(leader.catchUp.dueMs, nowMs + waitMs);
  return false;
}

/** Like `rateAllows`, for a chunk of a snapshot, which costs the leader little. Its receiver loads it at
 *  once, and a learner has nothing else to do. */
export function rateAllowsSnapshot(leader: Leader, nowMs: number, progress: Progress): boolean {
  if (isVoter(leader.state.membership, progress.peer)) return rateAllows(leader, nowMs, progress);
  progress.pace.begin();
  return true;
}

/**
 * Whether the cluster needs this follower soon, so that its catch-up rate must not be limited. A learner
 * is never needed: commits don't wait for it, and on a busy machine a faster transfer would only delay
 * them.
 */
export function isNeeded(leader: Leader, nowMs: number, { peer }: Progress): boolean {
  const { catchUp, followers, state, transfer } = leader;
  if (!isVoter(state.membership, peer)) return false;
  if (transfer?.to === peer || catchUp.isCommitStalled(state, nowMs)) return true;
  const sinceMs = nowMs - state.timing.electionTimeoutMinMs;
  const ready = new Set([state.id]);
  for (const { peer: other, state: its, standing, isCatchingUp, lastHeardMs } of followers) {
    const isThere = its === 'replicate' && standing === 'sound' && lastHeardMs >= sinceMs;
    if (isThere && !isCatchingUp) ready.add(other);
  }
  return state.quorum.sets.some((set) => set.voters.includes(peer) && !set.isMajority(ready));
}
