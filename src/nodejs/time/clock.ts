import { performance } from 'node:perf_hooks';
import type { Clock, Timer } from '../../platform/clock.ts';
import { realTimers } from './real-timers.ts';

/** The longest delay that `setTimeout` supports. Node treats a longer delay as 1 ms. */
const TIMEOUT_MAX_MS = 2 ** 31 - 1;

/** The time of the event loop when `performance.now()` was 0. */
const ORIGIN_MS = Number(process.hrtime.bigint()) / 1e6 - performance.now();

/** The shortest `setTimeout` delay that doesn't fire before `atMs`. The event loop counts whole
 *  milliseconds, and fires a timeout when its own time has advanced by the delay. */
export function timeoutMs(atMs: number, nowMs: number): number {
  return Math.ceil(atMs) - Math.floor(nowMs);
}

/** The machine's monotonic clock and the event loop's timers. */
export class NodeClock implements Clock {
  private readonly keepsRunning: boolean;

  /** @param keepsRunning whether the process waits for pending timers before it ends */
  constructor(keepsRunning = true) {
    this.keepsRunning = keepsRunning;
  }

  now(): number {
    return performance.now();
  }

  wallMs(): number {
    return Date.now();
  }

  timer(atMs: number, callback: () => void): Timer {
    return new NodeTimer(atMs, callback, this.keepsRunning);
  }

  soon(callback: () => void): void {
    realTimers().setImmediate(callback);
  }
}

class NodeTimer implements Timer {
  private readonly atMs: number;
  private readonly callback: () => void;
  private readonly keepsRunning: boolean;
  private timeout: NodeJS.Timeout;

  constructor(atMs: number, callback: () => void, keepsRunning: boolean) {
    this.atMs = atMs;
    this.callback = callback;
    this.keepsRunning = keepsRunning;
    this.timeout = this.arm();
  }

  cancel(): void {
    realTimers().clearTimeout(this.timeout);
  }

  private arm(): NodeJS.Timeout {
    const wholeMs = timeoutMs(this.atMs + ORIGIN_MS, performance.now() + ORIGIN_MS);
    const delayMs = Math.min(Math.max(wholeMs, 0), TIMEOUT_MAX_MS);
    const timeout = realTimers().setTimeout(() => this.due(), delayMs);
    return this.keepsRunning ? timeout : timeout.unref();
  }

  /** Called when the timeout fires. Waits again if it fired early, because the event loop's time was
   *  stale when it was set, or because the delay was too long for one timeout. */
  private due(): void {
    if (performance.now() < this.atMs) this.timeout = this.arm();
    else this.callback();
  }
}
