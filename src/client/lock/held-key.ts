import { limitArguments } from '../checks/argument-counts.ts';
import { nameOf, textKeyOf } from '../checks/arguments.ts';
import { checkedOptions, duration, listener, type OptionRules } from '../checks/option-check.ts';
import { type Caller, errorFrom, type HostSignal } from '../context/caller.ts';
import { aborted, Cancellation } from '../context/cancellation.ts';
import { isOutage } from '../context/outage.ts';
import { type Duration, msOf } from '../duration.ts';
import { type DkvsError, LockLostError, UnknownOutcomeError, withKey } from '../errors.ts';
import { type Encoded, type Holder, Holders } from './holders.ts';
import { Holding } from './holding.ts';
import { Keeper } from './keeper.ts';
import { RENEW } from './lease.ts';
import { DEFAULT_TTL } from './lock.ts';
import { RevisionKey } from './revision-key.ts';

/** The options of `map.hold`. */
export interface HoldOptions {
  /** The key disappears this long after its process has stopped or lost the cluster. Default: the map's
   *  `ttl`, or 10 s. */
  readonly ttl?: Duration;
  /** Called with a `LockLostError` each time the key is lost, and if the cluster refuses its return.
   *  Default: a process warning. */
  readonly onProblem?: (error: LockLostError | DkvsError) => void;
}

const OPTIONS: OptionRules<HoldOptions> = { ttl: duration, onProblem: listener };

/** The longest pause between two attempts to write a lost key again. */
const RETURN_PAUSE_MS_MAX = 500;

/** The key of a map that a program wants to hold. */
export interface KeyToHold<V> {
  readonly caller: Caller;
  /** The key with the map's prefix. */
  readonly name: string;
  readonly mapTtl: Duration | undefined;
  /** @throws UsageError */
  encode(value: V): Encoded;
}

/**
 * A key that exists while this process lives and reaches the cluster. It is renewed like a lock. If it is
 * lost, it returns by itself as soon as it is absent, with the last value that this client has written.
 */
export class HeldKey<V> {
  private readonly target: KeyToHold<V>;
  private readonly key: RevisionKey;
  private readonly ttlMs: number;
  private readonly onProblem: HoldOptions['onProblem'];
  /** Aborted when the program or `end` has released the key, or the client is closed. */
  private readonly leaving: Cancellation;
  /** The present or last period in which the key is held without a gap. */
  private holding: Holding<RevisionKey>;
  /** Settles when all changes so far have ended. The release follows them. */
  private changed: Promise<unknown> = Promise.resolve();
  private released: Promise<boolean> | null = null;
  /** Whether a call of `release` has returned. */
  private isReleaseAnswered = false;
  /** The access of this client's maps. */
  private readonly holder: Holder;

  static async open<V>(target: KeyToHold<V>, value: V, given: HoldOptions): Promise<HeldKey<V>> {
    const { caller, mapTtl, name } = target;
    const { activity, host } = caller;
    const { onProblem, ttl } = checkedOptions('hold', given, OPTIONS);
    const ttlMs = msOf(ttl ?? mapTtl ?? DEFAULT_TTL, 'ttl');
    const { check, text } = target.encode(value);
    check?.catch(() => {});
    const key = new RevisionKey(caller, textKeyOf(name, 'the key'), text, ttlMs);
    if (activity.ending.aborted) throw activity.ending.reason;
    return await activity.during('lock', async () => {
      let atMs = host.leaseClock.now();
      const taken = key.take(check);
      // Only the writes that are called after `hold` replace its value.
      const follow = async () => caller.latestValues.add(name, key.latest);
      const followed = caller.unsent.inTurn(nameOf(name), undefined, follow).catch(follow);
      await taken.catch((error: unknown) => {
        void followed.then(() => caller.latestValues.remove(name, key.latest));
        throw error;
      });
      // After a slow write, as in a failover, too little of the TTL is certain to be left.
      const nowMs = host.leaseClock.now();
      if (nowMs - atMs >= RENEW * ttlMs) {
        const renewed = key.renew().then((isRenewed) => {
          if (isRenewed) atMs = nowMs;
        });
        await caller.timers.waitFor(renewed, Math.min(RENEW * ttlMs, caller.timeoutMs));
      }
      return new HeldKey(target, key, { atMs, onProblem, ttlMs });
    });
  }

  private constructor(
    target: KeyToHold<V>,
    key: RevisionKey,
    taken: { atMs: number; ttlMs: number; onProblem: HoldOptions['onProblem'] },
  ) {
    this.target = target;
    this.key = key;
    this.ttlMs = taken.ttlMs;
    this.onProblem = taken.onProblem;
    this.holding = this.holdingSince(taken.atMs);
    this.leaving = new Cancellation(target.caller.activity.ending);
    this.holder = {
      key,
      checked: undefined,
      isDeleted: false,
      isOutlasted: false,
      track: (change) => this.track(change),
      deleted: async () => {
        this.holder.isDeleted = true;
        await this.giveUp().catch(() => {});
      },
    };
    Holders.of(target.caller).add(target.name, this.holder);
    if (this.leaving.aborted) this.leave();
    else this.leaving.addEventListener('abort', () => void this.leave());
    void this.keep();
  }

  /** Whether this process has the key now. */
  get isHeld(): boolean {
    return !this.signal.aborted;
  }

