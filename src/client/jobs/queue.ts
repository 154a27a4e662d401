import { ANY, limitArguments } from '../checks/argument-counts.ts';
import { checkFunction, textKeyOf } from '../checks/arguments.ts';
import { checkedOptions, type OptionRules, orNull } from '../checks/option-check.ts';
import { byScore } from '../collections/score-pages.ts';
import type { Caller } from '../context/caller.ts';
import type { Write } from '../context/json-values.ts';
import { type Duration, delayMsOf } from '../duration.ts';
import { sentBy } from '../requests/method-names.ts';
import type { TransactionRun } from '../transactions/transaction-run.ts';
import type { JobState } from './queue-layout.ts';
import { ADD, COUNT, DESCRIBE, GET, REMOVE, RETRY } from './queue-scripts.ts';
import { type QueueOptions, QueueSettings } from './queue-settings.ts';
import { type JobHandler, Worker, type WorkOptions } from './worker.ts';

/** The options of `queue.add`. */
export interface AddOptions {
  /** The job is due after this time, by the cluster's clock. Default, or if it is negative: at once. */
  readonly delay?: Duration | undefined;
  /** While a job with this id waits, runs or is kept as failed, no second one is added. */
  readonly id?: string | undefined;
}

const ADD_OPTIONS: OptionRules<AddOptions> = {
  delay: orNull((value, name) => delayMsOf(value as Duration, name)),
  id: textKeyOf,
};

/** How many jobs of a queue are in each state. */
export interface JobCounts {
  /** The number of jobs that are due, but haven't been taken by a worker yet. */
  readonly waiting: number;
  /** The number of jobs that wait for the end of a delay or a backoff. */
  readonly delayed: number;
  readonly running: number;
  readonly failed: number;
}

/** A job as `get` has found it. */
export interface Job<T> {
  readonly id: string;
  /** The payload as it was added, without the schema. */
  readonly payload: T;
  readonly state: keyof JobCounts;
  /** How many attempts it has used, including a running one. */
  readonly attempts: number;
  /** When a delayed job is due, in ms since 1970; otherwise null. */
  readonly dueAt: number | null;
  /** When it has failed for good, in ms since 1970; otherwise null. */
  readonly failedAt: number | null;
  /** Why the job has failed, or waits to run again; otherwise null. */
  readonly error: string | null;
  /** The stack of that error and its causes, if it has failed an attempt; otherwise null. */
  readonly stack: string | null;
}

/** A job that has failed for good. */
export interface FailedJob<T> {
  readonly id: string;
  /** The payload as it was added. The schema isn't applied, because it may be what has rejected the
   *  job. */
  readonly payload: T;
  readonly attempts: number;
  /** The message of the last error. */
  readonly error: string;
  /** When the last attempt failed, in ms since 1970. */
  readonly failedAt: number;
}

/** A queue within a transaction. */
export interface QueueInTransaction<T, Input = never> {
  /** Adds a job when the transaction commits, unless one with its id exists then. */
  add(payload: T | Input, options?: AddOptions): void;
}

/** Jobs with JSON payloads, which workers start in the order in which they became due. */
export class Queue<T, Input = never> {
  readonly name: string;
  private readonly caller: Caller;
  private readonly settings: QueueSettings<T>;

  constructor(caller: Caller, name: string, options: QueueOptions<T>) {
    this.name = textKeyOf(name, 'the name of the queue');
    this.caller = caller;
    this.settings = new QueueSettings(this.name, options);
  }

  /**
   * Adds a job. The call takes effect once, also through a failover.
   * @returns the job's id; null if a job with the given id exists, and nothing was added
   * @throws UsageError if the schema rejects the payload
   */
  async add(payload: T | Input, options: AddOptions = {}): Promise<string | null> {
    const { id, write } = this.addition(payload, options);
    return (await this.caller.write(write)) === 1 ? id : null;
  }

  /**
   * Starts a worker. A job is finished when `handler` returns, and its attempt fails if it throws. Each
   * call of `handler` gets its own copy of the present `AsyncLocalStorage` context.
   */
  work(handler: JobHandler<T>, options: WorkOptions = {}): Worker<T> {
    checkFunction(handler, 'the handler');
    return new Worker(this.caller, this.settings, handler, options);
  }

