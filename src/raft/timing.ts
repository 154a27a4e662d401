import { assert } from '../base/assert.ts';

/** Timeouts in milliseconds. They affect availability, not safety (§5.6: broadcastTime ≪
 *  electionTimeout ≪ MTBF). */
export interface RaftTiming {
  /** The interval of heartbeats. */
  readonly heartbeatMs: number;
  /**
   * Each election timeout is a random value between the minimum and the maximum (§5.2). The minimum is
   * also how long a follower refuses to vote after it has heard its leader, and how long a leader
   * continues without answers from a quorum.
   */
  readonly electionTimeoutMinMs: number;
  readonly electionTimeoutMaxMs: number;
  /** After the leader's process has ended, followers start their campaigns one after the other
   *  within this time. */
  readonly processGoneDelayMaxMs: number;
  /** A tick that is late by more than this shows that the process was paused or blocked. */
  readonly lateTickMs: number;
  /** A disk that completes no sync for this long, although it has work to do, counts as broken. */
  readonly storageStallMs: number;
}

export const defaultTiming: RaftTiming = {
  heartbeatMs: 50,
  electionTimeoutMinMs: 300,
  electionTimeoutMaxMs: 600,
  processGoneDelayMaxMs: 20,
  lateTickMs: 25,
  storageStallMs: 1500,
};

/**
 * A step of an election counts as slow if it takes longer than this: a few such steps exceed the election
 * timeout.
 */
export const slowMsOf = (timing: RaftTiming): number => timing.electionTimeoutMinMs / 3;

/** How long a leader that has yielded leaves the election to the others: enough for split votes. */
export const standAsideMsOf = (timing: RaftTiming): number => 5 * timing.electionTimeoutMaxMs;

/** The timing of a node with these values of `--heartbeat` and `--election-timeout`. */
export const timingFor = (heartbeatMs: number, electionTimeoutMs: number): RaftTiming => ({
  heartbeatMs,
  electionTimeoutMinMs: electionTimeoutMs,
  electionTimeoutMaxMs: 2 * electionTimeoutMs,
  processGoneDelayMaxMs: Math.min(defaultTiming.processGoneDelayMaxMs, heartbeatMs - 1),
  lateTickMs: Math.min(defaultTiming.lateTickMs, electionTimeoutMs / 2),
  storageStallMs: Math.max(defaultTiming.storageStallMs, 2 * electionTimeoutMs),
});

/** @throws AssertionError that names the violated relation. */
export function checkTiming(timing: RaftTiming): void {
  const holds = (ok: boolean, relation: string) => assert(ok, () => `timing: ${relation}`);
  holds(timing.heartbeatMs > 0, 'heartbeatMs > 0');
  holds(
    timing.electionTimeoutMinMs >= 3 * timing.heartbeatMs,
    'electionTimeoutMinMs >= 3 * heartbeatMs, so that one lost heartbeat costs no election',
  );
  holds(
    timing.electionTimeoutMaxMs > timing.electionTimeoutMinMs,
    'electionTimeoutMaxMs > electionTimeoutMinMs, or split votes repeat (§5.2)',
  );
  holds(
    timing.processGoneDelayMaxMs >= 0 && timing.processGoneDelayMaxMs < timing.heartbeatMs,
    '0 <= processGoneDelayMaxMs < heartbeatMs',
  );
  holds(
    timing.lateTickMs > 0 && timing.lateTickMs < timing.electionTimeoutMinMs,
    '0 < lateTickMs < electionTimeoutMinMs',
  );
  holds(
    timing.storageStallMs >= timing.electionTimeoutMaxMs,
    'storageStallMs >= electionTimeoutMaxMs',
  );
}
