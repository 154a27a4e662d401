import { LockLostError } from '../errors.ts';
import type { AsyncContext } from './async-context.ts';
import type { Timers } from './timers.ts';

/** How often a release looks whether a task has come to wait for the program. */
const CHECK_MS = 2;
/** How long `withLock` waits for a function of the program, which may be waiting for the release. */
const PROGRAM_MS_MAX = 1000;

/** The writes that were called between two releases. They are only counted, which is cheap. */
class Writes {
  count = 0;
  onEnd: () => void = () => {};
  readonly answered = (): void => {
    if (--this.count === 0) this.onEnd();
  };
}

/** The time during which a lock is held. */
export interface Section {
  /** The number of the first task that began in it. */
  readonly firstTask: number;
  /** Whether its tasks are known, because they began inside the function of `withLock`. */
  hasFunction: boolean;
}

/** A call with several steps: a transaction, an update, or a write with an asynchronous schema. */
export class Task {
  /** Whether its lock was released without it. */
  isLate = false;

  /** Must be called before the task writes. @throws LockLostError */
  check(): void {
    if (!this.isLate) return;
    throw new LockLostError(
      'nothing was written, because this call began inside withLock, which has ended: await it there',
    );
  }
}

interface Running {
  readonly task: Task;
  readonly number: number;
  /** The calls of `withLock` inside which it began. */
  readonly sections: readonly Section[];
  readonly ended: Promise<unknown>;
  /** Whether it now waits for a function of the program, and not for the cluster. */
  readonly awaitsProgram: () => boolean;
}

/**
 * Work that belongs to a lock ends before the lock does, even if the program hasn't awaited it. A release
 * waits for all writes that were called before it, and for tasks:
 *
 * - `withLock` knows the tasks that began inside its function. Those that wait for the program for too
 *   long are made to fail.
 * - Any other lock can't tell its tasks from unrelated ones. It waits for all that began while it was held,
 *   but only while they wait for the cluster.
 */
export class PendingWork {
  private readonly timers: Timers;
  private readonly now: () => number;
  private readonly context: AsyncContext;
  private writes = new Writes();
  /** Resolves when the writes before `writes` have ended; null if they have. */
  private earlier: Promise<unknown> | null = null;
  private readonly running = new Set<Running>();
  private begun = 0;

  constructor(timers: Timers, now: () => number, context: AsyncContext) {
    this.timers = timers;
    this.now = now;
    this.context = context;
  }

  beginSection(): Section {
    return { firstTask: this.begun, hasFunction: false };
  }

  /** Runs the function of `withLock`. */
  async inside<T>(section: Section, run: () => T | Promise<T>): Promise<T> {
    section.hasFunction = true;
    return await this.context.run([...this.sections, section], run);
  }

  private get sections(): readonly Section[] {
    return (this.context.getStore() as readonly Section[] | undefined) ?? [];
  }

  addWrite(answer: Promise<unknown>): void {
    const { writes } = this;
    writes.count++;
    answer.then(writes.answered, writes.answered);
  }

  addTask(task: Task, ended: Promise<unknown>, awaitsProgram: () => boolean): void {
    const one = { task, number: this.begun++, sections: this.sections, ended, awaitsProgram };
    const remove = () => this.running.delete(one);
    this.running.add(one);
    ended.then(remove, remove);
  }

  /** Waits for the writes so far, and for the tasks of the section; null if none is pending. */
  ended(section: Section): Promise<unknown> | null {
    const writes = this.writesEnded();
    const own = [...this.running].filter(({ number, sections }) =>
      section.hasFunction ? sections.includes(section) : number >= section.firstTask,
    );
    return own.length === 0 ? writes : Promise.all([writes, this.tasksEnded(own, section)]);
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

  private async tasksEnded(own: readonly Running[], { hasFunction }: Section): Promise<void> {
    const ended = Promise.allSettled(own.map((one) => one.ended));
    const untilMs = this.now() + (hasFunction ? PROGRAM_MS_MAX : 0);
    while (!(await this.timers.waitFor(ended, CHECK_MS))) {
      const left = own.filter((one) => this.running.has(one));
      if (this.now() < untilMs || !left.every((one) => one.awaitsProgram())) continue;
      if (hasFunction) for (const { task } of left) task.isLate = true;
      return;
    }
  }
}