  /** Counts the jobs in each state. */
  async counts(): Promise<JobCounts> {
    const command = sentBy('queue.counts', COUNT.command(this.settings.key, [], 'EVAL_RO'));
    // The read goes through the log, because only a log entry carries the current time, which decides
    // which jobs are due.
    const [waiting, delayed, running, failed] = await this.caller.call<
      [number, number, number, number]
    >(command, { reads: 'log' });
    return { waiting, delayed, running, failed };
  }

  /** Looks up a job. @returns null if there is none with this id, as after it has finished */
  async get(id: string): Promise<Job<T> | null> {
    const command = sentBy('queue.get', GET.command(this.settings.key, [idOf(id)], 'EVAL_RO'));
    type Reply = [keyof JobCounts, score: string, payload: string, state: string | null] | null;
    // It needs the current time, as `counts` does.
    const found = await this.caller.call<Reply>(command, { reads: 'log' });
    if (found === null) return null;
    const [state, score, payload, stored] = found;
    const { attempts = 0, error, lastError, stack }: Partial<JobState> = JSON.parse(stored ?? '{}');
    const atMs = Math.floor(Number(score) / 1000);
    return {
      id,
      payload: JSON.parse(payload),
      state,
      attempts,
      dueAt: state === 'delayed' ? atMs : null,
      failedAt: state === 'failed' ? atMs : null,
      error: error ?? lastError ?? null,
      stack: stack ?? null,
    };
  }

  /** Iterates over the jobs that had failed for good when it began, the oldest first. */
  async *failed(): AsyncGenerator<FailedJob<T>, void, undefined> {
    const { caller } = this;
    const { key } = this.settings;
    // The iteration ends at the newest job that has failed so far. Otherwise a loop that retries jobs
    // would meet them again when they fail again.
    const [, newest] = await caller.call<string[]>([
      'ZRANGE',
      key('failed'),
      '-1',
      '-1',
      'WITHSCORES',
    ]);
    if (newest === undefined) return;
    for await (const page of byScore((args) => caller.call(args), key('failed'), '-inf', newest)) {
      while (page.length > 0) {
        const ids = page.map(({ member }) => member);
        const found = await caller.call<(string | null)[][]>(
          sentBy('queue.failed', DESCRIBE.command(key, ids, 'EVAL_RO')),
        );
        for (const [payload, state] of found) {
          const { member: id, score } = page.shift()!;
          const { attempts, error }: JobState = JSON.parse(state ?? '{}');
          // The job was retried or removed meanwhile.
          if (error === undefined || typeof payload !== 'string') continue;
          const failedAt = Math.floor(score / 1000);
          yield { id, payload: JSON.parse(payload), attempts, error, failedAt };
        }
      }
    }
  }

  /** Queues a failed job again, with all its attempts. @returns false if no failed job has this id */
  async retry(id: string): Promise<boolean> {
    return (
      (await this.caller.call(
        sentBy('queue.retry', RETRY.command(this.settings.key, [idOf(id)])),
      )) === 1
    );
  }

  /**
   * Removes a job in any state. If it is running, its worker loses the lease, and its `tx` is refused.
   * @returns false if there is no such job
   */
  async remove(id: string): Promise<boolean> {
    return (
      (await this.caller.call(
        sentBy('queue.remove', REMOVE.command(this.settings.key, [idOf(id)])),
      )) === 1
    );
  }

  /** For `tx.in`. @internal */
  viewIn(run: TransactionRun): QueueInTransaction<T, Input> {
    const view: QueueInTransaction<T, Input> = {
      add: (payload, options = {}) => run.writeChecked(this.addition(payload, options).write),
    };
    return limitArguments('queue', view, { add: 2 });
  }

  private addition(
    payload: T | Input,
    options: AddOptions,
  ): { readonly id: string; readonly write: Write } {
    const { caller, settings } = this;
    const { delay, id = caller.newId() } = checkedOptions('add', options, ADD_OPTIONS);
    const delayMs = delayMsOf(delay ?? 0, 'delay');
    const write = settings.payloads.write([payload], ([text]) =>
      sentBy('queue.add', ADD.command(settings.key, [id, text!, delayMs])),
    );
    return { id, write };
  }
}

limitArguments('queue', Queue.prototype, {
  add: 2,
  work: 2,
  counts: 0,
  get: 1,
  failed: 0,
  retry: 1,
  remove: 1,
  viewIn: ANY,
});

const idOf = (id: string): string => textKeyOf(id, 'the id of the job');
