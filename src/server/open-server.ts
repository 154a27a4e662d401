import { randomBytes } from 'node:crypto';
import { byteString, readU32 } from '../base/bytes/bytes.ts';
import { utf8Encode } from '../base/bytes/utf8.ts';
import { defaultLimits } from '../base/limits.ts';
import { CLUSTER_ID_BYTES } from '../base/log/cluster-id.ts';
import type { NodeId } from '../base/log/ids.ts';
import { START_ID_BYTES } from '../base/log/start-history.ts';
import { Prng } from '../base/prng.ts';
import { NodeMemory } from '../nodejs/memory/memory.ts';
import { installNodeNative } from '../nodejs/native.ts';
import { CutOffNetwork } from '../nodejs/network/cut-off-network.ts';
import { SharedLookup } from '../nodejs/network/lookup.ts';
import { NodeNetwork } from '../nodejs/network/network.ts';
import { NodePasswords } from '../nodejs/passwords.ts';
import { NodeHost } from '../nodejs/process-stats.ts';
import { watchLongLoops } from '../nodejs/time/blocked-thread.ts';
import type { TlsPolicy } from '../nodejs/tls/policy.ts';
import type { Address } from '../platform/network.ts';
import { NONCE_BYTES, type PeerAuth } from '../protocol/peer/peer-proof.ts';
import type { Member, NodeAddress } from '../raft/configuration.ts';
import { defaultTiming } from '../raft/timing.ts';
import type { Failure } from '../replica/failure.ts';
import type { NodeView } from '../replica/node-view.ts';
import { Replica } from '../replica/replica.ts';
import { openNode } from '../service/open-node.ts';
import { defaultRequestTiming, type NodeOptions } from '../service/options.ts';
import { Storage } from '../storage/storage.ts';
import { type OpenDirectory, openDataDirectory } from './directory/data-directory.ts';
import { clearLeftDirectory, hasLeft } from './directory/left-mark.ts';
import { listenFailure } from './listen-error.ts';
import { acceptLogger, socketsMaxOf, withDescriptors } from './open-files.ts';
import { ProblemLog } from './problem-log.ts';
import { showLoading } from './show-loading.ts';

const ON_WINDOWS: Failure = {
  code: 'directory',
  message: "a node can't run on Windows, where Node.js can't sync a directory",
  remedy: 'Platforms: Linux; macOS untested; on Windows, WSL.',
};

/**
 * The options of a node that the caller must give, and those that it may give. This file supplies all
 * other `ReplicaOptions`.
 */
type Given = Pick<
  NodeOptions,
  'name' | 'members' | 'place' | 'announced' | 'listenClients' | 'listenPeers' | 'log'
>;
type Optional = Pick<
  NodeOptions,
  | ('adminPassword' | 'failureWithoutUsers' | 'follower' | 'isListEditable' | 'limits')
  | ('raftTiming' | 'reads' | 'requestTiming' | 'sentinelMasters' | 'sentinelPort' | 'trace')
  | ('prefersLeader' | 'setup')
>;

/** The settings of `openServer`. */
export interface ServerSettings extends Given, Partial<Optional> {
  /** Adds the node to a running cluster and returns the configuration. Called if the directory is new,
   *  or its node has left (left-mark.ts). */
  readonly join?: () => Promise<Uint8Array>;
  readonly dataDirectory: string;
  /** The secret by which members recognize each other; null if they don't authenticate. */
  readonly peerSecret: Uint8Array | null;
  /** The previous secret while the secret is being rotated, which some members may still have; null or
   *  absent if there is none. */
  readonly oldPeerSecret?: Uint8Array | null;
  /** The user that an unprotected cluster gets. Default: admin. */
  readonly adminUser?: string;
  /** The memory that the node may use; null or absent: what its cgroup or machine has. */
  readonly memoryLimitBytes?: number | null;
  /** How connections use TLS; absent if none does. */
  readonly tls?: TlsPolicy;
  /** Whether a network partition can be simulated with `setCutOff`. Default: false. */
  readonly canBeCutOff?: boolean;
}

/** The leader that this node hears, and whether this node reaches it, too. */
export interface LeaderContact {
  readonly leader: Member;
  readonly isConnected: boolean;
  /** Why the leader can't be reached (protocol/dial-error.ts); null: unknown. */
  readonly errorCode: string | null;
}

