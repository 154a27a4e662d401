import { type Caller, errorFrom, type HostSignal } from '../context/caller.ts';
import { isOutage } from '../context/outage.ts';
import { clusterFaultIn, retryPauseMs } from '../context/transient-failure.ts';
import { ConflictError, LockLostError, UnknownOutcomeError } from '../errors.ts';
import { Holding } from '../lock/holding.ts';
import { Keeper } from '../lock/keeper.ts';
import { RENEW, type Renewable } from '../lock/lease.ts';
import type { JobReport } from '../reports.ts';
import type { Argument } from '../requests/argument.ts';
import { sentBy } from '../requests/method-names.ts';
import { transact } from '../transactions/transact.ts';
import type { TransactionRun } from '../transactions/transaction-run.ts';
import { TransactionScope } from '../transactions/transaction-scope.ts';
import type { ErrorBackoff } from './error-backoff.ts';
import { isPermanent, isPostponement } from './handler-errors.ts';
import { Handlers } from './handlers.ts';

/** What the function of a worker or a schedule gets for each run. */
export interface RunContext {
  /** The number of this attempt, starting at 1. */
  readonly attempt: number;
  /**
   * Aborted when the lease is lost, the time limit has passed, or the client ends. If the function has
   * accessed `signal`, the run then counts as unfinished, whether the function returns or throws.
   */
  readonly signal: HostSignal;
  /**
   * A transaction whose writes commit together with the end of the run, so they happen exactly once. If
   * another client changes what it has read, the function is called again. After ten calls, or calls of
   * one second in total, that is a transient failure, and the run pauses first.
   */
  readonly tx: TransactionScope;
}

/** A job, or a run of a schedule, that the cluster has assigned to this process. */
export interface Claim {
  /** The name of the job or schedule, for error messages. */
  readonly name: string;
  readonly subject: Pick<JobReport, 'kind' | 'name' | 'id'>;
  readonly attempt: number;
  /** How many transient failures the job or run has had. */
  readonly transientFailures: number;
  readonly leaseMs: number;
  /** When the command that made the claim was sent, by the lease clock. */
  readonly atMs: number;
  /** The time limit of the function; null: there is none. */
  readonly timeoutMs: number | null;
  /** Builds the command that extends the lease. It returns 1 unless the claim is lost. */
  readonly renew: () => readonly Argument[];
  /** For a job that is only reserved: a command like `renew` that also records the start. */
  readonly start?: readonly Argument[] | undefined;
  /** The command that records success. It fails with FENCED if the claim is lost. */
  readonly finish: readonly Argument[];
  /** Called when a commit was sent that can't conflict, so that the function won't be called again. */
  readonly onLastCommit?: () => void;
}

/** How an attempt has ended. Only `failed` counts against the attempts of a job. */
export type Ending =
  /** There is nothing left to do. */
  | { readonly outcome: 'finished' | 'lost' }
  /** This process is leaving or busy, so another one should take over at once. */
  | { readonly outcome: 'interrupted' }
  | { readonly outcome: 'postponed'; readonly delayMs: number }
  /** The cluster or other clients are to blame. */
  | { readonly outcome: 'setback'; readonly error: Error; readonly delayMs: number }
  /** `isLeaseLost`: it has failed because its lease couldn't be renewed. */
  | { readonly outcome: 'failed'; readonly error: Error; readonly isLeaseLost: boolean };

export const INTERRUPTED: Ending = { outcome: 'interrupted' };

/** A conflict is a transient failure once the function has been called this often, or has run this long
 *  in all. Until then it is called again at once. */
const CALLS_MAX = 10;
const CALLS_MS_MAX = 1000;
/** After this many transient failures, an outage fails the attempt. The worker has reached its cluster
 *  after each, so the function probably asks another one, or asks too much. */
const TRANSIENT_FAILURES_MAX = 10;

const ENDED = new LockLostError('the run has ended');

/** Runs a function of the program under a lease, and commits its transaction with the claim's end. */
export class Attempt {
  private readonly caller: Caller;
  private readonly claim: Claim;
  private readonly errors: ErrorBackoff;
  private readonly handlers: Handlers;
  private readonly report: (problem: unknown) => void;
  /** Whether the function has asked for its signal. If not, it can't have stopped early because of it. */
  private hasSignal = false;
  /** Whether a commit may have been applied without a reply. */
  private isInDoubt = false;
  private hasReportedLoss = false;
  private timeout: Error | null = null;
  /** How often the function was called, and how long those calls took. */
  private calls = 0;
  private callsMs = 0;
  /** The error for too many conflicts. The function's own transactions may throw others. */
  private conflict: ConflictError | null = null;
  /** The `PermanentError` of the function. It stands if an outage prevents the check of its reads. */
  private permanent: unknown = null;

