import { SNAPSHOT_PACE } from '../../base/shares.ts';
import type { StateSnapshot } from '../../kv/snapshot/state-snapshot.ts';
import type { StateView } from '../../kv/state-view.ts';
import type { MemoryBudget } from '../space/memory-budget.ts';

/**
 * A snapshot is due when replaying the log would cost five times as much as writing it. This is that
 * threshold per byte of snapshot, in the units of `StateView.work`.
 */
export const WORK_PER_BYTE = 1 / 20;
/** The longest wait of an entry. */
const DELAY_MS_MAX = 400;
/** A snapshot that hasn't advanced for this long delays no entry. A busy disk pauses for less. */
const STALLED_MS = 2000;
/** The most bytes that the walk has to advance for one retained byte. */
const RETAINED_PACE_MAX = 64;

/**
 * Decides how fast a snapshot has to advance, and when entries wait for it. It keeps pace with the log
 * (base/shares.ts), and with the old data that entries make it hold:
 *
 * - **Copies** of changed keys leave the memory as they are written.
 * - **Retained** blocks stay until the end. Once they exceed the spare memory, an entry that takes a
 *   tenth of the remaining reserve must be followed by a tenth of the remaining walk.
 */
export class SnapshotPace {
  /** The total size of the slices so far. */
  walkedBytes = 0;
  /** When the current wait of the entries ends at the latest; Infinity if they don't wait. */
  delayEndsMs = Number.POSITIVE_INFINITY;
  /** Whether the next entry has to wait. */
  delaysEntries = false;
  private readonly state: StateSnapshot;
  private readonly machine: StateView;
  private readonly memory: MemoryBudget;
  /** The machine's numbers when the snapshot began. */
  private readonly start: Pick<StateView, 'snapshotBytes' | 'work'>;
  /** The size of the entries that were applied since then. */
  private appliedBytes = 0;
  /** The memory that the data and the retained blocks may take before entries wait. */
  private readonly ceilingBytes: number;
  /** With less headroom, too much old data ends the snapshot. */
  private readonly headroomBytesMin: number;
  /** The most retained bytes so far that didn't fit below it. */
  private excessBytes = 0;
  /** How far the walk has to get because of them. */
  private owedBytes = 0;
  private advancedMs = Number.NEGATIVE_INFINITY;
  private isAdvancing = false;

  constructor(state: StateSnapshot, machine: StateView, memory: MemoryBudget) {
    const { memoryBytes, snapshotBytes, work } = machine;
    this.state = state;
    this.machine = machine;
    this.memory = memory;
    this.start = { snapshotBytes, work };
    // Clients use the spare memory too.
    this.ceilingBytes = memoryBytes + memory.lendableBytes / 2;
    // A process that was large before, and hardly grows, keeps the old data in the allocator's holes.
    const { headroomBytes, oldDataBytesMax } = memory;
    this.headroomBytesMin = Math.min(-oldDataBytesMax, headroomBytes - oldDataBytesMax / 2);
  }

  /** The value that `walkedBytes` should have by now. */
  get goalBytes(): number {
    const workBytes = (this.machine.work - this.start.work) / WORK_PER_BYTE;
    const paceBytes = SNAPSHOT_PACE * Math.max(this.appliedBytes, workBytes);
    return Math.max(paceBytes, this.owedBytes, this.walkedBytes + this.state.copiedBytes);
  }

  walked(bytes: number, nowMs: number): void {
    this.walkedBytes += bytes;
    this.advancedMs = nowMs;
  }

  /** Called for each applied entry. */
  applied(bytes: number): void {
    this.appliedBytes += bytes;
    if (this.state.retainedBytes > this.excessBytes) this.chargeRetained();
    this.delaysEntries = this.isAdvancing && this.isBehind;
  }

  /** Decides whether this turn's entries wait. It follows the turn's slices. */
  review(nowMs: number): void {
    this.isAdvancing = nowMs < this.advancedMs + STALLED_MS;
    const isOver = nowMs >= this.delayEndsMs;
    if (isOver) this.owedBytes = 0;
    this.delaysEntries = this.isAdvancing && this.isBehind && !isOver;
    this.delayEndsMs = this.delaysEntries
      ? Math.min(this.delayEndsMs, nowMs + DELAY_MS_MAX)
      : Number.POSITIVE_INFINITY;
  }

  /**
   * Whether the snapshot may go on. Waiting doesn't help against a stalled disk, or within one huge entry.
   * @param entryBytesMax this much always fits, or one long value could end every snapshot
   */
  fitsIntoMemory(entryBytesMax: number): boolean {
    const { headroomBytes, lendableBytes, oldDataBytesMax } = this.memory;
    const { copiedBytes } = this.state;
    const bytesMax = Math.max(oldDataBytesMax, entryBytesMax);
    if (headroomBytes < this.headroomBytesMin && copiedBytes + this.excessBytes > 2 * bytesMax)
      return false;
    const moreBytes = Math.max(2 * bytesMax, lendableBytes, headroomBytes / 2);
    return this.state.limitCopies(Math.max(copiedBytes + moreBytes, this.burstBytes + bytesMax));
  }

  private get isBehind(): boolean {
    const { lendableBytes, oldDataBytesMax } = this.memory;
    const lagBytesMax = (oldDataBytesMax + lendableBytes) / 4;
    if (this.owedBytes - this.walkedBytes > lagBytesMax) return true;
    return this.state.copiedBytes > Math.max(lagBytesMax, this.burstBytes);
  }

  /** Copies up to this size delay no entry, because the process has the memory for them. */
  private get burstBytes(): number {
    return Math.min(2 * this.memory.oldDataBytesMax, this.memory.headroomBytes);
  }

  private chargeRetained(): void {
    const { machine, memory, start, walkedBytes } = this;
    const freeBytes = this.ceilingBytes - machine.memoryBytes;
    const addedBytes = this.state.retainedBytes - Math.max(0, freeBytes) - this.excessBytes;
    if (addedBytes <= 0) return;
    const leftBytes = Math.max(1, memory.oldDataBytesMax - this.excessBytes);
    const pace = Math.max(SNAPSHOT_PACE, (start.snapshotBytes - walkedBytes) / leftBytes);
    this.owedBytes =
      Math.max(this.owedBytes, walkedBytes) + addedBytes * Math.min(pace, RETAINED_PACE_MAX);
    this.excessBytes += addedBytes;
  }
}
