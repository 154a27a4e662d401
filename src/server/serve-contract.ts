import type { Limits } from '../base/limits.ts';
import type { Address } from '../client/address.ts';
import type { Log } from '../platform/log.ts';
import type { Announced } from '../protocol/announced.ts';
import type { ReadLevel } from '../protocol/read-level.ts';
import type { Failure } from '../replica/failure.ts';
import type { FollowerMode } from '../service/options.ts';
import type { JoinSettings } from './joining/join-cluster.ts';
import type { RunningServer as NodeServer } from './open-server.ts';
import type { SecretPaths } from './secret-watch.ts';
import type { ServerTlsFiles } from './server-tls.ts';
import type { Administrator } from './settings/admin-password.ts';
import type { MemberAddress } from './settings/member-addresses.ts';
import type { PeerSecrets } from './settings/peer-secret.ts';

/** The lines that a supervisor writes to a node's standard input to begin and end a simulated partition.
 *  Older builds ignore them. */
export const CUT_OFF = 'cut-off';
export const CONNECT = 'connect';

/** The checked settings of a node, from `dkvs serve` or from `startNode`. */
export interface ServeSettings extends PeerSecrets {
  /** This node, at the address by which the others can reach it. */
  readonly self: MemberAddress;
  /** The first members of the cluster, with this node; empty for a node that joins a running cluster. */
  readonly members: readonly MemberAddress[];
  /** Whether the operator edits the list of members as the cluster grows (see `ReplicaOptions`). Default:
   *  false. */
  readonly isListEditable?: boolean;
  /** How the node joins a running cluster; null if it starts with `members` instead. */
  readonly join: JoinSettings | null;
  readonly dataDirectory: string;
  readonly listen: Address;
  readonly listenPeers: Address;
  /** Where clients reach this node. Default: where the members do. */
  readonly announced?: Announced | undefined;
  /** Where to listen for browsers and monitoring; null: nowhere. */
  readonly http: Address | null;
  /**
   * The user that an unprotected cluster gets, as whom this node also joins or leaves; null: no password
   * was given.
   */
  readonly administrator: Administrator | null;
  /** Where the secrets were read from; absent: not from files. */
  readonly secretPaths?: SecretPaths;
  /** Stops the node if its cluster turns out to admit anonymous clients. Absent if that is allowed. */
  readonly failureWithoutUsers?: Failure | undefined;
  /** The node's TLS files; null if no connection uses TLS. */
  readonly tls: ServerTlsFiles | null;
  readonly log: Log;
  readonly limits: Limits;
  /** The memory that the node may use; Infinity: any; null or absent: what its cgroup or machine has. */
  readonly memoryLimitBytes?: number | null;
  readonly timing: ServeTiming;
  readonly prefersLeader: boolean;
  readonly follower: FollowerMode;
  /** The master names that SENTINEL MASTERS lists. */
  readonly sentinelMasters: readonly string[];
  /** The port that is only a Sentinel; 0: there is none. */
  readonly sentinelPort: number;
  readonly reads: ReadLevel;
  /** Another `dkvs` runs this node, and may cut it off from the others. */
  readonly isSupervised: boolean;
}

export interface ServeTiming {
  readonly heartbeatMs: number;
  /** The minimum election timeout. The actual value is random, up to twice this (§5.2). */
  readonly electionTimeoutMs: number;
}

/** What `runNode` and its callers need of a running node. */
export interface RunningServer
  extends Pick<NodeServer, 'address' | 'joined' | 'waitingFor' | 'setCutOff' | 'stop'> {
  members(): readonly MemberAddress[];
  /** Resolves with the reason if the server can't continue, for example after a failed fsync. */
  readonly failed: Promise<Error>;
}

/** Resolves when the node listens. Rejects with an error message for the operator. */
export type StartServer<Server extends RunningServer = RunningServer> = (
  settings: ServeSettings,
) => Promise<Server>;
