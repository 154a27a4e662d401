import { assert } from '../../base/assert.ts';
import { bytesEqual } from '../../base/bytes/bytes.ts';
import { isKnown } from '../../base/log/cluster-id.ts';
import {
  type FeatureLevel,
  OLDEST_LIVE_LEVEL,
  OLDEST_LIVE_VERSION,
} from '../../base/log/feature-level.ts';
import type { Incarnation, NodeId } from '../../base/log/ids.ts';
import { startAgo } from '../../base/log/start-history.ts';
import type { Announced } from '../../protocol/announced.ts';
import { type Introduction, PROTOCOL_VERSION } from '../../protocol/peer/frames.ts';
import type { Member, NodeAddress } from '../../raft/configuration.ts';
import type { Binding } from '../../storage/state/hard-state.ts';

/** How this node introduces itself to a peer. */
export interface SelfIdentity {
  readonly nodeId: NodeId;
  readonly name: string;
  /** The random id of the data directory, 16 bytes. */
  readonly directoryId: Uint8Array;
  /** The cluster's id, 16 bytes; zeros while the cluster has no id. */
  readonly clusterId: Uint8Array;
  readonly incarnation: Incarnation;
  /** The ids of the directory's last starts, the current one first (base/log/start-history.ts). */
  readonly startHistory: Uint8Array;
  /**
   * Whether the directory is durably known to be new, not wiped. Until then, other members don't bind
   * it.
   */
  readonly admitted: boolean;
  /** Whether this node's hard state records that enough members have bound its directory. Until then the
   *  node sends no votes and no acknowledgements. Not sent to peers. */
  readonly established: boolean;
  /** The CRC-32 of the initial member list. For a cluster that was restored from a backup, it also covers
   *  the cluster's id. */
  readonly membersCrc: number;
  /** The highest feature level that this node's build supports. */
  readonly featureLevel: FeatureLevel;
  /** The address of this node. */
  readonly place: NodeAddress;
  readonly announced?: Announced | undefined;
  /** The cluster's feature level in this node's log. Members that announce less are refused. Peers
   *  aren't told. */
  readonly clusterLevel: FeatureLevel;
  /** The cluster has a leader, and this node has applied everything that the leader had recently
   *  committed. So this node knows the current members. */
  readonly isCurrent: boolean;
  /** This node has begun its cluster alone, not from a backup, and never had another member. Peers
   *  aren't told. */
  readonly isAlone: boolean;
  /**
   * Whether a committed configuration shows that this member was removed. The list of peers can't answer
   * that: it follows a new configuration only in the next turn, so it may still lack a new member.
   */
  readonly wasRemoved: (id: NodeId) => boolean;
  /**
   * The highest member id in the latest configuration, committed or not. Members with higher ids were
   * added by entries that this node lacks. Not sent to peers.
   */
  readonly newestId: NodeId;
}

/** Stores identities. The replica implements it with its storage. */
export interface IdentityStore {
  self(): SelfIdentity;
  /** The data directory and start that are durably bound to the peer's name; null if there are none. */
  binding(peer: NodeId): Binding | null;
  /** Replaces the peer's binding, and calls `done` when that is durable. */
  bind(binding: Binding, done: () => void): void;
}

export type RefusalCode =
  | 'WRONG_VERSION'
  | 'WRONG_CLUSTER'
  | 'OTHER_MEMBERS'
  | 'UNKNOWN_NODE'
  | 'REMOVED'
  | 'WRONG_ADDRESSEE'
  | 'BUILD_TOO_OLD'
  | 'DIRECTORY_REPLACED'
  | 'DIRECTORY_OLD';

/** Why a node refuses a peer. The text is ASCII, and says what to do. */
export interface Refusal {
  readonly code: RefusalCode;
  readonly text: string;
}

/**
 * Checks the identity with which a peer introduces itself. The rules are the same on both sides of a
 * connection.
 * @param peer the member with that id; null if there is none.
 * @param binding what is known about the peer's name.
 * @returns null if the introduction is accepted.
 */
export function checkIntroduction(
  self: SelfIdentity,
  peer: Member | null,
  said: Introduction,
  binding: Binding | null,
): Refusal | null {
  return (
    checkCluster(self, said) ??
    checkNames(self, peer, said) ??
    (binding === null ? null : checkDirectory(binding, said)) ??
    checkFeatureLevel(self, said)
  );
}

/** Refuses a peer whose build is too old to run beside this one, or to apply the cluster's log. */
export function checkFeatureLevel(self: SelfIdentity, said: Introduction): Refusal | null {
  if (said.featureLevel < OLDEST_LIVE_LEVEL) {
    return refusal(
      'BUILD_TOO_OLD',
      `${said.fromName} runs a version before ${OLDEST_LIVE_VERSION}, the oldest that ${self.name} can ` +
        `work with: upgrade all members to ${OLDEST_LIVE_VERSION} first, or stop them all and start ` +
        `them with the version of ${self.name}`,
    );
  }
  if (said.featureLevel >= self.clusterLevel) return null;
  return refusal(
    'BUILD_TOO_OLD',
    `the build of ${said.fromName} supports feature level ${said.featureLevel}, and the cluster is ` +
      `at level ${self.clusterLevel}: upgrade ${said.fromName} to the build of the other members`,
  );
}

