import { limitArguments } from '../checks/argument-counts.ts';
import { keyOf } from '../checks/arguments.ts';
import {
  anyValue,
  checkedOptions,
  duration,
  flag,
  listener,
  type OptionRules,
  orNull,
} from '../checks/option-check.ts';
import { type Caller, describe, errorFrom } from '../context/caller.ts';
import { aborted, Cancellation } from '../context/cancellation.ts';
import { jsonOf } from '../context/json-text.ts';
import { clusterFaultIn, retryPauseMs } from '../context/transient-failure.ts';
import { type Duration, msOf } from '../duration.ts';
import { LockLostError, ReplyError } from '../errors.ts';
import type { Argument } from '../requests/argument.ts';
import { checkedSignal } from '../requests/checks.ts';
import type { CancelSignal } from '../transport.ts';
import { acquire } from './acquire.ts';
import { briefly, type Holding } from './holding.ts';
import { DEFAULT_TTL, type Held, Lock } from './lock.ts';

/** The options of `db.elect`. */
export interface ElectOptions {
  /** What `db.leader` returns while this candidate leads, such as its address. It is stored as JSON. */
  readonly value?: unknown;
  /** Another candidate takes over this long after the leader's process has stopped. Default: 10 s. */
  readonly ttl?: Duration;
  /** Leaves the election, as `close` does. */
  readonly signal?: CancelSignal;
  /**
   * After any error, also one that `lead` throws, the candidate reports it, pauses,
   * and competes again. Without this option, only errors that the cluster has caused are retried.
   */
  readonly retry?: boolean;
  /** Called with each problem, such as a lost lead or an outage. If an error makes the candidate leave,
   *  the message says so, and `cause` has that error. Default: a process warning. */
  readonly onProblem?: (error: Error) => void;
}

const OPTIONS: OptionRules<ElectOptions> = {
  value: anyValue,
  ttl: duration,
  signal: checkedSignal,
  retry: orNull(flag),
  onProblem: listener,
};

const REFUSED_PAUSE_MS = 1000;

/** This process's candidacy in a leader election. One of the candidates leads at a time. */
export class Election {
  /**
   * Resolves once the candidate has left. With the option `retry`, it never rejects.
   * Otherwise it also rejects if `lead` throws before its signal is aborted, or a command is refused,
   * unless the cluster has caused the error (an outage, `OOM`, `MISCONF` or `LockLostError`).
   */
  readonly ended: Promise<void>;
  private readonly caller: Caller;
  private readonly name: string;
  private readonly options: ElectOptions;
  /** The candidate's value as JSON; undefined if it has none. */
  private readonly json: string | undefined;
  private readonly leaving: Cancellation;
  private holding: Holding | null = null;
  /** The kind of the problem that was reported last; null if it is over. */
  private reported: string | null = null;

  /**
   * @param lead is called whenever this process becomes the leader. It should end when `signal` is
   * aborted: the next leader begins after that
   */
  constructor(
    caller: Caller,
    name: string,
    options: ElectOptions,
    lead: (held: Held) => void | Promise<void>,
  ) {
    const key = keyOf(name, 'the name of the election');
    this.caller = caller;
    this.name = name;
    this.options = checkedOptions('elect', options, OPTIONS);
    const { value } = this.options;
    this.json = value === undefined ? value : jsonOf(value, name, `the election ${name}`);
    this.leaving = new Cancellation(this.options.signal, caller.activity.ending);
    this.leaving.addEventListener('abort', () => {
      this.holding?.stop(new LockLostError(`${name}: the candidate has left the election`));
    });
    caller.reportIfClosed((problem) => this.noteError(problem));
    this.ended = this.run(key, lead);
    // A program that doesn't await `ended` gets a report instead of an unhandled rejection.
    this.ended.catch((cause: unknown) => {
      const message = `the candidate has left for good: ${describe(errorFrom(cause))}`;
      this.report(new Error(message, { cause }));
    });
  }

