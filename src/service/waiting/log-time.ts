/**
 * Estimates the time that the leader would write into an entry now. The log's clock stands still between
 * entries, so the estimate adds how long this node has seen it unchanged. It doesn't use this node's wall
 * clock, which may differ from the leader's.
 */
export class LogTime {
  private clockMs = 0;
  private seenAtMs = 0;

  /** Called in every turn. @param clockMs the log's clock */
  observe(clockMs: number, nowMs: number): void {
    if (clockMs === this.clockMs) return;
    this.clockMs = clockMs;
    this.seenAtMs = nowMs;
  }

  /** Called when an entry has just been applied. If the leader's clock is behind the log's, entries don't
   *  advance it, and the estimate must not run ahead. */
  confirm(nowMs: number): void {
    this.seenAtMs = nowMs;
  }

  /** The estimated time of the log, in ms since 1970. */
  estimate(nowMs: number): number {
    return this.clockMs + nowMs - this.seenAtMs;
  }
}