function checkCluster(self: SelfIdentity, said: Introduction): Refusal | null {
  if (said.protocolVersion !== PROTOCOL_VERSION) {
    return refusal(
      'WRONG_VERSION',
      `${self.name} speaks peer protocol ${PROTOCOL_VERSION}, ${said.fromName} speaks ` +
        `${said.protocolVersion}: upgrade the older one`,
    );
  }
  if (isKnown(self.clusterId) && isKnown(said.clusterId)) {
    if (bytesEqual(self.clusterId, said.clusterId)) return null;
    return refusal(
      'WRONG_CLUSTER',
      `${said.fromName} and ${self.name} hold data of two different clusters: correct --data or ` +
        '--cluster where it is wrong, and delete neither directory. A node that has lost its own starts with ' +
        '--join, --replace and a new directory',
    );
  }
  // While the cluster has no id, its initial member list identifies it.
  if (self.membersCrc === said.membersCrc) return null;
  return refusal(
    'OTHER_MEMBERS',
    `${said.fromName} and ${self.name} belong to different clusters: they were first started with ` +
      'different members, or only one was restored from a backup. Start both with the same --cluster; ' +
      'after a restore, start every member on a directory that was made from that backup. To add ' +
      'a new node to a running cluster, stop it, and run dkvs join with an empty directory',
  );
}

function checkNames(self: SelfIdentity, peer: Member | null, said: Introduction): Refusal | null {
  if (said.toNode !== self.nodeId || said.toName !== self.name) {
    return refusal(
      'WRONG_ADDRESSEE',
      `${said.fromName} tried to reach ${said.toName} and found ${self.name}: start ${said.toName} with ` +
        'its new address, or correct the addresses in --cluster',
    );
  }
  if (peer === null && self.wasRemoved(said.fromNode)) {
    return refusal(
      'REMOVED',
      `${said.fromName} was removed from the cluster: to add it again, start it with --join and a new ` +
        'directory',
    );
  }
  if (peer === null || peer.id !== said.fromNode || peer.name !== said.fromName) {
    return refusal(
      'UNKNOWN_NODE',
      `${self.name} knows no other member named ${said.fromName}: correct --name or --cluster, or add ` +
        `${said.fromName} with --join and a new directory`,
    );
  }
  return null;
}

/**
 * Whether a refusal is a normal step when a member is replaced under its own name, and so no reason for a
 * warning. Either the dialer has found the successor of a member that it still knows. Or a new directory
 * has the id of a removed member: that node then joins, or stops with advice of its own.
 * @param said the dialer's introduction
 * @param found the name of the node that has refused it
 */
export function isStepOfReplacement(code: string, said: Introduction, found: string): boolean {
  return code === 'WRONG_ADDRESSEE' ? said.toName === found : code === 'REMOVED' && !said.admitted;
}

/**
 * Returns the sender as a member, if it was added by entries that this node lacks; otherwise null. A node
 * that was down for long, or has lost the end of its log, must listen to members that its log doesn't
 * name: they may be the only ones left that can send it the missing entries (§6).
 */
export function newcomer(self: SelfIdentity, said: Introduction): Member | null {
  const { clusterId, fromName, fromNode, place } = said;
  const isNewer = fromNode > self.newestId;
  if (!isNewer || place === null || !isKnown(clusterId) || !isKnown(self.clusterId)) return null;
  return { id: fromNode, name: fromName, ...place };
}

/**
 * Checks a peer's data directory. It holds the member's votes and acknowledgements, so another directory
 * is refused. So is an old copy: its history of starts lacks the latest start that is known here, however
 * often the copy has been started since.
 *
 * The history contains only the last STARTS_MAX starts. If this node has missed more starts than
 * that, it accepts the peer, because two sound nodes must not refuse each other for ever. An old
 * copy doesn't get that far: another member has refused it before, and then it doesn't start again
 * (`disowned`).
 */
export function checkDirectory(
  binding: Binding,
  said: Pick<Introduction, 'fromName' | 'directoryId' | 'incarnation' | 'startHistory'>,
): Refusal | null {
  if (!bytesEqual(binding.directoryId, said.directoryId)) {
    return refusal(
      'DIRECTORY_REPLACED',
      `${said.fromName} has used another data directory before, and this one lacks what it acknowledged ` +
        `there: start ${said.fromName} with the old directory; ${replacing(said.fromName)}`,
    );
  }
  if (said.incarnation < binding.incarnation) {
    return refusal(
      'DIRECTORY_OLD',
      `${said.fromName} was known at start ${binding.incarnation} of its data directory, and is ` +
        `at start ${said.incarnation} now: this is an old copy, which has forgotten promises: ` +
        `start the newest copy; ${replacing(said.fromName)}`,
    );
  }
  const startsSince = said.incarnation - binding.incarnation;
  const then = startAgo(said.startHistory, startsSince);
  if (then !== null && !bytesEqual(then, binding.startId)) {
    return refusal(
      'DIRECTORY_OLD',
      `${said.fromName} was known at start ${binding.incarnation} of its data directory, and is ` +
        `at start ${said.incarnation} now, without having been through that one: this is an old ` +
        `copy, which has forgotten promises: start the newest copy; ${replacing(said.fromName)}`,
    );
  }
  return null;
}

