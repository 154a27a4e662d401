import { limitArguments } from '../checks/argument-counts.ts';
import { keyOf } from '../checks/arguments.ts';
import {
  checkedOptions,
  duration,
  durationOrZero,
  type OptionRules,
} from '../checks/option-check.ts';
import type { Caller, HostSignal } from '../context/caller.ts';
import { Cancellation } from '../context/cancellation.ts';
import { REFUSE, Script } from '../context/script.ts';
import { type Duration, msOf } from '../duration.ts';
import { LockLostError, UsageError } from '../errors.ts';
import type { Argument } from '../requests/argument.ts';
import { checkedSignal } from '../requests/checks.ts';
import { sentBy } from '../requests/method-names.ts';
import type { CancelSignal } from '../transport.ts';
import { acquire } from './acquire.ts';
import { briefly, type Holding } from './holding.ts';
import { DOUBT, KEY_CHANGED } from './lease.ts';

/** The options of `db.lock` and `db.withLock`. */
export interface LockOptions {
  /**
   * The lock frees itself this long after its process has stopped or lost the cluster. Default: 10 s.
   * It is not a time limit: a task that hangs keeps the lock. docs/building/client.md shows how to set
   * one.
   */
  readonly ttl?: Duration;
  /** How long to wait for the lock; 0 makes one attempt. Default: no limit. */
  readonly wait?: Duration | 0;
  /** Aborting it ends the wait, which throws the signal's reason. */
  readonly signal?: CancelSignal;
}

const OPTIONS: OptionRules<LockOptions> = {
  ttl: duration,
  wait: durationOrZero,
  signal: checkedSignal,
};
export const DEFAULT_TTL = '10s';

/** What the holder of a lock gets: its fencing token, and a signal that tells it to stop. */
export interface Held {
  /**
   * The fencing token, which is higher than that of every earlier holder. A suspended machine can't
   * know that its lock has expired, so a database that the lock protects should refuse writes with a
   * lower token.
   */
  readonly token: number;
  /** Aborted when the lock is lost or released, or the client is ended or closed. */
  readonly signal: HostSignal;
}

/** The locks by their signals, so that a copy such as `{ token, signal }` names its lock, too. */
const holdings = new WeakMap<object, Holding>();

/** The script that checks within a transaction that a lock is still held. It compares the holder, because
 *  a guard on the revision would fail after each renewal. */
const REQUIRE = new Script(['lock'], `if call('GET', lock) ~= ARGV[1] then ${REFUSE} end`);

const KEPT_IN_VAIN =
  ': withLock keeps a required lock until the commit, for one timeout at most, so a transaction ' +
  "can't take it twice";

/**
 * The command that fails unless the lock is still held.
 * @param ended the end of the transaction, until which `withLock` keeps the lock
 * @throws UsageError if it is not a lock
 */
export function requirementOf(
  held: Held,
  ended: Promise<void>,
): {
  /** The client that holds the lock. */
  readonly caller: Caller;
  readonly lost: () => LockLostError;
  readonly command: readonly Argument[];
} {
  const holding = holdings.get(held?.signal);
  if (holding === undefined) {
    throw new UsageError(
      'tx.require needs a lock, as db.lock, db.withLock and db.elect provide it',
    );
  }
  holding.requiredUntil.add(ended);
  void ended.then(() => holding.requiredUntil.delete(ended));
  const { key, value } = holding.key.holder;
  const lost = () =>
    new LockLostError(
      `${holding.name} is no longer held, so nothing was written${holding.wasKeptInVain ? KEPT_IN_VAIN : ''}`,
    );
  return {
    caller: holding.caller,
    lost,
    command: sentBy(
      'tx.require',
      REQUIRE.command(() => key, [value], 'EVAL_RO'),
    ),
  };
}

/** A lock that this process holds, and renews by itself. */
export class Lock implements Held {
  readonly token: number;
  readonly signal: HostSignal;
  private readonly holding: Holding;

