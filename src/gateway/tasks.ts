import { present } from '../base/assert.ts';
import { Queue } from '../base/queue.ts';

/*
 * The gateway's work for one client is sequential, so it is written as a generator: `yield` suspends it
 * until something may have changed. Every wait is a loop, `while (!condition) yield`, so an extra wake-up
 * does no harm. Unlike promises, generators run synchronously, which the simulator needs.
 */

export type Task<Result = void> = Generator<void, Result, void>;

/** Resumes tasks one after the other, so that none runs in the middle of another. */
export class Scheduler {
  private readonly due = new Queue<() => void>();
  private isRunning = false;

  run(step: () => void): void {
    this.due.push(step);
    if (this.isRunning) return;
    this.isRunning = true;
    try {
      for (let next = this.due.shift(); next !== undefined; next = this.due.shift()) next();
    } finally {
      this.isRunning = false;
    }
  }
}

export interface Waiter {
  /** Resumes the waiter's task. */
  wake(): void;
}

/** A limited number of permits, which waiters get in the order of their arrival. */
export class Semaphore {
  private readonly permits: number;
  private readonly holders = new Set<Waiter>();
  private readonly waiters = new Set<Waiter>();

  constructor(permits: number) {
    this.permits = permits;
  }

  get held(): number {
    return this.holders.size;
  }

  get areAwaited(): boolean {
    return this.waiters.size > 0;
  }

  /** @returns whether the waiter has a permit. If not, it is woken when it gets one. */
  acquire(waiter: Waiter): boolean {
    if (this.holders.size < this.permits) this.holders.add(waiter);
    if (this.holders.has(waiter)) return true;
    this.waiters.add(waiter);
    return false;
  }

  /** Gives up the permit, or the wait for it. */
  release(waiter: Waiter): void {
    if (!this.holders.delete(waiter)) this.waiters.delete(waiter);
    else if (this.waiters.size > 0) {
      const next = present(this.waiters.values().next().value, 'a waiter');
      this.waiters.delete(next);
      this.holders.add(next);
      next.wake();
    }
  }
}
