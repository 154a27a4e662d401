import { arch, release, totalmem, type } from 'node:os';
import { getHeapStatistics } from 'node:v8';
import type { CpuStats, HostStats, MemoryStats } from '../platform/process-stats.ts';
import { residentSetBytes } from './memory/resident-set.ts';
import { nodeFlags } from './node-flags.ts';

const MEMORY_VALID_MS = 500;

/** Stats about this process from Node and the operating system. */
export class NodeHost implements HostStats {
  readonly processId: number = process.pid;
  readonly system: string = `${type()} ${release()} ${arch()}`;
  readonly runtime: string = `node ${process.version}`;
  readonly heapBytesMax: number = heapBytesMax();
  private lastMemory: MemoryStats | null = null;
  private readAtMs = 0;

  /** The memory stats are cached: reading them is slow, and an open live page asks many times per
   *  second. */
  memory(): MemoryStats {
    const nowMs = performance.now();
    if (this.lastMemory === null || nowMs - this.readAtMs > MEMORY_VALID_MS) {
      this.lastMemory = readMemory();
      this.readAtMs = nowMs;
    }
    return this.lastMemory;
  }

  cpu(): CpuStats {
    const { user, system } = process.cpuUsage();
    return { userSeconds: user / 1e6, systemSeconds: system / 1e6 };
  }
}

/** How large the long-lived objects of this process may become. */
export const heapBytesMax = (): number =>
  Math.min(getHeapStatistics().heap_size_limit, oldSpaceBytes());

/** The heap limit as `--max-old-space-size` sets it. V8's own limit also counts the young generation,
 *  which holds no long-lived objects. */
function oldSpaceBytes(): number {
  const flags = nodeFlags().join(' ');
  const last = [...flags.matchAll(/--max[-_]old[-_]space[-_]size=([1-9]\d*)/g)].at(-1);
  return last === undefined ? Number.POSITIVE_INFINITY : Number(last[1]) * 2 ** 20;
}

function readMemory(): MemoryStats {
  const heap = getHeapStatistics();
  return {
    usedBytes: heap.used_heap_size + heap.external_memory,
    residentBytes: residentSetBytes(),
    residentPeakBytes: process.resourceUsage().maxRSS * 1024,
    systemBytes: totalmem(),
  };
}
