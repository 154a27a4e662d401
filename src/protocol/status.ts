import type { TimeReport } from './cluster-time.ts';
import type { LateCommits } from './late-commits.ts';

/** A text for people. Unlike other values, its wording may change with any version. */
type Sentence = string;

/**
 * The reply to STATUS, as JSON. Released fields never change, and their comments become
 * docs/reference/status.md. A node writes it in replica/view/status-json.ts. Programs read it
 * through client/nodes/node-status.ts, because an older node lacks the newer fields.
 */
export interface Status extends HealthStatus {
  /** The node's address for clients, as the cluster has it: `host:port`. */
  readonly address: string;
  /** The port at which the other members connect to the node. */
  readonly peerPort: number;
  /** The node's role in the current term. */
  readonly role: 'leader' | 'follower' | 'candidate';
  /** The latest term that the node knows. It rises with each election. */
  readonly term: number;
  /** The member that has this node's vote in this term; null if none has. */
  readonly votedFor: string | null;
  /** The last log entry that the node knows to be committed. */
  readonly commitIndex: number;
  /** The last log entry that the node has applied to its data. */
  readonly lastApplied: number;
  /** The last entry in the node's log. */
  readonly lastIndex: number;
  /** The first entry in the node's log. A snapshot has replaced the earlier ones. */
  readonly firstIndex: number;
  /** The last entry that the node's newest snapshot covers; 0 without a snapshot. */
  readonly snapshotIndex: number;
  /** `joining` until a new node may vote, then `running`, and at its end `stopping` and `closed`. */
  readonly phase: string;
  /** The cluster has other members, but the node's `--cluster` names only itself. With an empty data
   *  directory, it could begin a second cluster. */
  readonly startsAlone: boolean;
  /** Why `/health/voter` fails, such as `catching up`; null if it passes. */
  readonly notVoting: string | null;
  /** The node runs with `--prefer-leader`. */
  readonly prefersLeader: boolean;
  /** The name of the leader; null while the node knows none. */
  readonly leader: string | null;
  /** The cluster's id: 32 hexadecimal digits, all 0 until the cluster has formed. */
  readonly clusterId: string;
  /** The revision of the node's data. It rises with each command that changes something. */
  readonly revision: number;
  /** The number of keys in all databases. */
  readonly keys: number;
  /** The number of connected clients. */
  readonly clients: number;
  /** The gateways heard in the last five seconds: at most 512, and 64 from one IP address. */
  readonly gateways: readonly GatewayStatus[];
  /** The resident memory of the process; null if the node has no process of its own. */
  readonly memoryBytes: number | null;
  /** The free space on the node's disk; null if it is unknown. */
  readonly diskFreeBytes: number | null;
  /** The log index of the last check at which a majority had the same data as this node; 0 if there was
   *  none since the start. */
  readonly agreedIndex: number;
  /** When the node last finished verifying its files, in ms since 1970; null if it hasn't since the
   *  start. */
  readonly diskCheckedAtMs: number | null;
  /** The version of DKVS that the node runs. */
  readonly version: string;
  /** The highest feature level that the node supports. */
  readonly featureLevel: number;
  /** The feature level that the cluster uses. */
  readonly clusterLevel: number;
  /** All members, including this node. */
  readonly members: readonly ListedMember[];
  /** What the leader knows about each other member. Empty on other nodes. */
  readonly followers: readonly FollowerStatus[];
  /** The last log entry that is on the node's disk. */
  readonly durableIndex: number;
  /** The commands that the node has answered as the leader since its start. */
  readonly commands: number;
  /** The latency of the commands that the node answered as the leader in the last second; null if there
   *  were none. */
  readonly latency: LatencyStats | null;
  /** The number of fsyncs since the start. */
  readonly fsyncs: number;
  /** The total time of all fsyncs since the start. */
  readonly fsyncMs: number;
  /** On a leader whose election was slow, how long it waited for its votes; otherwise null. */
  readonly slowVotesMs: number | null;
  /** The names of the voters that this node can't send to, or can't receive from. */
  readonly unreachedVoters: readonly string[];
  /** Why handshakes with the `unreachedVoters` fail, such as another peer secret or authority. */
  readonly peerRefusals: readonly Sentence[];
  /** Everything that is wrong with the node. Empty if it is healthy. */
  readonly problems: readonly Problem[];
  /** Up to three commands that have blocked the node for 300 ms or more in the last ten minutes, the
   *  newest first. */
  readonly slowCommands: readonly LongCommand[];
  /** The latest elections and failures in the node's log, oldest first. */
  readonly events: readonly RecentEvent[];
}

