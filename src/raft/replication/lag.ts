/** Measures how long one index takes to reach another that keeps growing. It times one entry at a time,
 *  so it needs no time for each entry. */
export class Lag {
  /** The lag at the last sample; 0 if the index had caught up. */
  ms = 0;
  private timedIndex = 0;
  private sinceMs = 0;

  sample(nowMs: number, reached: number, goal: number): void {
    const tookMs = this.timedIndex === 0 ? 0 : nowMs - this.sinceMs;
    if (reached >= goal) this.reset();
    else if (reached < this.timedIndex) this.ms = Math.max(this.ms, tookMs);
    else {
      this.ms = tookMs;
      this.timedIndex = goal;
      this.sinceMs = nowMs;
    }
  }

  reset(): void {
    this.ms = 0;
    this.timedIndex = 0;
  }
}
