import { nameOf } from '../context/arguments.ts';
import type { Caller } from '../context/caller.ts';
import type { AwaitProgram } from '../context/keyed-mutex.ts';
import { isOutage } from '../context/outage.ts';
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
 * - Every second retry sends that read right after the commit, and doesn't pause. That makes it one
 *   round trip faster than a client that works through a long queue, which would otherwise always win.
 */

export interface Transaction<T> {
  /** The method of the library that errors name. */
  readonly method: string;
  /** The keys that `body` will read, if they are known. */
  readonly keys?: readonly Argument[];
  /** The message of the `ConflictError`. */
  readonly conflict: string;
  body(run: TransactionRun): Promise<T>;
  /** A custom commit step. Later commands on its keys must not overtake it. */
  commit?(run: TransactionRun): Promise<boolean>;
  /** Called after each conflict. It throws to end the retries early. */
  onConflict?(): void;
}

/** The result of one run; null if another client has changed what it read. */
type Result<T> = { readonly value: T } | null;

/** Runs a transaction until it commits. @throws ConflictError */
export function transact<T>(caller: Caller, transaction: Transaction<T>): Promise<T> {
  return caller.transaction(async () => {
    const exclusively = (keys: readonly Argument[], earlier: TransactionRun | null) =>
      caller.writers.take(keys.map(nameOf), (awaitProgram) =>
        retry(caller, transaction, awaitProgram, earlier),
      );
    if (transaction.keys !== undefined) return await exclusively(transaction.keys, null);
    const run = new TransactionRun(caller, transaction.method);
    const result = await finish(transaction, run, transaction.body(run), () => {}).finally(
      run.ended.resolve,
    );
    if (result !== null) return result.value;
    transaction.onConflict?.();
    return await exclusively(run.keys, run);
  });
}

/**
 * Runs the transaction again and again until it commits.
 * @param earlier the run that had a conflict; null if there was none yet
 */
async function retry<T>(
  caller: Caller,
  transaction: Transaction<T>,
  awaitProgram: AwaitProgram,
  earlier: TransactionRun | null,
): Promise<T> {
  const { body, conflict, keys = [], method } = transaction;
  let last = earlier;
  let readAhead: Promise<KeysAtOnce> | null = null;
  for (let tries = 0; tries < RETRIES_MAX; tries++) {
    const hasPaused = tries > 0 && readAhead === null;
    if (hasPaused) await caller.timers.pause(retryPauseMs(caller.client, tries));
    const prefetched =
      last === null ? undefined : await (readAhead ?? readAtOnce(caller, method, last.keys));
    readAhead = null;
    const run = new TransactionRun(caller, method, prefetched);
    // The reads come first, so that their latency doesn't count against the time limit of the function.
    await Promise.all(keys.map((key) => run.read(key)));
    const result = await finish(transaction, run, awaitProgram(body(run)), () => {
      if (!hasPaused || !run.hasWrites) return;
      readAhead = readAtOnce(caller, method, run.keys);
      // If the commit succeeds, nothing awaits this read, so its rejection must be handled here.
      readAhead.catch(() => {});
    }).finally(run.ended.resolve);
    if (result !== null) return result.value;
    transaction.onConflict?.();
    last = run;
  }
  const error = new ConflictError(conflict);
  throw typeof keys[0] === 'string' ? withKey(keys[0], error) : error;
}

/** Waits for the function, and commits. @param onSent called when the commit was sent */
async function finish<T>(
  { commit = (run) => run.commit() }: Transaction<T>,
  run: TransactionRun,
  returned: Promise<T>,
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
  await run.settle();
  run.seal();
  const committed = commit(run);
  onSent();
  return (await committed) ? { value } : null;
}
