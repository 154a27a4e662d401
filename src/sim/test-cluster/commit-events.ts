import type { Scheduler } from '../platform/scheduler.ts';
import type { ClusterNode } from './cluster-node.ts';

/** A node sends extra heartbeats at most every 50 ms, which is also how often a real one sends any. */
const INTERVAL_MS = 51;

/**
 * Lets the followers of a test cluster apply a write as soon as real ones do.
 *
 * A follower learns from the leader's next message that an entry is committed. In a quiet cluster that is
 * a heartbeat, and a test cluster sends ten times fewer of them than a real one. So after a commit, this
 * makes the leader send extra ones. Otherwise, changes and messages from a follower would come half a
 * second late.
 */
export class CommitEvents {
  private readonly nodes: readonly ClusterNode[];
  private readonly scheduler: Scheduler;
  /** The highest index that a node had applied when extra heartbeats were last due. */
  private announced = 0;
  private announcedAtMs = Number.NEGATIVE_INFINITY;
  private isPlanned = false;

  constructor(nodes: readonly ClusterNode[], scheduler: Scheduler) {
    this.nodes = nodes;
    this.scheduler = scheduler;
  }

  /** Called after each event of the simulation. */
  check(): void {
    const { nodes, scheduler } = this;
    if (this.isPlanned || !nodes.some((node) => node.lastApplied > this.announced)) return;
    this.isPlanned = true;
    const delayMs = Math.max(0, this.announcedAtMs + INTERVAL_MS - scheduler.nowMs);
    scheduler.after(delayMs, () => this.announce());
  }

  private announce(): void {
    const { nodes, scheduler } = this;
    this.isPlanned = false;
    this.announced = Math.max(...nodes.map(({ lastApplied }) => lastApplied));
    if (nodes.every((node) => node.hasApplied(this.announced))) return;
    this.announcedAtMs = scheduler.nowMs;
    for (const node of nodes) node.sendHeartbeats();
  }
}
