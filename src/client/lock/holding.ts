import { type AbortHandle, type Caller, CLOSED, type HostSignal } from '../context/caller.ts';
import { Cancellation } from '../context/cancellation.ts';
import type { Section } from '../context/pending-work.ts';
import { LockLostError } from '../errors.ts';
import type { InContext } from '../reports.ts';
import { Keeper, type Kept } from './keeper.ts';
import { KEY_CHANGED, Lease, RENEW, type Renewable } from './lease.ts';
import type { LockKey } from './lock-key.ts';
import type { Taken } from './take.ts';

/** How soon the lease is checked after a renewal has ended, and so how soon a failed one is retried. */
const CHECK_MS = 100;
/** How long a caller that has given up waits for the release of its lock. */
const BRIEF_MS = 500;
/** A release may wait for a backlog of the holder's writes. Renewals go on for this many timeouts. */
const RELEASE_TIMEOUTS_MAX = 6;

/**
 * A lock, job or held key while this process holds it: renews it, and aborts `signal` before another client can
 * get it.
 *
 * A busy process runs its timers late or not at all. So the lease is also checked whenever the program
 * looks at the signal.
 */
export class Holding<Key extends Renewable = LockKey> implements Kept {
  readonly name: string;
  readonly key: Key;
  readonly token: number;
  readonly signal: HostSignal;
  /** A signal that is aborted together with the holder's `signal`, but doesn't check the lease when it is
   *  read. */
  readonly stopped: Cancellation = new Cancellation();
  /** Aborted when the lock is lost or given up, or its release has been answered. */
  readonly ended: Cancellation = new Cancellation();
  /** The ends of the open transactions that require this lock. */
  readonly requiredUntil: Set<Promise<void>> = new Set();
  /** Whether `withLock` has given up waiting for those transactions. */
  wasKeptInVain = false;
  /** Why the lock was lost while it was held; null: it wasn't. */
  loss: LockLostError | null = null;
  /** Called if `end` has waited in vain for the release. */
  onUnreleased: () => void = () => {};
  readonly caller: Caller;
  /** Tells that the client ends. A lock that is taken after that may belong to a handler. */
  private readonly ending: Cancellation;
  private readonly lease: Lease;
  private readonly abort: AbortHandle;
  /** The context of the call that took the lock. The keeper's timer has that of any lease. */
  private readonly inContext: InContext;
  /** The changes of held keys that were pending when the lock was taken. It doesn't protect them. */
  private readonly unprotected: Promise<void> | null;
  readonly section: Section;
  private readonly keeper: Keeper;
  readonly ttlMs: number;
  /** Whether the lock is still renewed. */
  private isKept = true;
  /** Whether the release has begun. A renewal may then find the key gone, which is not a loss. */
  private isReleasing = false;
  /** When renewals end, so that a holder that ignores its signal can't keep the lock forever. */
  private renewsUntilMs = Number.POSITIVE_INFINITY;
  /** Whether `end` has told the holder to stop. */
  private isEnding = false;
  private readonly onEnding = (): void => {
    // After `close`, the timer of the next check fires at once, and stops the holder.
    if (this.caller.client.isClosed) return;
    this.isEnding = true;
    this.stop(new LockLostError(`${this.name}: the client is ending`));
  };

  constructor(
    caller: Caller,
    { name, ttlMs }: { readonly name: string; readonly ttlMs: number },
    key: Key,
    { atMs, token }: Taken,
  ) {
    const { activity, host } = caller;
    this.caller = caller;
    this.name = name;
    this.key = key;
    this.token = token;
    this.ttlMs = ttlMs;
    this.lease = new Lease({ renew: () => this.renew() }, host.leaseClock, ttlMs, atMs, () => {});
    this.abort = host.newAbort();
    this.signal = checkedOnUse(this.abort.signal, () => this.check());
    this.inContext = caller.client.transport.reports?.captureContext?.() ?? ((run) => run());
    this.unprotected = caller.releases.pendingChanges;
    this.section = caller.work.beginSection();
    this.keeper = Keeper.of(caller);
    this.keeper.add(this, this.lease.nextCheckAtMs(host.leaseClock.now()));
    activity.begin('lock');
    this.ending = activity.ending.aborted ? activity.endingLocks : activity.ending;
    this.ending.addEventListener('abort', this.onEnding);
  }

