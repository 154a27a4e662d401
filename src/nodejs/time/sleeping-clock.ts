import { readFileSync } from 'node:fs';
import { uptime } from 'node:os';
import { performance } from 'node:perf_hooks';

/** `uptime` reads a file, so its result is reused while the machine runs for this long. */
const REUSE_MS = 1;

/** How inexact `uptime` may be. Without this file, it may count whole seconds, even on Linux. */
function uptimeErrorMs(): number {
  try {
    readFileSync('/proc/uptime');
    return 10;
  } catch {
    return 1000;
  }
}

/**
 * The time since the start, including the time for which the machine was suspended. The clock of
 * `performance` stops during a suspension, but the locks that this machine holds still expire. Changing
 * the system's date has no effect on either clock.
 */
export class SleepingClock {
  private readonly startMs = performance.now();
  private readonly uptimeMs = uptime() * 1000 + uptimeErrorMs();
  /** When `uptime` was last read, by the clock of `performance`, and the time that it showed. */
  private readAtMs = Number.NEGATIVE_INFINITY;
  private withSleepMs = 0;

  now(): number {
    const awakeMs = performance.now() - this.startMs;
    if (awakeMs - this.readAtMs >= REUSE_MS) {
      this.readAtMs = awakeMs;
      this.withSleepMs = uptime() * 1000 - this.uptimeMs;
    }
    return Math.max(awakeMs, this.withSleepMs);
  }
}
