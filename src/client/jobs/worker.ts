import { limitArguments } from '../checks/argument-counts.ts';
import { countOf } from '../checks/arguments.ts';
import { checkedOptions, listener, type OptionRules, orNull } from '../checks/option-check.ts';
import { byScore } from '../collections/score-pages.ts';
import type { Caller } from '../context/caller.ts';
import { Cancellation } from '../context/cancellation.ts';
import { isOutage } from '../context/outage.ts';
import { isPromise } from '../context/schema.ts';
import { UnknownOutcomeError } from '../errors.ts';
import { briefly } from '../lock/holding.ts';
import type { Argument } from '../requests/argument.ts';
import { checkedSignal } from '../requests/checks.ts';
import { sentBy } from '../requests/method-names.ts';
import type { CancelSignal } from '../transport.ts';
import { Attempt, INTERRUPTED, type RunContext } from './attempt.ts';
import { ErrorBackoff } from './error-backoff.ts';
import { Handlers } from './handlers.ts';
import { BATCH_MAX, HELD_BY, LEASE_EXPIRED, TAKE } from './queue-scripts.ts';
import type { QueueSettings } from './queue-settings.ts';
import { TakenJob } from './taken-job.ts';

/** What the function of `queue.work` knows about its job, besides the payload. */
export interface JobContext extends RunContext {
  /** The job's id. It is the same in each attempt, so it can be the idempotency key for effects outside
   *  DKVS. */
  readonly id: string;
}

/** The function that `queue.work` runs for each job. */
export type JobHandler<T> = (payload: T, job: JobContext) => unknown;

export interface WorkOptions {
  /** How many jobs this worker runs at the same time. Default: 1. */
  readonly concurrency?: number;
  /** Stops the worker, as `close` does. */
  readonly signal?: CancelSignal;
  /** Called if an attempt has failed, a lease is lost, or the cluster can't be reached. The worker goes
   *  on by itself. Default: a process warning. */
  readonly onProblem?: (error: Error, job: Pick<JobContext, 'id' | 'attempt'> | null) => void;
}

const OPTIONS: OptionRules<WorkOptions> = {
  concurrency: orNull(countOf),
  signal: checkedSignal,
  onProblem: listener,
};

/**
 * An idle worker checks its queue after half of this time or more, even if nothing has woken it. The
 * worker that was woken instead may have died, or a connection may have broken silently.
 */
const IDLE_MS_MAX = 60_000;
/**
 * A worker that has taken jobs, or has learned of a delayed one, wakes another worker to watch them too.
 * That one gets this head start. Otherwise the first often takes the wake-up back, and if it dies, the
 * jobs wait for an idle check.
 */
const HEAD_START_MS = 10;

type Taken = readonly [id: string, state: string, payload: string];
type TakeReply = readonly [Taken[], (readonly [id: string, attempts: number])[], waitMs: number];

/** Runs the jobs of a queue until it is closed. queue-scripts.ts explains how workers cooperate. */
export class Worker<T = unknown> {
  /** Resolves once the worker was closed, and its jobs have ended. Never rejects. */
  readonly ended: Promise<void>;
  private readonly caller: Caller;
  private readonly queue: QueueSettings<T>;
  private readonly handler: JobHandler<T>;
  private readonly onProblem: WorkOptions['onProblem'];
  private readonly owner: string;
  private readonly leaving: Cancellation;
  private readonly errors: ErrorBackoff;
  /** Tracks failures of the blocking wait for jobs, which can fail although all other commands
   *  succeed. */
  private readonly waitErrors: ErrorBackoff;
  private hasWaitFailed = false;
  /** Whether the last wait has ended with a wake-up. */
  private wasWoken = false;
  private takes = 0;
  /** The holder, as JSON, of a take whose reply was lost; null if there is none. */
  private doubtful: string | null = null;
  /** The jobs that have been taken, until the cluster knows how they have ended. */
  private readonly running = new Set<Promise<void>>();
  /** How many more handlers may run. */
  private room: number;
  private onRoom: () => void = () => {};

