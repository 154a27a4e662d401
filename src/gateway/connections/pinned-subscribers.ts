import { ChannelPattern } from '../../kv/commands/channel-pattern.ts';
import type { SubscriptionKind } from '../../protocol/deliveries.ts';
import type { LinkedNode } from '../cluster/link.ts';

export type Names = Readonly<Record<SubscriptionKind, ReadonlySet<string>>>;

/** The subscribers at one node, each with its compiled patterns once they were needed. */
type Group = Map<Names, readonly ChannelPattern[] | null>;

/** The subscribers that stay at their node, because they are relayed. The leader counts only its own
 *  subscribers, so the gateway adds the others to the reply to PUBLISH. */
export class PinnedSubscribers {
  private readonly groups = new Map<LinkedNode, Group>();

  get isEmpty(): boolean {
    return this.groups.size === 0;
  }

  /** Called after each change of a subscriber at this node. */
  update(node: LinkedNode, names: Names, isPinned: boolean): void {
    const group: Group = this.groups.get(node) ?? new Map();
    if (isPinned) group.set(names, null);
    else group.delete(names);
    if (group.size > 0) this.groups.set(node, group);
    else this.groups.delete(node);
  }

  /**
   * Counts the pinned subscribers that the reply to PUBLISH doesn't include.
   * @param via the node that has answered. It has counted its own subscribers and those at its leader
   */
  receiversOf(channel: string, isSharded: boolean, via: LinkedNode): number {
    let receivers = 0;
    for (const [{ name }, group] of this.groups) {
      if (name === via.name || name === via.report?.leader) continue;
      for (const [names, compiled] of group) {
        if (names[isSharded ? 'shard' : 'channel'].has(channel)) receivers++;
        if (isSharded || names.pattern.size === 0) continue;
        const patterns = compiled ?? [...names.pattern].map((text) => new ChannelPattern(text));
        group.set(names, patterns);
        for (const pattern of patterns) if (pattern.matches(channel) === true) receivers++;
      }
    }
    return receivers;
  }
}
