import type { FeatureLevel } from '../base/feature-level.ts';
import type { Index, NodeId, Term } from '../base/ids.ts';
import type { SnapshotInfo } from '../base/snapshot.ts';
import { VERSION } from '../base/version.ts';
import type { Item } from '../kv/memory/item.ts';
import type { ExpiryFigures } from '../kv/state-machine.ts';
import { formatAddress } from '../platform/network.ts';
import type { HostFigures } from '../platform/process-figures.ts';
import type { Member, Place } from '../raft/configuration.ts';
import type { Role } from '../raft/trace.ts';
import type { StorageStats } from '../storage/storage.ts';
import type { CheckFigures } from './checks/figures.ts';
import type { Latencies } from './reports/latencies.ts';

/** What a node knows about the cluster and about itself, for STATUS, INFO, CLUSTER and
 *  redirects. */
export interface NodeView {
  readonly self: Member;
  /** By the latest configuration in the log of this node. */
  readonly members: readonly Member[];
  /** The members that have a vote now. The others are learners. */
  readonly voters: readonly Member[];
  /** The highest id that a member ever had, by the latest committed configuration; 0 if unknown. */
  readonly lastMemberId: NodeId;
  /** The same by the latest configuration, committed or not. */
  readonly newestMemberId: NodeId;
  /** 32 hexadecimal digits; all 0 until the first configuration is committed. */
  readonly clusterId: string;
  /** Null while no leader is known. */
  readonly leader: Member | null;
  /** Requests wait for a leader until this time, because there may soon be one. Infinity while one
   *  is known. */
  readonly hopefulUntilMs: number;
  /** When this node last stopped leading; Infinity while it leads, or if it never has. */
  readonly deposedAtMs: number;
  /** When a leader became known after there had been none. */
  readonly leaderFoundAtMs: number;
  /** The number of members that this node reaches, including itself, if they are too few to elect a
   *  leader. Null if they are enough, or if the number isn't known. */
  readonly reachableMembers: number | null;
  readonly phase: Phase;
  /** The cluster has other members, but this node was started as if it were alone. With an empty data
   *  directory, it could begin a second cluster. */
  readonly startsAlone: boolean;
  /** The node is new, or hasn't yet applied all entries that were known to be committed when it
   *  started. */
  readonly isLoading: boolean;
  /** False while this node is a new leader that may not have applied everything committed before. */
  readonly isSettled: boolean;
  readonly role: Role;
  readonly term: Term;
  /** The member that has this node's vote in this term; null: none. */
  readonly votedFor: Member | null;
  readonly commitIndex: Index;
  readonly lastApplied: Index;
  readonly lastIndex: Index;
  /** Entries up to here are on the disk of this node. */
  readonly durableIndex: Index;
  readonly revision: number;
  readonly keys: number;
  readonly expiry: ExpiryFigures;
  /** The size of the data as the limit counts it: the lengths of keys and values, and a fixed overhead
   *  for each key. */
  readonly dataBytes: number;
  /** The limit of the cluster; 0: none. */
  readonly dataBytesMax: number;
  readonly clients: number;
  /** `full`: the log has no room for its next file. */
  readonly storageSpace: 'ok' | 'full';
  readonly diskSpeed: DiskSpeed;
  /** How long this leader had to wait for its votes; null if that was quick, or it doesn't lead. */
  readonly slowVotesMs: number | null;
  /** The free space on the disk of this node; Infinity: unknown. */
  readonly diskFreeBytes: number;
  /** By how much the data of this node may grow before its disk is too small; Infinity: unknown. */
  readonly growthBytes: number;
  /** The first entry in the log of this node. If the log is empty, the index after the last one. */
  readonly firstIndex: Index;
  /** The newest durable snapshot of this node; null if there is none. */
  readonly snapshot: SnapshotInfo | null;
  /** A snapshot is being taken. */
  readonly isTakingSnapshot: boolean;
  /** The log of this node was found to be corrupt. It has no vote until a leader has repaired its
   *  log. */
  readonly suspect: boolean;
  /** All members that are known to have a corrupt log, including this one. */
  readonly suspects: readonly Member[];
  /** The progress of the other members, if this node leads; empty otherwise. */
  readonly followers: readonly FollowerView[];
  /** Where others find this node, perhaps before the log says so. */
  readonly place: Place;
  /** What this node's build supports. */
  readonly featureLevel: FeatureLevel;
  /** What every member supports, and the log may hold. Only features up to this level can be used. */
  readonly clusterLevel: FeatureLevel;
  /** The time since the start of this process. */
  readonly uptimeMs: number;
  /** The comparison of this node's data with that of the others. */
  readonly checks: CheckFigures;
  /** When this node last finished to verify its files, in ms since 1970; null: not since its start. */
  readonly diskCheckedAtMs: number | null;
  readonly elections: ElectionCounts;
  readonly storageStats: Readonly<StorageStats>;
  /** Of the commands that this node has answered as the leader. */
  readonly latencies: Pick<Latencies, 'count' | 'lastSecond'>;
  /** Milliseconds since 1970, by the clock of the host. Only shown: nothing depends on it. */
  readonly wallMs: number;
  /** Figures about the process; null where there is none. */
  readonly host: HostFigures | null;
  /** The cluster has a leader, and this node has applied what that had committed just now. */
  readonly isCurrent: boolean;
  /** How old the state of this node may be, in ms; null: unknown. */
  readonly stateAgeMs: number | null;
  /** Whether this node has applied everything that was committed at a time by its clock. */
  hasAppliedUntil(timeMs: number): boolean;
  /** Whether this node has a connection to the member, or is it. */
  isConnectedTo(member: NodeId): boolean;
  /** Why this node can't connect to the member (protocol/dial-trouble.ts); null: it can, or that
   *  isn't known. */
  troubleWith(member: NodeId): string | null;
  /** The members that keep the cluster from having this feature level. To get it, upgrade those whose
   *  level is known, and start the others. */
  levelBlockers(level: FeatureLevel): readonly LevelBlocker[];
  /** The number of other members that are known to have all entries up to `index` on disk, if this
   *  node leads; 0 otherwise. */
  othersHolding(index: Index): number;
  /** The keys in the state of this node with a lower serial, newest first. The state must not change
   *  while they are read. */
  keysBefore(serial: number): Iterable<Pick<Item, 'key' | 'serial'>>;
}