  /** @param report gets the reason if the attempt fails or its claim is lost */
  constructor(
    caller: Caller,
    claim: Claim,
    errors: ErrorBackoff,
    report: (problem: unknown) => void,
  ) {
    this.caller = caller;
    this.claim = claim;
    this.errors = errors;
    this.handlers = Handlers.of(caller);
    this.report = report;
  }

  /** Runs the function under the claim's lease, and says how the attempt ended. Never rejects. */
  async run(run: (context: RunContext) => unknown): Promise<Ending> {
    const { caller, claim, handlers } = this;
    let { atMs } = claim;
    const isStale = () => this.nowMs - atMs > claim.leaseMs * RENEW;
    try {
      // If getting the claim took long, as in a failover, another process may have it by now.
      if (claim.start !== undefined || isStale()) {
        const isHeld = await this.errors.persist(() => {
          atMs = this.nowMs;
          return this.renew(claim.start);
        });
        if (!isHeld) return { outcome: 'lost' };
      }
    } catch (error) {
      return isOutage(error) ? INTERRUPTED : this.endingByError(errorFrom(error));
    }
    while (handlers.needPause) {
      const paused = handlers.nextTurn();
      // Other handlers are using up the lease.
      if (isStale()) return INTERRUPTED;
      await paused;
    }
    if (caller.activity.ending.aborted) return INTERRUPTED;
    const channel = caller.client.transport.reports?.job;
    if (!channel?.hasSubscribers) return await this.underLease(atMs, run);
    const startMs = this.nowMs;
    const ending = await this.underLease(atMs, run);
    channel.publish({
      ...claim.subject,
      attempt: claim.attempt,
      calls: this.calls,
      durationMs: this.nowMs - startMs,
      outcome: ending.outcome,
      error: 'error' in ending ? ending.error : null,
    });
    return ending;
  }

  private async underLease(atMs: number, run: (context: RunContext) => unknown): Promise<Ending> {
    const { caller, claim } = this;
    const key = { renew: () => this.renewWithOthers() };
    const holding = new Holding(caller, { name: claim.name, ttlMs: claim.leaseMs }, key, {
      atMs,
      token: claim.attempt,
    });
    // Unlike a lock, a claim is useless once the client is closed, because nothing can be committed.
    const { ending } = caller.activity;
    const onClose = () => caller.client.isClosed && holding.abandon(ending.reason);
    ending.addEventListener('abort', onClose);
    const conflict = `${claim.name}: other clients keep changing what its transaction reads`;
    try {
      await transact(caller, {
        method: claim.subject.kind === 'queue' ? 'queue.work' : 'db.every',
        isBackground: true,
        conflict,
        body: (current) => this.body(holding, current, run),
        commit: (current) => this.commit(current),
        onConflict: (isLast) => {
          this.permanent = null;
          if (!isLast && this.calls < CALLS_MAX && this.callsMs < CALLS_MS_MAX) return;
          this.conflict = new ConflictError(conflict);
          throw this.conflict;
        },
      });
      return { outcome: 'finished' };
    } catch (error) {
      return this.endingOf(holding, error);
    } finally {
      ending.removeEventListener('abort', onClose);
      holding.abandon(ENDED);
    }
  }

  private async body(
    holding: Holding<Renewable>,
    current: TransactionRun,
    run: (context: RunContext) => unknown,
  ): Promise<void> {
    const { caller, claim } = this;
    const { stopped } = holding;
    const reportLoss = () => {
      if (holding.loss === null || this.hasReportedLoss) return;
      this.hasReportedLoss = true;
      this.report(holding.loss);
    };
    // A function that is called again after a conflict needs a lease that is still valid.
    holding.check();
    reportLoss();
    if (stopped.aborted) throw stopped.reason;
    // The command that finishes the job comes before the function's writes, so that the function can add
    // a new job with the same id.
    current.fence(
      claim.finish,
      () => new Refused(`${claim.name} was removed, or given to another`),
    );
    const takeSignal = () => {
      this.hasSignal = true;
      return holding.signal;
    };
    const context: RunContext = {
      attempt: claim.attempt,
      tx: new TransactionScope(caller, current),
      get signal() {
        return takeSignal();
      },
    };
    // The loss is reported at once, because the function may never return.
    stopped.addEventListener('abort', reportLoss);
    const { reports } = caller.client.transport;
    const handler = () => run(context);
    const call = () =>
      this.handlers.call(() => (reports?.inOwnContext ? reports.inOwnContext(handler) : handler()));
    const startMs = this.nowMs;
    this.calls++;
    try {
      await caller.activity.during('handler', () => this.inTime(holding, call));
    } catch (error) {
      if (isPermanent(error)) this.permanent = error;
      throw error;
    } finally {
      this.callsMs += this.nowMs - startMs;
      stopped.removeEventListener('abort', reportLoss);
    }
    if (this.hasSignal && stopped.aborted) throw stopped.reason;
  }

