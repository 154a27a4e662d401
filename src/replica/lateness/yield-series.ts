/** The pause after each yield of a series. The last one repeats. */
const PAUSES_MS = [0, 10_000, 60_000, 300_000, 1_200_000, 3_600_000] as const;
/** A preferred node that has yielded waits for this many pauses, so that it could yield again at once. */
const PREFERENCE_PAUSES = 6;
/** A series ends this long after that wait. */
const FORGOTTEN_MS = 600_000;

interface Yield {
  /** Its position in the series, from 1. */
  readonly number: number;
  readonly atMs: number;
}

const NONE: Yield = { number: 0, atMs: Number.NEGATIVE_INFINITY };

const afterPauses = ({ atMs, number }: Yield, pauses: number): number =>
  atMs + pauses * PAUSES_MS[Math.min(number, PAUSES_MS.length - 1)]!;

const remembered = (one: Yield, nowMs: number): number =>
  nowMs < afterPauses(one, PREFERENCE_PAUSES) + FORGOTTEN_MS ? one.number : 0;

/**
 * Makes yields ever rarer if they don't help, as when all links are slow. A node that has yielded reports
 * the number of that yield to later leaders, so the pauses grow for the whole cluster.
 */
export class YieldSeries {
  private own = NONE;
  /** The latest yield of any member, dated when this node heard of it. */
  private latest = NONE;

  allowsYield(nowMs: number): boolean {
    return nowMs >= afterPauses(this.latest, 1);
  }

  allowsPreference(nowMs: number): boolean {
    return nowMs >= afterPauses(this.own, PREFERENCE_PAUSES);
  }

  /** What this node tells its leader. */
  report(nowMs: number): number {
    return remembered(this.own, nowMs);
  }

  yielded(nowMs: number): void {
    this.own = numbered(remembered(this.latest, nowMs) + 1, nowMs);
    this.latest = this.own;
  }

  /** A follower has reported this number. */
  heard(number: number, nowMs: number): void {
    if (number > remembered(this.latest, nowMs)) this.latest = numbered(number, nowMs);
  }
}

/** The number has to fit into one byte of a report. */
const numbered = (number: number, atMs: number): Yield => ({ number: Math.min(number, 255), atMs });
