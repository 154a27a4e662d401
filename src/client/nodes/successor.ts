import type { Timer } from '../../platform/clock.ts';
import type { Address } from '../address.ts';
import type { Transport } from '../transport.ts';
import { Connection } from './connection.ts';
import { stateIn, stateRequest } from './node-state.ts';

/** The interval between questions to the other nodes, in ms. */
const ASK_EVERY_MS = 100;
/** A node that is running and reachable replies within this time, in ms. */
const ALIVE_MS = 250;

export interface SuccessorOptions {
  readonly transport: Transport;
  /** The node that has stopped answering while a request is pending. */
  readonly silent: Address;
  /** Returns the usable connections to the other nodes. */
  readonly others: () => readonly Connection[];
  /** Called at most once, when another node leads and the silent one is frozen or unreachable. */
  readonly found: (leader: Address) => void;
}

/**
 * Looks for a new leader while the old one doesn't answer a pending request. A leader that is only slow
 * still replies to STATUS on a new connection. Then the search ends, because the pending reply will come
 * too.
 */
export class SuccessorSearch {
  private readonly options: SuccessorOptions;
  /** A second connection to the silent node, on which STATUS doesn't queue behind the pending request. */
  private readonly probe: Connection;
  private readonly sinceMs: number;
  private timer: Timer | null = null;
  private isClosed = false;

  constructor(options: SuccessorOptions) {
    const { transport, silent } = options;
    this.options = options;
    this.sinceMs = transport.clock.now();
    this.probe = new Connection(transport, silent, () => {});
    this.probe.send(stateRequest(transport), ({ kind }) => {
      if (kind === 'reply' || kind === 'refused') this.close();
    });
    this.ask();
  }

  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.timer?.cancel();
    this.probe.destroy('the search has ended');
  }

  private ask(): void {
    const { transport, others } = this.options;
    for (const connection of others()) {
      connection.send(stateRequest(transport), (outcome) => {
        if (outcome.kind === 'reply' && stateIn(outcome.value).isLeader) {
          this.heardOf(connection.address);
        }
      });
    }
    this.timer = transport.clock.timer(transport.clock.now() + ASK_EVERY_MS, () => this.ask());
  }

  private heardOf(leader: Address): void {
    const { transport, found } = this.options;
    if (this.isClosed || transport.clock.now() < this.sinceMs + ALIVE_MS) return;
    this.close();
    found(leader);
  }
}
