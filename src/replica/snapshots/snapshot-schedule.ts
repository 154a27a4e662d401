import { assert } from '../../base/assert.ts';
import type { Entry } from '../../base/log/entry.ts';
import { INDEX_ZERO, type Index, indexPlus } from '../../base/log/ids.ts';
import type { SnapshotInfo } from '../../base/log/snapshot.ts';
import type { Effects } from '../../raft/effects.ts';
import type { ReplicaContext } from '../replica-context.ts';
import { type CompactionHost, EarlyCompaction } from './early-compaction.ts';
import { type SnapshotDriver, SnapshotInstaller } from './snapshot-installer.ts';
import { SnapshotTaker } from './snapshot-taker.ts';
import { SnapshotTransfers } from './snapshot-transfers.ts';

/**
 * Everything that a replica does with snapshots: it takes them and compacts the log, sends and
 * receives them, and installs what it has received.
 */
export class SnapshotSchedule implements CompactionHost {
  private readonly context: ReplicaContext;
  private readonly driver: SnapshotDriver;
  private readonly taker: SnapshotTaker;
  readonly transfers: SnapshotTransfers;
  private readonly installer: SnapshotInstaller;
  private readonly earlyCompaction: EarlyCompaction;
  /** Snapshots that are being sent. They are kept, together with the log that follows them. */
  private pinned: readonly SnapshotInfo[] = [];

  constructor(context: ReplicaContext, driver: SnapshotDriver) {
    this.context = context;
    this.driver = driver;
    this.taker = new SnapshotTaker(context, driver.raft, this);
    this.transfers = new SnapshotTransfers(context, driver.raft, this);
    this.installer = new SnapshotInstaller(context, driver);
    this.earlyCompaction = new EarlyCompaction(context, this);
    const { snapshot } = context.storage.recovered;
    if (snapshot !== null) this.configuration = snapshot.configuration;
  }

  /** The current configuration, encoded. Each snapshot contains it. Null: it isn't known yet. */
  get configuration(): Uint8Array | null {
    return this.taker.configuration;
  }

  set configuration(bytes: Uint8Array) {
    this.taker.configuration = bytes;
  }

  get isTaking(): boolean {
    return this.taker.isTaking;
  }

  /** A snapshot is being taken, installed or verified. */
  get isAtWork(): boolean {
    return this.taker.isTaking || this.installer.isAtWork || this.earlyCompaction.isAtWork;
  }

  /** Whether entries have to wait until the snapshot has advanced (snapshot-pace.ts). */
  get delaysEntries(): boolean {
    return this.taker.delaysEntries;
  }

  /** How many snapshots in a row this node has given up. */
  get failures(): number {
    return this.taker.failures;
  }

  get nextDeadlineMs(): number {
    // No snapshot is taken during an installation, so the deadline for taking one is ignored then. It
    // would cause a busy loop.
    const { installer, earlyCompaction, taker } = this;
    return installer.isAtWork || earlyCompaction.isAtWork
      ? Number.POSITIVE_INFINITY
      : taker.nextDeadlineMs;
  }

  /** Requests a snapshot that covers everything up to `index`, even if none is due. */
  want(index: Index): void {
    this.taker.want(index);
  }

  applied(entry: Entry): void {
    this.taker.applied(entry.record.length);
  }

  wantNone(): void {
    this.taker.wantNone();
  }

  /** A snapshot is corrupt, so this node takes another one. */
  replaceSnapshot(): void {
    const { machine, storage } = this.context;
    const newest = storage.snapshots.newest?.index ?? INDEX_ZERO;
    this.want(Math.max(machine.lastApplied, indexPlus(newest, 1)) as Index);
  }

  /** The file of a snapshot was deleted or moved. The state is still in memory, so nothing is lost. */
  replaceMissing(info: SnapshotInfo): void {
    this.context.storage.snapshots.distrust(info);
    this.context.operatorLog.snapshotMissing(info.index);
    this.replaceSnapshot();
  }

