import type { ClientConnection } from '../client-connection.ts';
import type { ClientInput } from '../client-input.ts';
import type { ClientLimits } from './client-limits.ts';

/** A connection that uses less memory than this isn't counted against the limit of all clients. */
const CHARGED_BYTES_MIN = 4096;

/** Adds up the memory of one connection, and reports each change to the limits of all clients. */
export class MemoryCharge {
  private readonly connection: ClientConnection;
  private readonly limits: ClientLimits;
  private isUnauthenticated = true;
  private bytes = 0;
  private heapBytes = 0;

  constructor(connection: ClientConnection, limits: ClientLimits) {
    this.connection = connection;
    this.limits = limits;
  }

  /** Called for each command that runs. The first one ends the stricter limits for unauthenticated
   *  connections. */
  spoke(): void {
    if (!this.isUnauthenticated) return;
    this.isUnauthenticated = false;
    this.limits.spoke(this.connection);
  }

  /** May disconnect any client, including this one. */
  update(input: ClientInput): void {
    const { dispatcher, output, requester, socket, subscribed, transaction } = this.connection;
    const waitingBytes = dispatcher.next.bytes + (socket.deferred?.bytes ?? 0);
    const commandBytes =
      input.heldBytes + waitingBytes + transaction.heldBytes + requester.postponedBytes;
    const used = commandBytes + subscribed.bytes + output.ownBytes;
    const usedHeap =
      input.heapBytes +
      dispatcher.heapBytes +
      transaction.heapBytes +
      subscribed.heapBytes +
      output.heapBytes;
    const bytes = used < CHARGED_BYTES_MIN && !this.isUnauthenticated ? 0 : used;
    const heapBytes = usedHeap < CHARGED_BYTES_MIN ? 0 : usedHeap;
    // Shared messages can grow while the client's own memory doesn't.
    if (bytes === this.bytes && heapBytes === this.heapBytes && output.queuedBytes === 0) return;
    this.bytes = bytes;
    this.heapBytes = heapBytes;
    this.limits.charge(this.connection, bytes, heapBytes);
  }
}
