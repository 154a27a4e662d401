import { randomBytes } from 'node:crypto';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { getHeapStatistics } from 'node:v8';
import { interrupted } from '../../backup/error.ts';
import { type Monitor, UNMONITORED } from '../../backup/monitor.ts';
import { heapBytesMax } from '../../nodejs/process-stats.ts';
import { Interruption } from '../output/interruption.ts';
import type { Io } from '../output/io.ts';
import { ProgressLine } from '../output/progress-line.ts';
import { memoryCheck } from './container-memory.ts';

/** The longest time to work without a pause in which Ctrl-C can be handled. */
const STRETCH_MS = 50;
/** How often progress is printed if standard error isn't a terminal. */
const PLAIN_PROGRESS_MS = 10_000;

let checkMemory: (() => void) | null = null;
let heapLimitBytes: number | null = null;

/** A monitor that prints nothing, and lets a signal end the process. */
export const QUIET: Monitor = {
  ...UNMONITORED,
  pause: () => nextTurn(),
  random: (count) => new Uint8Array(randomBytes(count)),
  checkMemory() {
    checkMemory ??= memoryCheck();
    checkMemory();
  },
  freeHeapBytes() {
    heapLimitBytes ??= heapBytesMax();
    return heapLimitBytes - getHeapStatistics().used_heap_size;
  },
};

export async function withMonitor<T>(io: Io, use: (monitor: Monitor) => Promise<T>): Promise<T> {
  const interruption = new Interruption(io);
  const progressLine = new ProgressLine(io, { plainMs: PLAIN_PROGRESS_MS });
  const notes = new Set<string>();
  let sinceMs = performance.now();
  const monitor: Monitor = {
    ...QUIET,
    get isDue() {
      return performance.now() - sinceMs > STRETCH_MS;
    },
    async pause(progress, ready) {
      if (ready !== undefined) await interruption.before(ready);
      if (monitor.isDue) {
        await interruption.before(io.stdout.flushed());
        if (progress !== '') progressLine.show(progress);
        await nextTurn();
        sinceMs = performance.now();
      }
      if (progress === '') progressLine.clear();
      if (interruption.signal.aborted) throw interrupted();
    },
    print(line) {
      progressLine.clear();
      io.stdout.write(`${line}\n`);
    },
    note(line) {
      if (notes.has(line)) return;
      notes.add(line);
      progressLine.clear();
      io.stderr.write(`${line}\n`);
    },
  };
  try {
    return await use(monitor);
  } finally {
    progressLine.clear();
    interruption.release();
  }
}