export interface DiskSpeed {
  /** `slow`: elections take longer than usual. `stalled`: this node can't vote or lead (L10). */
  readonly condition: 'ok' | 'slow' | 'stalled';
  /** The shortest of the latest syncs, or the age of one that hangs. */
  readonly syncMs: number;
}

/** Elections since the start of this node. */
export interface ElectionCounts {
  /** How often this node was a candidate. */
  campaigns: number;
  won: number;
  /** The leaders that it has known, including itself. */
  leaders: number;
}

export interface FollowerView {
  readonly id: NodeId;
  readonly matchIndex: Index;
  /** Milliseconds since its last reply; null if it has never replied to this leader. */
  readonly lastHeardMs: number | null;
  readonly state: string;
  /** "suspect": its log was found to be corrupt, so its acknowledgements don't count. */
  readonly standing: string;
  /** Why this node can't connect to it (protocol/dial-trouble.ts); null: it can, or that isn't known. */
  readonly trouble: string | null;
}

export interface LevelBlocker {
  readonly member: Member;
  /** What its build supports; null while this node has no connection to it. */
  readonly featureLevel: FeatureLevel | null;
}

/** Greater than the longest election timeout. A running follower replies to a heartbeat within that
 *  time. */
export const SILENT_AFTER_MS = 1000;

/** Whether the follower seems to be down or unreachable. */
export const isSilent = ({ lastHeardMs }: FollowerView): boolean =>
  lastHeardMs === null || lastHeardMs >= SILENT_AFTER_MS;

/**
 * `joining`: the directory is new. The node neither votes nor acknowledges before enough other
 * members have confirmed that its name was never used. `stopping`: the node was told to stop.
 * `closed`: it has closed its connections, and at most waits for its disk.
 */
export type Phase = 'joining' | 'running' | 'stopping' | 'closed';

const finite = (bytes: number): number | null =>
  Number.isFinite(bytes) ? Math.floor(bytes) : null;

/** The reply to STATUS: one JSON object with stable fields (docs/operating/monitoring.md). */
export function statusJson(view: NodeView): string {
  const { syncs, syncMs } = view.storageStats;
  const nameOf = (id: NodeId) => view.members.find((member) => member.id === id)?.name ?? '?';
  return JSON.stringify({
    name: view.self.name,
    address: formatAddress(view.self),
    peerPort: view.self.peerPort,
    role: view.role === 'precandidate' ? 'candidate' : view.role,
    term: view.term,
    votedFor: view.votedFor?.name ?? null,
    commitIndex: view.commitIndex,
    lastApplied: view.lastApplied,
    lastIndex: view.lastIndex,
    firstIndex: view.firstIndex,
    snapshotIndex: view.snapshot?.index ?? 0,
    phase: view.phase,
    startsAlone: view.startsAlone,
    leader: view.leader?.name ?? null,
    clusterId: view.clusterId,
    revision: view.revision,
    keys: view.keys,
    dataBytes: view.dataBytes,
    dataBytesMax: view.dataBytesMax,
    clients: view.clients,
    memoryBytes: view.host?.memory().residentBytes ?? null,
    storage: view.storageSpace,
    diskFreeBytes: finite(view.diskFreeBytes),
    growthBytes: finite(view.growthBytes),
    suspect: view.suspect,
    agreedIndex: view.checks.agreedIndex,
    differing: view.checks.differing,
    diskCheckedAtMs: view.diskCheckedAtMs,
    version: VERSION,
    featureLevel: view.featureLevel,
    clusterLevel: view.clusterLevel,
    members: view.members.map((member) => ({
      name: member.name,
      address: formatAddress(member),
      vote: view.voters.includes(member),
    })),
    followers: view.followers.map((follower) => ({
      name: nameOf(follower.id),
      matchIndex: follower.matchIndex,
      lastHeardMs: follower.lastHeardMs,
      state: follower.state,
      standing: follower.standing,
      trouble: follower.trouble,
    })),
    durableIndex: view.durableIndex,
    commands: view.latencies.count,
    latency: view.latencies.lastSecond,
    fsyncs: syncs,
    fsyncMs: Math.round(syncMs * 1000) / 1000,
    diskSpeed: view.diskSpeed.condition,
    recentFsyncMs: Math.round(view.diskSpeed.syncMs),
    slowVotesMs: view.slowVotesMs,
  });
}
