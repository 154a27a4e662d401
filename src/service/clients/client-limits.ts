import type { Limits } from '../../base/limits.ts';
import type { Clock, Timer } from '../../platform/clock.ts';
import type { ClientConnection } from './client-connection.ts';

/** A connection that this node has ended, and that the client has not closed yet. */
interface Ending {
  /** When the connection was last checked. */
  seenMs: number;
  /** How many bytes the client had not yet read at the last check. */
  unsentBytes: number;
}

/**
 * Limits the number of client connections and the memory that they use together.
 *
 * A connection that has sent a command is a client, and may be idle without a limit. Before that it
 * is a stranger, and strangers are disconnected first: the oldest when all places are taken, the
 * one that uses most memory when strangers use too much, and every one at a deadline. A client is
 * disconnected only when all connections together use too much memory, and then the one that uses
 * most. A connection that this node has ended is closed if the client does not close it.
 */
export class ClientLimits {
  private readonly limits: Limits;
  private readonly clock: Clock;
  /** The connections that have sent no command yet, oldest first, each with the time when it was
   *  accepted. */
  private readonly strangers = new Map<ClientConnection, number>();
  private readonly endings = new Map<ClientConnection, Ending>();
  /** Bytes in memory for each connection, as last reported to `charge`. */
  private readonly held = new Map<ClientConnection, number>();
  private heldBytes = 0;
  private strangersBytes = 0;
  private timer: Timer | null = null;

  constructor(limits: Limits, clock: Clock) {
    this.limits = limits;
    this.clock = clock;
  }

  /** Whether one more connection may be accepted just to tell the client that there is no room. */
  get mayRefuse(): boolean {
    return this.endings.size < this.limits.clientRefusalsMax;
  }

  /** Whether there is room for another connection besides `count`. Disconnects a stranger if
   *  necessary. */
  hasRoom(count: number): boolean {
    if (count < this.limits.clientsMax) return true;
    for (const [oldest, sinceMs] of this.strangers) {
      if (this.clock.now() - sinceMs < this.limits.clientStrangerGraceMs) return false;
      oldest.shed();
      return true;
    }
    return false;
  }

  entered(connection: ClientConnection): void {
    this.strangers.set(connection, this.clock.now());
    this.lookLater();
  }

  /** Called when the connection has sent its first command. */
  spoke(connection: ClientConnection): void {
    if (!this.strangers.delete(connection)) return;
    this.strangersBytes -= this.held.get(connection) ?? 0;
  }

  /** Called when this node has ended the connection. */
  ended(connection: ClientConnection): void {
    this.endings.set(connection, {
      seenMs: this.clock.now(),
      unsentBytes: connection.unsentBytes,
    });
    this.lookLater();
  }

  /** Records the memory that the connection uses: for incomplete commands, and for replies that the
   *  client hasn't read. May disconnect any connection, including this one. */
  charge(connection: ClientConnection, bytes: number): void {
    const before = this.held.get(connection) ?? 0;
    if (bytes === before) return;
    if (bytes === 0) this.held.delete(connection);
    else this.held.set(connection, bytes);
    this.heldBytes += bytes - before;
    if (this.strangers.has(connection)) {
      this.strangersBytes += bytes - before;
      while (this.strangersBytes > this.limits.clientStrangersBytesMax) this.shedGreediest(true);
    }
    while (this.heldBytes > this.limits.clientsBytesMax) {
      this.shedGreediest(this.strangersBytes > 0);
    }
  }

  left(connection: ClientConnection): void {
    this.charge(connection, 0);
    this.strangers.delete(connection);
    this.endings.delete(connection);
  }

  close(): void {
    this.timer?.cancel();
  }

  private shedGreediest(isStranger: boolean): void {
    let greediest: ClientConnection | null = null;
    let most = 0;
    for (const [connection, bytes] of this.held) {
      if (bytes <= most || (isStranger && !this.strangers.has(connection))) continue;
      greediest = connection;
      most = bytes;
    }
    greediest!.shed();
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
      if (nowMs - sinceMs <= this.limits.clientStrangerMs) break;
      connection.shed();
    }
    for (const [connection, ending] of this.endings) {
      if (nowMs - ending.seenMs <= this.limits.clientLingerMs) continue;
      const { unsentBytes } = connection;
      // The client is still reading its last replies, so it gets more time.
      if (unsentBytes < ending.unsentBytes) {
        ending.seenMs = nowMs;
        ending.unsentBytes = unsentBytes;
      } else {
        connection.shed();
      }
    }
  }
}
