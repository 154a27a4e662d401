import type { SnapshotInfo } from '../../base/log/snapshot.ts';
import { DISK_CHECK_BUSY_PAUSE_MS, DISK_CHECK_IDLE_PAUSE_MS } from '../../base/shares.ts';
import { StateVerifier } from '../../kv/snapshot/state-verifier.ts';
import type { FoundCorruption } from '../../storage/recovery/log-check.ts';
import type { ReplicaContext } from '../replica-context.ts';
import type { SnapshotSchedule } from '../snapshots/snapshot-schedule.ts';

/** A node that applies more entries than this is busy. */
const IDLE_ENTRIES_PER_SECOND = 100;
/** The first pass begins after this fraction of the interval between two passes. */
const FIRST_PASS = 1 / 5;

/**
 * Scrubs the disk of a running node: reads and verifies its snapshots and its log, slowly and
 * repeatedly (docs/internals/storage.md). Otherwise corrupt data would be found only when it is needed.
 * A corrupt file is replaced by a new snapshot.
 */
export class DiskCheck {
  /** When the last complete pass has ended, in ms since 1970; null: none has since the start. */
  finishedAtMs: number | null = null;
  private readonly context: ReplicaContext;
  private readonly snapshots: SnapshotSchedule;
  private nextPassMs: number;
  /** Reads the next chunk; null if no read is waiting to continue. */
  private readNext: (() => void) | null = null;
  private resumeMs = 0;
  private seenApplied = 0;
  private seenAtMs = 0;
  private isReading = false;
  private closed = false;

  constructor(context: ReplicaContext, snapshots: SnapshotSchedule) {
    this.context = context;
    this.snapshots = snapshots;
    const { clock, limits } = context.options;
    this.nextPassMs = clock.now() + FIRST_PASS * limits.diskCheckMs;
  }

  get nextDeadlineMs(): number {
    if (this.readNext !== null) return this.resumeMs;
    return this.isReading ? Number.POSITIVE_INFINITY : this.nextPassMs;
  }

  run(nowMs: number): void {
    const { readNext } = this;
    if (nowMs < this.nextDeadlineMs) return;
    this.readNext = null;
    if (readNext === null) this.begin();
    else readNext();
  }

  close(): void {
    this.closed = true;
    // A read in flight closes its file by itself when it ends.
    this.readNext = null;
  }

  private begin(): void {
    const { newest, previous } = this.context.storage.snapshots;
    this.isReading = true;
    this.verifySnapshots([newest, previous].filter((info) => info !== null));
  }

  private verifySnapshots([info, ...rest]: readonly SnapshotInfo[]): void {
    if (info === undefined) {
      this.verifyLog();
      return;
    }
    const { snapshots } = this.context.storage;
    const verifier = new StateVerifier(this.context.hashKey);
    const onBlock = (payload: Uint8Array) => verifier.add(payload);
    snapshots.readAll(info, onBlock, this.between, (error) => {
      if (this.closed) return;
      const defect = error?.message ?? verifier.defect;
      if (error === null && defect !== null) snapshots.distrust(info);
      if (defect !== null && snapshots.isDamaged(info)) {
        this.context.operatorLog.snapshotCorrupt(info.index, defect);
        this.snapshots.replaceSnapshot();
      }
      this.between(() => this.verifySnapshots(rest));
    });
  }

  private verifyLog(): void {
    this.context.storage.logCheck.verifyNext(this.between, (result) => {
      if (this.closed) return;
      if (result === 'intact') this.between(() => this.verifyLog());
      else this.end(result === 'over' ? null : result);
    });
  }

  private end(found: FoundCorruption | null): void {
    const { clock, limits } = this.context.options;
    const nowMs = clock.now();
    this.isReading = false;
    if (found === null) {
      this.finishedAtMs = clock.wallMs();
      this.nextPassMs = nowMs + limits.diskCheckMs;
    } else {
      this.context.operatorLog.logCorrupt(found);
      this.snapshots.replaceLogUpTo(found.upTo);
      this.nextPassMs = nowMs + FIRST_PASS * limits.diskCheckMs;
    }
    this.context.turns.soon();
  }

  private readonly between = (readMore: () => void): void => {
    if (this.closed) return;
    const { machine, options, turns } = this.context;
    const nowMs = options.clock.now();
    const entries = machine.lastApplied - this.seenApplied;
    const isIdle = 1000 * entries <= IDLE_ENTRIES_PER_SECOND * (nowMs - this.seenAtMs);
    this.seenApplied = machine.lastApplied;
    this.seenAtMs = nowMs;
    this.readNext = readMore;
    this.resumeMs = nowMs + (isIdle ? DISK_CHECK_IDLE_PAUSE_MS : DISK_CHECK_BUSY_PAUSE_MS);
    turns.soon();
  };
}
