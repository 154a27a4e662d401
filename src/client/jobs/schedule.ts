import { textKeyOf } from '../context/arguments.ts';
import type { Caller } from '../context/caller.ts';
import { Cancellation } from '../context/cancellation.ts';
import { duration, listener, type OptionRules } from '../context/option-check.ts';
import { isFenced, NOW_MS, REFUSE, Script } from '../context/script.ts';
import { type Duration, msOf } from '../duration.ts';
import { checkedSignal } from '../requests/checks.ts';
import { callAtLevel8 } from '../transactions/atomic.ts';
import type { CancelSignal } from '../transport.ts';
import { Attempt, type RunContext } from './attempt.ts';
import { DEFAULT_LEASE } from './queue-settings.ts';
import { Trouble } from './trouble.ts';

export interface PeriodContext extends RunContext {
  /** When this run was due, in ms since 1970: a multiple of the period. */
  readonly due: number;
  /** How many periods before this one were skipped, because nothing ran or a run took too long. */
  readonly missed: number;
}

export type PeriodHandler = (run: PeriodContext) => unknown;

export interface EveryOptions {
  /** If an instance dies during a run, another one repeats the run after this time. Default: 30 s. */
  readonly lease?: Duration;
  /** A run fails if it takes longer. Default: no limit. */
  readonly timeout?: Duration;
  /** Leaves the schedule, as `close` does. */
  readonly signal?: CancelSignal;
  /** Called if a run has failed, its lease is lost, or the cluster can't be reached. The schedule goes on
   *  by itself. Default: a process warning. */
  readonly onProblem?: (error: Error) => void;
}

const OPTIONS: OptionRules<EveryOptions> = {
  lease: duration,
  timeout: duration,
  signal: checkedSignal,
  onProblem: listener,
};

/*
 * A schedule is the hash `NAME:schedule`. This is a stored format. Times are ms, by the clock of the log.
 *
 * - `done`: the due time of the last run that has ended; at first, when the schedule was created.
 * - `due`, `attempt`: the run that has started and not ended. Both are missing if there is none.
 * - `holder`, `expires`: the instance that runs it, and the end of its lease.
 *
 * Each instance sleeps until the next due time or the end of the lease, and then tries to start the run.
 */

/** A run whose process has died this many times is dropped as soon as a later period is due. */
const ATTEMPTS_MAX = 3;
/** A process asks for the cluster's time at least this often, because its own clock may run at another
 *  speed. */
const SLEEP_MS_MAX = 60_000;

const IS_NOT_HOLDER = `call('HGET', key, 'holder') ~= ARGV[1]`;
const script = (body: string) => new Script(['key'], body, 'allow-oom');

/** Starts a run if one is due. Arguments: holder, period, lease. Returns the time to sleep, or 0 and the
 *  run that it has started. */
const START = script(`${NOW_MS}
  local period = tonumber(ARGV[2])
  local found = call('HMGET', key, 'done', 'due', 'attempt', 'expires')
  local done, due = tonumber(found[1] or now), tonumber(found[2] or 0)
  local attempt, expires = tonumber(found[3] or 0), tonumber(found[4] or 0)
  if not found[1] then call('HSET', key, 'done', now) end
  local latest = now - now % period
  local sleep = latest + period - now
  if expires > now then return {math.min(sleep, expires - now)} end
  if due == 0 or (attempt >= ${ATTEMPTS_MAX} and latest > due) then due, attempt = latest, 0 end
  if due <= done then return {sleep} end
  call('HSET', key, 'due', due, 'attempt', attempt + 1, 'holder', ARGV[1], 'expires', now + ARGV[3])
  return {0, due, attempt + 1, math.ceil((due - done) / period) - 1}`);

/** Extends the lease of a run. Arguments: holder, lease. Returns 0 if the holder has lost the run. */
const RENEW = script(`if ${IS_NOT_HOLDER} then return 0 end
  ${NOW_MS}
  call('HSET', key, 'expires', now + ARGV[2])
  return 1`);

/** Records that a run has ended. Argument: holder. */
const FINISH = script(`if ${IS_NOT_HOLDER} then ${REFUSE} end
  call('HSET', key, 'done', call('HGET', key, 'due'))
  call('HDEL', key, 'due', 'attempt', 'holder', 'expires')`);

