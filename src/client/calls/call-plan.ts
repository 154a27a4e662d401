import type { Address } from '../address.ts';
import type { ClientRequest, Connection } from '../nodes/connection.ts';
import type { KnownNode } from '../nodes/known-node.ts';
import type { Nodes } from '../nodes/nodes.ts';
import type { Outcome, QueuePosition } from '../outcome.ts';
import { Read } from '../requests/read.ts';
import type { Transport } from '../transport.ts';

export interface CallOptions {
  /** Whether the command changes nothing, so that it may be sent again if its reply is lost. */
  readonly isRead: boolean;
  /**
   * Where the command goes: to the leader, to any node, or only to this address and only once. A
   * `Read` may go to any node instead of to the leader.
   */
  readonly route: 'leader' | 'any' | Address;
  /**
   * If the command had to wait behind others that were answered, it gets this much time from when
   * it is sent. Undefined: the wait counts against its deadline.
   */
  readonly timeoutFromSendMs?: number | undefined;
  /** After this time without a reply, a read also goes to another node. After half of it without an open
   *  connection, any command also waits for connections to the other nodes. */
  readonly attemptMs: number;
  /** Whether the command bypasses the others (nodes/priority-connection.ts). */
  readonly hasPriority: boolean;
  /** Whether a write would rather wait than risk overtaking an earlier command that is refused. */
  readonly isStrict: boolean;
}

/** Everything about a `Call` that never changes. */
export interface CallPlan {
  readonly transport: Transport;
  readonly nodes: Nodes;
  readonly request: ClientRequest;
  readonly options: CallOptions;
  readonly deadlineAtMs: number;
  /** The command's place in the order of its keys; null if it needn't keep an order. */
  readonly position: QueuePosition | null;
  /** Provides the connections of a command that waits at its node; null if it uses the shared ones. */
  readonly lineTo: ((node: KnownNode) => Connection) | null;
  /** Called exactly once. `requeue`: the command had no effect, and has to be queued again. */
  done(outcome: Outcome | 'requeue'): void;
}

/** A read leaves a busy node when it has time left for this many attempts. */
const LAST_ATTEMPTS = 4;

/**
 * Whether a read that any node can answer should also go to a different one, although its own node works.
 * The read may itself be one of the slow commands, and would then run twice. So it waits for as long as
 * its timeout allows.
 */
export function leavesBusyNode(
  { attemptMs }: CallOptions,
  request: ClientRequest,
  connection: Connection,
  leftMs: number,
): boolean {
  const isForAnyNode = request instanceof Read && request.isForAnyNode;
  return isForAnyNode && leftMs <= LAST_ATTEMPTS * attemptMs && connection.isNodeBusy;
}
