import { assert } from '../../base/assert.ts';
import type { Limits } from '../../base/limits.ts';
import type { Index } from '../../base/log/ids.ts';
import type { Prng } from '../../base/prng.ts';
import { SNAPSHOT_BYTES_PER_TURN_MAX } from '../../base/shares.ts';
import type { StateSnapshot } from '../../kv/snapshot/state-snapshot.ts';
import { StateVerifier } from '../../kv/snapshot/state-verifier.ts';
import type { StateView } from '../../kv/state-view.ts';
import type { Raft } from '../../raft/raft.ts';
import type { SnapshotWriter } from '../../storage/snapshot/snapshot-writer.ts';
import type { Storage } from '../../storage/storage.ts';
import type { ReplicaContext } from '../replica-context.ts';
import { SnapshotPace, WORK_PER_BYTE } from './snapshot-pace.ts';
import type { SnapshotSchedule } from './snapshot-schedule.ts';

/** Encoding the state pauses while more than this many bytes wait to be written. */
const PENDING_BYTES_MAX = 1024 * 1024;
/** The same while the snapshot is behind its pace. A write and its sync take several turns. */
const LATE_PENDING_BYTES_MAX = 6 * SNAPSHOT_BYTES_PER_TURN_MAX;
/** All nodes apply the same log, so they would take snapshots at the same time. To avoid that, each node
 *  raises its threshold by a random fraction of up to this much. */
const SPREAD = 0.25;
/** The delay of the next attempt after a snapshot has failed. */
const RETRY_MS = 5000;
/** A shorter delay, used while the log may be waiting for the snapshot to free space. */
const TIGHT_RETRY_MS = 500;
/**
 * After a snapshot that would not load, the node also pauses for this multiple of the time that the
 * attempt took.
 */
const PAUSE_FACTOR = 10;

interface Taking {
  readonly index: Index;
  readonly state: StateSnapshot;
  readonly writer: SnapshotWriter;
  readonly verifier: StateVerifier;
  readonly begunMs: number;
  /** The value of `StateView.work` when the snapshot began. */
  readonly work: number;
  readonly pace: SnapshotPace;
  phase: 'walking' | 'waiting' | 'finishing';
}

/**
 * Takes a snapshot of this node's state whenever its log has grown enough (§7: "each server takes
 * snapshots independently, covering just the committed entries in its log"). The snapshot shows one
 * point in time, and is written in small slices, so that no request waits for it.
 *
 * Each slice is verified as it is written. A snapshot that would not load never gets its name, so it
 * replaces no log and reaches no follower.
 *
 * An applied entry may not be durable on this node yet, because a majority can commit it without
 * this node. So a snapshot gets its final name only when this node's log is durable up to the same
 * index. An intact log that ends before its snapshot therefore means that an install was
 * interrupted.
 */
export class SnapshotTaker {
  /** The configuration in force, encoded; null until it is known. */
  configuration: Uint8Array | null = null;
  /** How many snapshots in a row were given up. */
  failures = 0;
  private readonly context: ReplicaContext;
  private readonly machine: StateView;
  private readonly storage: Storage;
  private readonly limits: Limits;
  private readonly random: Prng;
  private readonly raft: Raft;
  private readonly snapshots: SnapshotSchedule;
  private taking: Taking | null = null;
  private dueBytes = 0;
  /** When `StateView.work` reaches this, the next snapshot is due, however short the log is. */
  private dueWork = 0;
  private notBeforeMs = 0;
  /** Until then, a snapshot begins only if the log needs the space that it frees. */
  private onlyForSpaceUntilMs = 0;
  /** A snapshot that covers this index was requested; 0: none was. */
  private wantedIndex = 0;

  constructor(context: ReplicaContext, raft: Raft, snapshots: SnapshotSchedule) {
    this.context = context;
    this.machine = context.machine;
    this.storage = context.storage;
    this.limits = context.options.limits;
    this.random = context.options.random.fork();
    this.raft = raft;
    this.snapshots = snapshots;
    this.drawDue(0);
    context.memory.dropSnapshotSpares = () => {
      this.taking?.verifier.dropSpares();
      this.taking?.writer.dropSpares();
    };
  }

  get isTaking(): boolean {
    return this.taking !== null;
  }

  get delaysEntries(): boolean {
    return this.taking?.phase === 'walking' && this.taking.pace.delaysEntries;
  }

  /** When `run` must be called even if no other event asks for a turn. */
  get nextDeadlineMs(): number {
    if (this.taking?.phase === 'walking') return this.taking.pace.delayEndsMs;
    if (this.wantedIndex === 0 || this.taking !== null) return Number.POSITIVE_INFINITY;
    const waits = this.isWanted && this.configuration !== null && !this.isStuck && !this.isEarly;
    return waits ? Math.max(this.notBeforeMs, this.onlyForSpaceUntilMs) : Number.POSITIVE_INFINITY;
  }

  /** Requests a snapshot that covers everything up to `index`, even if none is due. */
  want(index: Index): void {
    if (index > this.wantedIndex) this.wantedIndex = index;
    this.context.turns.soon();
  }

