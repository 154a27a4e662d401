import { INDEX_ZERO, type Index, indexPlus, type NodeId } from '../../base/ids.ts';
import type { SnapshotInfo } from '../../base/snapshot.ts';
import type { ExpiryFigures, StateView } from '../../kv/state-view.ts';
import type { Clock } from '../../platform/clock.ts';
import type { HostFigures } from '../../platform/process-figures.ts';
import type { TimeReport } from '../../protocol/cluster-time.ts';
import type { LateCommits } from '../../protocol/late-commits.ts';
import type { MemoryFacts, SetupFacts } from '../../protocol/status.ts';
import type { Member } from '../../raft/configuration.ts';
import type { Raft } from '../../raft/raft.ts';
import type { Storage, StorageStats } from '../../storage/storage.ts';
import type { CheckFigures } from '../checks/check-figures.ts';
import type { ReplicaOptions } from '../options.ts';
import type { DiskRoom } from '../space/disk-room.ts';
import type { MemoryBudget } from '../space/memory-budget.ts';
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
export interface LogFigures {
  readonly raft: Raft;
  readonly snapshots: {
    readonly isTaking: boolean;
    readonly failures: number;
    readonly transfers: { readonly error: string | null };
  };
  readonly commits: { readonly late: LateCommits | null };
  readonly checks: CheckFigures;
  readonly diskCheck: { readonly finishedAtMs: number | null };
  readonly logTime: { report(nowMs: number): TimeReport | null };
  readonly diskSpeed: DiskSpeed;
  readonly slowVotesMs: number | null;
}

/** What the statistics need from `ReplicaView`. */
interface ViewParts {
  readonly members: readonly Member[];
  readonly latencies: Latencies;
  readonly log: LogFigures | null;
  readonly parts: { readonly service: { readonly clients: number } } | null;
}

/**
 * The statistics of one node, for INFO and STATUS, and through STATUS for the metrics. Each is read on
 * request from the component that has it. To add one, write a getter here, and a field in
 * protocol/status.ts and status-json.ts.
 */
export class NodeFigures {
  /** Statistics about the process; null if the node has no process of its own. */
  readonly host: HostFigures | null;
  readonly setup: () => SetupFacts;
  /** The replica sets it once it exists. */
  memoryBudget: MemoryBudget | null = null;
  /** The file whose loss has made this node halt; null while it has all of them. The replica sets it. */
  missingFile: string | null = null;
  /** Why the last handshake with a member has failed, until one succeeds. The replica fills it. */
  readonly peerRefusals: Map<NodeId, string> = new Map();
  readonly events: RecentEvents;
  readonly prefersLeader: boolean;
  private readonly view: ViewParts;
  private readonly storage: Storage;
  private readonly machine: StateView;
  private readonly room: DiskRoom;
  private readonly clock: Clock;
  private readonly startedMs: number;
  private readonly isGivenAlone: boolean;

  constructor(
    options: ReplicaOptions,
    view: ViewParts,
    storage: Storage,
    machine: StateView,
    room: DiskRoom,
  ) {
    this.host = options.host ?? null;
    this.setup =
      options.setup ??
      (() => ({
        certificate: null,
        loopbackName: null,
        secretError: null,
        changedSecretFile: null,
      }));
    this.events = new RecentEvents(options.clock);
    this.prefersLeader = options.prefersLeader === true;
    this.view = view;
    this.storage = storage;
    this.machine = machine;
    this.room = room;
    this.clock = options.clock;
    this.startedMs = options.clock.now();
    this.isGivenAlone = options.members.length === 1;
  }

  /** The latency of the commands that this node has answered as the leader. */
  get latencies(): Pick<Latencies, 'count' | 'lastSecond'> {
    return this.view.latencies;
  }

  /** The cluster has other members, but this node was started as if it were alone. With an empty data
   *  directory, it could begin a second cluster. */
  get startsAlone(): boolean {
    return this.isGivenAlone && this.view.members.length > 1;
  }

  /** The member that has this node's vote in this term; null: none. */
  get votedFor(): Member | null {
    const id = this.view.log?.raft.status.votedFor;
    return this.view.members.find((member) => member.id === id) ?? null;
  }

  /** Entries up to here are on the disk of this node. */
  get durableIndex(): Index {
    return this.view.log?.raft.status.stableIndex ?? this.storage.recovered.lastIndex;
  }

  get revision(): number {
    return this.machine.revision;
  }

  get keys(): number {
    return this.machine.size;
  }

  get expiry(): ExpiryFigures {
    return this.machine.expiry;
  }

  /** The size of the data as the limit counts it: the lengths of keys and values, and a fixed overhead
   *  for each key. */
  get dataBytes(): number {
    return this.machine.dataBytes;
  }

  /** The cluster's limit on the size of the data, in bytes; 0 if there is no limit. */
  get dataBytesMax(): number {
    return this.machine.dataBytesMax;
  }

  /** Null if this node has no memory limit. */
  get memory(): MemoryFacts | null {
    return this.memoryBudget?.facts ?? null;
  }

  get clients(): number {
    return this.view.parts?.service.clients ?? 0;
  }

  get diskSpeed(): DiskSpeed {
    return this.view.log?.diskSpeed ?? { condition: 'ok', syncMs: 0 };
  }

  /** How long this leader had to wait for its votes; null if that was quick, or it doesn't lead. */
  get slowVotesMs(): number | null {
    return this.view.log?.slowVotesMs ?? null;
  }

  /** Null while commits are on time, or this node doesn't lead. */
  get lateCommits(): LateCommits | null {
    return this.view.log?.commits.late ?? null;
  }

  /** Why this node can't store the snapshot that it needs; otherwise null. */
  get snapshotError(): string | null {
    return this.view.log?.snapshots.transfers.error ?? null;
  }

  get failedSnapshots(): number {
    return this.view.log?.snapshots.failures ?? 0;
  }

  /** The time of the cluster and the members' clocks; null unless this node leads. */
  get time(): TimeReport | null {
    return this.view.log?.logTime.report(this.clock.now()) ?? null;
  }

  /** The free space on the disk of this node; Infinity: unknown. */
  get diskFreeBytes(): number {
    return this.room.freeBytes;
  }

  /** By how much the data of this node may grow before its disk is too small; Infinity: unknown. */
  get growthBytes(): number {
    return this.room.growthBytes;
  }

  /** The first entry in the log of this node. If the log is empty, the index after the last one. */
  get firstIndex(): Index {
    return indexPlus(this.storage.base.index, 1);
  }

  /** The newest durable snapshot of this node; null if there is none. */
  get snapshot(): SnapshotInfo | null {
    return this.storage.snapshots.newest;
  }

  /** A snapshot is being taken. */
  get isTakingSnapshot(): boolean {
    return this.view.log?.snapshots.isTaking ?? false;
  }

  /** The time since the start of this process. */
  get uptimeMs(): number {
    return this.clock.now() - this.startedMs;
  }

  /** The comparison of this node's data with that of the others. */
  get checks(): CheckFigures {
    return this.view.log?.checks ?? { agreedIndex: INDEX_ZERO, differing: [] };
  }

  /** When this node last finished verifying its files, in ms since 1970; null: not since its start. */
  get diskCheckedAtMs(): number | null {
    return this.view.log?.diskCheck.finishedAtMs ?? null;
  }

  get storageStats(): Readonly<StorageStats> {
    return this.storage.stats;
  }
}
