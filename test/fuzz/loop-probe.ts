// Preloaded into a node (`node --import`). Prints the longest delay of the event loop in each
// second, and how long the thread itself ran: a loop that was busy differs from one that the
// machine didn't run.

import { readFileSync } from 'node:fs';
import { PerformanceObserver } from 'node:perf_hooks';
import process from 'node:process';

/** The figures of one second, printed to standard error as one line of JSON. */
export interface LoopDelay {
  /** Longest delay of the event loop. */
  readonly loopDelayMaxMs: number;
  /** Longest time that the thread ran without returning to the event loop. */
  readonly loopRanMaxMs: number;
  /** Longest garbage collection. */
  readonly gcMaxMs: number;
}

const SAMPLE_MS = 5;
const EVERY_MS = 1000;
/**
 * Nanoseconds that this thread ran and waited for a processor (`sched-stats.rst` of the Linux
 * kernel).
 */
const SCHEDULED = `/proc/self/task/${process.pid}/schedstat`;

let worst = { loopDelayMaxMs: 0, loopRanMaxMs: 0, gcMaxMs: 0 };
let sampledAtMs = performance.now();
let sampledRanMs = ranMs();

function ranMs(): number {
  return Number(readFileSync(SCHEDULED, 'latin1').split(' ')[0]) / 1e6;
}

const collections = new PerformanceObserver((list) => {
  for (const { duration } of list.getEntries()) {
    worst.gcMaxMs = Math.max(worst.gcMaxMs, duration);
  }
});
collections.observe({ entryTypes: ['gc'] });

setInterval(() => {
  const [nowMs, nowRanMs] = [performance.now(), ranMs()];
  const delayMs = nowMs - sampledAtMs - SAMPLE_MS;
  worst.loopDelayMaxMs = Math.max(worst.loopDelayMaxMs, delayMs);
  // Without a delay, the loop ran many turns between two samples, and none was long.
  if (delayMs > 0) {
    worst.loopRanMaxMs = Math.max(worst.loopRanMaxMs, Math.min(nowRanMs - sampledRanMs, delayMs));
  }
  sampledAtMs = nowMs;
  sampledRanMs = nowRanMs;
}, SAMPLE_MS).unref();

setInterval(() => {
  const line: LoopDelay = worst;
  process.stderr.write(`${JSON.stringify(line)}\n`);
  worst = { loopDelayMaxMs: 0, loopRanMaxMs: 0, gcMaxMs: 0 };
}, EVERY_MS).unref();
