import type { NodeView } from '../../replica/node-view.ts';
import type { RequestTiming } from '../options.ts';
import type { Request } from '../requests/request.ts';
import type { Outages } from '../unserved/outages.ts';
import type { LeaderConnection } from './leader-connection.ts';

/** The pause after a refusal or a lost connection before the same leader is tried again. */
const RETRY_MS = 20;
/** The same while no request waits. */
const IDLE_RETRY_MS = 250;
/** How long this node still waits for a deposed leader's replies once its successor is known. */
const DEPOSED_MS = 200;
/** How long after its arrival a command stops waiting for a leader that can't be reached, or for the
 *  reply of a member that may no longer lead. */
const UNREACHABLE_MS = 800;

const NEVER = Number.POSITIVE_INFINITY;
const LONG_AGO = Number.NEGATIVE_INFINITY;

/** When the forwarder tries again, and when it gives up. README.md has these times as a table. */
export class Deadlines {
  /** No leader gets a request before this time; Infinity if there is no pause. */
  retryAtMs = NEVER;
  /** When to connect to the leader, even if no request waits. */
  connectAtMs = NEVER;
  private readonly view: NodeView;
  private readonly timing: RequestTiming;
  private readonly outages: Outages;
  /** Since when this node has doubted that the member it forwards to still leads; Infinity while that
   *  member is the known leader. */
  private doubtedAtMs = NEVER;
  /** When this node's last long turn ended. */
  private stalledAtMs = LONG_AGO;
  /** When a reply last showed that the leader has run a command. */
  private resultAtMs = LONG_AGO;

  constructor(view: NodeView, timing: RequestTiming, outages: Outages) {
    this.view = view;
    this.timing = timing;
    this.outages = outages;
  }

  // Trying again.

  get isPaused(): boolean {
    return this.retryAtMs !== NEVER;
  }

  pause(nowMs: number): void {
    this.retryAtMs = nowMs + RETRY_MS;
  }

  /** Ends a pause that is over, and notes whether the connection still leads to the leader. */
  update(nowMs: number, link: LeaderConnection | null): void {
    if (this.retryAtMs <= nowMs) this.retryAtMs = NEVER;
    const isDoubtful = link !== null && this.view.leader?.id !== link.member.id;
    this.doubtedAtMs = isDoubtful ? Math.min(this.doubtedAtMs, nowMs) : NEVER;
  }

  leaderMayHaveChanged(): void {
    this.retryAtMs = NEVER;
    this.connectAtMs = LONG_AGO;
  }

  /** @param isExpected whether the next connection is likely to work, and so needs no pause */
  connectionEnded(nowMs: number, isExpected: boolean): void {
    this.connectAtMs = nowMs + (isExpected ? 0 : IDLE_RETRY_MS);
    this.doubtedAtMs = NEVER;
    if (!isExpected) this.pause(nowMs);
  }

  /** Whether it is time to connect. It says so only once. */
  takeConnect(nowMs: number): boolean {
    if (nowMs < this.connectAtMs) return false;
    this.connectAtMs = NEVER;
    return true;
  }

  // Giving up.

  stalled(nowMs: number): void {
    this.stalledAtMs = nowMs;
  }

  gotResult(nowMs: number): void {
    this.resultAtMs = nowMs;
  }

  /** The time limits count from this time at the earliest. */
  private get restartedAtMs(): number {
    return Math.max(this.stalledAtMs, this.view.progressAtMs, this.outages.grace().heldAtMs);
  }

  /** When a wait for an outcome ends that began at this time. */
  forOutcome(sinceMs: number): number {
    if (sinceMs === NEVER) return NEVER;
    return Math.max(sinceMs, this.restartedAtMs) + this.timing.outcomeWaitMs;
  }

  /** When the oldest request that waits to be sent is refused; Infinity if none waits. */
  forWaiting(oldest: Request | undefined, link: LeaderConnection | null): number {
    if (oldest === undefined) return NEVER;
    const { elections, hopefulUntilMs, leader, self } = this.view;
    const isAtLeader = leader !== null && (leader.id === self.id || link?.isOpen === true);
    const isStarting = elections.leaders === 0;
    const { electionWaitMs, outcomeWaitMs } = this.timing;
    const notSentMs = isAtLeader || isStarting ? electionWaitMs : UNREACHABLE_MS;
    const handshakeMs = link?.handshakeMsSince(oldest.arrivedMs) ?? 0;
    const waitMs = (oldest.isDoubtful ? outcomeWaitMs : notSentMs) + handshakeMs;
    // A request that is only queued isn't late while the requests before it make progress.
    const movedAtMs = Math.max(this.resultAtMs, link?.partAtMs ?? this.resultAtMs);
    const sinceMs = oldest.isDoubtful ? oldest.arrivedMs : Math.max(oldest.arrivedMs, movedAtMs);
    // A node that was paused hasn't heard the others yet, so it can't know that no election will succeed.
    const hopelessAtMs = Math.max(
      hopefulUntilMs,
      this.outages.grace().resumedAtMs + electionWaitMs,
    );
    return Math.min(Math.max(sinceMs, this.restartedAtMs) + waitMs, hopelessAtMs);
  }

  /** When to stop waiting for the replies of a member that is no longer known to lead; Infinity while it
   *  is the known leader. The member may still reply, unless this node has lost contact with it. */
  forDoubt(link: LeaderConnection): number {
    if (this.doubtedAtMs === NEVER) return NEVER;
    const { leader, hopefulUntilMs, progressAtMs } = this.view;
    const waitUntilMs = leader === null ? hopefulUntilMs : this.doubtedAtMs + DEPOSED_MS;
    const sinceMs = Math.max(link.oldestArrivalMs, progressAtMs, this.outages.grace().heldAtMs);
    return Math.max(this.doubtedAtMs, Math.min(waitUntilMs, sinceMs + UNREACHABLE_MS));
  }
}
