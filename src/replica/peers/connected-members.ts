import type { Configuration, Member } from '../../raft/configuration.ts';
import type { Raft } from '../../raft/raft.ts';

/**
 * Decides which members a node keeps connections to: those of the latest configuration in its log, and
 * removed ones while they are still needed. Until its removal is committed, a removed leader still
 * collects acknowledgements. After that, it hands over the leadership (dissertation §4.2.2).
 */
export class ConnectedMembers {
  private configuration: Configuration | null = null;
  private leaving: readonly Member[] = [];

  /** @returns the members to be connected to; null if they haven't changed */
  update(raft: Raft): readonly Member[] | null {
    const { configuration, leaderId, commitIndex, log } = raft.status;
    if (configuration === null) return null;
    const isNew = configuration !== this.configuration;
    if (!isNew && this.leaving.length === 0) return null;
    const { configurations } = log;
    if (isNew) {
      const before = configurations.configurationBefore?.members ?? [];
      const stays = ({ id }: Member) => configuration.members.some((member) => member.id === id);
      this.leaving = before.filter((member) => !stays(member));
    }
    this.configuration = configuration;
    const isCommitted = configurations.since <= commitIndex;
    const left = this.leaving.filter(({ id }) => !isCommitted || id === leaderId);
    if (!isNew && left.length === this.leaving.length) return null;
    this.leaving = left;
    return [...configuration.members, ...left];
  }
}
