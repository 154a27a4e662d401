import type { NodeId } from '../base/log/ids.ts';
import { majorityOf } from '../base/log/majority.ts';
import type { Membership } from './membership.ts';

/**
 * The largest value that a majority has reached: the index that a majority has stored, or the time
 * since which a majority has been heard. There is one value for each voter. Sorts `values` in
 * place.
 */
export function reachedByMajority(values: Float64Array): number {
  // An insertion sort, because calling the built-in sort takes longer for at most seven values.
  for (let i = 1; i < values.length; i++) {
    const value = values[i]!;
    let at = i;
    for (; at > 0 && values[at - 1]! > value; at--) values[at] = values[at - 1]!;
    values[at] = value;
  }
  // With the values in ascending order, the upper ones form the majority. Return the lowest of those.
  return values[values.length - majorityOf(values.length)]!;
}

/** The voters of one configuration, as one of the nodes sees them. */
export class VoterSet {
  readonly voters: readonly NodeId[];
  readonly hasSelf: boolean;
  private readonly others: readonly NodeId[];
  private readonly values: Float64Array;

  constructor(voters: readonly NodeId[], self: NodeId) {
    this.voters = voters;
    this.hasSelf = voters.includes(self);
    this.others = voters.filter((voter) => voter !== self);
    this.values = new Float64Array(voters.length);
  }

  get majority(): number {
    return majorityOf(this.voters.length);
  }

  /**
   * The largest value that a majority of these voters has reached.
   * @param own the value of this node
   */
  reached(own: number, read: (peer: NodeId) => number): number {
    const { others, values } = this;
    for (let i = 0; i < others.length; i++) values[i] = read(others[i]!);
    if (this.hasSelf) values[others.length] = own;
    return reachedByMajority(values);
  }

  isMajority(nodes: ReadonlySet<NodeId>): boolean {
    let count = 0;
    for (const voter of this.voters) if (nodes.has(voter)) count++;
    return count >= this.majority;
  }
}

/**
 * Decides whether enough voters agree. While the configuration changes, "agreement … requires separate
 * majorities from both the old and new configurations" (§6).
 */
export class Quorum {
  readonly sets: readonly VoterSet[];

  constructor({ voters, outgoing }: Membership, self: NodeId) {
    const sets = [voters, outgoing].filter((set) => set.length > 0);
    this.sets = sets.map((set) => new VoterSet(set, self));
  }

  /** The largest value that a quorum has reached. @param own the value of this node */
  reached(own: number, read: (peer: NodeId) => number): number {
    const { sets } = this;
    const value = sets[0]!.reached(own, read);
    return sets.length === 1 ? value : Math.min(value, sets[1]!.reached(own, read));
  }

  /** Whether the node is a voter of any of the configurations. */
  has(node: NodeId): boolean {
    return this.sets.some(({ voters }) => voters.includes(node));
  }

  /** Whether these nodes are a majority of the voters, in each configuration. */
  isMajority(nodes: ReadonlySet<NodeId>): boolean {
    return this.sets.every((set) => set.isMajority(nodes));
  }
}