/** The fields from which the problems of a node follow (problems.ts). */
export interface HealthStatus extends SetupStatus, ErrorStatus {
  /** The name of the node. */
  readonly name: string;
  /** The names of the members whose data was found to differ. */
  readonly differing: readonly string[];
  /** The node's log was corrupt. It has no vote until the leader has repaired it. */
  readonly suspect: boolean;
  /** `full` if the disk has no space for the next file of the log. */
  readonly storage: 'ok' | 'full';
  /** By how much the data may grow before the node's disk is too small; null if that is unknown. */
  readonly growthBytes: number | null;
  /** The size of the data, as `maxmemory` counts it. */
  readonly dataBytes: number;
  /** The limit on `dataBytes`, which is `maxmemory`; 0 without a limit. */
  readonly dataBytesMax: number;
  /** With a `slow` disk, elections take longer. With a `stalled` one, the node can't vote or lead. */
  readonly diskSpeed: 'ok' | 'slow' | 'stalled';
  /** The time of the fastest recent fsync, or how long a hanging one has been running. */
  readonly recentFsyncMs: number;
  /** Why the node can't store the snapshot that it needs to catch up; otherwise null. */
  readonly snapshotError: Sentence | null;
  /** How many snapshots in a row the node has failed to write. */
  readonly failedSnapshots: number;
  /** Null, unless the node leads and its commits are seconds late. */
  readonly lateCommits: LateCommits | null;
  /** The time of the cluster and the clocks of the members; null unless the node leads. */
  readonly time: TimeReport | null;
  /** A file of the log or the hard state that is no longer at its path; otherwise null. */
  readonly missingFile: string | null;
  /** The limit of the JavaScript heap; null if the node has no process of its own. */
  readonly heapBytesMax: number | null;
  /** How close the node is to its memory limit; null if it has none. */
  readonly memory: MemoryStatus | null;
}

export interface ErrorStatus {
  /** The errors that the node's clients have got, as `total_error_replies` in `INFO`. */
  readonly errors: number;
  /** Null, unless the last minute had 100 errors, and one for every 100 commands. */
  readonly errorStorm: ErrorStorm | null;
  /** Null, unless the last minute had 10 wrong passwords. */
  readonly wrongPasswords: ErrorStorm | null;
}

export interface ErrorStorm {
  /** The errors of all programs in the last minute. */
  readonly count: number;
  /** The most frequent error of any one program. The other fields describe that program. */
  readonly code: string;
  /** Null if it has tried to log in as a user that doesn't exist. */
  readonly user: string | null;
  /** The name of its connections or its library; null if it has none. */
  readonly client: string | null;
  /** The address of one of its connections. */
  readonly address: string;
}

export interface MemoryStatus {
  /** The memory that the node may use (see `--memory-limit`). */
  readonly limitBytes: number;
  /** Roughly the memory that the node needs, not counting temporary buffers and reusable pages. */
  readonly usedBytes: number;
  /** The memory that the data may take. */
  readonly dataLimitBytes: number;
  /** About how much memory the data takes. */
  readonly dataUsedBytes: number;
  /** The memory that a running command or script is sure to get. */
  readonly workLimitBytes: number;
  /** The memory that the clients are sure to get. They may also borrow what the data leaves unused. */
  readonly clientsLimitBytes: number;
  /** The memory that the clients hold; null if it is unknown. */
  readonly clientsUsedBytes: number | null;
  /** The memory that is set aside for the runtime, its garbage, the log's cache and snapshots. */
  readonly nodeLimitBytes: number;
  /** The rest of the resident memory, with freed pages that no account needs; null if it is unknown. */
  readonly nodeUsedBytes: number | null;
  /** Whether `dataLimitBytes` is lowered by over an eighth, because the process is close to its limit. */
  readonly fragmented: boolean;
  /** By how much the data may grow before this node's memory is full. */
  readonly growthBytes: number;
  /** What is left in the node's container or machine, with the pages that it can reuse; null if unknown. */
  readonly availableBytes: number | null;
}

/** What the next start would find in the files of the peer secret and the administrator's password. */
export interface SecretStatus {
  /** Why the next start would refuse the file of the peer secret or of the administrator's password; null
   *  if it wouldn't. */
  readonly secretError: Sentence | null;
  /** The file of the peer secret, if the secret in use is neither there nor in the file of the old
   *  secret; otherwise null. */
  readonly changedSecretFile: string | null;
}