  /** @throws UsageError */
  constructor(caller: Caller, queue: QueueSettings<T>, handler: JobHandler<T>, given: WorkOptions) {
    const options = checkedOptions('work', given, OPTIONS);
    this.caller = caller;
    this.queue = queue;
    this.handler = handler;
    this.room = countOf(options.concurrency ?? 1, 'concurrency');
    this.onProblem = options.onProblem;
    this.owner = caller.host.newOwner();
    this.leaving = new Cancellation(options.signal, caller.activity.ending);
    this.leaving.addEventListener('abort', () => this.onRoom());
    const report = (problem: unknown) => this.report(problem, null);
    this.errors = new ErrorBackoff(caller, this.leaving, report);
    this.waitErrors = new ErrorBackoff(caller, this.leaving, report);
    caller.reportIfClosed(report);
    this.ended = caller.inForeground(() => this.run());
  }

  /** Takes no more jobs. Resolves once the running ones have ended, so a handler must not await it. */
  close(): Promise<void> {
    this.leaving.cancel(null);
    return this.ended;
  }

  /** Calls `close`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  private async run(): Promise<void> {
    const { leaving, running } = this;
    while (!leaving.aborted) {
      if (this.room === 0) {
        await new Promise<void>((resolve) => {
          this.onRoom = resolve;
        });
        continue;
      }
      try {
        const { isWatcher, jobs, waitMs } = await this.take(Math.min(this.room, BATCH_MAX));
        this.errors.clear();
        const wakesAnother = jobs.length > 0 || (this.wasWoken && isWatcher);
        this.wasWoken = false;
        const pauseMs = wakesAnother && waitMs > 2 * HEAD_START_MS ? HEAD_START_MS : 0;
        if (pauseMs > 0) await this.giveHeadStart(jobs);
        if (waitMs > 0 && !leaving.aborted) await this.wait(waitMs - pauseMs);
      } catch (error) {
        await this.errors.endure(error);
      }
    }
    // A leaving worker may be the one that watches for delayed jobs, or that was woken for a job. So it
    // tells the queue, and another worker takes over.
    const handedOver = this.takes > 0 && briefly(this.caller, this.take(0));
    await Promise.all([handedOver, ...running]);
  }

  /** Pauses for the head start. If it is for the leases of these jobs, it ends with them. */
  private async giveHeadStart(jobs: readonly Promise<void>[]): Promise<void> {
    const over = new Cancellation(this.leaving);
    if (jobs.length > 0) void Promise.all(jobs).then(() => over.cancel(null));
    await this.caller.timers.pause(HEAD_START_MS, over);
    over.detach();
  }

  /** Starts up to `wanted` jobs. `waitMs` says how long to wait before asking for more. */
  private async take(
    wanted: number,
  ): Promise<{ jobs: Promise<void>[]; waitMs: number; isWatcher: boolean }> {
    const { caller, owner, queue } = this;
    if (this.doubtful !== null) await this.undoTake(this.doubtful);
    const holder = JSON.stringify(`${owner}/${++this.takes}`);
    const atMs = caller.host.leaseClock.now();
    const idleMs = Math.ceil((IDLE_MS_MAX * (1 + caller.client.transport.random())) / 2);
    const args = [owner, holder, wanted, queue.attempts, queue.leaseMs, idleMs];
    const command = TAKE.command(queue.key, args);
    const reply = caller.call<TakeReply>(sentBy('queue.work', command));
    const [taken, dead, waitMs] = await reply.catch((error: unknown) => {
      if (error instanceof UnknownOutcomeError) this.doubtful = holder;
      throw error;
    });
    for (const [id, attempt] of dead) {
      this.report(new Error(`job ${id} has failed for good: ${LEASE_EXPIRED}`), { id, attempt });
    }
    const jobs = taken.map((job) => this.start(job, atMs));
    // A worker that got all the jobs it wanted isn't registered to watch for delayed ones, so it has to
    // ask again before it waits.
    return { jobs, waitMs: taken.length < wanted ? waitMs : 0, isWatcher: waitMs < idleMs };
  }

