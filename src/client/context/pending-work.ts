import type { Timers } from './timers.ts';

/** How often a release looks whether a task has come to wait for the program. */
const CHECK_MS = 2;
/** How long a release waits for a function of the program, which may be waiting for the release. */
const PROGRAM_MS_MAX = 1000;

/** The writes that were called between two releases. They are only counted, which is cheap. */
class Writes {
  count = 0;
  onEnd: () => void = () => {};
  readonly answered = (): void => {
    if (--this.count === 0) this.onEnd();
  };
}

/** A call with several steps: a transaction, an update, or a write with an asynchronous schema. */
interface Task {
  readonly number: number;
  readonly ended: Promise<unknown>;
  /** Whether it now waits for a function of the program, and not for the cluster. */
  readonly awaitsProgram: () => boolean;
}

/**
 * Work that belongs to a lock ends before the lock does, even if the program hasn't awaited it. The client
 * can't tell which lock a call belongs to, so a release waits for all writes that were called before it,
 * and for all tasks that began while the lock was held.
 *
 * A task may be waiting for this very release, as a transaction does that takes the lock. So its function
 * is waited for only briefly, and not at all while a call of this client waits for a lock.
 */
export class PendingWork {
  /** How many calls are waiting for a lock. */
  lockWaits = 0;
  private readonly timers: Timers;
  private writes = new Writes();
  /** Resolves when the writes before `writes` have ended; null if they have. */
  private earlier: Promise<unknown> | null = null;
  private readonly tasks = new Set<Task>();
  private begun = 0;

  constructor(timers: Timers) {
    this.timers = timers;
  }

  /** The number of the next task. */
  get nextTask(): number {
    return this.begun;
  }

  addWrite(answer: Promise<unknown>): void {
    const { writes } = this;
    writes.count++;
    answer.then(writes.answered, writes.answered);
  }

  addTask(ended: Promise<unknown>, awaitsProgram: () => boolean): void {
    const task = { number: this.begun++, ended, awaitsProgram };
    const remove = () => this.tasks.delete(task);
    this.tasks.add(task);
    ended.then(remove, remove);
  }

  /** Waits for the writes so far, and for the tasks from this number on; null if none is pending. */
  ended(firstTask: number): Promise<unknown> | null {
    const writes = this.writesEnded();
    const tasks = [...this.tasks].filter(({ number }) => number >= firstTask);
    return tasks.length === 0 ? writes : Promise.all([writes, this.tasksEnded(tasks)]);
  }

  private writesEnded(): Promise<unknown> | null {
    const { writes } = this;
    if (writes.count === 0) return this.earlier;
    this.writes = new Writes();
    const ended = new Promise<void>((resolve) => {
      writes.onEnd = resolve;
    });
    const all = Promise.all([this.earlier, ended]).then(() => {
      if (this.earlier === all) this.earlier = null;
    });
    this.earlier = all;
    return all;
  }

  private async tasksEnded(tasks: readonly Task[]): Promise<void> {
    const ended = Promise.allSettled(tasks.map((task) => task.ended));
    for (let programMs = 0; !(await this.timers.waitFor(ended, CHECK_MS)); ) {
      if (tasks.some((task) => this.tasks.has(task) && !task.awaitsProgram())) continue;
      programMs += CHECK_MS;
      if (this.lockWaits > 0 || programMs >= PROGRAM_MS_MAX) return;
    }
  }
}
