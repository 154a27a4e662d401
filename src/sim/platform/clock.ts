import type { Clock, Timer } from '../../platform/clock.ts';
import type { SimProcess } from './process.ts';
import type { Scheduled, Scheduler } from './scheduler.ts';
import { type WallClock, WORLD_BEGAN_MS } from './wall-clock.ts';

export interface SimClockOptions {
  /** What `now()` returns at the world's time 0. It differs between processes. */
  readonly offsetMs: number;
  /** How many milliseconds this clock counts in one true millisecond. It must be positive. */
  readonly rate: number;
}

export const exactClock: SimClockOptions = { offsetMs: 0, rate: 1 };

/**
 * The clock of one simulated process. It may run fast or slow, and jump ahead, like the clock of a
 * virtual machine that was paused. It never goes back.
 */
export class SimClock implements Clock {
  private readonly scheduler: Scheduler;
  private readonly process: SimProcess;
  private readonly timers = new Set<SimTimer>();
  /** The clock showed `baseMs` at the world's time `baseWorldMs`, and has run at `rate` since. */
  private baseMs: number;
  private baseWorldMs = 0;
  private rate: number;
  private readonly wallClock: WallClock | null;

  /** @param wallClock the host's clock for the time of day; without it, the time of day is exact. */
  constructor(
    scheduler: Scheduler,
    process: SimProcess,
    options: SimClockOptions = exactClock,
    wallClock: WallClock | null = null,
  ) {
    this.wallClock = wallClock;
    this.scheduler = scheduler;
    this.process = process;
    this.baseMs = options.offsetMs;
    this.rate = options.rate;
  }

  now(): number {
    return this.baseMs + (this.scheduler.nowMs - this.baseWorldMs) * this.rate;
  }

  wallMs(): number {
    return this.wallClock?.nowMs() ?? WORLD_BEGAN_MS + this.scheduler.nowMs;
  }

  timer(atMs: number, callback: () => void): Timer {
    const timer = new SimTimer(this, atMs, callback);
    this.timers.add(timer);
    return timer;
  }

  soon(callback: () => void): void {
    this.process.soon(callback);
  }

  /** Changes the rate from now on. */
  setRate(rate: number): void {
    this.change(0, rate);
  }

  /** Moves the clock ahead. Timers that are due by then fire at once. */
  jump(aheadMs: number): void {
    this.change(aheadMs, this.rate);
  }

  /** @internal Calls `due` when this clock shows `atMs`, as exactly as floating point allows. */
  schedule(atMs: number, due: () => void): Scheduled {
    const worldMs = this.baseWorldMs + (atMs - this.baseMs) / this.rate;
    return this.scheduler.at(worldMs, due, this.process);
  }

  /** @internal */
  forget(timer: SimTimer): void {
    this.timers.delete(timer);
  }

  private change(aheadMs: number, rate: number): void {
    this.baseMs = this.now() + aheadMs;
    this.baseWorldMs = this.scheduler.nowMs;
    this.rate = rate;
    for (const timer of this.timers) timer.reschedule();
  }
}

class SimTimer implements Timer {
  private readonly clock: SimClock;
  private readonly atMs: number;
  private callback: (() => void) | null;
  private scheduled: Scheduled;
  private readonly due = (): void => this.onDue();

  constructor(clock: SimClock, atMs: number, callback: () => void) {
    this.clock = clock;
    this.atMs = atMs;
    this.callback = callback;
    this.scheduled = clock.schedule(atMs, this.due);
  }

  cancel(): void {
    this.callback = null;
    this.scheduled.cancel();
    this.clock.forget(this);
  }

  reschedule(): void {
    this.scheduled.cancel();
    this.scheduled = this.clock.schedule(this.atMs, this.due);
  }

  private onDue(): void {
    const { callback } = this;
    if (callback === null) return;
    if (this.clock.now() < this.atMs) {
      // The timer is set again if its event came slightly early, which rounding by the clock's rate can
      // cause.
      this.scheduled = this.clock.schedule(this.atMs + 0.001, this.due);
      return;
    }
    this.callback = null;
    this.clock.forget(this);
    callback();
  }
}
