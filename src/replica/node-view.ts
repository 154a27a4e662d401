import type { FeatureLevel } from '../base/log/feature-level.ts';
import type { Index, NodeId, Term } from '../base/log/ids.ts';
import type { Address } from '../platform/network.ts';
import type { Announced } from '../protocol/announced.ts';
import type { Member, NodeAddress } from '../raft/configuration.ts';
import type { RaftTiming } from '../raft/timing.ts';
import type { Role } from '../raft/trace.ts';
import { SILENT_AFTER_MS } from './member-readings.ts';
import type { NodeStats } from './reports/node-stats.ts';
import type { ElectionCounts } from './reports/operator-log.ts';

/**
 * What a node knows about its cluster and about its own progress in the log. The code that serves clients
 * reads it to route, hold or refuse a command. It is read-only, and hides the consensus core.
 */
export interface NodeView {
  /** Statistics for INFO and STATUS. No decision depends on them. */
  readonly stats: NodeStats;
  readonly self: Member;
  /** The members by the latest configuration in the log of this node. */
  readonly members: readonly Member[];
  /** The members that have a vote now. The others are learners. */
  readonly voters: readonly Member[];
  /** The cluster's id as 32 hexadecimal digits; all 0 until the first configuration is committed. */
  readonly clusterId: string;
  /** The current leader; null while none is known. */
  readonly leader: Member | null;
  /** Its id, or NOBODY. Unlike `leader`, this looks up no address. */
  readonly leaderId: NodeId;
  /** Requests wait for a leader until this time, because there may soon be one. Infinity while one
   *  is known. */
  readonly hopefulUntilMs: number;
  /** The last proof that requests are late because of work, not a fault. Their deadlines count from this
   *  time at the earliest (lateness/deadline-pause.ts). */
  readonly progressAtMs: number;
  /** When this node last ran a long command or a backlog of commands. Waits for its state pause too. */
  readonly ownWorkAtMs: number;
  /** When this node last stopped leading; Infinity while it leads, or if it never has. */
  readonly deposedAtMs: number;
  /** When a leader became known after there had been none. */
  readonly leaderFoundAtMs: number;
  /** The number of members that this node reaches, including itself, if they are too few to elect a
   *  leader. Null if they are enough, or if the number isn't known. */
  readonly reachableMembers: number | null;
  readonly phase: Phase;
  /** The file whose loss has halted this node; null while it has all its files. */
  readonly missingFile: string | null;
  /** The node is new, or hasn't yet applied all entries that were known to be committed when it
   *  started. */
  readonly isLoading: boolean;
  /** False while this node is a new leader that may not have applied everything committed before. */
  readonly isSettled: boolean;
  readonly role: Role;
  readonly term: Term;
  readonly commitIndex: Index;
  readonly lastApplied: Index;
  readonly lastIndex: Index;
  /** `full`: the log has no space for its next file. */
  readonly storageSpace: 'ok' | 'full';
  /** The log of this node was found to be corrupt. It has no vote until a leader has repaired its
   *  log. */
  readonly suspect: boolean;
  /** All members that are known to have a corrupt log, including this one. */
  readonly suspects: readonly Member[];
  /** The progress of the other members, if this node leads; empty otherwise. */
  readonly followers: readonly FollowerView[];
  /** The address at which others reach this node. It may be newer than the address in the log. */
  readonly place: NodeAddress;
  /** The highest feature level that this node's build supports. */
  readonly featureLevel: FeatureLevel;
  /** The feature level at which commands are judged and encoded: that of the log, but at least
   *  OLDEST_LIVE_LEVEL, to which a leader raises the log before its first command. */
  readonly clusterLevel: FeatureLevel;
  /** The feature level that this node's log has reached. It is only reported. */
  readonly levelInLog: FeatureLevel;
  readonly elections: ElectionCounts;
  /** The host's wall clock, in ms since 1970. It is only displayed, and no decision depends on it. */
  readonly wallMs: number;
  /** The cluster has a leader, and this node has applied everything that the leader had recently
   *  committed. */
  readonly isCurrent: boolean;
  /** How old the state of this node may be, in ms; null: unknown. */
  readonly stateAgeMs: number | null;
  /** Whether this node has applied everything that was committed by `timeMs`, a time of its own clock. */
  hasAppliedUntil(timeMs: number): boolean;
  /** Where clients reach the member; null if this node hasn't heard from it since its start. */
  announcedBy(member: NodeId): Announced | null;
  /** Whether this node has a connection to the member, or is that member itself. */
  isConnectedTo(member: NodeId): boolean;
  /** The peer address at which this node's connection has reached the member; null if there is none. */
  reachedAt(member: NodeId): Address | null;
  /** The other voters to which or from which this node has no connection. */
  readonly unreachedVoters: readonly Member[];
  /** Why this node can't connect to the member (protocol/dial-error.ts); null: it can, or that
   *  isn't known. */
  dialErrorOf(member: NodeId): string | null;
  /** The members that keep the cluster from reaching this feature level. The operator must upgrade those
   *  whose level is known, and start the others. */
  levelBlockers(level: FeatureLevel): readonly LevelBlocker[];
  /** The number of other members that are known to have all entries up to `index` on disk, if this
   *  node leads; 0 otherwise. */
  othersHolding(index: Index): number;
}

export interface FollowerView {
  readonly id: NodeId;
  readonly matchIndex: Index;
  /** Milliseconds since the follower's last reply; null if it has never replied to this leader. */
  readonly lastHeardMs: number | null;
  readonly state: string;
  /** Whether committed entries take a second or more to reach the follower, or it needs old ones that
   *  this node no longer has in memory. */
  readonly isBehind: boolean;
  /** The snapshot that the follower is receiving; null if there is none. */
  readonly snapshot: { readonly bytes: number; readonly sentBytes: number } | null;
  /** Whether the follower's log is intact. "suspect" means that it was corrupt, so the follower's
   *  acknowledgements don't count. */
  readonly standing: string;
  /** Why this node can't connect to the follower (protocol/dial-error.ts); null if it can, or if that
   *  isn't known. */
  readonly errorCode: string | null;
}

export interface LevelBlocker {
  readonly member: Member;
  /** The feature level of the member's build; null while this node has no connection to it. */
  readonly featureLevel: FeatureLevel | null;
}

/** The same for a node whose heartbeats may be rarer. */
export const silenceMaxMs = ({ electionTimeoutMinMs }: RaftTiming): number =>
  Math.max(SILENT_AFTER_MS, electionTimeoutMinMs);

/** Whether the follower seems to be down or unreachable. */
export const isSilent = ({ lastHeardMs }: FollowerView): boolean =>
  lastHeardMs === null || lastHeardMs >= SILENT_AFTER_MS;

/** The state of a node (running/lifecycle.ts), as STATUS names it. A halted node keeps its last phase. */
export type Phase = 'joining' | 'running' | 'stopping' | 'closed';
