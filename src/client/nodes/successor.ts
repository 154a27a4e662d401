import type { Clock, Timer } from '../../platform/clock.ts';
import type { Transport } from '../transport.ts';
import type { Connection } from './connection.ts';
import type { KnownNode } from './known-node.ts';
import { ASK_HEALTH, reportsLost } from './node-state.ts';

/** The interval between probes of the other nodes, in ms. */
const PROBE_MS = 100;
/** A node that is running and reachable replies within this time, in ms. */
const ALIVE_MS = 250;

/**
 * Looks for a new leader while the old one doesn't answer a pending request. A leader that is only slow
 * still replies on a new connection. Then the search ends, because the pending reply will come too.
 * Behind a load balancer, the new connection may reach another node, which can
 * report the silent one as down.
 */
export class SuccessorSearch {
  /** How many commands wait for the silent node. */
  waiting = 0;
  private readonly clock: Clock;
  private readonly silent: KnownNode;
  /** The id of the node that owes the reply, if known. */
  private readonly nodeId: string | null;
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
    nodeId: string | null,
    others: () => readonly KnownNode[],
    found: (leader: KnownNode) => void,
  ) {
    this.clock = transport.clock;
    this.silent = silent;
    this.nodeId = nodeId;
    this.others = others;
    this.found = found;
    this.sinceMs = transport.clock.now();
    this.second = silent.dial(transport);
    this.second.send(ASK_HEALTH, ({ kind }) => {
      if ((kind === 'reply' && !this.isBalanced) || kind === 'refused') this.close();
    });
    this.probeOthers();
  }

  /** Called when any node has answered a probe. */
  probed(node: KnownNode): void {
    const isReplaced = this.isBalanced
      ? reportsLost(node.state, this.nodeId)
      : node.leads && node.memberName !== this.silent.memberName;
    if (this.timer === null || !isReplaced) return;
    if (this.clock.now() < this.sinceMs + ALIVE_MS) return;
    this.close();
    this.found(node);
  }

  close(): void {
    this.timer?.cancel();
    this.timer = null;
    this.second.destroy('the search has ended');
  }

  /** Whether the same address has led to two nodes. */
  private get isBalanced(): boolean {
    const { nodeId, second } = this;
    return nodeId !== null && second.nodeId !== null && second.nodeId !== nodeId;
  }

  private probeOthers(): void {
    if (this.isBalanced) this.silent.probe('members');
    for (const node of this.others()) node.probe('members');
    this.timer = this.clock.timer(this.clock.now() + PROBE_MS, () => this.probeOthers());
  }
}
