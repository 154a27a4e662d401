import { INDEX_ZERO, type Index } from '../../base/ids.ts';
import type { SnapshotInfo } from '../../base/snapshot.ts';
import { StateVerifier } from '../../kv/snapshot/state-verifier.ts';
import type { DiskError } from '../../platform/disk.ts';
import type { ReplicaContext } from '../replica-context.ts';

export interface CompactionHost {
  /** Whether removing everything that the newest snapshot covers would free anything. */
  wouldFree(newest: SnapshotInfo): boolean;
  /** Removes the older snapshots, and the part of the log that the newest snapshot covers. */
  keepOnly(newest: SnapshotInfo): void;
  /** Cancels requests for a snapshot, because a new one would have wrong data too. */
  wantNone(): void;
}

/**
 * Frees space while the disk is tight, or removes a corrupt part of the log. Normally a node keeps two
 * snapshots and the log since the older one, in case the newer one turns out to be corrupt. Here, the
 * newest is read and verified first. Then the other one and the log before the newest can go.
 */
export class EarlyCompaction {
  private readonly context: ReplicaContext;
  private readonly host: CompactionHost;
  /** The log is corrupt before this entry, and must be replaced up to there; 0: it isn't. */
  needlessUpTo: Index = INDEX_ZERO;
  private verifying: SnapshotInfo | null = null;
  /** Reads the next part; null while a read is in flight. */
  private readNext: (() => void) | null = null;

  constructor(context: ReplicaContext, host: CompactionHost) {
    this.context = context;
    this.host = host;
  }

  get isAtWork(): boolean {
    return this.verifying !== null;
  }

  /** Does one turn's part of the work. */
  run(): void {
    const { room, storage } = this.context;
    if (this.verifying !== null) {
      const { readNext } = this;
      this.readNext = null;
      readNext?.();
      return;
    }
    const { newest } = storage.snapshots;
    if (newest === null || !(room.isTight || this.replacesCorrupt(newest))) return;
    if (this.host.wouldFree(newest)) this.verify(newest);
  }

  private replacesCorrupt({ index }: SnapshotInfo): boolean {
    const { needlessUpTo } = this;
    return needlessUpTo > this.context.storage.base.index && index >= needlessUpTo;
  }

  close(): void {
    const { readNext } = this;
    this.verifying = null;
    this.readNext = null;
    // The read continues, because the file is only closed once it has been read to its end.
    readNext?.();
  }

  private verify(newest: SnapshotInfo): void {
    const { storage, turns } = this.context;
    this.verifying = newest;
    const isStill = () => this.verifying === newest;
    const contents = new StateVerifier(this.context.hashKey);
    const between = (readMore: () => void) => {
      if (!isStill()) {
        readMore();
        return;
      }
      this.readNext = readMore;
      turns.soon();
    };
    storage.snapshots.readAll(
      newest,
      (payload) => contents.add(payload),
      between,
      (error: DiskError | null) => {
        if (!isStill()) return;
        this.verifying = null;
        // If the snapshot is corrupt, the storage has noted that, and the older one now counts as the
        // newest.
        if (error === null && contents.defect !== null) {
          // The memory of this node is wrong, and the checks of its state will find that.
          storage.snapshots.distrust(newest);
          this.needlessUpTo = INDEX_ZERO;
          this.host.wantNone();
        } else if (error === null) this.host.keepOnly(newest);
        turns.soon();
      },
    );
  }
}
