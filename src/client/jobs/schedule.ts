import { limitArguments } from '../checks/argument-counts.ts';
import { textKeyOf } from '../checks/arguments.ts';
import { checkedOptions, duration, listener, type OptionRules } from '../checks/option-check.ts';
import type { Caller } from '../context/caller.ts';
import { Cancellation } from '../context/cancellation.ts';
import { isFenced, NOW_MS, REFUSE, Script } from '../context/script.ts';
import { type Duration, msOf } from '../duration.ts';
import { UnknownOutcomeError } from '../errors.ts';
import type { Argument } from '../requests/argument.ts';
import { checkedSignal } from '../requests/checks.ts';
import { sentBy } from '../requests/method-names.ts';
import type { CancelSignal } from '../transport.ts';
import { Attempt, type Claim, type Ending, INTERRUPTED, type RunContext } from './attempt.ts';
import { DueTimes, type NextTime } from './due-times.ts';
import { ErrorBackoff } from './error-backoff.ts';
import { DEFAULT_LEASE } from './queue-settings.ts';

/** What the function of `db.every` knows about its run. */
export interface PeriodContext extends RunContext {
  /** When this run was due, in ms since 1970: a multiple of the period, or a result of its function. */
  readonly due: number;
  /**
   * How many periods before this one were skipped, because nothing ran or a run took too long. For due
   * times from a function, it stops counting at 1000.
   */
  readonly missed: number;
}

/** The function that `db.every` runs. */
export type PeriodHandler = (run: PeriodContext) => unknown;