  constructor(holding: Holding) {
    this.holding = holding;
    this.token = holding.token;
    this.signal = holding.signal;
    holdings.set(holding.signal, holding);
  }

  /** Aborts the signal, and releases the lock after this client's pending writes. @returns false if the lock was already lost */
  async release(): Promise<boolean> {
    return await this.holding.release();
  }

  /** Calls `release`. */
  async [Symbol.asyncDispose](): Promise<void> {
    // If the cluster can't be reached, the lock frees itself.
    await this.release().catch(() => false);
  }
}

limitArguments('lock', Lock.prototype, { release: 0 });

export async function lock(caller: Caller, name: string, options: LockOptions): Promise<Lock> {
  const holding = await take(caller, name, options);
  // Only the program knows when its work is done. So `end` never releases this lock by itself.
  holding.onUnreleased = () =>
    caller.host.warn(
      `the lock ${name} stays taken until it expires: end() has waited in vain for its release()`,
    );
  return new Lock(holding);
}

export function withLock<R>(
  caller: Caller,
  name: string,
  options: LockOptions,
  run: (held: Held) => R | Promise<R>,
): Promise<R> {
  return caller.activity.during('lock', async () => {
    const holding = await take(caller, name, options);
    const returned = caller.activity.during('holder', () =>
      caller.work.inside(holding.section, () => run(new Lock(holding))),
    );
    await returned.catch(() => {});
    const loss = await lossAtEnd(caller, holding);
    const result = await returned;
    if (loss === null) return result;
    const message = `the lock was lost while its function ran, so another holder may have run too: ${loss}`;
    throw Object.assign(new LockLostError(message), { outcome: 'unknown' });
  });
}

/** Releases the lock of a function that has ended. @returns why it was lost before; null if it wasn't */
async function lossAtEnd(caller: Caller, holding: Holding): Promise<string | null> {
  holding.check();
  const { loss, stopped } = holding;
  if (loss === null && holding.requiredUntil.size > 0) {
    releaseAfterTransactions(caller, holding);
    return null;
  }
  // The function may have released the lock itself.
  const isExpected = !stopped.aborted;
  const { leaseClock } = caller.host;
  const validUntilMs = leaseClock.now() + (1 - DOUBT) * holding.ttlMs;
  // If the cluster can't be reached, the lock frees itself.
  const released = holding.release().catch(() => null);
  if (loss !== null) {
    // If the key is still this holder's, the lock has had no other.
    return (await briefly(caller, released)) && (await released) ? null : loss.message;
  }
  // A late release may find the key expired, which doesn't concern the function.
  const isGone = (await released) === false && leaseClock.now() < validUntilMs;
  return isGone && isExpected ? `${holding.name}: ${KEY_CHANGED}` : null;
}

/** A transaction around `withLock` can only commit after that call. The time limit ends a deadlock, as when
 *  the transaction goes on to wait for the same lock. */
function releaseAfterTransactions(caller: Caller, holding: Holding): void {
  const ended = caller.timers.waitFor(Promise.all(holding.requiredUntil), caller.timeoutMs);
  void caller.activity.during('lock', async () => {
    await ended;
    holding.wasKeptInVain = holding.requiredUntil.size > 0;
    await holding.release().catch(() => {});
  });
}

async function take(caller: Caller, name: string, given: LockOptions): Promise<Holding> {
  const key = keyOf(name, 'the name of the lock');
  const options = checkedOptions('lock', given, OPTIONS);
  const ttlMs = msOf(options.ttl ?? DEFAULT_TTL, 'ttl');
  const waitMs = waitOf(options.wait);
  const signal = new Cancellation(options.signal, caller.activity.endingLocks);
  try {
    return await caller.whileWaiting(() => acquire(caller, { name, key, ttlMs, waitMs, signal }));
  } finally {
    signal.detach();
  }
}

const waitOf = (wait: LockOptions['wait']): number => {
  if (wait === undefined) return Number.POSITIVE_INFINITY;
  return wait === 0 ? 0 : msOf(wait, 'wait');
};
