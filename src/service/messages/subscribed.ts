/** What SUBSCRIBE, PSUBSCRIBE and SSUBSCRIBE subscribe to. */
export type SubscriptionKind = 'channel' | 'pattern' | 'shard';

/** The memory that a subscription uses besides its name: two set entries, and often a map entry. */
const OVERHEAD_BYTES = 256;

/** The subscriptions of one client. Only `Subscriptions` changes them. */
export class Subscribed {
  private readonly sets: Readonly<Record<SubscriptionKind, Set<string>>> = {
    channel: new Set(),
    pattern: new Set(),
    shard: new Set(),
  };
  /** The memory that these subscriptions use. */
  bytes = 0;

  /**
   * Adds a subscription.
   * @returns false if the client already has it
   */
  add(kind: SubscriptionKind, name: string): boolean {
    if (this.sets[kind].has(name)) return false;
    this.sets[kind].add(name);
    this.bytes += OVERHEAD_BYTES + name.length;
    return true;
  }

  /**
   * Removes a subscription.
   * @returns false if the client doesn't have it
   */
  delete(kind: SubscriptionKind, name: string): boolean {
    if (!this.sets[kind].delete(name)) return false;
    this.bytes -= OVERHEAD_BYTES + name.length;
    return true;
  }

  names(kind: SubscriptionKind): readonly string[] {
    return [...this.sets[kind]];
  }

  count(kind: SubscriptionKind): number {
    return this.sets[kind].size;
  }

  get isEmpty(): boolean {
    return this.bytes === 0;
  }
}
