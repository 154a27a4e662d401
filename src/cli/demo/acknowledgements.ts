/** Records the times at which writes were acknowledged, from `performance.now()`. */
export class Acknowledgements {
  readonly atMs: number[] = [];
  /** The longest latency of an acknowledged write, in ms. */
  slowestMs = 0;

  /** Records that a write, sent at `begunAtMs`, has just been acknowledged. */
  add(begunAtMs: number): void {
    const nowMs = performance.now();
    this.atMs.push(nowMs);
    this.slowestMs = Math.max(this.slowestMs, nowMs - begunAtMs);
  }
}

/** The longest time without an acknowledgement in an interval. */
export function longestSilence(
  acknowledgedAtMs: readonly number[],
  fromMs: number,
  toMs: number,
): { readonly fromMs: number; readonly ms: number } {
  let longest = { fromMs, ms: 0 };
  let last = fromMs;
  for (const at of [...acknowledgedAtMs.filter((ms) => ms > fromMs && ms < toMs), toMs]) {
    if (at - last > longest.ms) longest = { fromMs: last, ms: at - last };
    last = at;
  }
  return longest;
}

const BARS = '▁▂▃▄▅▆▇█';

/** Draws acknowledgements over time: one character per `bucketMs`, or a dot for none. */
export function acknowledgementBars(
  acknowledgedAtMs: readonly number[],
  fromMs: number,
  toMs: number,
  bucketMs: number,
): string {
  const counts = new Array<number>(Math.ceil((toMs - fromMs) / bucketMs)).fill(0);
  for (const at of acknowledgedAtMs) {
    const bucket = Math.floor((at - fromMs) / bucketMs);
    if (bucket >= 0 && bucket < counts.length) counts[bucket]!++;
  }
  const most = Math.max(1, ...counts);
  return counts
    .map((n) => (n === 0 ? '·' : BARS[Math.ceil((n / most) * BARS.length) - 1]!))
    .join('');
}
