import { INDEX_ZERO, type Index } from '../../base/log/ids.ts';
import type { SnapshotInfo } from '../../base/log/snapshot.ts';
import { StateVerifier } from '../../kv/snapshot/state-verifier.ts';
import type { DiskError } from '../../platform/disk.ts';
import type { ReplicaContext } from '../replica-context.ts';

export interface CompactionHost {
  /** Whether removing the log and the older snapshots that the newest snapshot makes unnecessary would
   *  free any space. */
  wouldFree(newest: SnapshotInfo): boolean;
  /** Removes the older snapshots, and the part of the log that the newest snapshot covers. */
  keepOnly(newest: SnapshotInfo): void;
  /** Cancels all requests for a snapshot. Called when the state in memory is wrong, so a new snapshot
   *  would have wrong data too. */
  wantNone(): void;
}

/**
 * Frees space while the disk is nearly full, or removes a corrupt part of the log. Normally a node keeps
 * two snapshots and the log since the older one, in case the newer one turns out to be corrupt. This
 * class reads and verifies the newest snapshot, and then removes the older one and the log before the
 * newest.
 */
export class EarlyCompaction {
  private readonly context: ReplicaContext;
  private readonly host: CompactionHost;
  /** The log is corrupt before this entry, so a snapshot must replace it up to there; 0 if no corruption
   *  is known. */
  needlessUpTo: Index = INDEX_ZERO;
  private verifying: SnapshotInfo | null = null;
  /** Continues reading the snapshot that is being verified; null while a read is in flight. */
  private readNext: (() => void) | null = null;

  constructor(context: ReplicaContext, host: CompactionHost) {
    this.context = context;
    this.host = host;
  }

  get isAtWork(): boolean {
    return this.verifying !== null;
  }

  /** Does this turn's share of verifying the newest snapshot and removing what it covers. */
  run(): void {
    const { headroom, storage } = this.context;
    if (this.verifying !== null) {
      const { readNext } = this;
      this.readNext = null;
      readNext?.();
      return;
    }
    const { newest } = storage.snapshots;
    if (newest === null || !(headroom.isTight || this.replacesCorrupt(newest))) return;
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
    // Let the read of the snapshot continue, because its file is only closed once it has been read to its
    // end.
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
          // The snapshot has right checksums but wrong contents, so this node's memory is wrong. The
          // state checks will find that.
          storage.snapshots.distrust(newest);
          this.needlessUpTo = INDEX_ZERO;
          this.host.wantNone();
        } else if (error === null) this.host.keepOnly(newest);
        turns.soon();
      },
    );
  }
}
