import { Line } from '../../../ledger/line.ts';
import { STUCK_MS } from '../../../ledger/rules.ts';

interface Connection {
  readonly dispatcher: { readonly heapBytes: number };
  readonly socket: { readonly source: unknown };
  readonly transaction: { readonly isQueueing: boolean };
}

/** Lets one long transaction grow at a time, so that many at once needn't fail for lack of memory. A turn
 *  lasts until the transaction has its result, or for `STUCK_MS`. */
export class TransactionTurns {
  private readonly line = new Line<Connection>();
  private turn: { client: Connection; untilMs: number } | null = null;

  /** @returns whether it is the client's turn. If not, it must ask again, or `leave`. */
  ask(client: Connection, nowMs: number): boolean {
    const { line, turn } = this;
    const isTaken =
      turn !== null &&
      nowMs < turn.untilMs &&
      (turn.client.transaction.isQueueing || turn.client.dispatcher.heapBytes > 0);
    if (isTaken && turn.client === client) return true;
    line.join(client, client.socket.source);
    if (isTaken || line.take((first) => first === client) === null) return false;
    this.turn = { client, untilMs: nowMs + STUCK_MS };
    return true;
  }

  leave(client: Connection): void {
    if (this.turn?.client === client) this.turn = null;
    this.line.leave(client);
  }
}
