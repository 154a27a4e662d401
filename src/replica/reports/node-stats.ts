import { INDEX_ZERO, type Index, indexPlus, type NodeId } from '../../base/log/ids.ts';
import type { SnapshotInfo } from '../../base/log/snapshot.ts';
import type { ExpiryStats, StateView } from '../../kv/state-view.ts';
import type { HostStats } from '../../platform/process-stats.ts';
import type { TimeReport } from '../../protocol/cluster-time.ts';
import type { LateCommits } from '../../protocol/late-commits.ts';
import type { MemoryStatus, SetupStatus } from '../../protocol/status.ts';
import type { Member } from '../../raft/configuration.ts';
import type { Raft } from '../../raft/raft.ts';
import type { Storage } from '../../storage/storage.ts';
import type { StorageStats } from '../../storage/storage-stats.ts';
import type { ReplicaOptions } from '../options.ts';
import type { Service } from '../service.ts';
import type { DiskHeadroom } from '../space/disk-headroom.ts';
import type { MemoryBudget } from '../space/memory-budget.ts';
import type { CheckStats } from './check-stats.ts';
import type { Latencies } from './latencies.ts';
import { RecentEvents } from './recent-events.ts';

export interface DiskSpeed {
  /** The condition of the disk. `slow`: elections take longer than usual. `stalled`: this node can't vote
   *  or lead (L10). */
  readonly condition: 'ok' | 'slow' | 'stalled';
  /** The duration of the fastest recent sync, or how long a hanging sync has been running. */
  readonly syncMs: number;
}

/** The statistics that exist only once the consensus core runs. */
export interface LogStats {
  readonly snapshots: {
    readonly isTaking: boolean;
    readonly failures: number;
    readonly transfers: { readonly error: string | null; readonly isReceiving: boolean };
  };
  readonly commits: { readonly late: LateCommits | null };
  readonly checks: CheckStats;
  readonly diskCheck: { readonly finishedAtMs: number | null };
  readonly logTime: { report(nowMs: number): TimeReport | null };
  readonly diskSpeed: DiskSpeed;
  readonly slowVotesMs: number | null;
}

const WHILE_JOINING: LogStats = {
  snapshots: { isTaking: false, failures: 0, transfers: { error: null, isReceiving: false } },
  commits: { late: null },
  checks: { agreedIndex: INDEX_ZERO, differing: [] },
  diskCheck: { finishedAtMs: null },
  logTime: { report: () => null },
  diskSpeed: { condition: 'ok', syncMs: 0 },
  slowVotesMs: null,
};

export interface StatsSources {
  readonly options: ReplicaOptions;
  readonly storage: Storage;
  readonly machine: StateView;
  readonly headroom: DiskHeadroom;
  readonly memory: MemoryBudget;
}

/** The parts of `ReplicaView` that the statistics need. */
interface ViewParts {
  readonly members: readonly Member[];
  readonly latencies: Latencies;
  readonly raft: Raft | null;
  readonly log: LogStats | null;
  readonly parts: { readonly service: Pick<Service, 'clients' | 'errors' | 'whyCantServe'> };
}

/**
 * The statistics of one node, for INFO and STATUS, and through STATUS for the metrics. Each is read on
 * request from the component that has it. To add one, write a getter here, and a field in
 * protocol/status.ts and status-json.ts.
 */
export class NodeStats {
  /** Statistics about the process; null if the node has no process of its own. */
  readonly host: HostStats | null;
  readonly setup: () => SetupStatus;
  /** Why the last handshake with a member has failed, until one succeeds. The replica fills it. */
  readonly peerRefusals: Map<NodeId, string> = new Map();
  readonly events: RecentEvents;
  readonly prefersLeader: boolean;
  private readonly view: ViewParts;
  private readonly sources: StatsSources;
  private readonly startedMs: number;

  constructor(sources: StatsSources, view: ViewParts) {
    const { options } = sources;
    this.host = options.host ?? null;
    this.setup =
      options.setup ??
      (() => ({
        certificate: null,
        loopbackName: null,
        simulatedPartition: false,
        secretError: null,
        changedSecretFile: null,
      }));
    this.events = new RecentEvents(options.clock);
    this.prefersLeader = options.prefersLeader === true;
    this.view = view;
    this.sources = sources;
    this.startedMs = options.clock.now();
  }

  /** The latency of the commands that this node has answered as the leader. */
  get latencies(): Pick<Latencies, 'count' | 'lastSecond'> {
    return this.view.latencies;
  }

  /** The cluster has other members, but this node was started as if it were alone. With an empty data
   *  directory, it could begin a second cluster. */
  get startsAlone(): boolean {
    return this.sources.options.members.length === 1 && this.view.members.length > 1;
  }

  /** The member that has this node's vote in this term; null: none. */
  get votedFor(): Member | null {
    const id = this.view.raft?.status.votedFor;
    return this.view.members.find((member) => member.id === id) ?? null;
  }

  /** Entries up to here are on the disk of this node. */
  get durableIndex(): Index {
    return this.view.raft?.status.stableIndex ?? this.sources.storage.recovered.lastIndex;
  }

  get revision(): number {
    return this.sources.machine.revision;
  }

  get keys(): number {
    return this.sources.machine.size;
  }

  get expiry(): ExpiryStats {
    return this.sources.machine.expiry;
  }

  /** The size of the data as the limit counts it: the lengths of keys and values, and a fixed overhead
   *  for each key. */
  get dataBytes(): number {
    return this.sources.machine.dataBytes;
  }

  /** The cluster's limit on the size of the data, in bytes; 0 if there is no limit. */
  get dataBytesMax(): number {
    return this.sources.machine.dataBytesMax;
  }

  /** Null if this node has no memory limit. */
  get memory(): MemoryStatus | null {
    return this.sources.memory.status;
  }

  get errors(): Service['errors'] {
    return this.view.parts.service.errors;
  }

  get clients(): number {
    return this.view.parts.service.clients;
  }

  get notVoting(): string | null {
    return this.view.parts.service.whyCantServe('votes')?.name ?? null;
  }

  get log(): LogStats {
    return this.view.log ?? WHILE_JOINING;
  }

  /** The time of the cluster and the members' clocks; null unless this node leads. */
  get time(): TimeReport | null {
    return this.log.logTime.report(this.sources.options.clock.now());
  }

  /** The free space on the disk of this node; Infinity: unknown. */
  get diskFreeBytes(): number {
    return this.sources.headroom.freeBytes;
  }

  /** By how much the data of this node may grow before its disk is too small; Infinity: unknown. */
  get growthBytes(): number {
    return this.sources.headroom.growthBytes;
  }

  /** The first entry in the log of this node. If the log is empty, the index after the last one. */
  get firstIndex(): Index {
    return indexPlus(this.sources.storage.base.index, 1);
  }

  /** The newest durable snapshot of this node; null if there is none. */
  get snapshot(): SnapshotInfo | null {
    return this.sources.storage.snapshots.newest;
  }

  /** The time since the start of this process. */
  get uptimeMs(): number {
    return this.sources.options.clock.now() - this.startedMs;
  }

  get storageStats(): Readonly<StorageStats> {
    return this.sources.storage.stats;
  }
}
