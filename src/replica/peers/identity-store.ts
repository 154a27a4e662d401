import { native } from '../../base/bytes/native.ts';
import { CLUSTER_ID_BYTES, isKnown } from '../../base/log/cluster-id.ts';
import type { NodeId } from '../../base/log/ids.ts';
import { formatAddress } from '../../platform/network.ts';
import type { Announced } from '../../protocol/announced.ts';
import { decodeConfiguration, encodeConfiguration, type Member } from '../../raft/configuration.ts';
import type { Binding } from '../../storage/state/hard-state.ts';
import type { Storage } from '../../storage/storage.ts';
import type { Failure } from '../failure.ts';
import type { NodeView } from '../node-view.ts';
import type { IdentityStore, SelfIdentity } from './identity.ts';
import { startConfiguration } from './start-configuration.ts';

/** Encodes the cluster's initial member list. A new data directory stores the result, and nodes compare
 *  it while the cluster has no id. */
export function membersImage(members: readonly Member[]): Uint8Array {
  return encodeConfiguration({ clusterId: new Uint8Array(CLUSTER_ID_BYTES), members });
}

/**
 * Like `membersImage`, for a directory that was restored from a backup. It includes the cluster's id.
 * Otherwise a majority of empty directories could start a new log, which the restored node would
 * mistake for its own (docs/internals/admission.md).
 */
export function restoredMembersImage(
  clusterId: Uint8Array,
  members: readonly Member[],
): Uint8Array {
  return encodeConfiguration({ clusterId, members });
}

/** Whether a directory with this initial member list started a new single-node cluster, and not one
 *  restored from a backup. */
function isOfOneNewNode(image: Uint8Array): boolean {
  const first = decodeConfiguration(image);
  return first?.members.length === 1 && !isKnown(first.clusterId);
}

/** The members with which the data directory was created. */
export const firstMembersOf = ({ state }: Storage): readonly Member[] =>
  decodeConfiguration(state.membersImage)?.members ?? [];

/** Whether both lists have the same names at the same addresses. The command line has no ids. */
function hasAddressesOf(known: readonly Member[], given: readonly Member[]): boolean {
  return (
    known.length === given.length &&
    known.every(({ name, host, port, peerPort }) => {
      const other = given.find((member) => member.name === name);
      return other?.host === host && other.port === port && other.peerPort === peerPort;
    })
  );
}

type IdentityView = Pick<
  NodeView,
  'clusterLevel' | 'featureLevel' | 'isCurrent' | 'members' | 'place'
> & {
  readonly lastMemberId: NodeId;
  readonly newestMemberId: NodeId;
  readonly announced?: Announced | undefined;
};

/** Stores this node's identity and those of its peers in the hard state. */
export class DurableIdentityStore implements IdentityStore {
  private readonly storage: Storage;
  private readonly view: IdentityView;
  private readonly membersCrc: number;
  private readonly beganAlone: boolean;
  /** All bindings, including those that are still being written, so that two changes at a time
   *  don't overwrite each other. */
  private readonly wanted = new Map<NodeId, Binding>();

  constructor(storage: Storage, view: IdentityView) {
    this.storage = storage;
    this.view = view;
    for (const binding of storage.state.bindings) this.wanted.set(binding.nodeId, binding);
    const image = storage.state.membersImage;
    this.membersCrc = native.crc32(image, 0, image.length, 0);
    this.beganAlone = isOfOneNewNode(image);
  }

  /** Why this data directory can't be used with this command line; null if it can.
   *  @param members empty: the command line doesn't name them */
  static mismatch(
    storage: Storage,
    name: string,
    members: readonly Member[],
    isListEditable = false,
  ): Failure | null {
    const { state } = storage;
    const refuse = (message: string, remedy: string): Failure => ({
      code: 'settings',
      message,
      remedy,
    });
    if (state.name !== name) {
      return {
        code: 'foreign',
        message: `this data directory belongs to ${state.name}, not to ${name}`,
        remedy:
          `To run ${state.name}, start it with --name ${state.name}. To run ${name}, give it the --data ` +
          `directory that ${name} has used before. If that is lost, start ${name} with --join, --replace ` +
          'and a new directory, and it gets the data from the other members.',
      };
    }
    const known = firstMembersOf(storage);
    if (state.established) {
      // The log decides which nodes are members. The list on the command line only supplies addresses.
      const all = [...known, ...startConfiguration(storage).members].map((member) => member.name);
      const nonMember = members.find((member) => !all.includes(member.name));
      if (nonMember === undefined || isListEditable) return null;
      return refuse(
        `${nonMember.name} in --cluster is not a member of the cluster in this data directory`,
        `To add ${nonMember.name}, leave it out here, and start it with --join and an empty directory. If ` +
          'this is another cluster, correct --data.',
      );
    }
    if (members.length === 0 || hasAddressesOf(known, members)) return null;
    return refuse(
      `this data directory was made for --cluster ${clusterFlag(known)}, not ${clusterFlag(members)}`,
      `The first start isn't complete. Start it with --cluster ${clusterFlag(known)}, as before.`,
    );
  }

  self(): SelfIdentity {
    const { state } = this.storage;
    const { nodeId, name, directoryId, clusterId, incarnation, startHistory } = state;
    return {
      nodeId,
      name,
      directoryId,
      clusterId,
      incarnation,
      startHistory,
      admitted: state.admitted,
      established: state.established,
      membersCrc: this.membersCrc,
      featureLevel: this.view.featureLevel,
      place: this.view.place,
      announced: this.view.announced,
      clusterLevel: this.view.clusterLevel,
      isCurrent: this.view.isCurrent,
      isAlone: this.beganAlone && this.view.newestMemberId === nodeId,
      wasRemoved: this.wasRemoved,
      newestId: this.view.newestMemberId,
    };
  }

  binding(peer: NodeId): Binding | null {
    return this.storage.state.bindings.find((binding) => binding.nodeId === peer) ?? null;
  }

  bind(binding: Binding, done: () => void): void {
    this.forgetRemoved();
    this.wanted.set(binding.nodeId, binding);
    this.storage.saveIdentity({ bindings: [...this.wanted.values()] }, done);
  }

  /**
   * Forgets the directories of removed members, whose ids are never used again. The removal must be
   * committed: otherwise the node may still be a member, and an emptied directory would not be noticed.
   */
  private forgetRemoved(): void {
    for (const id of this.wanted.keys()) if (this.wasRemoved(id)) this.wanted.delete(id);
  }

  private readonly wasRemoved = (id: NodeId): boolean => {
    const { lastMemberId, members } = this.view;
    return id <= lastMemberId && !members.some((member) => member.id === id);
  };
}

function clusterFlag(members: readonly Member[]): string {
  const one = (member: Member) => {
    const peer = member.peerPort === member.port + 10_000 ? '' : `@${member.peerPort}`;
    return `${member.name}=${formatAddress(member)}${peer}`;
  };
  return members.map(one).join(',');
}