  /** Whether this process leads now. */
  get isLeader(): boolean {
    return this.holding !== null && !this.holding.signal.aborted;
  }

  /** Leaves the election. Resolves once `lead` has returned and the lock is released. If the cluster is
   *  unreachable, it doesn't wait for the release. */
  close(): Promise<void> {
    this.leaving.cancel(null);
    return this.ended;
  }

  /** Calls `close`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close().catch(() => {});
  }

  private async run(key: Argument, lead: (held: Held) => void | Promise<void>): Promise<void> {
    const { caller, leaving, name } = this;
    try {
      const ttlMs = msOf(this.options.ttl ?? DEFAULT_TTL, 'ttl');
      const onAttempt = (problem: Error | null) => this.noteError(problem);
      const waitMs = Number.POSITIVE_INFINITY;
      const wanted = { name, key, ttlMs, waitMs, signal: leaving, onAttempt, json: this.json };
      let failures = 0;
      while (!leaving.aborted) {
        const holding = await caller
          .whileWaiting(() => acquire(caller, wanted))
          .catch((error: unknown) => this.refused(error));
        if (holding === null) continue;
        const sinceMs = caller.nowMs;
        const isTransient = await caller.activity.during('lock', () => this.hold(holding, lead));
        if (caller.nowMs - sinceMs > ttlMs) failures = 0;
        if (!isTransient) continue;
        const pauseMs = retryPauseMs(failures++, caller.client.transport.random());
        await caller.timers.pause(Math.min(pauseMs, ttlMs), leaving);
      }
    } finally {
      leaving.detach();
    }
  }

  /** Handles a failed attempt to take the lock. @returns null if the candidate has left, or can retry */
  private async refused(error: unknown): Promise<null> {
    if (this.leaving.aborted) return null;
    // A collection in the key counts as another holder, as any foreign value does.
    const isForeign = error instanceof ReplyError && error.replyCode === 'WRONGTYPE';
    if (!this.options.retry && !isForeign && clusterFaultIn(error) !== 'no space') throw error;
    this.noteError(errorFrom(error));
    await this.caller.timers.pause(REFUSED_PAUSE_MS, this.leaving);
    return null;
  }

  /**
   * Leads for one term: runs the program's function while the lock is held.
   * @returns whether the function has failed, and the candidate goes on
   */
  private async hold(
    holding: Holding,
    lead: (held: Held) => void | Promise<void>,
  ): Promise<boolean> {
    const { caller } = this;
    this.holding = holding;
    this.reported = null;
    try {
      // The candidate may have left in the moment in which it got the lock.
      if (this.leaving.aborted) return false;
      await caller.activity.during('holder', async () => await lead(new Lock(holding)));
      await aborted(holding.stopped);
      return false;
    } catch (error) {
      // Throwing is the usual way for a function to obey its signal.
      if (holding.signal.aborted) return false;
      if (!this.options.retry && !isDueToCluster(error)) throw error;
      this.noteError(errorFrom(error));
      return true;
    } finally {
      this.holding = null;
      if (holding.loss !== null) this.noteError(holding.loss);
      await briefly(caller, holding.release());
    }
  }

  /** Reports a problem unless it repeats the previous one. @param problem null if it is over */
  private noteError(problem: Error | null): void {
    const kind = problem && kindOf(problem);
    if (problem !== null && kind !== this.reported) this.report(problem);
    this.reported = kind;
  }

  private report(problem: Error): void {
    this.caller.report(`the election ${this.name}`, problem, this.options.onProblem);
  }
}

limitArguments('election', Election.prototype, { close: 0 });

/** `tx.require` can find the lead lost before a renewal does. */
const isDueToCluster = (error: unknown): boolean =>
  clusterFaultIn(error) !== null || error instanceof LockLostError;

function kindOf(problem: Error): string {
  if (isDueToCluster(problem)) return 'cluster';
  return problem instanceof ReplyError ? problem.replyCode : problem.message;
}
