import { assert } from '../../base/assert.ts';
import { NO_SEQUENCE, type WalSequence } from '../../base/log/ids.ts';
import { Queue } from '../../base/queue.ts';
import type { PromiseMessage } from '../../raft/effects.ts';

/**
 * Holds back messages that promise something, such as a vote or an acknowledgement, until it is
 * durable (§5.2; invariant D1). Write sequences only grow, so messages leave in their order.
 */
export class PromisedMessages {
  private readonly held = new Queue<{
    readonly after: WalSequence;
    readonly messages: readonly PromiseMessage[];
    readonly sinceMs: number;
  }>();
  private durable = NO_SEQUENCE;
  private readonly send: (message: PromiseMessage, sinceMs: number) => void;

  /** @param send sends a message that has become safe to send, and gets the `sinceMs` with which it was
   *  held */
  constructor(send: (message: PromiseMessage, sinceMs: number) => void) {
    this.send = send;
  }

  /** @param sinceMs when the request that these messages answer arrived */
  hold(after: WalSequence, messages: readonly PromiseMessage[], sinceMs = 0): void {
    if (messages.length === 0) return;
    const last = this.held.length === 0 ? after : this.held.at(this.held.length - 1).after;
    assert(after >= last, () => `a promise waits for write ${after}, after one for write ${last}`);
    this.held.push({ after, messages, sinceMs });
    this.release();
  }

  persisted(sequence: WalSequence): void {
    assert(sequence >= this.durable, () => `write ${sequence} is durable after ${this.durable}`);
    this.durable = sequence;
    this.release();
  }

  /** Forgets the held messages, as if the network had lost them. */
  dropAll(): void {
    while (this.held.length > 0) this.held.shift();
  }

  private release(): void {
    for (let head = this.held.peek(); head !== undefined && head.after <= this.durable;) {
      for (const message of head.messages) this.send(message, head.sinceMs);
      this.held.shift();
      head = this.held.peek();
    }
  }
}
