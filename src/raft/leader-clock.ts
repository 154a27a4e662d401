import type { NodeId } from '../base/ids.ts';
import { reachedByMajority } from './quorum.ts';

/** A member's clock counts as unknown if the member has not been heard for this long. */
const REPORT_AGE_MAX_MS = 2000;
/** If the leader's time lags by more than this, it jumps forward. Smaller errors are corrected by running
 *  faster or slower. */
const JUMP_MS = 500;
/** During a correction, the clock runs faster or slower than true time by at most this fraction. */
const CORRECTION_MAX = 0.1;
/** How long one correction of the clock's rate lasts. It can remove an error of up to a tenth of this
 *  time. It ends unless the next heartbeat renews it, because the node may have stopped leading. */
const CORRECTION_MS = 1000;

/**
 * The time that a leader writes into its entries, in ms since 1970. It never goes back, and no
 * minority of wrong clocks can move it: one clock that is an hour ahead expires no key early, and
 * one that is an hour behind stops nothing.
 *
 * A follower's clock continues from the last entry that it has applied. So the next leader goes on
 * where the last one ended, even if it can ask only few members. `nowMs` is this node's monotonic
 * clock.
 */
export class LeaderClock {
  private members: readonly NodeId[] = [];
  /** For each member, in the order of `members`: its wall clock minus this node's monotonic clock. */
  private offsets = new Float64Array(0);
  private heardMs = new Float64Array(0);
  private sorted = new Float64Array(0);
  /** The last adjustment of the clock: it showed `baseMs` at the monotonic time `sinceMs`. From then on
   *  it runs at `rate` for `CORRECTION_MS`, and at normal speed afterwards. */
  private baseMs = 0;
  private sinceMs = 0;
  private rate = 1;

  /** @param voters the members whose clocks determine the time */
  constructor(voters: readonly NodeId[]) {
    this.setVoters(voters);
  }

  setVoters(voters: readonly NodeId[]): void {
    const { members, offsets, heardMs } = this;
    const before = voters.map((id) => members.indexOf(id));
    this.members = voters;
    this.offsets = Float64Array.from(before, (at) => offsets[at] ?? 0);
    this.heardMs = Float64Array.from(before, (at) => heardMs[at] ?? Number.NEGATIVE_INFINITY);
    this.sorted = new Float64Array(voters.length);
  }

  /** Records that the clock of a member, which may be this node, shows `clockMs` now. */
  heard(member: NodeId, clockMs: number, nowMs: number): void {
    const at = this.members.indexOf(member);
    if (at < 0) return;
    this.offsets[at] = clockMs - nowMs;
    this.heardMs[at] = nowMs;
  }

  /** A follower has applied an entry with this timestamp, and takes it as the current time. */
  follow(timeMs: number, nowMs: number): void {
    this.set(timeMs, nowMs, 1);
  }

  /**
   * This node begins to lead, and has just heard a majority.
   * @param latestMs the latest time in its log or snapshot
   */
  lead(latestMs: number, nowMs: number): void {
    const known = this.offsets.filter((_, i) => this.isKnown(i, nowMs)).sort();
    // Take the lower median: with two clocks, that is the one that is behind.
    const median = known[(known.length - 1) >> 1] ?? Number.NEGATIVE_INFINITY;
    this.set(Math.max(this.exactly(nowMs), latestMs, median + nowMs), nowMs, 1);
  }

  /** Compares this leader's clock with those of the members. To be called with each heartbeat. */
  correct(nowMs: number): void {
    const timeMs = this.exactly(nowMs);
    const behindMs = this.reached(nowMs, 1) + nowMs - timeMs;
    const aheadMs = this.reached(nowMs, -1) - nowMs + timeMs;
    if (behindMs > JUMP_MS) this.set(timeMs + behindMs, nowMs, 1);
    else if (behindMs > 0) this.set(timeMs, nowMs, 1 + correction(behindMs));
    else this.set(timeMs, nowMs, aheadMs > 0 ? 1 - correction(aheadMs) : 1);
  }

  /** How far this member's clock is ahead of the leader's time, in ms; null if that is unknown. */
  aheadMs(member: NodeId, nowMs: number): number | null {
    const at = this.members.indexOf(member);
    if (at < 0 || !this.isKnown(at, nowMs)) return null;
    return this.offsets[at]! + nowMs - this.exactly(nowMs);
  }

  /** The time for an entry that is appended now, in whole milliseconds. */
  read(nowMs: number): number {
    return Math.floor(this.exactly(nowMs));
  }

  /** The monotonic time at which `read` will return `timeMs`, unless the clock is corrected before. */
  whenMs(timeMs: number): number {
    const { baseMs, rate, sinceMs } = this;
    const correctedMs = (timeMs - baseMs) / rate;
    const laterMs = timeMs - baseMs - CORRECTION_MS * (rate - 1);
    return sinceMs + (correctedMs < CORRECTION_MS ? correctedMs : laterMs) + ROUNDING_MS;
  }

  private exactly(nowMs: number): number {
    const passedMs = nowMs - this.sinceMs;
    return this.baseMs + passedMs + Math.min(passedMs, CORRECTION_MS) * (this.rate - 1);
  }

  private set(timeMs: number, nowMs: number, rate: number): void {
    this.baseMs = timeMs;
    this.sinceMs = nowMs;
    this.rate = rate;
  }

  private isKnown(at: number, nowMs: number): boolean {
    return this.heardMs[at]! >= nowMs - REPORT_AGE_MAX_MS;
  }

  /**
   * The largest clock offset that a majority of all members has reached or exceeded. With `sign` -1, the
   * same is computed for the negated offsets, which gives the bound in the other direction. Unknown
   * clocks never count towards the majority.
   */
  private reached(nowMs: number, sign: 1 | -1): number {
    const { offsets, sorted } = this;
    for (let i = 0; i < sorted.length; i++) {
      sorted[i] = this.isKnown(i, nowMs) ? sign * offsets[i]! : Number.NEGATIVE_INFINITY;
    }
    return reachedByMajority(sorted);
  }
}

/**
 * A margin for rounding: floating-point timestamps of 13 digits are exact to a quarter of a microsecond.
 */
const ROUNDING_MS = 0.001;

const correction = (errorMs: number): number => Math.min(errorMs / CORRECTION_MS, CORRECTION_MAX);
