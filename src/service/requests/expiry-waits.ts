import { Queue } from '../../base/queue.ts';
import type { StateView } from '../../kv/state-view.ts';
import type { Request, Requester } from './request.ts';

/** A confirmed read of level `index`. It must find no key that has expired by `timeMs`. */
export interface TimedRead {
  readonly request: Request;
  readonly timeMs: number;
}

/**
 * Holds the reads of level `index` that have met a key whose TTL has ended, until an entry has made it
 * expire. The node can't just hide the key: a new leader's time may be earlier, and a later read would
 * then find the key again. A client's later reads wait too, so that they stay in order.
 */
export class ExpiryWaits {
  private readonly machine: StateView;
  /** No queue is empty. The client that has waited longest comes first. */
  private readonly byClient = new Map<Requester, Queue<TimedRead>>();

  constructor(machine: StateView) {
    this.machine = machine;
  }

  get isEmpty(): boolean {
    return this.byClient.size === 0;
  }

  holds(client: Requester): boolean {
    return this.byClient.size > 0 && this.byClient.has(client);
  }

  add(read: TimedRead): void {
    const { connection } = read.request;
    const reads = this.byClient.get(connection) ?? new Queue();
    reads.push(read);
    this.byClient.set(connection, reads);
  }

  /** The first read of the client that has waited longest. */
  get oldest(): TimedRead | undefined {
    return this.isEmpty ? undefined : this.byClient.values().next().value!.peek();
  }

  /** Moves the reads of the clients whose first read needn't wait any more. */
  release(into: Queue<TimedRead>): void {
    for (const [client, reads] of this.byClient) {
      if (this.machine.lagsBehind(reads.at(0).timeMs)) continue;
      this.byClient.delete(client);
      while (reads.length > 0) into.push(reads.shift()!);
    }
  }

  takeOldest(): Request {
    const [client, reads] = this.byClient.entries().next().value!;
    if (reads.length === 1) this.byClient.delete(client);
    return reads.shift()!.request;
  }
}
