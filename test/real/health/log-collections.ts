import { constants, type NodeGCPerformanceDetail, PerformanceObserver } from 'node:perf_hooks';

// Loaded into a node with `--import`. It logs each full garbage collection that the node forces.

const FORCED =
  constants.NODE_PERFORMANCE_GC_FLAGS_FORCED |
  constants.NODE_PERFORMANCE_GC_FLAGS_ALL_AVAILABLE_GARBAGE;

new PerformanceObserver((list) => {
  for (const entry of list.getEntries()) {
    const { flags, kind } = (entry as unknown as { detail: NodeGCPerformanceDetail }).detail;
    if (kind === constants.NODE_PERFORMANCE_GC_MAJOR && (flags! & FORCED) !== 0)
      process.stderr.write(`collected for ${Math.round(entry.duration)} ms\n`);
  }
}).observe({ entryTypes: ['gc'] });
