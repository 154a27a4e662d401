import type { LiveCluster } from '../live-cluster.ts';
import { leaderOf } from './roles.ts';

export const MINUTE_MS = 60_000;
const SAMPLE_MS = 250;

/** The leader's stats at one time. They are null while there is no leader. */
export interface Sample {
  readonly atMs: number;
  readonly leader: string | null;
  readonly commandsPerSecond: number | null;
  /** Of all nodes, because each counts those of its own clients. */
  readonly errorsPerSecond: number | null;
  readonly p50Ms: number | null;
  readonly p99Ms: number | null;
  readonly fsyncMs: number | null;
}

/** The leader's stats over the last minute, for the charts. */
export class RecentSamples {
  readonly samples: Sample[] = [];

  add(cluster: LiveCluster, atMs: number): void {
    const leader = leaderOf(cluster);
    const traffic = leader?.traffic ?? null;
    const name = leader?.name ?? null;
    const errors = cluster.nodes.flatMap((node) => node.traffic?.errorsPerSecond ?? []);
    // The newest sample is overwritten until it is SAMPLE_MS old. A new leader always starts a new
    // sample.
    const [previous, newest] = this.samples.slice(-2);
    const isRecent = newest !== undefined && newest.atMs - previous!.atMs < SAMPLE_MS;
    if (isRecent && newest.leader === name) this.samples.pop();
    this.samples.push({
      atMs,
      leader: name,
      commandsPerSecond: traffic?.commandsPerSecond ?? null,
      errorsPerSecond: errors.length === 0 ? null : errors.reduce((sum, rate) => sum + rate),
      p50Ms: traffic?.p50Ms ?? null,
      p99Ms: traffic?.p99Ms ?? null,
      fsyncMs: traffic?.fsyncMs ?? null,
    });
    while (this.samples[0]!.atMs < atMs - MINUTE_MS - SAMPLE_MS) this.samples.shift();
  }
}
