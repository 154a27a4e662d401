import { withoutPromise } from '../../protocol/errors.ts';
import { nameOf } from '../checks/arguments.ts';
import type { Caller } from '../context/caller.ts';
import { isOutage } from '../context/outage.ts';
import {
  LockedError,
  UnavailableError,
  UnknownOutcomeError,
  UsageError,
  withKey,
} from '../errors.ts';
import type { CommandOptions, OwnCommandOptions } from '../options.ts';
import type { Argument } from '../requests/argument.ts';
import type { CancelSignal } from '../transport.ts';
import { briefly, Holding } from './holding.ts';
import { Keeper } from './keeper.ts';
import { LockKey } from './lock-key.ts';
import { LockPoll } from './lock-poll.ts';
import { LockQueue, type QueuePosition } from './lock-queue.ts';
import { type Failure, type Taken, takeLock } from './take.ts';

const PAUSE_MS = [50, 250] as const;
/** The shortest timeout of a command, however little of the time to wait for the lock is left. */
const COMMAND_MS_MIN = 1000;
/** A wait ends if the client has got the lock too late this often, and for a whole timeout in all. The
 *  TTL is then too short for this cluster, and more attempts would only keep others from the lock. */
const LATE_ROUNDS_MIN = 3;

export interface Wanted {
  readonly name: string;
  readonly key: Argument;
  readonly ttlMs: number;
  /** How long to wait for the lock; 0 makes one attempt, with the usual timeout. */
  readonly waitMs: number;
  /** Ends the waiting, with its reason as the error. */
  readonly signal: CancelSignal;
  /** Called after each failed attempt, with the problem, or null if there is another holder. With it,
   *  the wait goes on even if the cluster is too slow for the TTL, or the key has a foreign value. */
  readonly onAttempt?: (problem: Error | null) => void;
  /** The value of a candidate in an election, as JSON. */
  readonly json?: string | undefined;
}

/**
 * Tries to take a lock until it succeeds or the time is over.
 * @throws LockedError if the last attempt found another holder. If it couldn't find out:
 *   UnknownOutcomeError if the lock may be taken, otherwise UnavailableError
 */
export function acquire(caller: Caller, wanted: Wanted): Promise<Holding> {
  return caller.activity.during('lock', () => new Acquisition(caller, wanted).run());
}

class Acquisition {
  private readonly caller: Caller;
  private readonly wanted: Wanted;
  private readonly key: LockKey;
  private readonly untilMs: number;
  /** Whether the caller still waits for the lock. Until then, its signal and time limit apply to the
   *  commands. */
  private isWaiting = true;
  /** The error for the last attempt that got the lock too late; null if there was none. */
  private tooSlow: Error | null = null;

  constructor(caller: Caller, wanted: Wanted) {
    this.caller = caller;
    this.wanted = wanted;
    this.untilMs = this.nowMs + wanted.waitMs;
    const command = (args: readonly Argument[], options?: CommandOptions) =>
      caller.command(args, { ...this.commandOptions(), ...options, isOfLock: true });
    const { batches } = Keeper.of(caller);
    const renew = async (args: readonly Argument[]) =>
      (await batches.send({ lease: this, kind: 'lock', command: args })).reply!;
    const { json, key, ttlMs } = wanted;
    this.key = new LockKey({ command, renew }, key, ttlMs, caller.host.newOwner(), json);
  }

  async run(): Promise<Holding> {
    const { caller, key, wanted } = this;
    const place = { signal: wanted.signal, untilMs: this.untilMs };
    const queue = LockQueue.join(caller, nameOf(wanted.key), place);
    try {
      if (queue.isBusy && wanted.waitMs > 0) await queue.untilFirstAttempt(place);
      // The only attempt must not overtake this client's own release.
      else if (queue.isBusy) await caller.releases.afterChanges();
      const taken = await this.take(queue, place);
      if (wanted.signal.aborted) throw wanted.signal.reason;
      this.isWaiting = false;
      const holding = new Holding(caller, wanted, key, taken);
      queue.held(taken.atMs, holding.ended);
      return holding;
    } catch (error) {
      // An attempt may have taken the lock although its reply is missing.
      this.isWaiting = false;
      let mayBeTaken = key.mayBeTaken;
      const released = caller.releases.release(key).then(() => {
        mayBeTaken = false;
      });
      released.catch(() => {});
      const { aborted, reason } = wanted.signal;
      // In an outage the release would fail, too, so the error isn't delayed for it.
      if (aborted || error === this.tooSlow) await briefly(caller, released);
      const thrown = aborted ? reason : error;
      const isProgramsOwn = aborted && reason !== caller.activity.ending.reason;
      throw mayBeTaken && !isProgramsOwn && isOutage(thrown)
        ? inDoubt(wanted.name, thrown)
        : thrown;
    } finally {
      queue.leave(place);
    }
  }