/** What only the process around a replica knows. */
export interface SetupStatus extends SecretStatus {
  /** The node's TLS certificate, or that of its authority if it expires first; null without TLS. */
  readonly certificate: CertificateStatus | null;
  /** The node's host name, if it resolves only to loopback although other members are elsewhere;
   *  otherwise null. */
  readonly loopbackName: string | null;
  /** Whether `dkvs cluster`, its page or the demo has cut the node off from the other members. */
  readonly simulatedPartition: boolean;
}

/** The certificate that a node uses, or that of its authority if it expires first. */
export interface CertificateStatus {
  /** The path of the certificate. */
  readonly file: string;
  /** When it expires, in ISO 8601. */
  readonly expires: string;
  /** Whole days by the node's clock; negative once the certificate has expired. */
  readonly daysLeft: number;
  /** Less than a quarter of its lifetime is left, and less than 14 days. */
  readonly expiring: boolean;
  /** Why the node can't use its TLS files as they are now; null if it can. */
  readonly error: Sentence | null;
  /** `dkvs certificates` has issued it, and can renew it. */
  readonly issuedByDkvs: boolean;
  /** The node runs with `--tls-client-auth`, but its certificate doesn't permit `clientAuth`. */
  readonly lacksClientAuth: boolean;
}

/** Something that is wrong with a node. */
export interface Problem {
  /** The kind of problem, for programs (docs/operating/monitoring.md). */
  readonly code: string;
  /** `error`: something fails, or will at the next start. `warning`: it may come to that. */
  readonly severity: 'error' | 'warning';
  /** What is wrong. */
  readonly message: Sentence;
  /** What to do. */
  readonly advice: Sentence;
}

export interface ListedMember {
  /** The name of the member. */
  readonly name: string;
  /** Its address for clients: `host:port`. */
  readonly address: string;
  /** The member's `--announce`; absent if it has none, or this node doesn't know it. */
  readonly announced?: string;
  /** False until a new member has the data. */
  readonly vote: boolean;
}

/** What the leader knows about a follower. */
export interface FollowerStatus {
  /** The name of the follower. */
  readonly name: string;
  /** The last log entry that it is known to have on disk. */
  readonly matchIndex: number;
  /** The time since its last reply; null if it has never replied to this leader. */
  readonly lastHeardMs: number | null;
  /** `replicate` while it gets new entries, `probe` while the leader searches where their logs agree,
   *  `snapshot` while it needs a snapshot. */
  readonly state: string;
  /** `sound` if its log is intact, `suspect` if that was corrupt, `unheard` until it has said which. */
  readonly standing: string;
  /** Why the leader can't connect to it; null if it can, or if that is unknown. */
  readonly trouble: Sentence | null;
  /** Committed entries take a second or more to reach it, or it needs old ones that the leader no longer
   *  has in memory. */
  readonly behind: boolean;
  /** The size of the snapshot that it is receiving; null if there is none. */
  readonly snapshotBytes: number | null;
  /** How much of that snapshot was sent; null if there is none. */
  readonly snapshotSentBytes: number | null;
}

/** A gateway, as it describes itself. That needs no login, so only `ip` is verified. */
export interface GatewayStatus {
  /** The same at all nodes, and new at each start. */
  readonly id: string;
  /** The name of its machine. */
  readonly host: string;
  /** The address from which it connects. */
  readonly ip: string;
  /** Where its programs connect. */
  readonly listen: string;
  /** The version of DKVS that it runs. */
  readonly version: string;
  /** The number of its clients. */
  readonly clients: number;
}

export interface LongCommand {
  /** Its name, in capitals; null if a different node got it. */
  readonly command: string | null;
  /** The SHA-1 of its script, or of the first one in its transaction; null if it has none. */
  readonly script: string | null;
  /** How long it ran. */
  readonly ms: number;
  /** How long ago it ended. */
  readonly agoMs: number;
  /** The user who sent it. */
  readonly user: string;
  /** The name of its connection; null if that has none, or is at a different node. */
  readonly client: string | null;
  /** The address of its program or of a forwarding follower; null if a different node got it. */
  readonly address: string | null;
}

export interface LatencyStats {
  /** The median time from the arrival of a command to its reply. */
  readonly p50Ms: number;
  /** The 99th percentile of that time. */
  readonly p99Ms: number;
}

/** A line of a node's log, as STATUS reports it. */
export interface RecentEvent {
  /** When it happened, in ms since 1970 by the clock of this node. */
  readonly atMs: number;
  /** The name of the event in the log. */
  readonly event: string;
  /** The new leader, or the peer of a connection; null for an event about this node. */
  readonly member: string | null;
  /** The term of a new leader; otherwise null. */
  readonly term: number | null;
}