  /** Tells the holder to stop. The lock is renewed while it does, for one timeout at most. */
  stop(reason: unknown): void {
    if (this.stopped.aborted) return;
    this.renewsUntilMs = this.caller.host.leaseClock.now() + this.caller.timeoutMs;
    this.checkSoon();
    this.inContext(() => this.stopped.cancel(reason));
    this.inContext(() => this.abort.abort(reason));
  }

  /** Tells the holder to stop, and ends the renewals at once. */
  abandon(reason: unknown): void {
    this.endRenewals(reason);
    this.ended.cancel(null);
  }

  private endRenewals(reason: unknown): void {
    const { activity } = this.caller;
    if (!this.isKept) return;
    this.isKept = false;
    this.keeper.remove(this);
    this.ending.removeEventListener('abort', this.onEnding);
    this.stop(reason);
    activity.finish('lock');
  }

  /** Releases the lock. @returns false if it was already lost */
  release(this: Holding): Promise<boolean> {
    const reason = new LockLostError('the lock was released');
    const { releases } = this.caller;
    return this.releaseWith(reason, () =>
      releases.releaseAfterWork(this.key, this.unprotected, this.section),
    );
  }

  /** Tells the holder to stop, and goes on renewing until the release is answered or has failed. */
  releaseWith(reason: unknown, release: () => Promise<boolean>): Promise<boolean> {
    const { activity, host, timeoutMs } = this.caller;
    return activity.during('lock', () => {
      this.isReleasing = true;
      this.stop(reason);
      this.renewsUntilMs = host.leaseClock.now() + RELEASE_TIMEOUTS_MAX * timeoutMs;
      return release().finally(() => this.abandon(reason));
    });
  }

  /** Renews the lock if it is time, and aborts the signal if it is lost. */
  check(): void {
    if (this.isKept) this.checkAt(this.caller.host.leaseClock.now(), RENEW);
  }

  isRenewalDue(nowMs: number): boolean {
    return this.lease.isRenewalDue(nowMs);
  }

  keep(nowMs: number, share: number): number {
    // A closed client can't renew the lock, nor tell the holder later that it has expired.
    if (this.caller.client.isClosed) this.stop(new LockLostError(`${this.name}: ${CLOSED}`));
    this.checkAt(nowMs, share);
    return Math.min(this.lease.nextCheckAtMs(nowMs), this.renewsUntilMs + 1);
  }

  private checkAt(nowMs: number, share: number): void {
    if (!this.isKept) return;
    if ((this.stopped.aborted && this.caller.client.isClosed) || nowMs >= this.renewsUntilMs) {
      this.abandon(this.stopped.reason);
      if (this.isEnding && !this.isReleasing) this.onUnreleased();
      return;
    }
    const reason = this.lease.check(nowMs, share);
    if (reason !== null) this.lose(reason);
  }

  /** Notes that the lock is lost, unless it was given up before. */
  lose(reason: string = KEY_CHANGED): void {
    if (this.isReleasing) this.endRenewals(this.stopped.reason);
    if (!this.isKept) return;
    this.loss = new LockLostError(`${this.name}: ${reason}`);
    this.abandon(this.loss);
  }

  private renew(): Promise<boolean> {
    const renewed = this.inContext(() => this.key.renew());
    const nextAtMs = this.caller.host.leaseClock.now() + RENEW * this.ttlMs;
    renewed.then(
      (isRenewed) => this.checkSoon(isRenewed ? nextAtMs : 0),
      () => this.checkSoon(),
    );
    return renewed;
  }

  /** Checks the lease soon, or by `dueAtMs` if that is later. */
  private checkSoon(dueAtMs = 0): void {
    if (!this.isKept) return;
    const soonMs = this.caller.host.leaseClock.now() + Math.min(CHECK_MS, this.ttlMs / 10);
    this.keeper.checkBy(Math.max(dueAtMs, soonMs));
  }
}

/** Makes a signal call `check` before it says whether it is aborted. */
function checkedOnUse(signal: HostSignal, check: () => void): HostSignal {
  const prototype: object = Object.getPrototypeOf(signal);
  for (const name of ['aborted', 'reason', 'throwIfAborted']) {
    if (!(name in prototype)) continue;
    const get = (): unknown => {
      check();
      return Reflect.get(prototype, name, signal);
    };
    Object.defineProperty(signal, name, { configurable: true, get });
  }
  return signal;
}

/** Waits briefly for a release. If the cluster is unreachable, it continues in the background. */
export const briefly = (caller: Caller, released: Promise<unknown>): Promise<boolean> =>
  caller.timers.waitFor(released, BRIEF_MS);
