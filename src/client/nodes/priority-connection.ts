import type { Clock } from '../../platform/clock.ts';
import type { Connection } from './connection.ts';

/** After a failed attempt, as at `--max-clients`, the node isn't dialled again for this long. */
const REDIAL_MS = 1000;
/** A connection that wasn't used for this long is replaced, because a NAT may have forgotten it. */
const UNUSED_MS_MAX = 30_000;

/**
 * A second connection to a node, on which the renewals of leases bypass the program's own calls. It is
 * opened when a renewal has to queue on the shared connection. No command depends on it: until it is
 * open, they use the shared one.
 */
export class PriorityConnection {
  private readonly clock: Clock;
  private readonly silentAfterMs: number;
  private readonly dial: (onOpen: () => void) => Connection;
  private connection: Connection | null = null;
  private redialAtMs = Number.NEGATIVE_INFINITY;
  private usedAtMs = 0;
  /** The callbacks of the calls that wait for the present dial. */
  private waiting: (() => void)[] = [];

  constructor(clock: Clock, silentAfterMs: number, dial: (onOpen: () => void) => Connection) {
    this.clock = clock;
    this.silentAfterMs = silentAfterMs;
    this.dial = dial;
  }

  /** The connection for a command that is about to be sent; null unless it is open and answers. */
  use(): Connection | null {
    const { connection } = this;
    if (!connection?.isOpen) return null;
    const nowMs = this.clock.now();
    if (connection.silentMs() > this.silentAfterMs || nowMs - this.usedAtMs > UNUSED_MS_MAX)
      this.retire(connection);
    this.usedAtMs = nowMs;
    return this.connection;
  }

  /** Dials the node if necessary. @param onOpen called later, and only if that succeeds */
  open(onOpen: () => void): void {
    const { clock, connection } = this;
    if (
      connection === null ||
      connection.isClosed ||
      connection.silentMs() > connection.silentMsMax
    ) {
      if (clock.now() < this.redialAtMs) return;
      connection?.retire();
      this.redialAtMs = clock.now() + REDIAL_MS;
      this.waiting = [];
      this.connection = this.dial(() => this.opened());
    }
    this.waiting.push(onOpen);
  }

  /** Sends no more commands on this connection, if it is the present one. */
  retire(connection: Connection): void {
    if (connection !== this.connection) return;
    this.connection = null;
    connection.retire();
  }

  private opened(): void {
    this.usedAtMs = this.clock.now();
    this.redialAtMs = Number.NEGATIVE_INFINITY;
    for (const onOpen of this.waiting.splice(0)) this.clock.soon(onOpen);
  }
}