/**
 * Whether this introduction comes from the member `peer`: of this cluster, with its name, and from
 * the directory that is bound to it. An old copy of that directory counts as well, because it may
 * know that this node's own copy is even older.
 */
export function isMember(
  self: SelfIdentity,
  peer: Member,
  said: Introduction,
  binding: Binding | null,
): boolean {
  const sameDirectory = binding === null || bytesEqual(binding.directoryId, said.directoryId);
  return sameDirectory && (checkCluster(self, said) ?? checkNames(self, peer, said)) === null;
}

/**
 * Whether the sender belongs to another cluster that counts this node as a member. Then this node has
 * lost its data directory, and is starting or has started a second cluster by mistake.
 *
 * A node that isn't established yet has nothing to lose, so it believes any member. An established node
 * serves clients. It stops only for a cluster with a leader, and only if its own cluster never had
 * another member: no unknown host and no forgotten member may stop a healthy node.
 */
export function isClaimed(self: SelfIdentity, said: Introduction): boolean {
  const isAddressed = said.toNode === self.nodeId && said.toName === self.name;
  const isOther = !bytesEqual(self.clusterId, said.clusterId);
  if (!self.isAlone || !isAddressed || !isOther || !isKnown(said.clusterId)) return false;
  return !self.established || said.claimsReceiver;
}
const replacing = (name: string): string =>
  `if there is none, start ${name} with --join, --replace ${name} and a new directory`;

function refusal(code: RefusalCode, text: string): Refusal {
  return { code, text };
}

/** Binds names to data directories. A binding counts as soon as it is being written to disk.
 *  Otherwise two directories with the same name could be accepted at the same time. */
export class Bindings {
  private readonly book: IdentityStore;
  private readonly underway = new Map<NodeId, { binding: Binding; waiting: (() => void)[] }>();

  constructor(book: IdentityStore) {
    this.book = book;
  }

  get(peer: NodeId): Binding | null {
    return this.underway.get(peer)?.binding ?? this.book.binding(peer);
  }

  /** Whether this directory and start are bound to the name, durably. */
  isBound(said: Introduction): boolean {
    const binding = this.book.binding(said.fromNode);
    return binding !== null && matches(binding, said);
  }

  /** Binds an introduction that `checkIntroduction` has accepted. `done` is called when that is durable,
   *  which may be at once. */
  bind(said: Introduction, done: () => void): void {
    if (this.isBound(said) && !this.underway.has(said.fromNode)) {
      done();
      return;
    }
    const current = this.underway.get(said.fromNode);
    if (current !== undefined && matches(current.binding, said)) {
      current.waiting.push(done);
      return;
    }
    const { fromNode, directoryId, incarnation } = said;
    const binding = { nodeId: fromNode, directoryId, incarnation, startId: currentStart(said) };
    const started = { binding, waiting: [done] };
    this.underway.set(fromNode, started);
    this.book.bind(binding, () => {
      if (this.underway.get(fromNode) === started) this.underway.delete(fromNode);
      for (const callback of started.waiting) callback();
    });
  }
}

function matches(binding: Binding, said: Introduction): boolean {
  return (
    binding.incarnation === said.incarnation &&
    bytesEqual(binding.startId, currentStart(said)) &&
    bytesEqual(binding.directoryId, said.directoryId)
  );
}

function currentStart({ startHistory }: Introduction): Uint8Array {
  const startId = startAgo(startHistory, 0);
  assert(startId !== null, () => 'an introduction without a start');
  return startId;
}

/**
 * Builds this node's introduction for the member `to`, or for a dialer that claims to be it.
 * @param knowsReceiver a data directory is bound to that member
 */
export function introduce(
  self: SelfIdentity,
  to: Pick<Member, 'id' | 'name'>,
  knowsReceiver = false,
): Introduction {
  return {
    protocolVersion: PROTOCOL_VERSION,
    fromNode: self.nodeId,
    toNode: to.id,
    incarnation: self.incarnation,
    membersCrc: self.membersCrc,
    admitted: self.admitted,
    clusterId: self.clusterId,
    directoryId: self.directoryId,
    startHistory: self.startHistory,
    fromName: self.name,
    toName: to.name,
    featureLevel: self.featureLevel,
    place: self.place,
    claimsReceiver: knowsReceiver && self.isCurrent,
    ...(self.announced && { announced: self.announced }),
  };
}
