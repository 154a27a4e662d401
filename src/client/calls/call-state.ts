import type { Attempt, Connection } from '../nodes/connection.ts';
import type { KnownNode } from '../nodes/known-node.ts';

/** An attempt of a call at one node. */
export interface Try {
  readonly attempt: Attempt;
  readonly node: KnownNode;
  readonly connection: Connection;
  /** Whether it only asks the node a question before the command, so that it can't apply anything. */
  readonly isInquiry: boolean;
}

/** What a `Call` is doing. Each state has at most one timer, which ends with it. */
export type CallState =
  /** The call decides what to do next. It never waits in this state. */
  | { readonly kind: 'choosing' }
  /** It waits for this attempt. If that fails or takes too long, it tries the next node. */
  | { readonly kind: 'asking'; readonly current: Try; readonly sinceMs: number }
  /** The node is silent, but the command can't go elsewhere yet. The client looks for a new leader. */
  | {
      readonly kind: 'stalled';
      readonly current: Try;
      readonly sinceMs: number;
      readonly endSearch: () => void;
    }
  /** It has tried all nodes, and waits for the next round. */
  | { readonly kind: 'pausing' }
  /** It has its outcome, or has returned the command to the queue of its key. */
  | { readonly kind: 'ended' };

/** The states that may follow each state. A connection that opens late leads to `asking`. */
export const NEXT_STATES: Readonly<Record<CallState['kind'], readonly CallState['kind'][]>> = {
  choosing: ['choosing', 'asking', 'pausing', 'ended'],
  asking: ['choosing', 'asking', 'stalled', 'ended'],
  stalled: ['choosing', 'ended'],
  pausing: ['choosing', 'asking', 'ended'],
  ended: [],
};

/** The attempts of a call whose reply still counts. Several may wait for a connection, but only a read
 *  may have several that were sent. */
export class Tries {
  /** Whether a copy of the command was sent, and has ended with an unknown outcome. */
  isDoubtful = false;
  private live: Try[] = [];

  add(one: Try): void {
    if (!this.has(one)) this.live.push(one);
  }

  has(one: Try): boolean {
    return this.live.includes(one);
  }

  /** Forgets an attempt. If it hasn't been sent, it never will be. */
  drop(one: Try): void {
    this.live = this.live.filter((other) => other !== one);
    one.connection.withdraw(one.attempt);
  }

  dropAll(): void {
    for (const one of this.live) this.drop(one);
  }

  get hasSent(): boolean {
    return this.live.some(({ attempt }) => attempt.isSent);
  }

  /** Whether a node may have run the command, or may still run it. */
  get mayHaveRun(): boolean {
    return (
      this.isDoubtful || this.live.some(({ attempt, isInquiry }) => attempt.isSent && !isInquiry)
    );
  }

  uses(connection: Connection): boolean {
    return this.live.some((one) => one.connection === connection);
  }

  /** The latest attempt that has sent the command to this node. */
  sentTo(node: KnownNode): Try | undefined {
    return this.live.findLast((one) => one.node === node && one.attempt.isSent && !one.isInquiry);
  }

  /** The attempt that waits for the connection to this node to open. */
  dialling(node: KnownNode): Try | undefined {
    return this.live.find(
      (one) => one.node === node && !one.attempt.isSent && !one.connection.isOpen,
    );
  }
}
