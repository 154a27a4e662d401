import { ChannelPattern } from '../../protocol/channel-pattern.ts';
import type { SubscriptionChange } from '../../protocol/gateway.ts';

interface Audience {
  readonly pattern: ChannelPattern | null;
  /** The number of subscribers by the name of their node. */
  readonly counts: Map<string, number>;
}

/** The subscriptions of this gateway's clients. PUBLISH adds them to the leader's count. */
export class Audiences {
  private readonly byKind: Record<SubscriptionChange['kind'], Map<string, Audience>> = {
    channel: new Map(),
    pattern: new Map(),
    shard: new Map(),
  };

  change({ kind, name, step }: SubscriptionChange, node: string): void {
    const audiences = this.byKind[kind];
    const audience: Audience = audiences.get(name) ?? {
      pattern: kind === 'pattern' ? new ChannelPattern(name) : null,
      counts: new Map(),
    };
    const count = (audience.counts.get(node) ?? 0) + step;
    if (count === 0) audience.counts.delete(node);
    else audience.counts.set(node, count);
    if (audience.counts.size === 0) audiences.delete(name);
    else audiences.set(name, audience);
  }

  /** @param counted the nodes whose subscribers are left out, because the cluster counts them */
  receivers(channel: string, isSharded: boolean, counted: readonly (string | null)[]): number {
    let receivers = 0;
    const add = (audience: Audience | undefined) => {
      for (const [node, count] of audience?.counts ?? [])
        if (!counted.includes(node)) receivers += count;
    };
    add(this.byKind[isSharded ? 'shard' : 'channel'].get(channel));
    for (const audience of isSharded ? [] : this.byKind.pattern.values())
      if (audience.pattern?.matches(channel) === true) add(audience);
    return receivers;
  }
}
