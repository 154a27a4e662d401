import { ENTERED_BYTES_MIN } from '../../../ledger/rules.ts';
import type { ClientConnection } from '../client-connection.ts';
import type { ClientInput } from '../client-input.ts';
import type { Clients } from '../clients.ts';
import type { Charge } from './node-ledger.ts';

const entered = (bytes: number): number => (bytes < ENTERED_BYTES_MIN ? 0 : bytes);

/** Adds up the memory of one connection, and enters each change in the ledger. */
export class MemoryCharge {
  private readonly connection: ClientConnection;
  private readonly clients: Pick<Clients, 'ledger' | 'lingering'>;
  private isStranger = true;
  private last: Charge = { buffers: 0, objects: 0, args: 0 };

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
    const buffers = isStranger ? used : entered(used);
    const { heapBytes } = dispatcher;
    const blockedBytes = socket.deferred?.isBlocking === true ? heapBytes : 0;
    // A wait shares its keys with its ticket.
    const popBytes = Math.max(blockedBytes, connection.ticketBytes);
    const objects = entered(transaction.heldBytes + subscribed.heldBytes + popBytes);
    const args = entered(input.heapBytes + heapBytes - blockedBytes + output.heapBytes);
    const { last } = this;
    const isSame = buffers === last.buffers && objects === last.objects && args === last.args;
    // Shared messages can grow while the client's own memory doesn't.
    if (isSame && output.queuedBytes === 0) return;
    this.last = { buffers, objects, args };
    this.clients.ledger.charge(connection, this.last, isStranger);
  }
}