  /** Cancels all requests that were made with `want`. */
  wantNone(): void {
    this.wantedIndex = 0;
  }

  /** Called for each applied entry, with which a snapshot has to keep pace. */
  applied(bytes: number): void {
    if (this.taking?.phase === 'walking') this.taking.pace.applied(bytes);
  }

  /** Does this turn's share of writing a snapshot, or begins one if it is due. */
  run(nowMs: number): void {
    const mayBegin = this.taking === null && nowMs >= this.notBeforeMs;
    if (mayBegin && this.isDue(nowMs) && !this.isEarly) this.begin(nowMs);
    const { taking } = this;
    if (taking?.phase === 'walking') this.walk(taking, nowMs);
    if (this.taking !== taking) return;
    if (taking?.phase !== 'waiting') return;
    if (this.raft.status.stableIndex >= taking.index) this.finish(taking);
    else if (this.storage.isBlocked) this.abandon();
  }

  /** Gives up the current snapshot: the state was replaced, or the node is closing. */
  abandon(): void {
    const { taking } = this;
    this.taking = null;
    this.context.headroom.writing = null;
    taking?.state.end();
    taking?.writer.abort();
  }

  private isDue(nowMs: number): boolean {
    const { machine, storage, configuration } = this;
    const index = storage.snapshots.newest?.index ?? 0;
    if (configuration === null || machine.lastApplied <= index) return false;
    if (this.isStuck) return false;
    if (this.context.headroom.needsSnapshot) return true;
    if (nowMs < this.onlyForSpaceUntilMs) return false;
    if (this.isWanted || machine.work >= this.dueWork) return true;
    return this.appliedBytesBehind(index as Index) >= this.dueBytes;
  }

  /**
   * Whether the log and a snapshot would deadlock: the log waits for the space that the snapshot would
   * free, and the snapshot waits for its entries to be stored. The leader has to send a snapshot instead.
   */
  private get isStuck(): boolean {
    return this.machine.lastApplied > this.raft.status.stableIndex && this.storage.isBlocked;
  }

  /**
   * Whether to wait for more entries to be applied: a snapshot now would use up the disk's reserve, and
   * free too little.
   */
  private get isEarly(): boolean {
    const { commitIndex, stableIndex } = this.raft.status;
    const { lastApplied } = this.machine;
    if (lastApplied >= Math.min(commitIndex, stableIndex)) return false;
    return !this.context.headroom.leavesSpace(lastApplied);
  }

  /**
   * The size of the log that a snapshot would cover beyond the one at `index`. Entries that are not
   * applied yet don't count: otherwise a node would begin a snapshot while it replays its log at
   * the start.
   */
  private appliedBytesBehind(index: Index): number {
    const { machine, storage } = this;
    const bytes = storage.logBytesBehind(index);
    return bytes < this.dueBytes ? bytes : bytes - storage.logBytesBehind(machine.lastApplied);
  }

  private get isWanted(): boolean {
    const { lastApplied } = this.machine;
    const index = this.storage.snapshots.newest?.index ?? 0;
    return this.wantedIndex > index && lastApplied >= this.wantedIndex;
  }

  private begin(nowMs: number): void {
    const { machine, storage, random } = this;
    if (this.context.headroom.wouldWasteReserve) {
      this.context.operatorLog.snapshotPostponed('the data is too large for the disk');
      this.notBeforeMs = nowMs + TIGHT_RETRY_MS;
      return;
    }
    const index = machine.lastApplied;
    // S21: a snapshot covers only committed entries.
    assert(
      index <= this.raft.status.commitIndex,
      () => `a snapshot of entry ${index}, which is not committed`,
    );
    const id = random.u32() * 2 ** 21 + (random.u32() >>> 11);
    const meta = {
      index,
      term: this.raft.status.log.termAt(index),
      id,
      configuration: this.configuration!,
    };
    // Old files may still be on their way out, and their space come too late. That excuses one failure.
    const isRetry = this.context.headroom.failedWithBytes !== null;
    const freeBytes = isRetry ? Number.POSITIVE_INFINITY : storage.freeBytes;
    const writer = storage.snapshots.begin(meta);
    const state = machine.beginSnapshot();
    const { work } = machine;
    // Each snapshot is verified with another hash key, so a chance collision of two keys doesn't recur.
    const { low, high } = this.context.hashKey;
    const verifier = new StateVerifier({ low: low ^ id, high });
    const taking: Taking = {
      index,
      state,
      writer,
      verifier,
      begunMs: nowMs,
      work,
      pace: new SnapshotPace(state, machine, this.context.memory),
      phase: 'walking',
    };
    writer.onDrain = () => this.context.turns.soon();
    writer.onNoSpace = (error, spaceBytes) => {
      if (this.taking !== taking) return;
      this.context.operatorLog.snapshotPostponed(error.message);
      // The pause begins now, because the log can take a segment only between two attempts.
      const failedMs = this.context.options.clock.now();
      this.onlyForSpaceUntilMs = failedMs + RETRY_MS;
      this.postpone(failedMs + TIGHT_RETRY_MS, Math.min(freeBytes, spaceBytes));
    };
    this.taking = taking;
    this.context.headroom.writing = writer;
  }

