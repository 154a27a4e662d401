import type { Clock, Timer } from '../../platform/clock.ts';
import { formatAddress } from '../address.ts';
import type { Connection } from './connection.ts';
import type { KnownNode } from './known-node.ts';
import { reportsLost } from './node-state.ts';

const ROUND_MS = 1000;
/** After this many bad rounds in a row, a normal election would have ended. */
const BAD_ROUNDS_MAX = 2;
const CUT_OFF = 'the node is cut off from the leader';

/** The user of a connection on which the client waits for events. */
export interface Watcher {
  /** Called in each round with what is wrong with the node, or with null if it has a leader. */
  checked?(reason: string | null): void;
  /** Called just before the connection is closed, with the node that has a leader. */
  leaving?(better: KnownNode): void;
}

interface Watched {
  readonly node: KnownNode;
  readonly watcher: Watcher;
  /** How many probes the node has left unanswered. */
  unanswered: number;
  /** How often in a row the node has said that it has no leader. */
  leaderless: number;
  /** Why to leave the node if, in this round, another one has a leader; null if there is no reason. */
  suspicion: string | null;
}

/**
 * Watches the nodes at which feeds, subscriptions and blocking commands wait. Silence may mean that
 * nothing happens, that the node hangs, or that it is cut off. So each such node is probed once a
 * second, on the shared connection. If it is silent or has no leader while another node has one, the
 * waiting connections are closed, and their users go on elsewhere.
 *
 * Behind a load balancer, the probe may be answered by another node than the connection's. That node's
 * list of members then tells whether the connection's node is cut off.
 *
 * If no node has a leader, they stay: they miss nothing there, and moving could cause a gap.
 */
export class NodeWatch {
  private readonly clock: Clock;
  private readonly nodes: () => readonly KnownNode[];
  private readonly watched = new Map<Connection, Watched>();
  private timer: Timer | null = null;

  constructor(clock: Clock, nodes: () => readonly KnownNode[]) {
    this.clock = clock;
    this.nodes = nodes;
  }

  add(connection: Connection, node: KnownNode, watcher: Watcher): void {
    this.watched.set(connection, { node, watcher, unanswered: 0, leaderless: 0, suspicion: null });
    this.timer ??= this.planRound();
  }

  remove(connection: Connection): void {
    if (!this.watched.delete(connection) || this.watched.size > 0) return;
    this.timer?.cancel();
    this.timer = null;
  }

  /** Called when any node has answered a probe. */
  probed(node: KnownNode): void {
    const { namedLeader, state } = node;
    const leaderName = namedLeader && formatAddress(namedLeader);
    for (const [connection, one] of this.watched) {
      const isLost = one.node.isAlias && reportsLost(state, connection.nodeId);
      const isBetter = one.node !== node && state.hasLeader && leaderName !== one.node.memberName;
      if (isLost || (isBetter && one.suspicion !== null)) {
        one.watcher.leaving?.(node);
        connection.destroy(one.suspicion ?? CUT_OFF, 'silent');
      } else if (one.node === node) this.answered(one);
    }
  }

  private planRound(): Timer {
    return this.clock.timer(this.clock.now() + ROUND_MS, () => {
      this.timer = this.planRound();
      for (const [connection, one] of this.watched) this.check(connection, one);
    });
  }

  private check(connection: Connection, one: Watched): void {
    const { node } = one;
    one.suspicion = null;
    // Bytes on the connection itself show that the node is alive, and so does a refusal of the probe.
    // A probe may also wait behind slow commands.
    const isBusy = node.connection?.isNodeBusy === true;
    const isRefusing = node.errorCode === 'login-refused' || node.errorCode === 'crowded';
    if (isBusy || connection.hasHeardWithin(ROUND_MS) || (isRefusing && node.connection === null)) {
      one.unanswered = 0;
    }
    const isSilent = one.unanswered++ >= BAD_ROUNDS_MAX;
    node.probe('health');
    if (isSilent) this.suspect(one, 'the node does not answer', 'the node does not answer');
  }

  private answered(one: Watched): void {
    const { hasLeader } = one.node.state;
    const isFirstOfRound = one.unanswered > 0;
    one.unanswered = 0;
    if (hasLeader !== false) {
      one.suspicion = null;
      if (hasLeader === null) return;
      one.leaderless = 0;
      one.watcher.checked?.(null);
    } else if (isFirstOfRound && ++one.leaderless >= BAD_ROUNDS_MAX) {
      this.suspect(one, 'the node has no leader', CUT_OFF);
    }
  }

  private suspect(one: Watched, reason: string, suspicion: string): void {
    one.suspicion = suspicion;
    for (const other of this.nodes()) if (other !== one.node) other.probe('health');
    one.watcher.checked?.(reason);
  }
}
