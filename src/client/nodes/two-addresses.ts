import { type Address, formatAddress } from '../address.ts';
import type { KnownNode } from './known-node.ts';

/** The most members that are remembered. No cluster has this many. */
const MEMBERS_MAX = 32;

/** What a node has said about a member. */
export interface MemberAddresses {
  readonly id: string;
  readonly address: Address;
  readonly announced: Address | null;
}

/** What the client has found at an address, from the best to the worst. */
const PROSPECTS = ['reached', 'untried', 'lost', 'never reached', 'other node'] as const;

/**
 * Chooses between the two addresses of the members that announce one (protocol/announced.ts). The client
 * doesn't know on which side of the NAT it is. The wrong address may be silent, or lead to another member:
 * inside a container, 127.0.0.1:7001 is that container's node.
 */
export class TwoAddresses {
  private readonly byName = new Map<string, MemberAddresses>();
  /** Whether a node has answered at its member address. Then those of the others are tried first. */
  private isInside = false;
  private roundTripMs = 0;
  private readonly nodes: ReadonlyMap<string, KnownNode>;

  constructor(nodes: ReadonlyMap<string, KnownNode>) {
    this.nodes = nodes;
  }

  /** Notes that the member with this member address has answered at `node`. */
  answered(node: KnownNode, memberName: string): void {
    this.isInside ||= node.name === memberName;
    this.roundTripMs = node.connection?.roundTripMs ?? this.roundTripMs;
  }

  learn(member: MemberAddresses): void {
    const { byName } = this;
    const name = formatAddress(member.address);
    byName.delete(name);
    if (member.announced !== null) byName.set(name, member);
    if (byName.size > MEMBERS_MAX) byName.delete(byName.keys().next().value!);
  }

  /**
   * Where to reach a member; null if it has only its member address.
   * @param other a node that is known to be another member, even if the user may not ask for its id
   */
  best(memberName: string, other: KnownNode | null = null): Address | null {
    const member = this.byName.get(memberName);
    if (!member?.announced) return null;
    const { address, announced, id } = member;
    const [first, second] = this.isInside ? [address, announced] : [announced, address];
    const rank = (one: Address) => {
      const node = this.nodes.get(formatAddress(one));
      return PROSPECTS.indexOf(node === other ? 'other node' : this.prospectOf(node, id));
    };
    return rank(second) < rank(first) ? second : first;
  }

  /** The member addresses that may still be needed, because the announced ones were never reached. */
  fallbacks(): readonly Address[] {
    return [...this.byName.values()]
      .filter(({ announced }) => !this.nodes.get(formatAddress(announced!))?.wasReached)
      .map(({ address }) => address);
  }

  /** The other address of the member that has this one; null if it has no other. */
  twinOf(name: string): string | null {
    for (const [memberName, { announced }] of this.byName) {
      const pair = [memberName, formatAddress(announced!)];
      if (pair.includes(name)) return pair.find((one) => one !== name) ?? null;
    }
    return null;
  }

  private prospectOf(node: KnownNode | undefined, id: string): (typeof PROSPECTS)[number] {
    if (node === undefined) return 'untried';
    if ((node.nodeId ?? id) !== id) return 'other node';
    if (node.isUnreachable(this.roundTripMs)) return node.wasReached ? 'lost' : 'never reached';
    return node.wasReached ? 'reached' : 'untried';
  }
}
