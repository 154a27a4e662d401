import { INDEX_ZERO, type Index } from '../../base/log/ids.ts';
import { CHECK_BYTES_PER_TURN_MAX } from '../../base/shares.ts';
import { type Reread, RereadFindings } from '../../kv/memory/reread.ts';
import type { StateView } from '../../kv/state-view.ts';
import type { Clock } from '../../platform/clock.ts';
import { CpuThrottle } from './cpu-throttle.ts';

/** The memory check pauses this many times as long as it works, so it normally uses at most 1 % of a
 *  CPU. */
const PAUSE_FACTOR = 99;
/** A memory check that would take too long overall pauses less, and uses up to 5 % of a CPU. */
const LATE_PAUSE_FACTOR = 19;
const WALK_MS = 50_000;
/** How long the hash of an edited string may be pending. Meanwhile, nothing can be compared with it. */
const PENDING_MS = 1000;

/**
 * Finds values that have changed in memory, for example by a flipped bit. It repeatedly hashes all values
 * again (kv/memory/reread.ts), in short slices with long pauses, and compares each hash with the one
 * stored at the write. With intact memory it finds no difference, even if entries are applied during the
 * walk.
 */
export class MemoryWalk {
  private readonly machine: StateView;
  private readonly clock: Clock;
  private readonly pauses: CpuThrottle;
  private walk: Reread | null = null;
  private begunAtMs = 0;
  private hashedAtMs: number;
  /** The bytes that the current walk through all values has read. */
  private readBytes = 0;
  private findings = new RereadFindings();
  /** The difference between the stored and the recomputed hashes that the last complete walk found; 0 if
   *  they were equal. */
  private lastDifference = 0;
  private begunAt: Index = INDEX_ZERO;
  /** The last entry after which the values in memory are known to have been intact: a complete walk began
   *  there and found no difference. */
  intactAt: Index;

  constructor(machine: StateView, clock: Clock) {
    this.machine = machine;
    this.clock = clock;
    this.hashedAtMs = clock.now();
    this.pauses = new CpuThrottle(clock, PAUSE_FACTOR);
    // The values count as intact at first, because the state was just built from a verified snapshot and
    // the log.
    this.intactAt = machine.lastApplied;
  }

  /** The difference between the state's stored hash and the hash recomputed from the values in memory; 0
   *  if memory is intact. */
  get difference(): number {
    return this.findings.difference || this.lastDifference;
  }

  get nextDeadlineMs(): number {
    return this.walk === null ? this.hashesAtMs : Math.min(this.hashesAtMs, this.pauses.untilMs);
  }

  private get hashesAtMs(): number {
    return this.machine.hasPendingHashes ? this.hashedAtMs + PENDING_MS : Number.POSITIVE_INFINITY;
  }

  /** Starts a walk through all values, unless one is in progress. */
  begin(): void {
    if (this.walk !== null) return;
    this.findings = new RereadFindings();
    this.begunAt = this.machine.lastApplied;
    this.begunAtMs = this.clock.now();
    this.readBytes = 0;
    this.walk = this.machine.reread(this.findings);
  }

  /** Starts over, because a snapshot has replaced the state. */
  restart(): void {
    this.walk = null;
    this.findings = new RereadFindings();
    this.lastDifference = 0;
    this.intactAt = this.machine.lastApplied;
  }

  /**
   * Keeps the old version of the collection that is being read from holding more memory than this. The
   * walk hurries to be halfway when half of that is used. If writes outrun it, it skips the rest.
   */
  limitOldData(bytesMax: number): void {
    const { findings, machine, walk } = this;
    const { held } = findings;
    if (held === null || walk === null || held.bytes <= bytesMax) return;
    const usedShare = (machine.retiredBytes - held.retiredBytes) / bytesMax;
    if (usedShare > 1) {
      findings.letGo();
      this.step(walk);
    }
    const goalBytes = Math.min(usedShare * held.bytes, held.readBytes + CHECK_BYTES_PER_TURN_MAX);
    while (findings.held === held && held.readBytes < goalBytes) this.step(walk);
  }

  run(nowMs: number): void {
    if (nowMs >= this.hashesAtMs) {
      this.machine.hash();
      this.hashedAtMs = nowMs;
    }
    const { walk } = this;
    if (walk === null || nowMs < this.pauses.untilMs) return;
    const isLate = WALK_MS * this.readBytes < (nowMs - this.begunAtMs) * this.machine.dataBytes;
    this.pauses.pauseFactor = isLate ? LATE_PAUSE_FACTOR : PAUSE_FACTOR;
    this.pauses.slice(() => this.step(walk));
  }

  private step(walk: Reread): void {
    const step = walk.next();
    if (step.done !== true) {
      this.readBytes += step.value;
      return;
    }
    this.walk = null;
    this.lastDifference = this.findings.difference;
    if (this.lastDifference === 0 && this.findings.isComplete) this.intactAt = this.begunAt;
  }
}
