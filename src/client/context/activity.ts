import { Cancellation } from './cancellation.ts';

/**
 * What a client can be busy with:
 *
 * - `lock`: a lock, from the first attempt to take it until it is released; also a worker or schedule
 * - `holder`: a function of the program that runs under a lock
 * - `handler`: the function of a worker or schedule
 * - `transaction`: a transaction or an update, with all its retries
 * - `command`: a single command
 */
export type Task = 'lock' | 'holder' | 'handler' | 'transaction' | 'command';

/**
 * Counts the tasks of a client, so that `end` can let them finish.
 *
 * An ending client can't tell a new call from one that a running task needs. So it accepts transactions
 * while a lock is held, and commands while a lock is held or a transaction runs. It accepts new locks
 * while a handler runs, and starts no handler. Each kind of task therefore runs out, even under
 * constant load.
 */
export class Activity {
  /** A signal that `end` and `close` abort. It ends every wait that has no time limit. */
  readonly ending: Cancellation = new Cancellation();
  /** Follows `ending` once no handler runs. It ends the waits for locks. */
  readonly endingLocks: Cancellation = new Cancellation();
  private readonly counts: Record<Task, number> = {
    lock: 0,
    holder: 0,
    handler: 0,
    transaction: 0,
    command: 0,
  };
  private onIdle: (() => void) | null = null;

  accepts(task: 'transaction' | 'command'): boolean {
    const { handler, holder, lock, transaction } = this.counts;
    if (!this.ending.aborted || handler + holder + lock > 0) return true;
    return task === 'command' && transaction > 0;
  }

  /** Whether a task may be waiting for a function of the program. */
  get runsProgram(): boolean {
    return this.counts.handler + this.counts.holder + this.counts.transaction > 0;
  }

  end(reason: Error): void {
    if (this.counts.handler === 0) this.endingLocks.cancel(reason);
    this.ending.cancel(reason);
  }

  /** Ends the waits for locks, even those of handlers. Call it after `end`. */
  endLocks(): void {
    this.endingLocks.cancel(this.ending.reason);
  }

  begin(task: Task): void {
    this.counts[task]++;
  }

  finish(task: Task): void {
    this.counts[task]--;
    if (task === 'handler' && this.ending.aborted && this.counts.handler === 0) this.endLocks();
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
