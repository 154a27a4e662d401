import type { SubscriptionKind } from '../../protocol/deliveries.ts';
import { HEAP } from '../requests/heap-use.ts';

/** The most bytes that a compiled pattern takes for each of its characters (kv/commands/glob.ts). */
const COMPILED_BYTES = 20;

/** The memory of one subscription. */
export const subscriptionBytes = (kind: SubscriptionKind, { length }: string): number =>
  kind === 'pattern' ? HEAP.pattern + (2 + COMPILED_BYTES) * length : HEAP.channel + 2 * length;

/** The subscriptions of one client. Only `Subscriptions` changes them. */
export class Subscribed {
  private readonly sets: Readonly<Record<SubscriptionKind, Set<string>>> = {
    channel: new Set(),
    pattern: new Set(),
    shard: new Set(),
  };
  /** Their memory. */
  heldBytes = 0;

  /**
   * Adds a subscription.
   * @returns false if the client already has it
   */
  add(kind: SubscriptionKind, name: string): boolean {
    if (this.sets[kind].has(name)) return false;
    this.sets[kind].add(name);
    this.heldBytes += subscriptionBytes(kind, name);
    return true;
  }

  /**
   * Removes a subscription.
   * @returns false if the client doesn't have it
   */
  delete(kind: SubscriptionKind, name: string): boolean {
    if (!this.sets[kind].delete(name)) return false;
    this.heldBytes -= subscriptionBytes(kind, name);
    return true;
  }

  has(kind: SubscriptionKind, name: string): boolean {
    return this.sets[kind].has(name);
  }

  names(kind: SubscriptionKind): readonly string[] {
    return [...this.sets[kind]];
  }

  count(kind: SubscriptionKind): number {
    return this.sets[kind].size;
  }

  get isEmpty(): boolean {
    return this.heldBytes === 0;
  }
}
