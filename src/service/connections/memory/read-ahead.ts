import type { Timer } from '../../../platform/clock.ts';
import type { NodeOptions } from '../../options.ts';
import type { ClientConnection } from '../client-connection.ts';
import type { ClientLimits } from './client-limits.ts';

/** The share of `clientsBytesMax` that the backlog of one client may take. */
const BACKLOG_SHARE = 1 / 4;
/** No backlog grows while the clients use more than this share of `ClientLimits.bytesMax`. */
const CROWDED_SHARE = 3 / 4;
/** The most that one read from a socket returns. */
const READ_BYTES = 64 * 1024;
const CHECK_MS = 100;

interface Stall {
  readonly sinceMs: number;
  /** `ClientOutput.progress` at that time. */
  readonly progress: number;
}

/**
 * Decides how much input a node buffers for clients that write before they read.
 *
 * A node runs no commands for a client with too many unread replies. But many clients, such as redis-py,
 * read only after they have written their whole pipeline. If the node stopped reading, each side would
 * wait for the other. So the node reads on, into the connection's backlog.
 *
 * A backlog grows only while all others together fit the limit of one. So all take at most twice that
 * limit, and the backlog that grew last can always reach it: many pipelines at once finish one after the
 * other. A client whose backlog can't grow is *stalled*, and is disconnected if it reads nothing for
 * `clientStuckMs`.
 */
export class ReadAhead {
  private readonly options: NodeOptions;
  private readonly memory: ClientLimits;
  /** The length that each backlog may have after its next read. */
  private readonly reserved = new Map<ClientConnection, number>();
  reservedBytes = 0;
  private readonly stalls = new Map<ClientConnection, Stall>();
  private timer: Timer | null = null;

  constructor(options: NodeOptions, memory: ClientLimits) {
    this.options = options;
    this.memory = memory;
  }

  private get bytesMax(): number {
    const usualBytes = BACKLOG_SHARE * this.options.limits.clientsBytesMax;
    // All backlogs together may take twice as much.
    return Math.floor(Math.min(usualBytes, (CROWDED_SHARE / 2) * this.memory.bytesMax));
  }

  /** Reserves memory for one more read into a backlog of this length.
   *  @returns false if the connection must stop reading. It is resumed when it may ask again. */
  reserve(connection: ClientConnection, bytes: number): boolean {
    if (bytes < this.bytesMax && this.hasRoomFor(connection)) {
      this.reservedBytes += bytes + READ_BYTES - this.reservedBy(connection);
      this.reserved.set(connection, bytes + READ_BYTES);
      this.stalls.delete(connection);
      return true;
    }
    if (!this.stalls.has(connection)) this.beginStall(connection);
    this.checkLater();
    return false;
  }

  /** Called when the connection has no backlog any more. */
  release(connection: ClientConnection): void {
    this.reservedBytes -= this.reservedBy(connection);
    this.reserved.delete(connection);
    this.stalls.delete(connection);
  }

  close(): void {
    this.timer?.cancel();
  }

  private reservedBy(connection: ClientConnection): number {
    return this.reserved.get(connection) ?? 0;
  }

  private hasRoomFor(connection: ClientConnection): boolean {
    return (
      connection.permissions !== null &&
      this.reservedBytes - this.reservedBy(connection) <= this.bytesMax + READ_BYTES &&
      this.memory.usedBytes <= CROWDED_SHARE * this.memory.bytesMax
    );
  }

  private beginStall(connection: ClientConnection): void {
    const { progress } = connection.output;
    this.stalls.set(connection, { sinceMs: this.options.clock.now(), progress });
  }

  private checkLater(): void {
    const { clock } = this.options;
    this.timer ??= clock.timer(clock.now() + CHECK_MS, () => {
      this.timer = null;
      this.check();
      if (this.stalls.size > 0) this.checkLater();
    });
  }

  /** Resumes the stalled clients that have room, and disconnects the stuck ones. The longest backlog
   *  comes first, because its end may make room for the others. */
  private check(): void {
    const { clock, limits } = this.options;
    const stalled = [...this.stalls.keys()].sort((a, b) => this.reservedBy(b) - this.reservedBy(a));
    for (const connection of stalled) {
      if (!connection.socket.isOutputFull) this.stalls.delete(connection);
      if (this.hasRoomFor(connection)) connection.socket.resume();
      const stall = this.stalls.get(connection);
      if (stall === undefined) continue;
      if (connection.output.progress !== stall.progress) this.beginStall(connection);
      else if (clock.now() - stall.sinceMs >= limits.clientStuckMs) this.disconnect(connection);
    }
  }

  private disconnect(connection: ClientConnection): void {
    const { id, remote } = connection;
    const { unparsedBytes } = connection.socket;
    const { limits, log } = this.options;
    log({
      level: 'warn',
      event: 'client-stuck',
      message:
        `Disconnected client ${id} at ${remote.host}: it has read no reply for ${limits.clientStuckMs / 1000} s, ` +
        `and the node can't buffer more of its commands. Its earlier commands have run, but the last ` +
        `${unparsedBytes} bytes have not. Send shorter pipelines, or read replies while sending`,
      fields: { client: id, bytes: unparsedBytes },
      change: { about: 'client-stuck', state: remote.host },
    });
    connection.shed();
  }
}
