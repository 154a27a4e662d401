import type { NodeId } from '../../base/log/ids.ts';
import { type Configuration, decodeConfiguration } from '../../raft/configuration.ts';
import { type Membership, membershipOf } from '../../raft/membership.ts';

/** A configuration entry. */
interface Appended {
  readonly index: number;
  readonly term: number;
  readonly configuration: Configuration;
  readonly membership: Membership;
}

/**
 * Tracks who the voters may be, across all logs of a run: it keeps the last committed configuration, and
 * every later one that some log may still have. Faults ask it whether a majority would be left.
 */
export class Roster {
  private readonly first: Membership;
  private committed: Appended | null = null;
  private commitIndex = 0;
  private later: readonly Appended[] = [];
  /** Voters that may leave at any time, because their removal was asked for. */
  private readonly leaving = new Set<NodeId>();

  constructor(first: readonly NodeId[]) {
    this.first = { voters: first, outgoing: [], learners: [] };
  }

  /** The members according to the last committed configuration. */
  get membership(): Membership {
    return this.committed?.membership ?? this.first;
  }

  /** The last committed configuration; null before the first. */
  get configuration(): Configuration | null {
    return this.committed?.configuration ?? null;
  }

  /** Whether some log has a configuration that may not be committed. */
  get isChanging(): boolean {
    return this.later.length > 0;
  }

  has(id: NodeId): boolean {
    const { voters, outgoing, learners } = this.membership;
    return voters.includes(id) || outgoing.includes(id) || learners.includes(id);
  }

  /** Whether the node is a member, and no command to remove it has been sent. */
  isStaying(id: NodeId): boolean {
    return this.has(id) && !this.leaving.has(id);
  }

  /** The members according to the last configuration in a log, committed or not. */
  latestIn(isThere: (index: number, term: number) => boolean): Membership {
    const latest = this.later.findLast(({ index, term }) => isThere(index, term));
    return latest?.membership ?? this.membership;
  }

  /** Records that a node has appended this configuration entry. */
  appended(index: number, term: number, payload: Uint8Array): Configuration {
    const known = this.later.find((one) => one.index === index && one.term === term);
    if (known !== undefined) return known.configuration;
    const configuration = decodeConfiguration(payload)!;
    if (index > (this.committed?.index ?? 0)) {
      const membership = membershipOf(configuration);
      this.later = [...this.later, { index, term, configuration, membership }];
    }
    return configuration;
  }

  /**
   * Records that a node has committed its log up to this entry. Only the log of the first node to commit
   * an entry is looked at: the others may have a snapshot in its place.
   */
  committedUpTo(index: number, isThere: (index: number, term: number) => boolean): void {
    const from = this.commitIndex;
    this.commitIndex = Math.max(from, index);
    const latest = this.later.findLast(
      (one) => one.index > from && one.index <= index && isThere(one.index, one.term),
    );
    if (latest === undefined) return;
    this.committed = latest;
    this.later = this.later.filter((one) => one.index > latest.index);
    for (const id of this.leaving) if (!this.has(id)) this.leaving.delete(id);
  }

  removing(id: NodeId): void {
    this.leaving.add(id);
  }

  /** Whether a majority is left without these nodes, under every configuration that may apply. It takes
   *  into account that learners may get a vote at any time. */
  keepsMajority(
    isLost: (id: NodeId) => boolean,
    leaving: ReadonlySet<NodeId> = this.leaving,
  ): boolean {
    const all = [this.membership, ...this.later.map(({ membership }) => membership)];
    return all.every(({ voters, outgoing, learners }) => {
      const lostLearners = learners.filter(isLost).length;
      const staying = voters.filter((id) => !leaving.has(id));
      return [voters, outgoing, staying].every((set) => {
        const lost = set.filter(isLost).length + lostLearners;
        return set.length === 0 || lost <= (set.length - 1) / 2;
      });
    });
  }

  /** Whether the remaining voters still have a majority once this voter has left as well. */
  mayLose(id: NodeId, isLost: (id: NodeId) => boolean): boolean {
    const leaving = new Set([...this.leaving, id]);
    const { voters } = this.membership;
    return voters.some((voter) => !leaving.has(voter)) && this.keepsMajority(isLost, leaving);
  }
}