/** The options of `db.every`. */
export interface EveryOptions {
  /** If an instance dies during a run, another one retries the run after this time. Default: 30 s. */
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
 * - `holder`, `expires`: the instance that runs it, and the end of its lease. Without a holder, `expires`
 *   is the end of a pause. The holder is empty once the run was dropped.
 *
 * Each instance sleeps until the next due time or the end of the lease, and then tries to start the run.
 */

/** A run whose process has died this many times is dropped. */
const ATTEMPTS_MAX = 3;
/** A run with this many transient failures in one process is dropped if a later one is due. */
const TRANSIENT_FAILURES_MAX = 3;
/** A process asks for the cluster's time at least this often, because its own clock may run at another
 *  speed. */
const SLEEP_MS_MAX = 60_000;

export const SCHEDULE_SUFFIX = ':schedule';
/** The fields that hold times, and all fields. A restore that resets the clock moves the times. */
export const SCHEDULE_TIMES: readonly string[] = ['done', 'due', 'expires'];
export const SCHEDULE_FIELDS: readonly string[] = [...SCHEDULE_TIMES, 'attempt', 'holder'];

const IS_NOT_HOLDER = `call('HGET', key, 'holder') ~= ARGV[1]`;
const script = (body: string) => new Script(['key'], body, 'allow-oom');

/** Lua that sets `now` and `done`, and creates the schedule if it is new. */
const OPEN = `${NOW_MS}
  local done = call('HGET', key, 'done')
  if not done then call('HSET', key, 'done', now) end
  done = tonumber(done or now)`;

/** Returns the times from which a function of the program computes what is due. */
const POSITION = script(`${OPEN}
  return {done, now}`);

/** Starts a run if one is due. Arguments: holder, lease, and either the period, or the latest and the
 *  next due time. Returns a `StartReply`. */
const START = script(`${OPEN}
  local found = call('HMGET', key, 'due', 'attempt', 'expires', 'holder')
  local due, attempt, expires = tonumber(found[1] or 0), tonumber(found[2] or 0), tonumber(found[3] or 0)
  local latest = ARGV[4] and tonumber(ARGV[3]) or now - now % ARGV[3]
  local sleep = math.max(1, (ARGV[4] or latest + ARGV[3]) - now)
  if expires > now then return {math.min(sleep, expires - now), 0} end
  if attempt >= ${ATTEMPTS_MAX} then
    if found[4] ~= '' then
      call('HSET', key, 'holder', '')
      return {0, due}
    end
    if latest <= due then return {sleep, 0} end
    due = 0
  end
  if due == 0 then due, attempt = latest, 0 end
  if due <= done then return {sleep, 0} end
  call('HSET', key, 'due', due, 'attempt', attempt + 1, 'holder', ARGV[1], 'expires', now + ARGV[2])
  return {0, 0, {due, attempt + 1, done, latest}}`);

/** Extends the lease of a run. Arguments: holder, lease. Returns 0 if the holder has lost the run. */
const RENEW = script(`if ${IS_NOT_HOLDER} then return 0 end
  ${NOW_MS}
  call('HSET', key, 'expires', now + ARGV[2])
  return 1`);

/** Records that a run has ended. Argument: holder. */
const FINISH = script(`if ${IS_NOT_HOLDER} then ${REFUSE} end
  call('HSET', key, 'done', call('HGET', key, 'due'))
  call('HDEL', key, 'due', 'attempt', 'holder', 'expires')`);

/** Lets any instance retry the run. Arguments: holder, the attempts to add (0 or -1), pause. */
const PUT_BACK = script(`if ${IS_NOT_HOLDER} then ${REFUSE} end
  ${NOW_MS}
  call('HDEL', key, 'holder')
  call('HSET', key, 'attempt', call('HGET', key, 'attempt') + ARGV[2], 'expires', now + ARGV[3])`);

/** The scripts that a schedule sends by itself, for as long as it is open. */
export const SCHEDULE_SCRIPTS: readonly Script<'key'>[] = [
  POSITION,
  START,
  RENEW,
  FINISH,
  PUT_BACK,
];

type Started = readonly [due: number, attempt: number, done: number, latest: number];
/** `dropped` is the due time of a run that has used its attempts, or 0. */
type StartReply = readonly [sleepMs: number, dropped: number, started?: Started];

/** One of the instances that share a schedule. In each period, one of them runs the function. */
export class Schedule {
  /** Resolves once the schedule was closed, and its run has ended. Never rejects. */
  readonly ended: Promise<void>;
  private readonly caller: Caller;
  private readonly name: string;
  private readonly key = (): string => this.name + SCHEDULE_SUFFIX;
  /** A number is a period in ms. */
  private readonly times: number | DueTimes;
  private readonly leaseMs: number;
  private readonly timeoutMs: number | null;
  private readonly handler: PeriodHandler;
  private readonly leaving: Cancellation;
  private readonly report: (problem: unknown) => void;
  private readonly errors: ErrorBackoff;
  /** The last run that this process has started, and its transient failures here. */
  private last = { due: 0, transientFailures: 0 };

  /** @throws UsageError */
  constructor(
    caller: Caller,
    name: string,
    period: Duration | NextTime,
    options: EveryOptions,
    handler: PeriodHandler,
  ) {
    const checked = checkedOptions('every', options, OPTIONS);
    const { lease = DEFAULT_LEASE, onProblem, signal, timeout } = checked;
    this.caller = caller;
    this.name = textKeyOf(name, 'the name of the schedule');
    this.times = typeof period === 'function' ? new DueTimes(period) : msOf(period, 'the period');
    this.leaseMs = msOf(lease, 'lease');
    this.timeoutMs = timeout === undefined ? null : msOf(timeout, 'timeout');
    this.handler = handler;
    this.leaving = new Cancellation(signal, caller.activity.ending);
    this.report = (problem) => caller.report(`the schedule ${name}`, problem, onProblem);
    this.errors = new ErrorBackoff(caller, this.leaving, this.report);
    caller.reportIfClosed(this.report);
    this.ended = caller.inForeground(() => this.run());
  }

  /** Starts no more runs in this process. Resolves once the present one has ended. */
  close(): Promise<void> {
    this.leaving.cancel(null);
    return this.ended;
  }

