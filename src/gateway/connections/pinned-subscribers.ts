import { ChannelPattern } from '../../protocol/channel-pattern.ts';
import type { SubscriptionKind } from '../../protocol/deliveries.ts';
import type { LinkedNode } from '../cluster/link.ts';

export type Names = Readonly<Record<SubscriptionKind, ReadonlySet<string>>>;

/** The subscribers that stay at their node, because they are relayed or that node is of 0.14. The leader
 *  doesn't know them, so the gateway adds them to the reply to PUBLISH. */
export class PinnedSubscribers {
  private readonly all = new Map<Names, { node: LinkedNode; patterns: ChannelPattern[] | null }>();

  get isEmpty(): boolean {
    return this.all.size === 0;
  }

  /** Called after each change of a subscriber. @param node null if it is no longer pinned */
  update(names: Names, node: LinkedNode | null): void {
    if (node === null) this.all.delete(names);
    else this.all.set(names, { node, patterns: null });
  }

  /** @param via the node that has answered PUBLISH. It has counted its own subscribers and its leader's */
  receiversOf(channel: string, isSharded: boolean, via: LinkedNode): number {
    let receivers = 0;
    for (const [names, one] of this.all) {
      if (one.node.name === via.name || one.node.name === via.report?.leader) continue;
      if (names[isSharded ? 'shard' : 'channel'].has(channel)) receivers++;
      if (isSharded) continue;
      one.patterns ??= [...names.pattern].map((text) => new ChannelPattern(text));
      for (const pattern of one.patterns) if (pattern.matches(channel) === true) receivers++;
    }
    return receivers;
  }
}
