import { nameOf } from '../checks/arguments.ts';
import type { Caller } from '../context/caller.ts';
import type { AwaitProgram } from '../context/keyed-mutex.ts';
import { isOutage } from '../context/outage.ts';
import { Task } from '../context/pending-work.ts';
import { ConflictError, withKey } from '../errors.ts';
import type { Argument } from '../requests/argument.ts';
import { RETRIES_MAX, retryPauseMs } from './retry.ts';
import { type KeysAtOnce, readAtOnce, TransactionRun } from './transaction-run.ts';

/*
 * Transactions and updates are optimistic. Their function reads keys and collects writes, and the commit
 * succeeds only if those keys are unchanged. Otherwise the function runs again.
 *
 * - The function can see half of another transaction, because it reads one key after the other. So its
 *   error counts only if its reads were consistent.
 * - Calls of one client don't compete. They hold a mutex on their keys: an update from the start, and a
 *   transaction after its first conflict, when its keys are known.
 * - A retry reads all keys of the last run in one step. A function that only reads then needs no check.
 * - A new TTL, as in the renewal of a held key, raises a revision too. If that read finds only
 *   renewals, just the commit is repeated, with the new revisions.
 * - Every second retry sends that read right after the commit, and doesn't pause. That makes it one
 *   round trip faster than a client that works through a long queue, which would otherwise always win.
 */

export interface Transaction<T> {
  /** The method of the library that errors name. */
  readonly method: string;
  /** The keys that `body` will read, if they are known. */
  readonly keys?: readonly Argument[];
  /** Marks the transaction of a job. No lock of the program protects it, so no release waits for it. */
  readonly isBackground?: true;
  /** The message of the `ConflictError`. */
  readonly conflict: string;
  body(run: TransactionRun): Promise<T>;
  /** A custom commit step. Later commands on its keys must not overtake it. */
  commit?(run: TransactionRun): Promise<boolean>;
  /** Called when a conflict has voided a run. It throws to end the retries with its own error. */
  onConflict?(isLast: boolean): void;
}

/** The result of one run; null if another client has changed what it read. */
type Result<T> = { readonly value: T } | null;

/** A run with the result of its function. */
interface Called<T> {
  readonly run: TransactionRun;
  readonly returned: Promise<T>;
}

/** Runs a transaction until it commits. @throws ConflictError */
export function transact<T>(caller: Caller, transaction: Transaction<T>): Promise<T> {
  const tries = new Tries(caller, transaction);
  const ended = caller.transaction(() => tries.untilCommitted());
  if (!transaction.isBackground) caller.work.addTask(tries.task, ended, () => tries.awaitsProgram);
  return ended;
}

/** The tries of one transaction. */
class Tries<T> {
  readonly task = new Task();
  private readonly caller: Caller;
  private readonly transaction: Transaction<T>;
  /** The run that may still commit; null if the function must be called. */
  private open: Called<T> | null = null;
  /** The latest run, even if it is void. */
  private last: TransactionRun | null = null;

  constructor(caller: Caller, transaction: Transaction<T>) {
    this.caller = caller;
    this.transaction = transaction;
  }

  /** Whether the transaction waits for its function, and not for the cluster. */
  get awaitsProgram(): boolean {
    return this.last?.awaitsProgram ?? false;
  }

  async untilCommitted(): Promise<T> {
    const { caller, transaction } = this;
    const { conflict, keys } = transaction;
    try {
      let result = keys === undefined ? await this.tryWithoutMutex() : null;
      result ??= await caller.writers.take((keys ?? this.last!.keys).map(nameOf), (awaitProgram) =>
        this.retry(awaitProgram),
      );
      if (result !== null) return result.value;
      this.discard(true);
      const error = new ConflictError(conflict);
      throw typeof keys?.[0] === 'string' ? withKey(keys[0], error) : error;
    } catch (error) {
      this.last?.abandon();
      throw error;
    } finally {
      this.last?.ended.resolve();
    }
  }

  private async tryWithoutMutex(): Promise<Result<T>> {
    const { caller, transaction } = this;
    const run = new TransactionRun(caller, transaction.method);
    this.last = run;
    this.open = { run, returned: transaction.body(run) };
    const result = await finish(transaction, this.open, this.task, () => {});
    if (result !== null || !run.requiresLocks) return result;
    // An open run keeps its locks, so it must not queue after a transaction that waits for them.
    const repeated = await this.retry(null);
    if (repeated === null) this.discard(false);
    return repeated;
  }

  /**
   * Tries again and again.
   * @param awaitProgram null to try only the open run
   * @returns null if no try has committed
   */
  private async retry(awaitProgram: AwaitProgram | null): Promise<Result<T>> {
    const { caller, transaction } = this;
    const { body, keys = [], method } = transaction;
    let readAhead: Promise<KeysAtOnce> | null = null;
    for (let tries = 0; tries < RETRIES_MAX; tries++) {
      const hasPaused = tries > 0 && readAhead === null;
      if (hasPaused) await caller.timers.pause(retryPauseMs(caller.client, tries));
      const prefetched =
        this.last === null
          ? undefined
          : await this.refresh(readAhead ?? readAtOnce(caller, method, this.last.keys));
      readAhead = null;
      if (this.open === null) {
        if (awaitProgram === null) break;
        const next = new TransactionRun(caller, method, prefetched);
        this.last = next;
        // The reads come first, so that their latency doesn't count against the time limit of the function.
        await Promise.all(keys.map((key) => next.read(key)));
        this.open = { run: next, returned: awaitProgram(body(next)) };
      }
      const { run } = this.open;
      const result = await finish(transaction, this.open, this.task, () => {
        if (!hasPaused || !run.hasWrites) return;
        readAhead = readAtOnce(caller, method, run.keys);
        // If the commit succeeds, nothing awaits this read, so its rejection must be handled here.
        readAhead.catch(() => {});
      });
      if (result !== null) return result;
    }
    return null;
  }

  /** Discards the open run, unless this read shows that its keys were only renewed. */
  private async refresh(reading: Promise<KeysAtOnce>): Promise<KeysAtOnce> {
    let isValid = false;
    try {
      const present = await reading;
      isValid = (await this.open?.run.refresh(present)) ?? false;
      return present;
    } finally {
      if (!isValid) this.discard(false);
    }
  }

  private discard(isLast: boolean): void {
    if (this.open === null) return;
    this.open.run.abandon();
    this.open = null;
    this.transaction.onConflict?.(isLast);
  }
}

/** Waits for the function, and commits. @param onSent called when the commit was sent */
async function finish<T>(
  { commit = (run) => run.commit() }: Transaction<T>,
  { run, returned }: Called<T>,
  task: Task,
  onSent: () => void,
): Promise<Result<T>> {
  let value: T;
  try {
    value = await returned;
  } catch (error) {
    // The function's error counts only if its reads were consistent. After an outage that isn't checked,
    // because the check would only double the time until the caller gets the error.
    if (isOutage(error) || (await run.isConsistent())) throw error;
    return null;
  }
  await run.seal();
  if (run.hasWrites) task.check();
  const committed = commit(run);
  onSent();
  return (await committed) ? { value } : null;
}