  /** A received snapshot replaces the state and the files, so earlier failures say nothing about them. */
  startOver(): void {
    this.abandon();
    this.forgetFailure();
  }

  private forgetFailure(): void {
    this.context.headroom.failedWithBytes = null;
    this.notBeforeMs = 0;
    this.onlyForSpaceUntilMs = 0;
  }

  /** Abandons the current snapshot, and starts no other before `untilMs`. Entries are still appended to
   *  the log as long as the disk has space. */
  private postpone(untilMs: number, failedWithBytes: number): void {
    this.abandon();
    this.context.headroom.failedWithBytes = failedWithBytes;
    this.failures++;
    this.notBeforeMs = untilMs;
    // Retry allocating the next log segment, which may have been waiting for the space that this snapshot
    // would have freed.
    this.storage.retryAllocation();
  }

  /** Writes one slice, and more while the snapshot is behind its pace. */
  private walk(taking: Taking, nowMs: number): void {
    const { pace, writer } = taking;
    if (!pace.fitsIntoMemory(this.limits.entryBytesMax)) {
      this.context.operatorLog.snapshotPostponed('its old values would not fit into the memory');
      this.abandon();
      this.freeRetained(taking);
      this.failures++;
      this.notBeforeMs = nowMs + TIGHT_RETRY_MS;
      return;
    }
    const goal = Math.min(pace.goalBytes, pace.walkedBytes + SNAPSHOT_BYTES_PER_TURN_MAX);
    if (writer.pendingBytes < this.pendingBytesMax(pace.walkedBytes < goal)) {
      do this.writeSlice(taking, nowMs);
      while (this.taking === taking && taking.phase === 'walking' && pace.walkedBytes < goal);
    }
    pace.review(nowMs);
  }

  private pendingBytesMax(isLate: boolean): number {
    const { lendableBytes, oldDataBytesMax } = this.context.memory;
    const lateBytes = Math.min(LATE_PENDING_BYTES_MAX, (oldDataBytesMax + lendableBytes) / 4);
    return Math.max(PENDING_BYTES_MAX, isLate ? lateBytes : 0);
  }

  private writeSlice(taking: Taking, nowMs: number): void {
    const { state, verifier, writer } = taking;
    taking.pace.walked(this.limits.snapshotSliceBytes, nowMs);
    const bytes = state.next(this.limits.snapshotSliceBytes);
    if (bytes !== null) verifier.add(bytes);
    const defect = bytes === null || verifier.hasFailed ? verifier.defect : null;
    if (defect !== null) {
      this.context.operatorLog.snapshotUnloadable(taking.index, defect);
      const pauseMs = RETRY_MS + PAUSE_FACTOR * (nowMs - taking.begunMs);
      this.postpone(nowMs + pauseMs, Number.POSITIVE_INFINITY);
      return;
    }
    if (bytes === null) {
      state.end();
      taking.phase = 'waiting';
      this.freeRetained(taking);
      return;
    }
    // A slice may be empty, if all of its keys have changed since the snapshot began.
    if (bytes.length > 0) writer.write(bytes);
    // A long value is copied three times, which can fill a small node within one turn.
    this.context.memory.run(this.context.options.clock.now());
    if (writer.pendingBytes < PENDING_BYTES_MAX) this.context.turns.soon();
  }

  /** Follows the end of a walk, which may have kept much deleted data in memory, as after FLUSHALL. */
  private freeRetained({ state: { retainedBytes } }: Taking): void {
    const { memory } = this.context;
    if (retainedBytes > memory.oldDataBytesMax + memory.lendableBytes) memory.stateDropped();
  }

  private finish(taking: Taking): void {
    assert(taking.verifier.defect === null, () => 'a snapshot gets its name before it is verified');
    taking.phase = 'finishing';
    this.snapshots.pinWhatIsSent();
    taking.writer.finish((info) => {
      if (this.taking !== taking) return;
      this.taking = null;
      this.context.headroom.writing = null;
      this.forgetFailure();
      this.failures = 0;
      this.drawDue(taking.work);
      this.snapshots.taken(info, this.context.options.clock.now() - taking.begunMs);
    });
  }

  /**
   * Sets the thresholds at which the next snapshot is due, with random jitter.
   * @param work the value of `StateView.work` at the last snapshot
   */
  private drawDue(work: number): void {
    const { snapshotLogBytesMin, snapshotLogFactor, snapshotWorkMin } = this.limits;
    const lastBytes = this.storage.snapshots.newest?.bytes ?? 0;
    const delay = 1 + SPREAD * this.random.float();
    this.dueBytes = Math.max(snapshotLogBytesMin, snapshotLogFactor * lastBytes) * delay;
    this.dueWork = work + Math.max(snapshotWorkMin, WORK_PER_BYTE * lastBytes) * delay;
  }
}
