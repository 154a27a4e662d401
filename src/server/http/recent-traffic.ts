import type { FieldOf, NodeStatus } from '../../client/nodes/node-status.ts';
import type { LiveTraffic } from '../../page/live-cluster.ts';
import type { Status } from '../../protocol/status.ts';

const WINDOW_MS = 1000;
/** The shortest interval for a rate. Shorter ones would fluctuate too much. */
const SHORTEST_MS = 200;

/** The counters of a node at one time. */
interface Sample {
  readonly atMs: number;
  readonly commands: number;
  readonly errors: number | null;
  readonly fsyncs: number;
  readonly fsyncMs: number;
}

/** What a node did in the last second, by the difference of its counters. */
export class RecentTraffic {
  /** The recent samples, oldest first. Only one that is at least a second old is kept. */
  private samples: Sample[] = [];

  /**
   * Adds a sample, and returns the node's traffic in the last second.
   * @returns null if it isn't known yet
   */
  add(status: NodeStatus, nowMs: number): LiveTraffic | null {
    const count = (name: FieldOf<Status, number>) => status.count(name) ?? 0;
    const now: Sample = {
      atMs: nowMs,
      commands: count('commands'),
      errors: status.count('errors'),
      fsyncs: count('fsyncs'),
      fsyncMs: count('fsyncMs'),
    };
    const hasRestarted = now.fsyncs < (this.samples.at(-1)?.fsyncs ?? 0);
    if (hasRestarted) this.samples = [];
    this.samples.push(now);
    while (this.samples.length > 2 && nowMs - this.samples[1]!.atMs >= WINDOW_MS)
      this.samples.shift();
    const [first] = this.samples;
    const seconds = (nowMs - first!.atMs) / 1000;
    if (seconds * 1000 < SHORTEST_MS) return null;
    const fsyncs = now.fsyncs - first!.fsyncs;
    const errors = (now.errors ?? 0) - (first!.errors ?? 0);
    const latency = status.object('latency');
    return {
      commandsPerSecond: Math.round((now.commands - first!.commands) / seconds),
      // CONFIG RESETSTAT lowers the count.
      errorsPerSecond: errors < 0 || now.errors === null ? null : Math.round(errors / seconds),
      p50Ms: latency?.count('p50Ms') ?? null,
      p99Ms: latency?.count('p99Ms') ?? null,
      fsyncsPerSecond: Math.round(fsyncs / seconds),
      fsyncMs:
        fsyncs === 0 ? null : Number(((now.fsyncMs - first!.fsyncMs) / fsyncs).toPrecision(3)),
    };
  }
}