/** Lets the next instance that asks repeat the run. Argument: holder. */
const PUT_BACK = script(`if ${IS_NOT_HOLDER} then ${REFUSE} end
  call('HDEL', key, 'holder', 'expires')`);

/** The scripts that a schedule sends by itself, for as long as it is open. */
export const SCHEDULE_SCRIPTS: readonly Script<'key'>[] = [START, RENEW, FINISH, PUT_BACK];

type StartReply = readonly [sleepMs: number, due: number, attempt: number, missed: number];

/** One of the instances that share a schedule. In each period, one of them runs the function. */
export class Schedule {
  /** Resolves once the schedule was closed, and its run has ended. Never rejects. */
  readonly ended: Promise<void>;
  private readonly caller: Caller;
  private readonly name: string;
  private readonly key = (): string => `${this.name}:schedule`;
  private readonly periodMs: number;
  private readonly leaseMs: number;
  private readonly timeoutMs: number | null;
  private readonly handler: PeriodHandler;
  private readonly leaving: Cancellation;
  private readonly report: (problem: unknown) => void;
  private readonly trouble: Trouble;

  /** @throws UsageError */
  constructor(
    caller: Caller,
    name: string,
    period: Duration,
    options: EveryOptions,
    handler: PeriodHandler,
  ) {
    const checked = caller.options.check('every', options, OPTIONS);
    const { lease = DEFAULT_LEASE, onProblem, signal, timeout } = checked;
    this.caller = caller;
    this.name = textKeyOf(name, 'the name of the schedule');
    this.periodMs = msOf(period, 'the period');
    this.leaseMs = msOf(lease, 'lease');
    this.timeoutMs = timeout === undefined ? null : msOf(timeout, 'timeout');
    this.handler = handler;
    this.leaving = new Cancellation(signal, caller.activity.ending);
    this.report = (problem) => caller.report(`the schedule ${name}`, problem, onProblem);
    this.trouble = new Trouble(caller, this.leaving, this.report);
    this.ended = caller.inForeground(() => this.run());
  }

  /** Starts no more runs in this process. Resolves once the present one has ended. */
  close(): Promise<void> {
    this.leaving.cancel(null);
    return this.ended;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  private async run(): Promise<void> {
    const { caller, leaving, trouble } = this;
    while (!leaving.aborted) {
      try {
        const sleepMs = await this.runIfDue();
        trouble.clear();
        await caller.timers.pause(Math.min(sleepMs, SLEEP_MS_MAX), leaving);
      } catch (error) {
        await trouble.endure(error);
      }
    }
  }

  /** Runs the function if a run is due and this process gets it. @returns how long to sleep, in ms */
  private async runIfDue(): Promise<number> {
    const { caller, handler, key, leaseMs, periodMs, timeoutMs, trouble } = this;
    const holder = caller.host.newOwner();
    const atMs = caller.host.leaseClock.now();
    const start = START.command(key, [holder, periodMs, leaseMs]);
    const reply = await callAtLevel8<StartReply>(caller, 'a schedule', start);
    const [sleepMs, due, attempt, missed] = reply;
    if (sleepMs > 0) return sleepMs;
    const renew = () => RENEW.command(key, [holder, leaseMs]);
    const finish = FINISH.command(key, [holder]);
    const claim = { name: `the run for ${due}`, attempt, leaseMs, atMs, timeoutMs, renew, finish };
    const ending = this.leaving.aborted
      ? 'interrupted'
      : await new Attempt(caller, claim, trouble, this.report).run((context) =>
          handler(Object.assign(context, { due, missed })),
        );
    if (ending === 'over') return 0;
    // A run that has thrown isn't repeated, but one that has lost its lease is.
    const isRepeated = ending === 'interrupted' || ending.isLost;
    const command = isRepeated ? PUT_BACK.command(key, [holder]) : finish;
    await trouble
      .persist(() => caller.command(command))
      .catch((error: unknown) => {
        if (!isFenced(error)) throw error;
      });
    return 0;
  }
}
