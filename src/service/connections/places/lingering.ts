import type { Limits } from '../../../base/limits.ts';
import type { Clock, Timer } from '../../../platform/clock.ts';

interface Connection {
  readonly activity: { readonly inputBytes: number };
  readonly output: { readonly awaitsTurn: boolean; readonly unsentBytes: number };
  /** Null until the client has logged in. */
  readonly permissions: object | null;
  readonly socket: { readonly awaitsReplies: boolean };
  shed(): void;
}

/** A connection that this node has ended, and that the client has not closed yet. */
interface Ending {
  /** When the connection was last checked. */
  seenMs: number;
  /** How many bytes the client had not yet read at the last check. */
  unsentBytes: number;
}

/**
 * Closes the connections that run no first command in time, and those that this node has ended, if their
 * clients don't.
 *
 * Pools open connections long before they use them. So the time for the first command counts from the
 * first byte, unless a login is required.
 */
export class Lingering {
  private readonly limits: Limits;
  private readonly clock: Clock;
  /** When the time for the first command began, oldest first. */
  private readonly strangers = new Map<Connection, number>();
  private readonly endings = new Map<Connection, Ending>();
  private timer: Timer | null = null;

  constructor(limits: Limits, clock: Clock) {
    this.limits = limits;
    this.clock = clock;
  }

  /** How many more connections may be open just to tell their clients that there is no room. */
  get refusalsLeft(): number {
    return Math.max(0, this.limits.clientRefusalsMax - this.endings.size);
  }

  entered(connection: Connection): void {
    this.strangers.set(connection, this.clock.now());
    this.lookLater();
  }

  /** Called when the connection has sent its first command. */
  spoke(connection: Connection): void {
    this.strangers.delete(connection);
  }

  /** Called when this node has ended the connection, or only waits for the client to read. */
  ended(connection: Connection): void {
    this.endings.set(connection, {
      seenMs: this.clock.now(),
      unsentBytes: connection.output.unsentBytes,
    });
    this.lookLater();
  }

  left(connection: Connection): void {
    this.strangers.delete(connection);
    this.endings.delete(connection);
  }

  close(): void {
    this.timer?.cancel();
  }

  /** Schedules the next check. One coarse timer serves all connections, and runs only while needed. */
  private lookLater(): void {
    if (this.timer !== null) return;
    const inMs = Math.min(this.limits.clientStrangerMs, this.limits.clientLingerMs) / 2;
    this.timer = this.clock.timer(this.clock.now() + inMs, () => {
      this.timer = null;
      this.look();
      if (this.strangers.size + this.endings.size > 0) this.lookLater();
    });
  }

  private look(): void {
    const nowMs = this.clock.now();
    for (const [connection, sinceMs] of this.strangers) {
      if (connection.activity.inputBytes === 0 && connection.permissions !== null)
        this.strangers.set(connection, nowMs);
      else if (nowMs - sinceMs > this.limits.clientStrangerMs) connection.shed();
    }
    for (const [connection, ending] of this.endings) {
      if (nowMs - ending.seenMs <= this.limits.clientLingerMs) continue;
      const { awaitsTurn, unsentBytes } = connection.output;
      // The client is still reading or awaiting its last replies, so it gets more time.
      if (unsentBytes < ending.unsentBytes || awaitsTurn || connection.socket.awaitsReplies) {
        ending.seenMs = nowMs;
        ending.unsentBytes = unsentBytes;
      } else {
        connection.shed();
      }
    }
  }
}
