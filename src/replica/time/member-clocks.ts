import type { NodeId } from '../../base/log/ids.ts';
import { WRONG_CLOCK_MS } from '../../protocol/cluster-time.ts';
import { MemberReadings } from '../member-readings.ts';

/** Returns the largest value that a majority of all voters has reached. */
export type Majority = (read: (voter: NodeId) => number) => number;

/** A report that arrives this soon after a jump may have been sent before it. */
const IN_FLIGHT_MS = 500;

interface Jump {
  readonly offsetMs: number;
  readonly heardMs: number;
}

/**
 * What the members' wall clocks show, and what follows for the true time. While the clocks of a majority
 * are right, it lies between `earliestMs` and `latestMs`, whatever the others show and whichever members
 * are silent. `nowMs` is this node's monotonic clock.
 */
export class MemberClocks {
  /** Each member's *offset*: its wall clock minus this node's monotonic clock. */
  private readonly readings = new MemberReadings();
  private readonly majority: Majority;
  private readonly ageMaxMs: number;
  /** This node's own clock, right after it last jumped ahead. */
  private jump: Jump | null = null;

  /** @param ageMaxMs a member's clock is unknown if the member has not reported it for this long */
  constructor(majority: Majority, ageMaxMs: number) {
    this.majority = majority;
    this.ageMaxMs = ageMaxMs;
  }

  /** Records that the clock of a member, which may be this node, shows `clockMs` now. */
  heard(member: NodeId, clockMs: number, nowMs: number): void {
    const { jump } = this;
    const offsetMs = clockMs - nowMs;
    const mayBeOld = jump !== null && nowMs < jump.heardMs + IN_FLIGHT_MS;
    if (mayBeOld && offsetMs < jump.offsetMs - IN_FLIGHT_MS) return;
    this.readings.set(member, offsetMs, nowMs);
  }

  /**
   * Records that this node's own clock has jumped ahead, to `clockMs`. The machines may have slept, which
   * stops their monotonic clocks. Earlier reports would then look fresh, so they are forgotten.
   */
  jumped(clockMs: number, nowMs: number): void {
    this.readings.clear();
    this.jump = { offsetMs: clockMs - nowMs, heardMs: nowMs };
  }

  /** What the member's clock shows; null if that is unknown. */
  clockOf(member: NodeId, nowMs: number): number | null {
    const reading = this.readings.get(member);
    if (reading === undefined || reading.heardMs < nowMs - this.ageMaxMs) return null;
    return reading.value + nowMs;
  }

  /**
   * The time that the clocks of a majority have reached; -Infinity if too few are known.
   * @param passedMs a time that is known to have passed. A clock far behind it is wrong, and agrees with
   *   any time, unless a majority is that far behind.
   */
  earliestMs(nowMs: number, passedMs = Number.NEGATIVE_INFINITY): number {
    const reachedMs = this.majority((voter) => {
      const clockMs = this.clockOf(voter, nowMs);
      if (clockMs === null) return Number.NEGATIVE_INFINITY;
      return clockMs < passedMs - WRONG_CLOCK_MS ? Number.POSITIVE_INFINITY : clockMs;
    });
    return reachedMs === Number.POSITIVE_INFINITY ? this.earliestMs(nowMs) : reachedMs;
  }

  /** The time that the clocks of a majority have not exceeded; Infinity if too few are known. */
  latestMs(nowMs: number): number {
    return -this.majority((voter) => -(this.clockOf(voter, nowMs) ?? Number.POSITIVE_INFINITY));
  }
}
