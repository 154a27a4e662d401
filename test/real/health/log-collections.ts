import { constants, PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics } from 'node:v8';

// Loaded into a node with `--import`. It logs each full garbage collection that the node forces, and on
// SIGUSR2 the size of V8's young generation.

const FORCED =
  constants.NODE_PERFORMANCE_GC_FLAGS_FORCED |
  constants.NODE_PERFORMANCE_GC_FLAGS_ALL_AVAILABLE_GARBAGE;

new PerformanceObserver((list) => {
  for (const entry of list.getEntries()) {
    const { flags, kind } = (entry as unknown as { detail: { flags: number; kind: number } })
      .detail;
    if (kind === constants.NODE_PERFORMANCE_GC_MAJOR && (flags! & FORCED) !== 0)
      process.stderr.write(`collected for ${Math.round(entry.duration)} ms\n`);
  }
}).observe({ entryTypes: ['gc'] });

process.on('SIGUSR2', () => {
  const space = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space')!;
  const halfBytes = space.space_used_size + space.space_available_size;
  process.stderr.write(`the young generation has ${2 * halfBytes} bytes\n`);
});
