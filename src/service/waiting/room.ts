import { TRANSFER_BYTES } from '../../ledger/rules.ts';
import { HEAP } from '../requests/heap-use.ts';

interface Waiting {
  readonly ticketBytes: number;
  readonly socket: { hasRoomFor(bytes: number, displaces: boolean): boolean };
}

/** About the memory of a wait for this many keys. */
export const waitBytes = (keys: number): number => keys * (HEAP.argument + HEAP.awaitedKey);

/** Whether the client may wait with this many arguments. A few always fit. */
export function hasRoomToWait(client: Waiting, count: number): boolean {
  const bytes = waitBytes(count) - client.ticketBytes;
  return bytes <= TRANSFER_BYTES || client.socket.hasRoomFor(bytes, true);
}