/** A node that accepts clients. */
export interface RunningServer {
  readonly address: Address;
  /** This node, as the cluster knows it. */
  readonly self: Member;
  /** The cluster's id as 32 hexadecimal digits; all 0 until the cluster has had a leader. */
  clusterId(): string;
  hasLeader(): boolean;
  /** Whether this node is a voter. A new member that is still receiving the data is not. */
  hasVote(): boolean;
  /** This node's contact with the leader; null while no leader is known. */
  leaderContact(): LeaderContact | null;
  /** Why a client of this node can't write now, as a sentence; null if it can. */
  whyNotReady(): string | null;
  /** Why the cluster can't count on this node's vote yet; null if it can. */
  whyNotVoting(): string | null;
  /** Tells the node where a member is, if the log doesn't know it. */
  locate(member: NodeId, place: NodeAddress): void;
  /** All members that this node knows. */
  members(): readonly Member[];
  /** Resolves once the node may vote and acknowledge: at once, unless this is a first start that waits
   *  for other members. Never rejects, and stays pending if the node stops or fails before. */
  readonly joined: Promise<void>;
  /** The members that a first start still waits for, by name; empty once `joined` has resolved. */
  waitingFor(): readonly string[];
  /** Begins or ends a simulated partition, in which all bytes from and to other members are lost. Needs
   *  `canBeCutOff`. */
  setCutOff(isCutOff: boolean): void;
  /** Hands leadership over, drains and closes. */
  stop(): Promise<void>;
  /** Settles, with the reason, only if the node can't go on: the process should then exit at once. */
  readonly failure: Promise<Failure>;
}

/** A start that was refused: what is wrong, where, and what to do about it. */
export class StartError extends Error {
  override readonly name = 'StartError';
  readonly failure: Failure;
  /** The members of the cluster, as far as the node knew them; empty if it has not started. */
  readonly members: readonly Member[];

  constructor(failure: Failure, members: readonly Member[] = []) {
    super(`${failure.message}\n${failure.remedy}`);
    this.failure = failure;
    this.members = members;
  }
}

/**
 * Locks the data directory, opens the node on real files, sockets and time, and listens.
 * start-server.ts adds TLS, HTTP and joining.
 * @throws StartError when the directory, the settings or the addresses don't allow it.
 */
export async function openServer(settings: ServerSettings): Promise<RunningServer> {
  if (process.platform === 'win32') throw new StartError(ON_WINDOWS);
  installNodeNative();
  const { promise: failure, resolve: failed } = Promise.withResolvers<Failure>();
  let view: NodeView | null = null;
  // A halted node has left its directory, and its memory may have the last copy of the data.
  const onLost = (loss: Failure) => (view === null || view.missingFile === null) && failed(loss);
  const directory = await openDataDirectory(settings.dataDirectory, settings.log, onLost);
  if ('remedy' in directory) throw new StartError(directory);
  const { promise: joined, resolve: established } = Promise.withResolvers<void>();
  const usersChecked = Promise.withResolvers<void>();
  if (settings.failureWithoutUsers === undefined) usersChecked.resolve();
  const configuration = await joinedBy(settings, directory);
  const options = [acceptLogger(settings.log), new SharedLookup(), settings.tls ?? null] as const;
  const peerPort = settings.canBeCutOff === true ? settings.listenPeers?.port : undefined;
  const cutOff = peerPort === undefined ? null : new CutOffNetwork(peerPort, ...options);
  const network = cutOff ?? new NodeNetwork(...options);
  const replica = await openReplica(
    { ...settings, onUsersChecked: usersChecked.resolve },
    configuration,
    directory,
    network,
    established,
    failed,
  );
  view = replica.view;
  network.connectionWork.whileBusy = () => replica.sendHeartbeats();
  const unwatch = watchLongLoops(performance, (blockedMs) => replica.stillBusy(blockedMs));
  void failure.then(unwatch);
  const stop = () =>
    new Promise<void>((resolve) => {
      replica.stop(resolve);
      // A node that was removed from the cluster has stopped by itself, so its removal also resolves the
      // stop.
      void failure.then(({ code }) => code === 'removed' && resolve());
    })
      .then(unwatch)
      .then(directory.release);
  const unheard = await Promise.race([listen(replica, replica.view.self), failure]);
  if (unheard !== null) {
    // `stop` never resolves if the replica fails while it is stopping.
    await Promise.race([stop(), failure]);
    throw new StartError(unheard);
  }
  new ProblemLog(replica.view, settings.log).start();
  return {
    address: replica.service.address,
    self: replica.view.self,
    clusterId: () => replica.view.clusterId,
    hasLeader: () => replica.view.leader !== null,
    hasVote: () => replica.view.voters.some(({ id }) => id === replica.view.self.id),
    leaderContact: () => leaderContact(replica.view),
    whyNotReady: () => replica.service.whyCantServe('writes')?.text.concat('.') ?? null,
    whyNotVoting: () => replica.service.whyCantServe('votes')?.text.concat('.') ?? null,
    setCutOff: (isCutOff) => cutOff?.setCutOff(isCutOff),
    locate: (member, place) => replica.peers.locate(member, place),
    members: () => replica.knownMembers,
    joined: usersChecked.promise.then(() => joined),
    waitingFor: () => replica.waitingFor,
    failure,
    stop,
  };
}

