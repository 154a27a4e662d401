import type { Holder, Ledger } from '../../../ledger/ledger.ts';
import { CROWDED_SHARE, TRANSFER_BYTES } from '../../../ledger/rules.ts';
import type { Address } from '../../../platform/network.ts';
import type { NodeOptions } from '../../options.ts';

interface Connection extends Holder {
  readonly id: number;
  readonly remote: Address;
  /** Null until the client has logged in. */
  readonly permissions: object | null;
  readonly socket: {
    readonly isOutputFull: boolean;
    readonly unparsedBytes: number;
    resume(): void;
  };
  shed(): void;
}

type Memory = Pick<
  Ledger<Connection>,
  'bytesMax' | 'checkLater' | 'idleMsOf' | 'roomBytes' | 'usedBytes'
>;

/** The share of `clientsBytesMax` that the backlog of one client may take. */
const BACKLOG_SHARE = 1 / 4;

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
  private readonly ledger: Memory;
  /** The length that each backlog may have after its next read. */
  private readonly reserved = new Map<Connection, number>();
  reservedBytes = 0;
  private readonly stalled = new Set<Connection>();

  constructor(options: NodeOptions, ledger: Memory) {
    this.options = options;
    this.ledger = ledger;
  }

  private get bytesMax(): number {
    const usualBytes = BACKLOG_SHARE * this.options.limits.clientsBytesMax;
    // All backlogs together may take twice as much.
    return Math.floor(Math.min(usualBytes, (CROWDED_SHARE / 2) * this.ledger.bytesMax));
  }

  /** Reserves memory for one more read into a backlog of this length.
   *  @returns false if the connection must stop reading. It is resumed when it may ask again. */
  reserve(connection: Connection, bytes: number): boolean {
    if (bytes < this.bytesMax && this.hasRoomFor(connection)) {
      this.reservedBytes += bytes + TRANSFER_BYTES - this.reservedBy(connection);
      this.reserved.set(connection, bytes + TRANSFER_BYTES);
      this.stalled.delete(connection);
      return true;
    }
    this.stalled.add(connection);
    this.ledger.checkLater();
    return false;
  }

  /** Called when the connection has no backlog any more. */
  release(connection: Connection): void {
    this.reservedBytes -= this.reservedBy(connection);
    this.reserved.delete(connection);
    this.stalled.delete(connection);
  }

  private reservedBy(connection: Connection): number {
    return this.reserved.get(connection) ?? 0;
  }

  private hasRoomFor(connection: Connection): boolean {
    return (
      connection.permissions !== null &&
      this.reservedBytes - this.reservedBy(connection) <= this.bytesMax + TRANSFER_BYTES &&
      this.ledger.usedBytes <= CROWDED_SHARE * this.ledger.roomBytes
    );
  }

  /** Resumes the stalled clients that have room, and disconnects those that have been stuck for too long.
   *  The longest backlog comes first, because its end may make room for the others. */
  check(): void {
    const { ledger, stalled } = this;
    for (const connection of [...stalled].sort((a, b) => this.reservedBy(b) - this.reservedBy(a))) {
      if (!connection.socket.isOutputFull) stalled.delete(connection);
      if (this.hasRoomFor(connection)) connection.socket.resume();
      const isOverdue = ledger.idleMsOf(connection) >= this.options.limits.clientStuckMs;
      if (isOverdue && stalled.has(connection)) this.disconnect(connection);
    }
  }

  private disconnect(connection: Connection): void {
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
