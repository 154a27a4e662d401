import { CLUSTER_ID_BYTES } from '../../base/log/cluster-id.ts';
import type { NodeId } from '../../base/log/ids.ts';
import { nodeId } from '../../base/log/ids.ts';
import type { Prng } from '../../base/prng.ts';
import {
  type Configuration,
  encodeConfiguration,
  type Member,
  VOTERS_MAX,
} from '../../raft/configuration.ts';
import { joint, whole, withoutMember } from '../../raft/configuration-change.ts';
import { ConfigurationHistory, type Membership } from '../../raft/membership.ts';
import { randomStream } from '../random-stream.ts';
import type { CoreCluster } from './core-cluster.ts';
import type { CoreNode } from './core-node.ts';

/** The share of runs that change the members. */
const CHANCE = 0.4;

export const memberOf = (id: NodeId): Member => ({
  id,
  name: `n${id}`,
  host: '127.0.0.1',
  port: 7000 + id,
  peerPort: 7100 + id,
});

/** Makes the membership changes of a run. It has its own random generator, so runs without such changes
 *  stay the same. */
export class MembershipChanges {
  /** How many nodes there are, whether they are members or not. */
  readonly nodes: number;
  readonly weight: number;
  private readonly random: Prng;
  private readonly firstVoters: readonly NodeId[];

  constructor(seed: number, members: number) {
    this.random = randomStream(seed, 'members');
    this.firstVoters = Array.from({ length: members }, (_, i) => nodeId(i + 1));
    const isOn = this.random.chance(CHANCE);
    this.nodes = isOn ? Math.min(VOTERS_MAX, members + 1 + this.random.below(3)) : members;
    this.weight = isOn ? 0.3 + this.random.float() * 4 : 0;
  }

  /** The cluster's first configuration. @param other is returned if the run has no membership changes */
  first(other: Uint8Array | null): Uint8Array | null {
    if (this.weight === 0) return other;
    const members = this.firstVoters.map(memberOf);
    return encodeConfiguration({ clusterId: new Uint8Array(CLUSTER_ID_BYTES), members });
  }

  /** Asks each node that leads for a random change. */
  change(cluster: CoreCluster, log: (line: string) => void): void {
    for (const leader of cluster.leaders()) {
      const { configuration, membership } = cluster.raft(leader).status;
      if (configuration === null || membership.outgoing.length > 0) continue;
      const next = this.next(cluster, whole(configuration));
      if (next === null) continue;
      cluster.act(leader, (raft) => {
        const outcome = raft.changeMembers(next);
        if (typeof outcome !== 'number') return;
        const text = (ids: readonly NodeId[] | undefined) => (ids ?? []).join(',');
        log(`n${leader} changes the voters from ${text(next.outgoing)} to ${text(next.voters)}`);
      });
    }
  }

  /** Draws the next configuration: it has a random new set of voters, or adds or removes one member as an
   *  operator would. Null if the change that was drawn isn't allowed. */
  private next(cluster: CoreCluster, now: Configuration): Configuration | null {
    const { random } = this;
    const any = cluster.nodes[random.below(cluster.nodes.length)]!;
    const isMember = now.members.some(({ id }) => id === any.id);
    if (random.chance(0.4)) {
      if (!isMember) return { ...now, members: sorted([...now.members, memberOf(any.id)]) };
      const isLast = now.voters!.length === 1 && now.voters![0] === any.id;
      return isLast || !this.mayLose(cluster, any) ? null : withoutMember(now, any.id);
    }
    const voters = cluster.nodes.filter(() => random.chance(0.5));
    const suspects = voters.filter(({ image }) => image.hardState.suspect).length;
    if (voters.length === 0 || suspects > (voters.length - 1) / 2) return null;
    const ids = voters.map(({ id }) => id);
    const others = ids.filter((id) => now.members.every((member) => member.id !== id));
    return joint({ ...now, members: sorted([...now.members, ...others.map(memberOf)]) }, ids);
  }

  /** Whether this node's log may be corrupted too: enough intact voters must remain to repair it, under
   *  every configuration that any node has. */
  mayLose(cluster: CoreCluster, node: CoreNode): boolean {
    const { nodes, snapshots } = cluster;
    const isLost = (id: NodeId) => id === node.id || nodes[id - 1]!.image.hardState.suspect;
    const first = { voters: this.firstVoters, outgoing: [], learners: [] };
    const known = nodes.flatMap(({ image, raft }) => {
      const durable = new ConfigurationHistory(first, snapshots.configurationsOf(image));
      return [durable.membership, durable.previous, raft?.status.membership ?? first];
    });
    const sets = this.weight === 0 ? [this.firstVoters] : known.flatMap(setsOf);
    return sets.every((voters) => voters.filter(isLost).length <= (voters.length - 1) / 2);
  }
}

const setsOf = ({ voters, outgoing }: Membership): readonly (readonly NodeId[])[] =>
  outgoing.length === 0 ? [voters] : [voters, outgoing];

const sorted = (members: readonly Member[]): readonly Member[] =>
  [...members].sort((a, b) => a.id - b.id);
