import { UnavailableError } from '../errors.ts';
import { isOutage } from './outage.ts';
import type { Timers } from './timers.ts';

export interface MutexHost {
  readonly nowMs: number;
  /** The time limit of a call. */
  readonly timeoutMs: number;
  readonly timers: Timers;
}

/** Awaits the result of a function of the program, and lets the next task start if that takes too
 *  long. */
export type AwaitProgram = <T>(result: Promise<T>) => Promise<T>;

/** After an outage, queued tasks fail if they have waited for this share of the timeout. It is below 1
 *  because tasks that were queued together have waited slightly less than the first one. */
const TIMEOUT_SHARE = 0.9;

/**
 * Lets the tasks of one client that share a key run one after the other, in the order of their calls. A
 * task joins the queues of all its keys at once, so no two tasks can wait for each other.
 *
 * Two rules keep a queue moving:
 *
 * - A function of the program may wait for a later task of the same queue. So if it takes too long, the
 *   next task starts anyway.
 * - If a task fails because the cluster is unreachable, those that have waited for a whole timeout fail
 *   with it. Otherwise each would wait for a timeout of its own.
 */
export class KeyedMutex {
  private readonly host: MutexHost;
  private readonly programMsMax: number;
  /** For each key, a promise that resolves when its last task ends: with that task's outage error, or
   *  null. */
  private readonly last = new Map<string, Promise<Error | null>>();

  /** @param programMsMax how long a function of the program may block a queue */
  constructor(host: MutexHost, programMsMax: number) {
    this.host = host;
    this.programMsMax = programMsMax;
  }

  get isEmpty(): boolean {
    return this.last.size === 0;
  }

  has(key: string): boolean {
    return this.last.has(key);
  }

  /** Runs `task` after all earlier tasks with one of these keys; at once if there is none. */
  async take<T>(
    keys: readonly string[],
    task: (awaitProgram: AwaitProgram) => Promise<T>,
  ): Promise<T> {
    const { host, last } = this;
    const sinceMs = host.nowMs;
    const earlier = keys.flatMap((key) => last.get(key) ?? []);
    let pass = (_outage: Error | null): void => {};
    const released = new Promise<Error | null>((resolve) => {
      pass = (outage) => {
        for (const key of keys) if (last.get(key) === released) last.delete(key);
        resolve(outage);
      };
    });
    for (const key of keys) last.set(key, released);
    const outage = earlier.length === 0 ? null : (await Promise.all(earlier)).find(Boolean);
    if (outage && host.nowMs - sinceMs >= TIMEOUT_SHARE * host.timeoutMs) {
      pass(outage);
      const message = `Nothing was sent, because an earlier call on the same key timed out: ${outage.message}`;
      throw new UnavailableError(message, { cause: outage });
    }
    try {
      return await task((result) => {
        const timer = host.timers.forProgram(this.programMsMax, () => pass(null));
        return result.finally(() => timer.cancel());
      });
    } catch (error) {
      if (isOutage(error)) pass(error);
      throw error;
    } finally {
      pass(null);
    }
  }
}
