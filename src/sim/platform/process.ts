import { Queue } from '../../base/queue.ts';
import type { Scheduler } from './scheduler.ts';

/**
 * When a callback that was passed to `soon` runs. With `separate`, it is an event of its own, after all
 * others of this instant. With `immediate`, it runs right after the current call. A real event loop does
 * either, depending on whether it finds more input to read.
 */
export type Turns = 'separate' | 'immediate';

/** A listener that is notified after each call into a process. */
export interface ProcessHost {
  /** A call has returned, and the process is still alive. */
  ran(): void;
  /** A call has thrown: a bug, or a power cut. Rethrows bugs. */
  threw(thrown: unknown): void;
}

/**
 * One run of a program on a simulated host. All callbacks of its clock, disk and network pass
 * through it. While it is paused (SIGSTOP) they wait, in order; after it was killed (SIGKILL) they
 * are dropped. A restart is a new SimProcess.
 */
export class SimProcess {
  private readonly scheduler: Scheduler;
  private current: 'running' | 'paused' | 'dead' = 'running';
  private readonly held = new Queue<() => void>();
  private readonly host: ProcessHost | null;
  private readonly turns: Turns;
  /** The callbacks that run right after the current call. */
  private readonly immediate = new Queue<() => void>();
  private isInside = false;

  constructor(scheduler: Scheduler, host: ProcessHost | null = null, turns: Turns = 'separate') {
    this.scheduler = scheduler;
    this.host = host;
    this.turns = turns;
  }

  get state(): 'running' | 'paused' | 'dead' {
    return this.current;
  }

  /** Calls back now if the process runs, on resuming if it is paused, and never if it is dead. */
  deliver(callback: () => void): void {
    if (this.current === 'running' && this.held.length === 0) this.enter(callback);
    else if (this.current !== 'dead') this.held.push(callback);
  }

  /** Calls back at this instant, but only after the current call has returned. */
  soon(callback: () => void): void {
    if (this.isInside && this.turns === 'immediate') this.immediate.push(callback);
    else this.scheduler.after(0, callback, this);
  }

  pause(): void {
    if (this.current === 'running') this.current = 'paused';
  }

  resume(): void {
    if (this.current !== 'paused') return;
    this.current = 'running';
    this.scheduler.after(0, () => this.release());
  }

  kill(): void {
    this.current = 'dead';
    this.held.clear();
    this.immediate.clear();
  }

  /** Runs the callbacks that waited during a pause, one at a time, as each may pause or kill the
   *  process. */
  private release(): void {
    if (this.current !== 'running') return;
    const next = this.held.shift();
    if (next === undefined) return;
    if (this.held.length > 0) this.scheduler.after(0, () => this.release());
    this.enter(next);
  }

  /**
   * Runs the call and then its immediate callbacks, unless the process is paused or killed
   * meanwhile.
   */
  private enter(callback: () => void): void {
    this.isInside = true;
    this.call(callback);
    for (let next = this.immediate.shift(); next !== undefined; next = this.immediate.shift()) {
      this.scheduler.called();
      if (this.current === 'running') this.call(next);
      else if (this.current === 'paused') this.held.push(next);
    }
    this.isInside = false;
  }

  private call(callback: () => void): void {
    if (this.host === null) {
      callback();
      return;
    }
    try {
      callback();
    } catch (thrown) {
      this.host.threw(thrown);
      return;
    }
    if (this.current !== 'dead') this.host.ran();
  }
}
