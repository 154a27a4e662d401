/** A lock or a job, as the cluster stores it. */
export interface Renewable {
  /** Extends the lease of the lock or job. @returns false if it is lost */
  renew(): Promise<boolean>;
}

/** A monotonic clock, in ms. It goes on while the machine is suspended. */
export interface LeaseClock {
  now(): number;
}

/** A lock is renewed after this share of its TTL. */
export const RENEW = 1 / 3;
/** A lock counts as lost after this share of its TTL without a renewal. The remaining 30 % allow for a
 *  cluster whose clock is 10 % faster, and give the holder time to stop. */
export const DOUBT = 0.7;
/**
 * The share of the TTL that `dkvs lock` leaves its command between SIGTERM and SIGKILL. So the command
 * has ended before the lock can expire.
 */
export const GRACE = 0.2;
/** If this share of the TTL passes between two checks, the process has stalled. */
const STALL = 0.2;

export const KEY_CHANGED = 'its key expired, or was changed or deleted';

/**
 * Tracks how long a client may rely on its lock, and renews it. It has no timer: its owner calls
 * `check` often, or at `nextCheckAtMs` and after each renewal.
 */
export class Lease {
  private readonly key: Renewable;
  private readonly clock: LeaseClock;
  private readonly ttlMs: number;
  private readonly onProblem: (reason: string) => void;
  /** When the last successful command that set the TTL was sent. */
  private renewedAtMs: number;
  private checkedAtMs: number;
  /** When the last stall of this process ended. */
  private stalledUntilMs = Number.NEGATIVE_INFINITY;
  private isRenewing = false;
  private problem = '';
  /** Why the lock is lost; null while it is held. */
  private loss: string | null = null;

  /** @param takenAtMs when the command that took the lock was sent. */
  constructor(
    key: Renewable,
    clock: LeaseClock,
    ttlMs: number,
    takenAtMs: number,
    onProblem: (reason: string) => void,
  ) {
    this.key = key;
    this.clock = clock;
    this.ttlMs = ttlMs;
    this.renewedAtMs = takenAtMs;
    this.checkedAtMs = clock.now();
    this.onProblem = onProblem;
  }

  /**
   * Renews the lock if it is time.
   * @param share of the TTL after which it is time. A lower one lets it join the renewals of others
   * @returns why the lock is lost; null while it is held
   */
  check(nowMs: number = this.clock.now(), share: number = RENEW): string | null {
    if (nowMs - this.checkedAtMs >= STALL * this.ttlMs) this.stalledUntilMs = nowMs;
    this.checkedAtMs = nowMs;
    const ageMs = nowMs - this.renewedAtMs;
    if (ageMs >= DOUBT * this.ttlMs) {
      const hasStalled = this.stalledUntilMs > this.renewedAtMs;
      const problem =
        this.problem ||
        (hasStalled
          ? 'this process or machine was suspended, or too slow'
          : "the cluster hasn't answered in time");
      const age = ageMs < 100 ? `${Math.ceil(ageMs)} ms` : `${(ageMs / 1000).toFixed(1)} s`;
      this.loss ??= `not renewed for ${age}: ${problem}`;
    } else if (this.isRenewalDue(nowMs, share)) {
      void this.renew(nowMs);
    }
    return this.loss;
  }

  isRenewalDue(nowMs: number, share: number = RENEW): boolean {
    return nowMs - this.renewedAtMs >= share * this.ttlMs && !this.isRenewing && this.loss === null;
  }

  /** When the next renewal or the loss is due, or earlier, so that `check` can tell a stall. */
  nextCheckAtMs(nowMs: number): number {
    const dueMs = this.renewedAtMs + (this.isRenewing ? DOUBT : RENEW) * this.ttlMs;
    // The extra millisecond keeps a rounded or early timer from finding nothing due.
    return Math.min(Math.max(dueMs, nowMs) + 1, nowMs + (STALL / 2) * this.ttlMs);
  }

  private async renew(sentAtMs: number): Promise<void> {
    this.isRenewing = true;
    try {
      if (await this.key.renew()) this.renewedAtMs = sentAtMs;
      else this.loss ??= KEY_CHANGED;
      this.problem = '';
    } catch (error) {
      this.problem = (error as Error).message;
      this.onProblem(this.problem);
    } finally {
      this.isRenewing = false;
    }
  }
}
