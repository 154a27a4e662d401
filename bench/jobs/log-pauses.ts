import { readFileSync } from 'node:fs';
import { PerformanceObserver } from 'node:perf_hooks';
import process from 'node:process';
import { PAUSE_PREFIX, type Pause } from './pauses.ts';

/*
 * Loaded into a node with `--import`. It logs the pauses of the garbage collector.
 *
 * Node.js reports only their wall time, which a busy machine stretches. So this samples the CPU time
 * between the turns of the event loop. A pause is charged with all that was used between the samples
 * around it, which includes the other work of its turn.
 */

const SAMPLE_MS = 10;
const SAMPLES_KEPT = 1000;
const LOGGED_MS_MIN = 10;

const samples: { readonly atMs: number; readonly mainMs: number; readonly allMs: number }[] = [];

function sample(): void {
  const { system, user } = process.cpuUsage();
  const mainNs = Number.parseInt(readFileSync('/proc/thread-self/schedstat', 'latin1'), 10);
  samples.push({ atMs: performance.now(), mainMs: mainNs / 1e6, allMs: (system + user) / 1000 });
  if (samples.length > 2 * SAMPLES_KEPT) samples.splice(0, SAMPLES_KEPT);
}

sample();
setInterval(sample, SAMPLE_MS).unref();

new PerformanceObserver((list) => {
  for (const { duration: wallMs, startTime } of list.getEntries()) {
    if (wallMs < LOGGED_MS_MIN) continue;
    sample();
    const before = samples.findLast(({ atMs }) => atMs <= startTime) ?? samples[0]!;
    const after = samples.find(({ atMs }) => atMs >= startTime + wallMs) ?? samples.at(-1)!;
    const mainMs = Math.min(wallMs, after.mainMs - before.mainMs);
    const pause: Pause = { wallMs, mainMs, allMs: after.allMs - before.allMs };
    process.stderr.write(`${PAUSE_PREFIX}${JSON.stringify(pause)}\n`);
  }
}).observe({ entryTypes: ['gc'] });
