import type { Caller } from '../database/caller.ts';
import { isOutage, withoutDoubt } from '../database/outage.ts';
import { pause } from '../database/retry.ts';
import { LockedError, UnavailableError, UsageError } from '../errors.ts';
import type { CommandOptions } from '../options.ts';
import type { Argument } from '../requests/argument.ts';
import type { CancelSignal } from '../transport.ts';
import { briefly, Holding, type Taken } from './holding.ts';
import { RENEW } from './lease.ts';
import { LockKey } from './lock-key.ts';

/** The pause between two attempts is random, so that all waiting clients have the same chance. */
const RETRY_MIN_MS = 50;
const RETRY_MAX_MS = 250;
/** The shortest timeout of a command, however little of the time to wait for the lock is left. */
const COMMAND_MS_MIN = 1000;

export interface Wanted {
  readonly name: string;
  readonly key: Argument;
  readonly ttlMs: number;
  /** How long to wait for the lock; 0 makes one attempt, with the usual timeout. */
  readonly waitMs: number;
  /** Ends the waiting, with its reason as the error. */
  readonly signal: CancelSignal;
  /** Called after each failed attempt, with the outage error, or null if the cluster answered. */
  readonly onAttempt?: (outage: Error | null) => void;
}

/** Why an attempt didn't get the lock. `locked`: another client has it. `late`: this client got it, but
 *  too late to rely on it. */
type Failure = 'locked' | 'late' | Error;

/**
 * Tries to take a lock until it succeeds or the time is over.
 * @throws LockedError if the last attempt found another holder; UnavailableError if it couldn't find out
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

  constructor(caller: Caller, wanted: Wanted) {
    this.caller = caller;
    this.wanted = wanted;
    this.untilMs = this.nowMs + wanted.waitMs;
    const command = (args: readonly Argument[]) => caller.command(args, this.commandOptions());
    this.key = new LockKey({ command }, wanted.key, wanted.ttlMs, caller.host.newOwner());
  }

  async run(): Promise<Holding> {
    const { caller, key, wanted } = this;
    try {
      const taken = await this.take();
      if (wanted.signal.aborted) throw wanted.signal.reason;
      this.isWaiting = false;
      return new Holding(caller, wanted, key, taken);
    } catch (error) {
      // An attempt may have taken the lock although its reply is missing.
      this.isWaiting = false;
      const released = key.release().catch(() => false);
      if (!wanted.signal.aborted) throw error;
      await briefly(caller, released);
      throw wanted.signal.reason;
    }
  }

  private async take(): Promise<Taken> {
    const { name, onAttempt, signal } = this.wanted;
    const { clock, random } = this.caller.client.transport;
    let isChecked = false;
    for (;;) {
      if (signal.aborted) throw signal.reason;
      let outcome = await this.attempt();
      // The attempt took too long, as in a failover. The next one is likely to be fast, so it follows at
      // once.
      if (outcome === 'late') outcome = await this.attempt();
      if (typeof outcome === 'object' && 'token' in outcome) return outcome;
      if (signal.aborted) throw signal.reason;
      if (this.nowMs >= this.untilMs) throw errorOf(name, outcome);
      onAttempt?.(outcome === 'locked' ? null : errorOf(name, outcome));
      if (outcome === 'locked' && !isChecked) {
        isChecked = true;
        if (await this.key.isForever().catch(() => false)) {
          throw new UsageError(
            `the key ${name} has a value, so it can't be a lock: choose another name`,
          );
        }
      }
      const pauseMs = RETRY_MIN_MS + random() * (RETRY_MAX_MS - RETRY_MIN_MS);
      await pause(clock, Math.min(pauseMs, Math.max(0, this.untilMs - this.nowMs)), signal);
    }
  }

  private async attempt(): Promise<Taken | Failure> {
    const atMs = this.nowMs;
    try {
      if ((await this.key.take()) !== null) return 'locked';
      const token = await this.key.revision();
      const isFresh = this.nowMs - atMs < this.wanted.ttlMs * RENEW;
      return token !== null && isFresh ? { token, atMs } : 'late';
    } catch (error) {
      if (isOutage(error)) return error;
      throw error;
    }
  }

  private commandOptions(): CommandOptions {
    if (!this.isWaiting) return {};
    const { signal, waitMs } = this.wanted;
    const { timeoutMs } = this.caller;
    const leftMs = waitMs === 0 ? timeoutMs : Math.max(COMMAND_MS_MIN, this.untilMs - this.nowMs);
    // Reads go through the log, because a stale read of the fencing token might not show this attempt
    // yet.
    return { signal, deadlineMs: Math.min(timeoutMs, leftMs), reads: 'log' };
  }

  private get nowMs(): number {
    return this.caller.host.leaseClock.now();
  }
}

function errorOf(name: string, failure: Failure): Error {
  if (failure === 'locked') return new LockedError(`${name} is locked by another client`);
  if (failure !== 'late') return withoutDoubt(failure) as Error;
  return new UnavailableError(`${name}: the cluster answers too slowly for the TTL of this lock`);
}