  /** Gives back the jobs of a take whose reply was lost, so that they needn't wait for their leases. */
  private async undoTake(holder: string): Promise<void> {
    const { caller, queue } = this;
    const read = <R>(args: readonly Argument[]) => caller.call<R>(args, { reads: 'log' });
    try {
      for await (const page of byScore(read, queue.key('running'), '-inf', '+inf')) {
        const command = HELD_BY.command(queue.key, [holder, ...page.map(({ member }) => member)]);
        const held = await caller.call<[id: string, state: string][]>(
          sentBy('queue.work', command),
        );
        const jobs = held.map(([id, state]) => new TakenJob(queue, id, state));
        await Promise.all(jobs.map((job) => caller.command(job.giveBack('first'))));
      }
    } catch (error) {
      if (isOutage(error)) throw error;
      this.report(error, null);
    }
    this.doubtful = null;
  }

  private async wait(ms: number): Promise<void> {
    const { caller, leaving, queue } = this;
    try {
      const options = { signal: leaving, isWakeUp: true };
      const reply = await caller.command(['BLPOP', queue.key('wake'), String(ms / 1000)], options);
      this.wasWoken = reply.kind !== 'null';
      this.hasWaitFailed = false;
      this.waitErrors.clear();
    } catch (error) {
      // A failover can break a blocking wait, so the first failure isn't reported. The next command shows
      // whether there is an outage.
      const isHarmless = leaving.aborted || (isOutage(error) && !this.hasWaitFailed);
      this.hasWaitFailed = true;
      if (!isHarmless) await this.waitErrors.endure(error);
    }
  }

  /** Resolves when the job has ended. */
  private start(job: Taken, atMs: number): Promise<void> {
    let hasRoom = false;
    const makeRoom = () => {
      if (!hasRoom) this.room++;
      hasRoom = true;
      this.onRoom();
    };
    this.room--;
    const ended = this.runJob(job, atMs, makeRoom).then(() => {
      this.running.delete(ended);
      makeRoom();
    });
    this.running.add(ended);
    return ended;
  }

  /**
   * Runs one attempt of a job, and records how it ended. Never rejects.
   * @param onLastCommit lets the request for the next job follow the commit, in the same round trip
   */
  private async runJob(
    [id, state, text]: Taken,
    atMs: number,
    onLastCommit: () => void,
  ): Promise<void> {
    const { caller, handler, queue, errors } = this;
    const { leaseMs, payloads } = queue;
    const job = new TakenJob(queue, id, state);
    const report = (problem: unknown) => this.report(problem, { id, attempt: job.attempt });
    const handle = (context: RunContext) => {
      // Each run gets its own copy of the payload, because an earlier run may have changed it.
      const payload = payloads.decode(text);
      const run = (value: T) => handler(value, Object.assign(context, { id }));
      return isPromise(payload) ? payload.then(run) : run(payload);
    };
    const attempt = new Attempt(caller, job.claim(atMs, onLastCommit), errors, report);
    const run = async () => (this.leaving.aborted ? INTERRUPTED : await attempt.run(handle));
    const ending = await (job.isSuspect ? Handlers.of(caller).runSuspect(leaseMs, run) : run());
    const command = typeof ending === 'number' ? job.giveBack(ending) : job.after(ending);
    if (command === null) return;
    // If the job can't be put back, it runs again when its lease expires.
    await errors.persist(() => caller.command(command)).catch((error) => errors.endure(error));
  }

  private report(problem: unknown, job: Pick<JobContext, 'id' | 'attempt'> | null): void {
    const { caller, onProblem, queue } = this;
    const where =
      job === null ? '' : `, job ${job.id}, attempt ${job.attempt} of ${queue.attempts}`;
    const listener = onProblem && ((error: Error) => onProblem(error, job));
    caller.report(`the queue ${queue.name}${where}`, problem, listener);
  }
}

limitArguments('worker', Worker.prototype, { close: 0 });
