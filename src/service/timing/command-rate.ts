const SAMPLE_MS = 250;
const WINDOW_MS = 2000;

/** The commands per second of the last two seconds, from samples of their total number. */
export class CommandRate {
  /** Counts the commands since the start of the node. It visits every connection. */
  readonly total: () => number;
  /** The samples in the window, oldest first. An idle node takes none. */
  private samples: { readonly atMs: number; readonly total: number }[] = [];
  private nextSampleMs = Number.NEGATIVE_INFINITY;

  constructor(total: () => number) {
    this.total = total;
  }

  sample(nowMs: number): void {
    if (nowMs < this.nextSampleMs) return;
    this.nextSampleMs = nowMs + SAMPLE_MS;
    this.samples = this.samples.filter(({ atMs }) => nowMs - atMs < WINDOW_MS);
    this.samples.push({ atMs: nowMs, total: this.total() });
  }

  perSecond(nowMs: number): number {
    this.sample(nowMs);
    const { atMs, total } = this.samples[0]!;
    return Math.floor((1000 * (this.total() - total)) / Math.max(nowMs - atMs, SAMPLE_MS));
  }
}
