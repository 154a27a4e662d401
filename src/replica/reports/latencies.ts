import type { Clock } from '../../platform/clock.ts';
import type { LatencyStats } from '../../protocol/status.ts';

const SLICE_MS = 100;
const SLICES = 10;
/** Each bucket of the histogram is 9 % wider than the one before. */
const BUCKETS_PER_DOUBLING = 8;
const BUCKETS = 32 * BUCKETS_PER_DOUBLING;
const WAITING_MAX = 1024;

/** Measures the latency of the commands of the last second, from their arrival until their replies were
 *  written. The second is divided into time slices, each with its own histogram. */
export class Latencies {
  /** Commands answered since the start. */
  count = 0;
  private readonly clock: Clock;
  private readonly slices = Array.from({ length: SLICES }, () => ({
    number: -1,
    counts: new Uint32Array(BUCKETS),
  }));
  /** The arrival times of the commands that this turn has answered. */
  private readonly waiting = new Float64Array(WAITING_MAX);
  private waitingCount = 0;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  answered(arrivedMs: number): void {
    this.count++;
    this.waiting[this.waitingCount++] = arrivedMs;
    if (this.waitingCount === WAITING_MAX) this.endTurn();
  }

  /** Records the latencies of the commands answered in this turn, just before their replies are sent. */
  endTurn(): void {
    if (this.waitingCount === 0) return;
    const nowMs = this.clock.now();
    const number = Math.floor(nowMs / SLICE_MS);
    const slice = this.slices[number % SLICES]!;
    if (slice.number !== number) {
      slice.number = number;
      slice.counts.fill(0);
    }
    let [arrivedMs, bucket] = [Number.NaN, 0];
    for (let i = 0; i < this.waitingCount; i++) {
      // Pipelined commands have the same arrival time, so their bucket is computed once.
      if (this.waiting[i] !== arrivedMs) {
        arrivedMs = this.waiting[i]!;
        bucket = bucketOf(nowMs - arrivedMs);
      }
      slice.counts[bucket] = slice.counts[bucket]! + 1;
    }
    this.waitingCount = 0;
  }

  /** The latencies of the commands in the last second; null if there were none. */
  get lastSecond(): LatencyStats | null {
    const since = Math.floor(this.clock.now() / SLICE_MS) - SLICES;
    const recent = this.slices.filter(({ number }) => number > since);
    const counts = Array.from({ length: BUCKETS }, (_, bucket) =>
      recent.reduce((sum, slice) => sum + slice.counts[bucket]!, 0),
    );
    const total = counts.reduce((sum, count) => sum + count, 0);
    if (total === 0) return null;
    const quantile = (part: number) => {
      let left = Math.ceil(part * total);
      return middleMs(counts.findIndex((count) => (left -= count) <= 0));
    };
    return { p50Ms: quantile(0.5), p99Ms: quantile(0.99) };
  }
}

/** The bucket of a latency. Bucket 0 has everything up to a microsecond. */
function bucketOf(ms: number): number {
  const bucket = Math.floor(Math.log2(ms * 1000) * BUCKETS_PER_DOUBLING);
  return bucket > 0 ? Math.min(bucket, BUCKETS - 1) : 0;
}

const middleMs = (bucket: number): number =>
  Number((2 ** ((bucket + 0.5) / BUCKETS_PER_DOUBLING) / 1000).toPrecision(3));