function leaderContact(view: NodeView): LeaderContact | null {
  const { leader } = view;
  if (leader === null) return null;
  const isConnected = view.isConnectedTo(leader.id);
  return { leader, isConnected, errorCode: view.dialErrorOf(leader.id) };
}

/** Null when the replica accepts peers and clients; otherwise the reason why it can't. */
function listen(replica: Replica, self: Member): Promise<Failure | null> {
  return new Promise((resolve) => {
    replica.start((error, audience, address) => {
      resolve(error === null ? null : listenFailure(self, audience, address, error));
    });
  });
}

/** The configuration with which a new directory joins a running cluster; null: it doesn't. */
async function joinedBy(
  { dataDirectory, join }: ServerSettings,
  { disk, release }: OpenDirectory,
): Promise<Uint8Array | null> {
  if (join === undefined) return null;
  try {
    if (hasLeft(dataDirectory)) {
      // The old data is deleted only after the join has succeeded, which shows that the cluster still
      // exists.
      const configuration = await join();
      clearLeftDirectory(disk);
      return configuration;
    }
    Storage.clearUnused(disk);
    return Storage.isEmpty(disk) ? await join() : null;
  } catch (error) {
    release();
    throw error;
  }
}

async function openReplica(
  settings: ServerSettings & Pick<NodeOptions, 'onUsersChecked'>,
  joined: Uint8Array | null,
  { disk, claim, release }: OpenDirectory,
  network: NodeNetwork,
  onEstablished: () => void,
  onFatal: (reason: Failure) => void,
): Promise<Replica> {
  const seed = randomBytes(8);
  const limits = withDescriptors(settings.limits ?? defaultLimits, settings.log);
  const memory = new NodeMemory(settings.memoryLimitBytes ?? null, settings.log);
  const options: NodeOptions = {
    raftTiming: defaultTiming,
    requestTiming: defaultRequestTiming,
    trace: null,
    ...settings,
    limits,
    socketsMax: socketsMaxOf(limits),
    hasTls: settings.tls !== undefined,
    adminUser: byteString(utf8Encode(settings.adminUser ?? 'admin')),
    joined,
    disk,
    claim,
    network,
    clock: network.connectionWork.clock,
    host: new NodeHost(),
    memory,
    random: new Prng(readU32(seed, 0) + (readU32(seed, 4) & 0x1fffff) * 2 ** 32),
    freshDirectoryId: randomBytes(CLUSTER_ID_BYTES),
    freshClusterId: randomBytes(CLUSTER_ID_BYTES),
    freshStartId: randomBytes(START_ID_BYTES),
    peerAuth: peerAuthOf(settings),
    passwords: new NodePasswords((bytes) => memory.hasRoomFor(bytes)),
    probe: null,
    onEstablished,
    onFatal,
  };
  const replica = await showLoading(openNode(options), options);
  if (replica instanceof Replica) return replica;
  release();
  throw new StartError(replica);
}

/** The authentication of peers by their shared secret. The nonces must be unpredictable, or a recorded
 *  handshake could be replayed. */
function peerAuthOf({ peerSecret: secret, oldPeerSecret = null }: ServerSettings): PeerAuth | null {
  const nonce = () => randomBytes(NONCE_BYTES);
  return secret === null ? null : { secret, oldSecret: oldPeerSecret, nonce };
}
