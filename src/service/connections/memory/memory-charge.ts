import { ENTERED_BYTES_MIN } from '../../../ledger/rules.ts';
import type { ClientConnection } from '../client-connection.ts';
import type { ClientInput } from '../client-input.ts';
import type { Clients } from '../clients.ts';

/** Adds up the memory of one connection, and enters each change in the ledger. */
export class MemoryCharge {
  private readonly connection: ClientConnection;
  private readonly clients: Pick<Clients, 'ledger' | 'lingering'>;
  private isStranger = true;
  private bytes = 0;
  private objectBytes = 0;

  constructor(connection: ClientConnection, clients: Pick<Clients, 'ledger' | 'lingering'>) {
    this.connection = connection;
    this.clients = clients;
  }

  /** Called for each command that runs. The first one ends the stricter limits for strangers. */
  spoke(): void {
    if (!this.isStranger) return;
    this.isStranger = false;
    this.clients.lingering.spoke(this.connection);
    this.clients.ledger.spoke(this.connection);
  }

  /** May disconnect any client, including this one. */
  update(input: ClientInput): void {
    const { connection, isStranger } = this;
    const { dispatcher, output, requester, socket, subscribed, transaction } = connection;
    const waitingBytes = dispatcher.next.bytes + (socket.deferred?.bytes ?? 0);
    const used = input.heldBytes + waitingBytes + requester.postponedBytes + output.ownBytes;
    const objects =
      input.heapBytes +
      dispatcher.heapBytes +
      transaction.heldBytes +
      subscribed.heldBytes +
      output.heapBytes;
    const bytes = used < ENTERED_BYTES_MIN && !isStranger ? 0 : used;
    const objectBytes = objects < ENTERED_BYTES_MIN ? 0 : objects;
    // Shared messages can grow while the client's own memory doesn't.
    if (bytes === this.bytes && objectBytes === this.objectBytes && output.queuedBytes === 0)
      return;
    this.bytes = bytes;
    this.objectBytes = objectBytes;
    this.clients.ledger.charge(connection, bytes, objectBytes, isStranger);
  }
}
