import { uptime } from 'node:os';
import { performance } from 'node:perf_hooks';

/** How inexact `uptime` may be, in ms. On some systems it counts whole seconds. */
const UPTIME_ERROR_MS = process.platform === 'linux' ? 10 : 1000;

/**
 * The time since the start, including the time for which the machine was suspended. The clock of
 * `performance` stops during a suspension, but the locks that this machine holds still expire. Changing
 * the system's date has no effect on either clock.
 */
export class SleepingClock {
  private readonly startMs = performance.now();
  private readonly uptimeMs = uptime() * 1000 + UPTIME_ERROR_MS;

  now(): number {
    return Math.max(performance.now() - this.startMs, uptime() * 1000 - this.uptimeMs);
  }
}