  private async take(queue: LockQueue, place: QueuePosition): Promise<Taken> {
    const { onAttempt, signal, ttlMs } = this.wanted;
    const { client, host, timeoutMs } = this.caller;
    const poll = new LockPoll(this.wanted.key, host.leaseClock, (args) =>
      this.caller.askDirectly(args, { ...this.commandOptions(), reads: 'index', isPoll: true }),
    );
    let isChecked = false;
    let [lateRounds, lateMs, roundStartMs] = [0, 0, this.nowMs];
    const wait = async (ms: number, failure: Failure) => {
      const { kind } = failure;
      const isHopeless = kind === 'late' && ++lateRounds >= LATE_ROUNDS_MIN && lateMs >= timeoutMs;
      if (isHopeless && !onAttempt) throw this.errorOf(failure);
      onAttempt?.(kind === 'locked' ? null : this.errorOf(failure));
      if (kind === 'locked' && !isChecked) {
        isChecked = true;
        if (await poll.isForever()) this.foundForeignValue();
      }
      const isReleased = await queue.rest(place, ms);
      if (kind === 'late') lateMs += this.nowMs - roundStartMs;
      roundStartMs = this.nowMs;
      return isReleased;
    };
    if (signal.aborted) throw signal.reason;
    const random = () => client.transport.random();
    const waiter = {
      ...place,
      clock: host.leaseClock,
      ttlMs,
      pauseMs: PAUSE_MS,
      poll,
      random,
      wait,
    };
    const result = await takeLock(this.key, waiter);
    if ('token' in result) return result;
    throw this.errorOf(result);
  }

  /** A candidate waits until the value is deleted, as after maintenance. A call of `lock` fails. */
  private foundForeignValue(): void {
    const { name, onAttempt } = this.wanted;
    if (onAttempt === undefined) {
      const message = `the key ${name} has a value, so it can't be a lock: choose another name`;
      throw withKey(name, new UsageError(message));
    }
    const message = `the key ${name} has a value without a TTL: no candidate leads until it is deleted`;
    onAttempt(withKey(name, new LockedError(message)));
  }

  private errorOf(failure: Failure): Error {
    const { name, ttlMs } = this.wanted;
    if (failure.kind === 'locked')
      return withKey(name, new LockedError(`${name} is locked by another client`));
    if (failure.kind === 'outage') return failure.error;
    const message = `${name}: the cluster answers too slowly for the TTL of this lock (${ttlMs} ms)`;
    this.tooSlow = withKey(name, new UnavailableError(message));
    return this.tooSlow;
  }

  private commandOptions(): OwnCommandOptions {
    if (!this.isWaiting) return { reads: 'log' };
    const { signal, waitMs } = this.wanted;
    const { timeoutMs } = this.caller;
    const leftMs = waitMs === 0 ? timeoutMs : Math.max(COMMAND_MS_MIN, this.untilMs - this.nowMs);
    const isPersistent = waitMs === Number.POSITIVE_INFINITY;
    // Reads go through the log, because a stale read of the fencing token might not show this attempt
    // yet.
    return { signal, deadlineMs: Math.min(timeoutMs, leftMs), reads: 'log', isPersistent };
  }

  private get nowMs(): number {
    return this.caller.host.leaseClock.now();
  }
}

/** The error of a wait that has ended while an attempt may have taken the lock. */
function inDoubt(name: string, error: UnavailableError | UnknownOutcomeError): Error {
  if (error instanceof UnknownOutcomeError) return error;
  const message = `${withoutPromise(error.message)}; an earlier attempt may have taken the lock ${name}`;
  return withKey(name, new UnknownOutcomeError(message, { cause: error }));
}
