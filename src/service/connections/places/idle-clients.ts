import type { Clock, Timer } from '../../../platform/clock.ts';

const CHECK_MS = 500;

/** A connection, as the checks see it. */
interface Timed {
  readonly mayBeIdle: boolean;
  readonly activity: { readonly activeMs: number };
  readonly output: { readonly progress: number };
  readonly socket: {
    readonly awaitsNode: boolean;
    readonly waitEndedMs: number;
    expel(isAbrupt: boolean): void;
  };
}

/** What the last check has found about a connection. */
interface Seen {
  /** `ClientOutput.progress`. */
  progress: number;
  /** When the client was last found to read replies, or to wait for the node. */
  busyMs: number;
  isOverdue: boolean;
}

/**
 * Closes the clients that neither send nor read for the time of the setting `timeout`. As in Redis,
 * subscribers and blocked clients stay. While the setting is 0, nothing runs.
 *
 * A client is closed only by the second check that finds it overdue. In between, the node reads the input
 * that has arrived while it was busy or paused.
 */
export class IdleClients {
  private readonly clock: Clock;
  private readonly connections: ReadonlySet<Timed>;
  private seen = new WeakMap<Timed, Seen>();
  private timeoutMs = 0;
  private timer: Timer | null = null;

  constructor(clock: Clock, connections: ReadonlySet<Timed>) {
    this.clock = clock;
    this.connections = connections;
  }

  /** @param timeoutMs 0 ends the checks */
  setTimeout(timeoutMs: number): void {
    if (timeoutMs === this.timeoutMs) return;
    if (this.timeoutMs === 0) this.seen = new WeakMap();
    this.timeoutMs = timeoutMs;
    this.timer?.cancel();
    if (timeoutMs > 0) this.checkLater();
  }

  private checkLater(): void {
    const { clock } = this;
    this.timer = clock.timer(clock.now() + CHECK_MS, () => {
      const nowMs = clock.now();
      for (const connection of this.connections) this.check(connection, nowMs);
      this.checkLater();
    });
  }

  private check(connection: Timed, nowMs: number): void {
    if (connection.mayBeIdle) return;
    const { activity, output, socket } = connection;
    const { progress } = output;
    const seen = this.seen.get(connection) ?? { progress, busyMs: 0, isOverdue: false };
    this.seen.set(connection, seen);
    if (progress !== seen.progress || socket.awaitsNode) seen.busyMs = nowMs;
    const idleMs = nowMs - Math.max(seen.busyMs, activity.activeMs, socket.waitEndedMs);
    const wasOverdue = seen.isOverdue;
    seen.progress = progress;
    seen.isOverdue = idleMs > this.timeoutMs;
    if (wasOverdue && seen.isOverdue) socket.expel(false);
  }
}
