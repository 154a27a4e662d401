import type { StateView } from '../../kv/state-view.ts';
import type { Memory } from '../../platform/memory.ts';

// All shares are fractions of the memory limit.

/** Above this share, a long command's garbage is collected whenever it may exceed GARBAGE_SHARE. */
const COLLECT_SHARE = 7 / 8;
const GARBAGE_SHARE = 1 / 64;
/** What a long command leaves behind is collected if it exceeds this share, and this part of the free
 *  memory. */
const LEFT_SHARE = 1 / 32;
const LEFT_PART = 1 / 6;
const MEASURE_MS = 1;

/**
 * Collects the garbage of long commands. The allowance for work counts only what a command still uses
 * (kv/allowance/), and the runtime doesn't know the memory limit. `ResidentWatch` can't help, because it
 * measures only between turns.
 */
export class WorkGarbage {
  private readonly memory: Memory | null;
  private readonly machine: Pick<StateView, 'memoryBytes'>;
  private dueMs = 0;
  /** What was allocated besides the data when the first command since `commandsEnded` became long; null before that. */
  private startBytes: number | null = null;
  /** The least that was allocated since then, or since the last collection. */
  private allocatedBytesMin = 0;

  /** @param memory null if the node has no process of its own */
  constructor(memory: Memory | null, machine: Pick<StateView, 'memoryBytes'>) {
    this.memory = memory;
    this.machine = machine;
  }

  /** Call it regularly during a long command. */
  busy(nowMs: number): void {
    const { memory } = this;
    if (memory === null || nowMs < this.dueMs || memory.isCollecting) return;
    this.dueMs = nowMs + MEASURE_MS;
    if (this.startBytes === null) {
      this.allocatedBytesMin = memory.allocatedBytes();
      this.startBytes = this.allocatedBytesMin - this.machine.memoryBytes;
    }
    if (!this.hasGrown(memory) || memory.residentBytes() < COLLECT_SHARE * memory.limitBytes())
      return;
    memory.collectGarbage('young');
    if (!this.hasGrown(memory)) return;
    collect(memory);
    this.allocatedBytesMin = memory.allocatedBytes();
  }

  private hasGrown(memory: Memory): boolean {
    const bytes = memory.allocatedBytes();
    this.allocatedBytesMin = Math.min(this.allocatedBytesMin, bytes);
    return bytes - this.allocatedBytesMin > GARBAGE_SHARE * memory.limitBytes();
  }

  /** Call it after each entry, and after a turn's reads. The next command needs the memory. */
  commandsEnded(): void {
    const { memory, startBytes } = this;
    if (memory === null || startBytes === null) return;
    this.startBytes = null;
    const limitBytes = memory.limitBytes();
    const leftBytes = memory.allocatedBytes() - this.machine.memoryBytes - startBytes;
    if (leftBytes <= LEFT_SHARE * limitBytes) return;
    if (leftBytes > LEFT_PART * (limitBytes - memory.residentBytes())) collect(memory);
  }
}

function collect(memory: Memory): void {
  memory.collectGarbage('full');
  memory.returnHoles?.();
}
