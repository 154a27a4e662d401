import type { Timer } from '../../platform/clock.ts';
import type { Connection } from '../nodes/connection.ts';
import type { KnownNode } from '../nodes/known-node.ts';
import { Line } from '../nodes/line.ts';
import type { Nodes } from '../nodes/nodes.ts';
import type { Outcome } from '../outcome.ts';
import type { BlockingRequest } from '../requests/blocking.ts';
import type { Transport } from '../transport.ts';
import { Call } from './call.ts';
import type { CallOptions } from './call-plan.ts';

/** A line counts as broken if the node's reply is this much later than the end of its wait. */
const GRACE_MS = 1000;
/** A line that was idle for longer isn't reused, because it may have broken unnoticed. */
const IDLE_MS = 60_000;

/**
 * Sends commands that wait at their node. A node answers nothing else on a connection meanwhile, so each
 * such command gets a line, which is watched (nodes/node-watch.ts), and reused afterwards.
 */
export class WaitingLines {
  private readonly transport: Transport;
  private readonly nodes: Nodes;
  /** The unused lines, longest idle first. */
  private readonly idle: { readonly line: Line; readonly sinceMs: number }[] = [];

  constructor(transport: Transport, nodes: Nodes) {
    this.transport = transport;
    this.nodes = nodes;
  }

  /** Starts a command. @param ended gets the outcome later, never at once */
  begin(
    request: BlockingRequest,
    given: CallOptions,
    deadlineAtMs: number,
    ended: (outcome: Outcome) => void,
  ): Call {
    const { nodes, transport } = this;
    const options = { ...given, isRead: request.isRetryable };
    const used = new Map<KnownNode, { readonly line: Line; readonly limit: Timer | null }>();
    const release = (node: KnownNode) => {
      const { limit, line } = used.get(node)!;
      used.delete(node);
      limit?.cancel();
      this.release(line);
    };
    const lineTo = (node: KnownNode): Connection => {
      if (used.get(node)?.line.connection.isClosed) release(node);
      if (!used.has(node)) {
        const line = this.take(node);
        const limit = options.isRead ? line.limitSilence(request.waitMs + GRACE_MS) : null;
        used.set(node, { line, limit });
        if (typeof options.route !== 'object') nodes.watch.add(line.connection, node, {});
      }
      return used.get(node)!.line.connection;
    };
    const done = (outcome: Outcome) => {
      for (const node of used.keys()) release(node);
      ended(outcome);
    };
    const plan = { transport, nodes, request, options, deadlineAtMs, position: null, lineTo, done };
    const call = new Call(plan);
    call.start(null);
    return call;
  }

  private take(node: KnownNode): Line {
    const { idle, transport } = this;
    const oldestMs = transport.clock.now() - IDLE_MS;
    while (idle.length > 0 && idle[0]!.sinceMs < oldestMs) idle.shift()!.line.close();
    // If the node may hang, the handshake of a new line keeps the command from being sent there.
    const isUsable = ({ line }: { readonly line: Line }) =>
      line.node === node && line.connection.isOpen;
    const at = node.answering === null ? -1 : idle.findLastIndex(isUsable);
    return at === -1 ? new Line(node, transport) : idle.splice(at, 1)[0]!.line;
  }

  private release(line: Line): void {
    const { connection } = line;
    this.nodes.watch.remove(connection);
    // The idle lines may have broken with this one, unnoticed, and each would cost a whole wait.
    if (connection.isClosed) for (const other of this.idle.splice(0)) other.line.close();
    // A node that still waits could take an element although the caller has given up.
    if (!connection.isOpen || connection.unanswered > 0) line.close();
    else this.idle.push({ line, sinceMs: this.transport.clock.now() });
  }
}
