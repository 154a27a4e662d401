import type { Limits } from '../base/limits.ts';
import { FEATURE_LEVEL, type FeatureLevel } from '../base/log/feature-level.ts';
import type { Prng } from '../base/prng.ts';
import type { Clock } from '../platform/clock.ts';
import type { Disk } from '../platform/disk.ts';
import type { Log } from '../platform/log.ts';
import type { Memory } from '../platform/memory.ts';
import type { Address, Network } from '../platform/network.ts';
import type { HostStats } from '../platform/process-stats.ts';
import type { Announced } from '../protocol/announced.ts';
import type { PeerAuth } from '../protocol/peer/peer-proof.ts';
import type { SetupStatus } from '../protocol/status.ts';
import type { Member, NodeAddress } from '../raft/configuration.ts';
import type { RaftTiming } from '../raft/timing.ts';
import type { Trace } from '../raft/trace.ts';
import type { DirectoryClaim } from './directory-claim.ts';
import type { Failure } from './failure.ts';
import type { Probe } from './probe.ts';

/** The settings of a replica, and its interfaces to the host. */
export interface ReplicaOptions {
  /** The name of this node, which must be a member. */
  readonly name: string;
  /** The members of a new cluster in the order of their ids: the same on every node. Later, the log says
   *  who is a member. */
  readonly members: readonly Member[];
  /**
   * Whether `members` is a list that the operator edits as the cluster grows. Such a list may name nodes
   * that have not joined yet. A first start then asks every listed node, because one that doesn't answer
   * may already have a cluster.
   */
  readonly isListEditable?: boolean;
  /** The encoded configuration that added this node to a running cluster; null or absent if the node
   *  didn't join one. Used only if the directory is new. */
  readonly joined?: Uint8Array | null;
  /** The address at which other nodes reach this one, if it differs from that in the log; otherwise null
   *  or absent. */
  readonly place?: NodeAddress | null;
  /** Where clients reach this node. Default: where the members do. */
  readonly announced?: Announced | undefined;
  /** The addresses to listen on; null: the address of the member, to which other nodes connect. */
  readonly listenClients: Address | null;
  readonly listenPeers: Address | null;
  readonly disk: Disk;
  /** This process's exclusive right to the data directory. Absent if no other process can take the
   *  directory over. */
  readonly claim?: DirectoryClaim;
  readonly network: Network;
  readonly clock: Clock;
  readonly random: Prng;
  /** Random ids for the directory and the cluster, of 16 unpredictable bytes each. Used only if the
   *  directory is new. */
  readonly freshDirectoryId: Uint8Array;
  readonly freshClusterId: Uint8Array;
  /** 8 unpredictable bytes that identify this start of the directory (base/log/start-history.ts). */
  readonly freshStartId: Uint8Array;
  /** The secret that all members share; null: peers are not authenticated. */
  readonly peerAuth: PeerAuth | null;
  readonly limits: Limits;
  readonly raftTiming: RaftTiming;
  /** Whether this node gets the leadership from the others (driver/preferred-leader.ts). */
  readonly prefersLeader?: boolean;
  /**
   * The feature level that this node supports; absent: that of this build. For tests of mixed clusters.
   */
  readonly featureLevel?: FeatureLevel;
  /** Statistics about the process, for INFO; absent if the node has no process of its own. */
  readonly host?: HostStats;
  /** The memory of the process; absent if the node has no process of its own, and so no limit. */
  readonly memory?: Memory;
  /** What the host knows about the node's setup, for its list of problems. */
  readonly setup?: () => SetupStatus;
  readonly log: Log;
  /** Receives every transition of the core. Null turns tracing off, at no cost. */
  readonly trace: Trace | null;
  /** Lets the simulator observe the replica; null in production. */
  readonly probe: Probe | null;
  /** Called once, when the node may vote and acknowledge: during `start`, unless a first start has
   *  to wait for other members. */
  readonly onEstablished?: () => void;
  /** Called at most once: the node can't continue, and the process must end with this message. */
  readonly onFatal: (reason: Failure) => void;
}

export const featureLevelOf = (options: ReplicaOptions): FeatureLevel =>
  options.featureLevel ?? FEATURE_LEVEL;
