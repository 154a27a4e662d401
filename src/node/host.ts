import { arch, release, type } from 'node:os';
import { getHeapStatistics } from 'node:v8';
import type { CpuFigures, HostFigures, MemoryFigures } from '../platform/process-figures.ts';

const MEMORY_VALID_MS = 500;

/** Figures about this process from Node and the operating system. */
export class NodeHost implements HostFigures {
  readonly processId: number = process.pid;
  readonly system: string = `${type()} ${release()} ${arch()}`;
  readonly runtime: string = `node ${process.version}`;
  readonly heapBytesMax: number = getHeapStatistics().heap_size_limit;
  private lastMemory: MemoryFigures | null = null;
  private readAtMs = 0;

  /** Reading them takes a while, and an open page asks many times per second. */
  memory(): MemoryFigures {
    const nowMs = performance.now();
    if (this.lastMemory === null || nowMs - this.readAtMs > MEMORY_VALID_MS) {
      this.lastMemory = readMemory();
      this.readAtMs = nowMs;
    }
    return this.lastMemory;
  }

  cpu(): CpuFigures {
    const { user, system } = process.cpuUsage();
    return { userSeconds: user / 1e6, systemSeconds: system / 1e6 };
  }
}

function readMemory(): MemoryFigures {
  const { heapUsed, external, rss } = process.memoryUsage();
  return {
    usedBytes: heapUsed + external,
    residentBytes: rss,
    residentPeakBytes: process.resourceUsage().maxRSS * 1024,
  };
}