  /** The log is corrupt before this entry. The corrupt part is already applied, so a snapshot can replace
   *  it. */
  replaceLogUpTo(index: Index): void {
    this.earlyCompaction.needlessUpTo = index;
    this.want(index);
  }

  carryOut({ snapshotReads, chunks, install }: Effects): void {
    for (const read of snapshotReads) this.transfers.read(read);
    for (const chunk of chunks) this.transfers.take(chunk);
    if (install === null) return;
    this.taker.startOver();
    this.earlyCompaction.close();
    this.installer.begin(install, this.transfers.takeState(install));
  }

  /** Does this turn's share of installing, verifying and taking snapshots. */
  run(nowMs: number): void {
    this.installer.run();
    if (this.installer.isAtWork) return;
    this.earlyCompaction.run();
    // An early compaction normally finishes first: the next snapshot may need the space that it frees.
    if (!this.earlyCompaction.isAtWork || this.taker.isTaking) this.taker.run(nowMs);
  }

  close(): void {
    this.taker.abandon();
    this.earlyCompaction.close();
    this.transfers.close();
    this.installer.close();
  }

  /**
   * A snapshot of this node is durable. The log is compacted up to the older of the two snapshots.
   * So if the newer one turns out to be corrupt, the older one and the log are enough, and a
   * follower that lags a little can catch up from the log. The log that follows a snapshot being
   * sent is kept, too.
   */
  taken(info: SnapshotInfo, tookMs: number): void {
    const { operatorLog, options, turns } = this.context;
    this.driver.raft.snapshotTaken(info);
    this.compact();
    operatorLog.snapshotTaken(info, tookMs);
    options.probe?.snapshotTaken(info);
    if (this.context.storage.snapshots.hasDamaged) this.replaceSnapshot();
    turns.soon();
  }

  private compact(): void {
    const { previous } = this.context.storage.snapshots;
    if (previous !== null) this.compactTo(previous);
  }

  private compactTo(covering: SnapshotInfo): void {
    const { headroom, storage } = this.context;
    const { raft } = this.driver;
    const upTo = this.needlessUpTo(covering);
    const { lastApplied } = this.context.machine;
    assert(
      upTo <= lastApplied,
      () => `compaction up to ${upTo}, but only ${lastApplied} is applied`,
    );
    if (storage.bytesBefore(upTo) === 0) return;
    storage.compact(upTo, () => {
      raft.compacted(storage.base);
      headroom.changed();
    });
  }

  /** The last entry that can be removed from the log, given this intact snapshot. The log after a
   *  snapshot that is being sent must stay. */
  private needlessUpTo({ index }: SnapshotInfo): Index {
    return Math.min(index, ...this.pinned.map((sent) => sent.index)) as Index;
  }

  wouldFree(newest: SnapshotInfo): boolean {
    const { storage } = this.context;
    this.pinWhatIsSent();
    return storage.snapshots.hasOlder || storage.bytesBefore(this.needlessUpTo(newest)) > 0;
  }

  keepOnly(newest: SnapshotInfo): void {
    const { headroom, storage } = this.context;
    this.pinWhatIsSent();
    storage.snapshots.keepOnlyNewest();
    this.compactTo(newest);
    headroom.changed();
  }

  /**
   * Pins the snapshots that are being sent, before a new snapshot gets its final name and older ones are
   * removed. When disk space is tight, nothing is pinned, because the log and all commands would have to
   * wait for that space.
   */
  pinWhatIsSent(): void {
    const { options, headroom, storage } = this.context;
    const { snapshots } = storage;
    const sent = headroom.isTight ? [] : this.driver.raft.snapshotPins(options.clock.now());
    for (const info of sent) snapshots.pin(info);
    for (const info of this.pinned) snapshots.unpin(info);
    this.pinned = sent;
  }
}
