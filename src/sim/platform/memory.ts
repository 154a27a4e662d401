import type { Memory } from '../../platform/memory.ts';

/** A byte of data takes this many bytes of memory. The node doesn't know the factor. */
const FACTOR = 2;

/** The memory of a simulated process, which never returns a page to the system. */
export class SimMemory implements Memory {
  /** The limit of the machine, which faults change. */
  limit = Number.POSITIVE_INFINITY;
  private readonly dataBytes: () => number;
  private peakBytes = 0;

  constructor(dataBytes: () => number) {
    this.dataBytes = dataBytes;
  }

  limitBytes(): number {
    return this.limit;
  }

  residentBytes(): number {
    this.peakBytes = Math.max(this.peakBytes, this.allocatedBytes());
    return this.peakBytes;
  }

  allocatedBytes(): number {
    return FACTOR * this.dataBytes();
  }

  availableBytes(): number {
    return Number.POSITIVE_INFINITY;
  }

  collectGarbage(): void {}

  processEnded(): void {
    this.peakBytes = 0;
  }
}