  /** @param run returns the time that the function itself has taken */
  private async inTime(holding: Holding<Renewable>, run: () => Promise<number>): Promise<void> {
    const { name, timeoutMs } = this.claim;
    if (timeoutMs === null) return void (await run());
    const { ending } = this.caller.activity;
    await new Promise<void>((resolve, reject) => {
      const timeOut = () => {
        this.timeout ??= new Error(`${name} has timed out after ${timeoutMs} ms`);
        cancel();
        reject(this.timeout);
        holding.stop(this.timeout);
      };
      const timer = this.caller.timers.forProgram(timeoutMs, timeOut);
      // The timeout is cancelled when the client ends, because ending has its own time limit, and this
      // timer would keep the process running.
      const cancel = () => {
        timer.cancel();
        ending.removeEventListener('abort', cancel);
      };
      ending.addEventListener('abort', cancel);
      // A function that blocks the process returns before the timer can fire.
      const returned = (ownMs: number) =>
        ownMs > timeoutMs && !ending.aborted ? timeOut() : resolve();
      void run().then(returned, reject).finally(cancel);
    });
  }

  /** Commits, and retries after outages. That is safe because the first commit that is applied ends the
   *  claim, so a second one is refused. */
  private async commit(current: TransactionRun): Promise<boolean> {
    const committed = this.errors.persist(() =>
      current.commit().catch((error: unknown) => {
        this.isInDoubt ||= error instanceof UnknownOutcomeError;
        throw error;
      }),
    );
    if (current.keys.length === 0) this.claim.onLastCommit?.();
    const isCommitted = await committed;
    if (isCommitted || !this.isInDoubt) return isCommitted;
    // The conflict may come from an earlier copy of this same commit. If the claim is gone, that copy is
    // taken to have been applied.
    return !(await this.errors.persist(() => this.renew()));
  }

  private endingOf({ loss, stopped }: Holding<Renewable>, thrown: unknown): Ending {
    if (thrown instanceof Refused) {
      if (!this.isInDoubt && loss === null) this.report(thrown);
      // An earlier copy of the commit may have ended the claim.
      return { outcome: this.isInDoubt && loss === null ? 'finished' : 'lost' };
    }
    if (this.permanent !== null) return this.endingByError(errorFrom(this.permanent));
    const { activity, client } = this.caller;
    const obeys = stopped.aborted && (this.hasSignal || thrown === stopped.reason);
    if (obeys && loss !== null) {
      const isExcused = this.calls === 0 && this.claim.transientFailures < TRANSIENT_FAILURES_MAX;
      return isExcused
        ? this.transientFailure(loss)
        : { outcome: 'failed', error: loss, isLeaseLost: true };
    }
    if (this.timeout !== null) return this.endingByError(this.timeout);
    if (obeys || client.isClosed || (activity.ending.aborted && isOutage(thrown)))
      return INTERRUPTED;
    return this.endingByError(errorFrom(thrown));
  }

  /** Decides whether the function is to blame for an error, and reports it. */
  private endingByError(error: Error): Ending {
    if (isPostponement(error)) return { outcome: 'postponed', delayMs: error.delayMs };
    this.report(error);
    const fault = isPermanent(error) ? null : clusterFaultIn(error);
    const isExcused =
      error === this.conflict ||
      fault === 'no space' ||
      (fault === 'outage' && this.claim.transientFailures < TRANSIENT_FAILURES_MAX);
    return isExcused
      ? this.transientFailure(error)
      : { outcome: 'failed', error, isLeaseLost: false };
  }

  private transientFailure(error: Error): Ending {
    const delayMs = retryPauseMs(
      this.claim.transientFailures,
      this.caller.client.transport.random(),
    );
    return { outcome: 'setback', error, delayMs };
  }

  private async renewWithOthers(): Promise<boolean> {
    const { batches } = Keeper.of(this.caller);
    const { reply } = await batches.send({
      lease: this,
      kind: 'job',
      command: this.claim.renew(),
    });
    return reply?.kind === 'integer' && reply.value === 1;
  }

  /** Renews the claim after the earlier commands on its keys, such as a commit. */
  private async renew(command = this.claim.renew()): Promise<boolean> {
    return (await this.caller.call(sentBy('the renewal of', command))) === 1;
  }

  private get nowMs(): number {
    return this.caller.host.leaseClock.now();
  }
}

/** The cluster has refused a commit, because the claim is lost. */
class Refused extends LockLostError {}
