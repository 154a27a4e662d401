import type { Index } from '../../base/log/ids.ts';
import type { RaftStatus } from '../../raft/status.ts';
import type { Storage } from '../../storage/storage.ts';
import type { DiskSpace, OperatorLog } from '../reports/operator-log.ts';
import type { DiskHeadroom } from '../space/disk-headroom.ts';

/** After this time without a write, the log gets a mark: an empty batch that proves that the last batch
 *  was synced. */
const MARK_AFTER_IDLE_MS = 100;
/** This long after new entries, the hard state gets the end of the log. So a log can lose only its last
 *  seconds unnoticed. */
export const SAVE_END_AFTER_MS = 2000;
/** How often a node with a full disk tries again to allocate the next log segment. */
const RETRY_ALLOCATION_MS = 500;

/** Regular maintenance of the log on disk. */
export class DiskMaintenance {
  private readonly storage: Storage;
  private readonly operatorLog: OperatorLog;
  private readonly headroom: DiskHeadroom;
  private space: DiskSpace = 'ok';
  private markAtMs = Number.POSITIVE_INFINITY;
  private saveEndAtMs = Number.POSITIVE_INFINITY;
  private retryAtMs = Number.POSITIVE_INFINITY;

  constructor(storage: Storage, operatorLog: OperatorLog, headroom: DiskHeadroom) {
    this.storage = storage;
    this.operatorLog = operatorLog;
    this.headroom = headroom;
  }

  /** When `run` has something to do next. */
  get nextDeadlineMs(): number {
    return Math.min(this.markAtMs, this.saveEndAtMs, this.retryAtMs, this.headroom.nextDeadlineMs);
  }

  /** Must be called after each durable write. */
  wrote(nowMs: number): void {
    this.markAtMs = nowMs + MARK_AFTER_IDLE_MS;
    this.saveEndAtMs = Math.min(this.saveEndAtMs, nowMs + SAVE_END_AFTER_MS);
  }

  /** @param raft null while the node may not vote yet */
  run(nowMs: number, raft: RaftStatus | null): void {
    const { storage } = this;
    if (this.markAtMs <= nowMs) {
      this.markAtMs = Number.POSITIVE_INFINITY;
      // Back in an earlier term after a crash, this node could follow a leader that rightly lacks
      // these entries (raft/contradiction.ts).
      const isTermDurable = raft?.currentTerm === storage.state.currentTerm;
      const committed = isTermDurable ? Math.min(raft.commitIndex, raft.stableIndex) : 0;
      if (storage.dirtySinceMark) storage.writeMark(committed as Index);
    }
    if (this.saveEndAtMs <= nowMs) {
      this.saveEndAtMs = storage.isEndSaved ? Number.POSITIVE_INFINITY : nowMs + SAVE_END_AFTER_MS;
      storage.saveEnd();
    }
    // Space gets low gradually, so that isn't checked in every turn.
    const measures = nowMs >= this.headroom.nextDeadlineMs;
    this.headroom.run(nowMs);
    if (measures || storage.space !== this.space) this.report();
    this.retryAllocation(nowMs);
  }

  private report(): void {
    const { headroom, storage } = this;
    const isLow = headroom.isLow(this.space === 'low');
    const space = storage.space === 'full' ? 'full' : isLow ? 'low' : 'ok';
    if (space === this.space) return;
    this.space = space;
    this.operatorLog.space(space, headroom, storage.nextSegmentBytes);
  }

  /** Periodically retries allocating the next log segment while the disk is full or nearly full. That
   *  includes a start at which nothing could be written at all. */
  private retryAllocation(nowMs: number): void {
    if (!this.storage.wantsSpace) {
      this.retryAtMs = Number.POSITIVE_INFINITY;
    } else if (this.retryAtMs === Number.POSITIVE_INFINITY) {
      this.retryAtMs = nowMs + RETRY_ALLOCATION_MS;
    } else if (this.retryAtMs <= nowMs) {
      this.storage.retryAllocation();
      this.retryAtMs = nowMs + RETRY_ALLOCATION_MS;
    }
  }
}
