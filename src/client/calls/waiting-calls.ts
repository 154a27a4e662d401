import type { Address } from '../address.ts';
import { Nodes } from '../nodes/nodes.ts';
import type { Outcome, Recipient } from '../outcome.ts';
import type { BlockingRequest } from '../requests/blocking.ts';
import type { Transport } from '../transport.ts';
import type { Call, CallOptions } from './call.ts';
import { Calls } from './calls.ts';
import type { DirectCall } from './direct-call.ts';

/** A set of connections that serves one blocking command at a time. */
interface Line {
  readonly nodes: Nodes;
  readonly calls: Calls;
}

/**
 * Runs blocking commands, such as BLPOP. A node answers nothing else on a connection while such a
 * command waits, so each gets connections of its own, which are reused afterwards.
 */
export class WaitingCalls {
  private readonly transport: Transport;
  private readonly attemptMs: number;
  private readonly addresses: () => readonly Address[];
  private readonly idle: Line[] = [];
  private readonly busy: Set<Line> = new Set();
  /** Why the client was closed; null while it is open. */
  private closeReason: string | null = null;

  constructor(transport: Transport, attemptMs: number, addresses: () => readonly Address[]) {
    this.transport = transport;
    this.attemptMs = attemptMs;
    this.addresses = addresses;
  }

  get size(): number {
    return this.busy.size;
  }

  /** Starts a blocking command. @param recipient gets the outcome later, never at once */
  begin(
    request: BlockingRequest,
    options: CallOptions,
    deadlineAtMs: number,
    recipient: Recipient,
  ): Call | DirectCall {
    const line = this.idle.pop() ?? this.open();
    this.busy.add(line);
    const ended = (outcome: Outcome) => {
      this.busy.delete(line);
      if (this.closeReason !== null) line.nodes.destroy(this.closeReason);
      else {
        // The connections are closed, because the node may still be waiting, and would take an element
        // although the caller has given up.
        if (outcome.kind === 'unknown') line.nodes.destroy('a command that waits was given up');
        this.idle.push(line);
      }
      recipient.ended(outcome);
    };
    const once = { ...options, isRead: false };
    return line.calls.begin(request, once, deadlineAtMs + request.waitMs, { ended });
  }

  close(reason: string): void {
    this.closeReason = reason;
    for (const { calls } of this.busy) calls.giveUp(reason);
    for (const { nodes } of this.idle) nodes.destroy(reason);
  }

  private open(): Line {
    const nodes = new Nodes(this.transport, this.attemptMs, this.addresses(), null);
    return { nodes, calls: new Calls(this.transport, nodes, this.attemptMs) };
  }
}
