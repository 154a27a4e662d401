import type { Caller, HostSignal } from '../context/caller.ts';
import { isOutage } from '../context/outage.ts';
import { ConflictError, LockLostError, UnknownOutcomeError } from '../errors.ts';
import { Holding } from '../lock/holding.ts';
import { RENEW, type Renewable } from '../lock/lease.ts';
import type { Argument } from '../requests/argument.ts';
import { transact } from '../transactions/transact.ts';
import type { TransactionRun } from '../transactions/transaction-run.ts';
import { TransactionScope } from '../transactions/transaction-scope.ts';
import type { Trouble } from './trouble.ts';

/** What the function of a worker or a schedule gets for each run. */
export interface RunContext {
  /** The number of this attempt, starting at 1. */
  readonly attempt: number;
  /**
   * Aborted when the lease is lost, the time limit has passed, or the client ends. The run then counts
   * as unfinished, whether the function returns or throws.
   */
  readonly signal: HostSignal;
  /** A transaction whose writes commit together with the end of the run, so they happen exactly once. If
   *  another client changes what it has read, the function is called again. */
  readonly tx: TransactionScope;
}

/** A job, or a run of a schedule, that the cluster has assigned to this process. */
export interface Claim {
  /** The name of the job or schedule, for error messages. */
  readonly name: string;
  readonly attempt: number;
  readonly leaseMs: number;
  /** When the command that made the claim was sent, by the lease clock. */
  readonly atMs: number;
  /** The time limit of the function; null: there is none. */
  readonly timeoutMs: number | null;
  /** Builds the command that extends the lease. It returns 1 unless the claim is lost. */
  readonly renew: () => readonly Argument[];
  /** The command that records success. It fails with FENCED if the claim is lost. */
  readonly finish: readonly Argument[];
  /** Called when a commit was sent that can't conflict, so that the function won't be called again. */
  readonly onLastCommit?: () => void;
}

/**
 * - `over`: there is nothing left to do, because the run has committed or the claim is lost.
 * - `interrupted`: the function isn't to blame, so the attempt doesn't count.
 * - Otherwise the attempt has failed. `isLost`: because its lease couldn't be renewed.
 */
export type Ending = 'over' | 'interrupted' | { readonly error: unknown; readonly isLost: boolean };

const ENDED = new LockLostError('the run has ended');

/** Runs a function of the program under a lease, and commits its transaction with the claim's end. */
export class Attempt {
  private readonly caller: Caller;
  private readonly claim: Claim;
  private readonly trouble: Trouble;
  private readonly report: (problem: unknown) => void;
  /** Whether the function has asked for its signal. If not, it can't have stopped early because of it. */
  private hasSignal = false;
  /** Whether a commit may have been applied without a reply. */
  private isInDoubt = false;
  private hasReportedLoss = false;
  private timeout: Error | null = null;

  /** @param report gets the reason if the attempt fails or its claim is lost */
  constructor(caller: Caller, claim: Claim, trouble: Trouble, report: (problem: unknown) => void) {
    this.caller = caller;
    this.claim = claim;
    this.trouble = trouble;
    this.report = report;
  }

  /** Runs the function once under the claim's lease, and says how the attempt ended. Never rejects. */
  async run(run: (context: RunContext) => unknown): Promise<Ending> {
    const { caller, claim } = this;
    let { atMs } = claim;
    try {
      // If getting the claim took long, as in a failover, another process may have it by now.
      if (this.nowMs - atMs > claim.leaseMs * RENEW) {
        const isHeld = await this.trouble.persist(() => {
          atMs = this.nowMs;
          return this.renew();
        });
        if (!isHeld) return 'over';
      }
    } catch {
      return 'interrupted';
    }
    if (caller.activity.ending.aborted) return 'interrupted';
    const key = { renew: () => this.renew() };
    const holding = new Holding(caller, { name: claim.name, ttlMs: claim.leaseMs }, key, {
      atMs,
      token: claim.attempt,
    });
    // Unlike a lock, a claim is useless once the client is closed, because nothing can be committed.
    const { ending } = caller.activity;
    const onClose = () => caller.client.isClosed && holding.abandon(ending.reason);
    ending.addEventListener('abort', onClose);
    try {
      await transact(caller, {
        conflict: `${claim.name}: other clients kept changing the keys of its transaction`,
        body: (current) => this.body(holding, current, run),
        commit: (current) => this.commit(current),
      });
      return 'over';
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
    try {
      await caller.activity.during('holder', () => this.inTime(holding, async () => run(context)));
    } finally {
      stopped.removeEventListener('abort', reportLoss);
    }
    if (this.hasSignal && stopped.aborted) throw stopped.reason;
  }

  private async inTime(holding: Holding<Renewable>, run: () => Promise<unknown>): Promise<void> {
    const { name, timeoutMs } = this.claim;
    if (timeoutMs === null) return void (await run());
    const { ending } = this.caller.activity;
    const lateMs = this.nowMs + timeoutMs;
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
      const returned = () => (this.nowMs > lateMs && !ending.aborted ? timeOut() : resolve());
      void run().then(returned, reject).finally(cancel);
    });
  }

  /** Commits, and retries after outages. That is safe because the first commit that is applied ends the
   *  claim, so a second one is refused. */
  private async commit(current: TransactionRun): Promise<boolean> {
    const committed = this.trouble.persist(() =>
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
    return !(await this.trouble.persist(() => this.renew()));
  }

  private endingOf({ loss, stopped }: Holding<Renewable>, thrown: unknown): Ending {
    if (thrown instanceof Refused) {
      if (!this.isInDoubt && loss === null) this.report(thrown);
      return 'over';
    }
    const { activity, client } = this.caller;
    const obeys = stopped.aborted && (this.hasSignal || thrown === stopped.reason);
    if (obeys && loss !== null) return { error: loss, isLost: true };
    if (this.timeout === null) {
      if (obeys || client.isClosed || (activity.ending.aborted && isOutage(thrown)))
        return 'interrupted';
    }
    const error = this.timeout ?? thrown;
    this.report(error);
    return error instanceof ConflictError && error.message.startsWith(this.claim.name)
      ? 'interrupted'
      : { error, isLost: false };
  }

  private async renew(): Promise<boolean> {
    return (await this.caller.call(this.claim.renew())) === 1;
  }

  private get nowMs(): number {
    return this.caller.host.leaseClock.now();
  }
}

/** The cluster has refused a commit, because the claim is lost. */
class Refused extends LockLostError {}
