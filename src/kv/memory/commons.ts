import { TreeContext } from '../collections/tree-context.ts';
import { Holes } from './holes.ts';

/** What the keyspaces of all databases share. */
export class Commons {
  readonly treeContext = new TreeContext();
  readonly holes = new Holes();
  /** The time that decides which keys have expired, in ms since 1970. It never goes back. */
  clockMs = 0;
  /** The number of keys ever created. So a serial identifies a key among those of all databases. */
  keysCreated = 0;

  /** Whether the last `at` has hidden a key or field that hasn't expired by the log's clock. */
  hasAnticipated = false;
  /** The log's clock while `at` runs. */
  private loggedMs = Number.POSITIVE_INFINITY;

  /** Whether an expiry time has passed. */
  hasPassed(expiresAtMs: number): boolean {
    if (expiresAtMs > this.clockMs) return false;
    if (expiresAtMs > this.loggedMs) this.hasAnticipated = true;
    return true;
  }

  /** How many expiry times have passed. @param countUpTo counts those up to a time */
  countPassed(countUpTo: (ms: number) => number): number {
    const count = countUpTo(this.clockMs);
    if (this.loggedMs < this.clockMs && countUpTo(this.loggedMs) < count)
      this.hasAnticipated = true;
    return count;
  }

  advanceClock(ms: number): void {
    if (ms > this.clockMs) this.clockMs = ms;
  }

  /** Runs `read` as if the clock showed `ms`, if that is later. */
  at<T>(ms: number, read: () => T): T {
    const { clockMs } = this;
    this.loggedMs = clockMs;
    this.hasAnticipated = false;
    this.advanceClock(ms);
    const result = read();
    this.clockMs = clockMs;
    this.loggedMs = Number.POSITIVE_INFINITY;
    return result;
  }
}