  /** Calls `close`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  private async run(): Promise<void> {
    const { caller, leaving, errors } = this;
    while (!leaving.aborted) {
      try {
        const sleepMs = await this.runIfDue();
        errors.clear();
        await caller.timers.pause(Math.min(sleepMs, SLEEP_MS_MAX), leaving);
      } catch (error) {
        await errors.endure(error);
      }
    }
  }

  /** Runs the function if a run is due and this process gets it. @returns how long to sleep, in ms */
  private async runIfDue(): Promise<number> {
    const { caller, key, leaseMs, times } = this;
    const holder = caller.host.newOwner();
    const timing = typeof times === 'number' ? [times] : await this.latestAndNext(times);
    const atMs = caller.host.leaseClock.now();
    const start = sentBy('db.every', START.command(key, [holder, leaseMs, ...timing]));
    const reply = caller.call<StartReply>(start);
    const [sleepMs, dropped, started] = await reply.catch(async (error: unknown) => {
      // A start whose reply was lost must not use an attempt.
      if (error instanceof UnknownOutcomeError && !this.leaving.aborted) {
        await this.record(PUT_BACK.command(key, [holder, -1, 0]));
        return [0, 0] as StartReply;
      }
      throw error;
    });
    if (dropped > 0) {
      const reason = `its process has died, or has lost the cluster, ${ATTEMPTS_MAX} times`;
      this.report(new Error(`the run for ${dropped} is dropped: ${reason}`));
    }
    if (started === undefined) return sleepMs;
    const ending = this.leaving.aborted ? INTERRUPTED : await this.attempt(holder, atMs, started);
    const command = this.commandAfter(ending, holder, started);
    if (command !== null) await this.record(command);
    return 0;
  }

  private async latestAndNext(times: DueTimes): Promise<readonly number[]> {
    const command = sentBy('db.every', POSITION.command(this.key, []));
    const [done, now] = await this.caller.call<[number, number]>(command);
    const latest = times.latest(done, now);
    return [latest, Math.min(times.after(latest), now + SLEEP_MS_MAX)];
  }

  private attempt(holder: string, atMs: number, [due, attempt, done]: Started): Promise<Ending> {
    const { caller, handler, key, leaseMs, name, times, timeoutMs } = this;
    if (this.last.due !== due) this.last = { due, transientFailures: 0 };
    const missed =
      typeof times === 'number'
        ? Math.ceil((due - done) / times) - 1
        : times.countBetween(done, due);
    const claim: Claim = {
      name: `the run for ${due}`,
      subject: { kind: 'schedule', name, id: String(due) },
      attempt,
      transientFailures: this.last.transientFailures,
      leaseMs,
      atMs,
      timeoutMs,
      renew: () => RENEW.command(key, [holder, leaseMs]),
      finish: FINISH.command(key, [holder]),
    };
    return new Attempt(caller, claim, this.errors, this.report).run((context) =>
      handler(Object.assign(context, { due, missed })),
    );
  }

  /** The command that records how an attempt has ended; null if there is nothing to record. */
  private commandAfter(
    ending: Ending,
    holder: string,
    [due, , , latest]: Started,
  ): readonly Argument[] | null {
    const finish = FINISH.command(this.key, [holder]);
    const retry = (delayMs: number) => PUT_BACK.command(this.key, [holder, -1, delayMs]);
    switch (ending.outcome) {
      case 'finished':
      case 'lost':
        return null;
      case 'interrupted':
        return retry(0);
      case 'postponed':
        return retry(ending.delayMs);
      case 'setback':
        return ++this.last.transientFailures >= TRANSIENT_FAILURES_MAX && latest > due
          ? finish
          : retry(ending.delayMs);
      case 'failed':
        // A run that has thrown isn't retried, but one that has lost its lease is.
        return ending.isLeaseLost ? PUT_BACK.command(this.key, [holder, 0, 0]) : finish;
    }
  }

  /** Sends a command until the cluster answers. Another instance may have the run by then. */
  private async record(command: readonly Argument[]): Promise<void> {
    try {
      await this.errors.persist(() => this.caller.command(sentBy('db.every', command)));
    } catch (error) {
      if (!isFenced(error)) throw error;
    }
  }
}

limitArguments('schedule', Schedule.prototype, { close: 0 });
