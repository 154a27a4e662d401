import { Cancellation } from './cancellation.ts';

/**
 * What a client can be busy with:
 *
 * - `lock`: a lock, from the first attempt to take it until it is released; also a worker or schedule
 * - `holder`: a function of the program that runs under a lock or lease
 * - `transaction`: a transaction or an update, with all its retries
 * - `command`: a single command
 */
export type Task = 'lock' | 'holder' | 'transaction' | 'command';

/**
 * Counts the tasks of a client, so that `end` can let them finish.
 *
 * An ending client can't tell a new call from one that a running task needs. So it accepts transactions
 * while a lock is held, and commands while a lock is held or a transaction runs. It accepts no new lock.
 * Each kind of task therefore runs out, even under constant load.
 */
export class Activity {
  /** A signal that `end` and `close` abort. It ends every wait that has no time limit. */
  readonly ending: Cancellation = new Cancellation();
  private readonly counts: Record<Task, number> = {
    lock: 0,
    holder: 0,
    transaction: 0,
    command: 0,
  };
  private onIdle: (() => void) | null = null;

  accepts(task: 'transaction' | 'command'): boolean {
    const { holder, lock, transaction } = this.counts;
    if (!this.ending.aborted || holder + lock > 0) return true;
    return task === 'command' && transaction > 0;
  }

  /** Whether a task may be waiting for a function of the program. */
  get runsProgram(): boolean {
    return this.counts.holder + this.counts.transaction > 0;
  }

  begin(task: Task): void {
    this.counts[task]++;
  }

  finish(task: Task): void {
    this.counts[task]--;
    if (this.onIdle !== null && this.isIdle) this.onIdle();
  }

  async during<T>(task: Task, run: () => Promise<T>): Promise<T> {
    this.begin(task);
    try {
      return await run();
    } finally {
      this.finish(task);
    }
  }

  /** Calls back when no task is left. There is only one such callback. */
  whenIdle(callback: () => void): void {
    this.onIdle = callback;
    if (this.isIdle) callback();
  }

  private get isIdle(): boolean {
    return Object.values(this.counts).every((count) => count === 0);
  }
}
