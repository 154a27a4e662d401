import type { LeaderTracker } from '../cluster/leader-tracker.ts';

/** How many clients the gateway accepts. Each takes one socket, and a second at a node of 0.14. */
export class Capacity {
  private readonly tracker: LeaderTracker;
  private readonly socketsMax: number;
  private wasLowered = false;

  constructor(tracker: LeaderTracker, socketsMax: number = Number.POSITIVE_INFINITY) {
    this.tracker = tracker;
    this.socketsMax = socketsMax;
  }

  /** Any node may become the leader. Until the first one answers, their versions are unknown. */
  get clientsMax(): number {
    const { id, limits, nodes } = this.tracker;
    const needsTwo = id === null || nodes.some(({ lacksTrunks }) => lacksTrunks);
    const room = Math.max(1, Math.floor(this.socketsMax / (needsTwo ? 2 : 1)));
    return Math.min(limits.clientsMax, room);
  }

  /** Called regularly. Logs when an old node lowers the limit. */
  check(): void {
    const { clientsMax, tracker, wasLowered } = this;
    this.wasLowered = tracker.id !== null && clientsMax < tracker.limits.clientsMax;
    if (wasLowered || !this.wasLowered) return;
    tracker.log({
      level: 'warn',
      event: 'max-clients',
      message:
        `Accepts at most ${clientsMax} clients, not ${tracker.limits.clientsMax}, because each takes two ` +
        'open files at a node of 0.14. Upgrade the nodes, or raise the limit of open files (ulimit -n)',
      fields: { clients: clientsMax },
    });
  }
}
