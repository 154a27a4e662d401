import type { Caller } from './caller.ts';
import { isOutage } from './outage.ts';
import type { Section } from './pending-work.ts';

/** The pause between two rounds of retries. A test cluster lets time pass for up to 1.1 s after a
 *  command, and would never come to rest with a shorter pause. */
const PAUSE_MS = 1500;

/** A lock's key in the cluster. */
interface Releasable {
  /** @returns false if this client didn't hold the lock */
  release(deadlineMs?: number): Promise<boolean>;
}

class Pending {
  /** Resolves when all that was added so far has settled; null if it has. */
  all: Promise<void> | null = null;

  add(one: Promise<unknown>): void {
    const all = Promise.allSettled([this.all, one]).then(() => {
      if (this.all === all) this.all = null;
    });
    this.all = all;
  }
}

/**
 * Releases the locks that this client has given up, or may have taken without knowing it.
 *
 * If the cluster can't be reached, the lock would stay taken for its whole TTL, without a holder. So the
 * release is retried until the cluster answers, and a last time in `end`. The pauses between the retries
 * don't keep the process running.
 */
export class Releases {
  private readonly caller: Caller;
  /** The locks whose release has failed in an outage. */
  private readonly owed = new Set<Releasable>();
  private isRetrying = false;
  private readonly changes = new Pending();
  private readonly values = new Pending();

  constructor(caller: Caller) {
    this.caller = caller;
    caller.activity.ending.addEventListener('abort', () => void this.retry([...this.owed]));
  }

  /** Makes later releases wait for this call on a held key, which they would otherwise overtake. */
  follow(change: Promise<unknown>, setsValue: boolean): void {
    this.changes.add(change);
    if (setsValue) this.values.add(change);
  }

  /** Waits for `pendingChanges`, for one timeout at most; null if there are none. */
  afterChanges(): Promise<unknown> | null {
    return this.after(this.changes);
  }

  /** Like `afterChanges`, for a deletion. Deletions don't wait for each other. */
  afterValues(): Promise<unknown> | null {
    return this.after(this.values);
  }

  private after({ all }: Pending): Promise<unknown> | null {
    return all && this.caller.timers.waitFor(all, this.caller.timeoutMs);
  }

  /** Settles after the changes that were given to `follow` so far; null if none is pending. */
  get pendingChanges(): Promise<void> | null {
    return this.changes.all;
  }

  /**
   * Like `release`, but after the work that may belong to the lock. In an outage, they share one timeout.
   * @param unprotected `pendingChanges` when the lock was taken. Only later changes belong to the lock
   */
  releaseAfterWork(
    key: Releasable,
    unprotected: Promise<void> | null,
    section: Section,
  ): Promise<boolean> {
    const { caller } = this;
    const changes = this.pendingChanges === unprotected ? null : this.afterChanges();
    const work = caller.work.ended(section);
    if (changes === null && work === null) return this.release(key);
    const { nowMs, unsent } = caller;
    return caller
      .whileWaiting(() => Promise.all([changes, work]))
      .then(() => this.release(key, unsent.timeLeftMs(nowMs)));
  }

  /** Releases a lock. @returns false if this client didn't hold it @throws the error of the first try */
  release(key: Releasable, deadlineMs?: number): Promise<boolean> {
    return this.caller.activity.during('lock', async () => {
      this.owed.delete(key);
      try {
        return await key.release(deadlineMs);
      } catch (error) {
        if (isOutage(error)) this.owed.add(key);
        if (!this.isRetrying) void this.keepRetrying();
        throw error;
      }
    });
  }

  private async keepRetrying(): Promise<void> {
    const { activity, timers } = this.caller;
    this.isRetrying = true;
    while (this.owed.size > 0) {
      await timers.pauseInBackground(PAUSE_MS, activity.ending);
      if (activity.ending.aborted) break;
      // One release shows whether the outage is over, however many are owed.
      const [first] = this.owed;
      if (first !== undefined && (await this.retry([first]))) await this.retry([...this.owed]);
    }
    this.isRetrying = false;
  }

  /** @returns whether the cluster has answered for all these locks */
  private async retry(keys: readonly Releasable[]): Promise<boolean> {
    await Promise.allSettled(keys.map((key) => this.release(key)));
    return !keys.some((key) => this.owed.has(key));
  }
}