  /** Aborted when the key is lost or released. A key that has returned has a new signal. */
  get signal(): HostSignal {
    return this.holding.signal;
  }

  /**
   * Changes the value.
   * @returns false if the key is lost or released. A lost key returns with this value
   * @throws UsageError if the schema rejects the value
   */
  async set(value: V): Promise<boolean> {
    const { check, text } = this.target.encode(value);
    if (this.leaving.aborted) {
      await check;
      return false;
    }
    const { caller, name } = this.target;
    const [{ nowMs }, { holder }] = [caller, this];
    const write = async () => !holder.isDeleted && (await this.key.set(text, nowMs));
    if (check === undefined && holder.checked === undefined)
      return await Holders.of(caller).start(name, holder, 'set', undefined, write);
    // The schema may read this key, so only later changes wait for it.
    const queued = Promise.allSettled([holder.checked, check, this.afterUnsentCalls()])
      .then(() => check)
      .then(() => ({ written: write() }));
    const checked = Promise.allSettled([queued]).then(() => {
      if (holder.checked === checked) holder.checked = undefined;
    });
    holder.checked = checked;
    return await this.track(queued.then(({ written }) => written));
  }

  /** Waits for the calls on this key that the client still holds back. */
  private afterUnsentCalls(): Promise<void> {
    const { caller, name } = this.target;
    return caller.unsent.inTurn(nameOf(name), undefined, async () => {});
  }

  private async track(change: Promise<boolean>): Promise<boolean> {
    const { activity } = this.target.caller;
    if (this.leaving.aborted) {
      // `end` has released the key, and a map writes it again. If this release fails, the key expires.
      const release = () => this.key.release().catch(() => false);
      return await activity.during('command', () => change.finally(release));
    }
    this.releaseAfter(change);
    const result = await activity.during('lock', () => change);
    if (this.key.written === null) this.holding.lose();
    return result;
  }

  private releaseAfter(call: Promise<unknown>): void {
    this.changed = Promise.allSettled([this.changed, call]).then(() => {});
  }

  /** Deletes the key, unless another client has written it. @returns false if it was already lost, or
   *  another call has released it */
  async release(): Promise<boolean> {
    this.releaseAfter(this.afterUnsentCalls());
    const isDeleted = await this.giveUp();
    const isFirst = !this.isReleaseAnswered;
    this.isReleaseAnswered = true;
    return isDeleted && isFirst;
  }

  /** Calls `release`. */
  async [Symbol.asyncDispose](): Promise<void> {
    // If the cluster can't be reached, the key expires.
    await this.release().catch(() => false);
  }

  /** Deletes the key after the calls of `set` that were made before. */
  private leave(): Promise<boolean> {
    const { caller, name } = this.target;
    if (this.released !== null) return this.released;
    const { changed, key } = this;
    const { releases } = caller;
    const released = Promise.all([releases.afterChanges(), changed]).then(() =>
      releases.release(key),
    );
    // A listener of the signal may call `release` again.
    this.released = released;
    const reason = this.leaving.reason ?? new LockLostError(`${name} was released`);
    this.holding.releaseWith(reason, () => released).catch(() => {});
    return this.released;
  }

  /** Reports each loss, and brings the key back. Never rejects. */
  private async keep(): Promise<void> {
    for (;;) {
      await aborted(this.holding.stopped);
      if (this.leaving.aborted) return;
      this.report(this.holding.stopped.reason);
      const atMs = await this.regain();
      if (this.leaving.aborted) return;
      this.holding = this.holdingSince(atMs);
    }
  }

  /** Tries until the key is this holder's again, or released. @returns when the last attempt began */
  private async regain(): Promise<number> {
    const { key, leaving, ttlMs } = this;
    const { caller } = this.target;
    const { leaseClock } = caller.host;
    let isRefusalReported = false;
    for (;;) {
      const atMs = leaseClock.now();
      try {
        if ((await key.regain(leaving)) && leaseClock.now() - atMs < RENEW * ttlMs) return atMs;
      } catch (error) {
        if (!isOutage(error) && !isRefusalReported) this.report(errorFrom(error));
        isRefusalReported ||= !isOutage(error);
      }
      await Keeper.of(caller).nextRound(Math.min(ttlMs / 10, RETURN_PAUSE_MS_MAX), leaving);
      if (leaving.aborted) return atMs;
    }
  }

  private holdingSince(atMs: number): Holding<RevisionKey> {
    const { caller, name } = this.target;
    return new Holding(caller, { name, ttlMs: this.ttlMs }, this.key, { atMs, token: 0 });
  }

  /** Makes the key an ordinary one for this client's maps, and waits one timeout for its release. */
  private async giveUp(): Promise<boolean> {
    const { caller, name } = this.target;
    Holders.of(caller).remove(name, this.holder);
    caller.latestValues.remove(name, this.key.latest);
    this.leaving.cancel(null);
    const wait = () => caller.timers.waitFor(this.leave(), caller.timeoutMs);
    if (await caller.activity.during('lock', wait)) return await this.leave();
    throw withKey(name, new UnknownOutcomeError(`${name}: the cluster hasn't answered in time`));
  }

  private report(problem: unknown): void {
    // No function of the program runs in a renewal or a return, so each problem is the library's own.
    const listener = this.onProblem as ((error: Error) => void) | undefined;
    this.target.caller.report('a held key', problem, listener);
  }
}

limitArguments('heldKey', HeldKey.prototype, { set: 1, release: 0 });
