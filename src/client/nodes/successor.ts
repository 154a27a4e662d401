import type { Clock, Timer } from '../../platform/clock.ts';
import type { Transport } from '../transport.ts';
import type { Connection } from './connection.ts';
import type { KnownNode } from './known-node.ts';
import { ASK_HEALTH } from './node-state.ts';

/** The interval between probes of the other nodes, in ms. */
const PROBE_MS = 100;
/** A node that is running and reachable replies within this time, in ms. */
const ALIVE_MS = 250;

/**
 * Looks for a new leader while the old one doesn't answer a pending request. A leader that is only slow
 * still replies on a new connection. Then the search ends, because the pending reply will come too.
 */
export class SuccessorSearch {
  /** How many commands wait for the silent node. */
  waiting = 0;
  private readonly clock: Clock;
  private readonly silent: KnownNode;
  private readonly others: () => readonly KnownNode[];
  private readonly found: (leader: KnownNode) => void;
  /** A second connection to the silent node, on which nothing queues behind the pending request. */
  private readonly second: Connection;
  private readonly sinceMs: number;
  /** Null once the search has ended. */
  private timer: Timer | null = null;

  /** @param found called at most once, when another node leads and the silent one seems dead */
  constructor(
    transport: Transport,
    silent: KnownNode,
    others: () => readonly KnownNode[],
    found: (leader: KnownNode) => void,
  ) {
    this.clock = transport.clock;
    this.silent = silent;
    this.others = others;
    this.found = found;
    this.sinceMs = transport.clock.now();
    this.second = silent.dial(transport);
    this.second.send(ASK_HEALTH, ({ kind }) => {
      if (kind === 'reply' || kind === 'refused') this.close();
    });
    this.probeOthers();
  }

  /** Called when any node has answered a probe. */
  probed(node: KnownNode): void {
    if (this.timer === null || !node.leads || node.memberName === this.silent.memberName) return;
    if (this.clock.now() < this.sinceMs + ALIVE_MS) return;
    this.close();
    this.found(node);
  }

  close(): void {
    this.timer?.cancel();
    this.timer = null;
    this.second.destroy('the search has ended');
  }

  private probeOthers(): void {
    for (const node of this.others()) node.probe('members');
    this.timer = this.clock.timer(this.clock.now() + PROBE_MS, () => this.probeOthers());
  }
}
