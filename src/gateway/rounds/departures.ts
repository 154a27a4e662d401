import type { Waiter } from '../tasks.ts';

/**
 * The clients that have left while their writes may still be applied. A program that has given up on
 * `SET order pending` may write `paid` on a new connection. So a write starts only when the clients that
 * left before it are settled. It doesn't wait for later ones, so nothing starves or waits in a circle.
 */
export class Departures {
  /** The number of departures so far. */
  count = 0;
  /** Each unsettled client with the `count` before its departure, oldest first. */
  private readonly unsettled = new Map<Waiter, number>();
  private waiters = new Set<Waiter>();

  get size(): number {
    return this.unsettled.size;
  }

  add(client: Waiter): void {
    if (!this.unsettled.has(client)) this.unsettled.set(client, this.count++);
  }

  settle(client: Waiter): void {
    if (this.unsettled.size === 0) return;
    this.waiters.delete(client);
    const [oldest] = this.unsettled.keys();
    this.unsettled.delete(client);
    if (client !== oldest) return;
    const { waiters } = this;
    this.waiters = new Set();
    for (const waiter of waiters) waiter.wake();
  }

  /**
   * Whether the client's write may start. If not, the client is woken when that may have changed.
   * @param count the value of `count` when the write began to wait
   */
  allows(client: Waiter, count: number): boolean {
    if (this.unsettled.size === 0) return true;
    const [oldest] = this.unsettled;
    if (oldest![0] === client || oldest![1] >= count) return true;
    this.waiters.add(client);
    return false;
  }
}
