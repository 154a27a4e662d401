import { bytesEqual } from '../../base/bytes/bytes.ts';
import { isOutage } from '../context/outage.ts';
import { type LeaseClock, RENEW } from './lease.ts';
import type { LockKey } from './lock-key.ts';
import type { LockPoll } from './lock-poll.ts';

/*
 * The loop that takes a lock, for the library and for `dkvs lock`.
 *
 * Waiting clients poll, so one that takes a lock again and again would keep them out. It therefore leaves
 * a gap now and then (lock-queue.ts), and a client that sees the holder change polls often enough to hit
 * that gap. This needs no second key, and so no further permission.
 */

export const GAP_MS = 70;
const EAGER_PAUSE_MS = [30, 60] as const;
/** How long a client polls eagerly after it has seen the holder change. */
const EAGER_MS = 2000;

/** The attempt that has taken a lock. */
export interface Taken {
  readonly token: number;
  /** When the command that took the lock was sent, by the lease clock. */
  readonly atMs: number;
}

/** Why an attempt didn't get the lock. `late`: it did, but too late to rely on it. */
export type Failure =
  | { readonly kind: 'locked'; readonly holder: Uint8Array }
  | { readonly kind: 'late' }
  | { readonly kind: 'outage'; readonly error: Error };

export interface Waiter {
  readonly clock: LeaseClock;
  readonly ttlMs: number;
  /** When the last attempt is made. */
  readonly untilMs: number;
  readonly signal: { readonly aborted: boolean };
  /** The bounds of the usual pause. It is random, so that all waiting clients have the same chance. */
  readonly pauseMs: readonly [least: number, most: number];
  /** Without it, each attempt is a write. */
  readonly poll?: LockPoll;
  random(): number;
  /**
   * Waits for the next attempt, for this long at most. It throws to give up.
   * @returns true if it knows of a release
   */
  wait(ms: number, failure: Failure): Promise<boolean | undefined>;
}

/**
 * Tries to take a lock until it succeeds, the time is over, or the signal is aborted.
 * @returns the result of the last attempt
 * @throws the error of a command, unless it is an outage
 */
export async function takeLock(key: LockKey, waiter: Waiter): Promise<Taken | Failure> {
  const { clock, signal, untilMs } = waiter;
  let holder: Uint8Array | null = null;
  let eagerUntilMs = Number.NEGATIVE_INFINITY;
  let poll: LockPoll | undefined;
  for (;;) {
    let result = await attempt(key, waiter, poll);
    // The attempt took too long, as in a failover. The next one is likely to be fast.
    if ('kind' in result && result.kind === 'late') result = await attempt(key, waiter);
    const nowMs = clock.now();
    if ('token' in result || signal.aborted || nowMs >= untilMs) return result;
    if (result.kind === 'locked') {
      if (holder !== null && !bytesEqual(holder, result.holder)) eagerUntilMs = nowMs + EAGER_MS;
      holder = new Uint8Array(result.holder);
    }
    const [least, most] = nowMs < eagerUntilMs ? EAGER_PAUSE_MS : waiter.pauseMs;
    const factor =
      result.kind === 'locked' ? (waiter.poll?.pauseFactor((least + most) / 2) ?? null) : null;
    const pauseMs = (factor ?? 1) * (least + waiter.random() * (most - least));
    const isReleased = await waiter.wait(Math.min(pauseMs, untilMs - nowMs), result);
    poll = factor === null || isReleased ? undefined : waiter.poll;
    if (signal.aborted) return result;
  }
}

async function attempt(
  key: LockKey,
  { clock, ttlMs }: Waiter,
  poll?: LockPoll,
): Promise<Taken | Failure> {
  try {
    const seen = poll === undefined ? null : await poll.holder();
    if (seen !== null && !key.isOwn(seen)) return { kind: 'locked', holder: seen };
    const atMs = clock.now();
    const taking = key.take();
    // The lock is probably free. Reading the token in the same round trip makes up for the poll.
    const early = poll === undefined ? null : key.revision();
    early?.catch(() => {});
    const holder = await taking;
    if (holder !== null) return { kind: 'locked', holder };
    const token = (await early) ?? (await key.revision());
    const isInTime = () => clock.now() - atMs < ttlMs * RENEW;
    const isTaken = token !== null && isInTime() && (await key.announce(token)) && isInTime();
    return isTaken ? { token, atMs } : { kind: 'late' };
  } catch (error) {
    if (isOutage(error)) return { kind: 'outage', error };
    throw error;
  }
}
