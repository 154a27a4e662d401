import type { Connection } from '../connections/connection.ts';
import { nap } from '../connections/links.ts';
import { type Outcome, RetryBudget } from '../retry-budget.ts';
import type { Task } from '../tasks.ts';

export interface Work {
  /** How long an outage may last before a client that has closed its side is abandoned. */
  readonly graceMs: number;
  attempt(retries: RetryBudget): Task<Outcome>;
}

/** The gateway's only retry loop. It repeats attempts until the work succeeds or gives up. */
export function* retry(connection: Connection, work: Work): Task {
  const { clock, tracker, counts } = connection.context;
  const retries = new RetryBudget(clock);
  for (;;) {
    if (connection.hasInputEnded && retries.isOutage(connection.failedAtMs, work.graceMs))
      connection.abandon();
    const { destination } = tracker;
    retries.beginAttempt(tracker.isRefusing);
    const outcome = yield* work.attempt(retries);
    if (outcome === 'done') return;
    if (outcome === 'prepared') continue;
    const resumeAtMs = clock.now() + retries.endAttempt(outcome);
    if (outcome === 'progress') continue;
    if (outcome === 'queued' || outcome === 'heldUp') {
      yield;
      continue;
    }
    if (outcome !== 'crowded') connection.noteFailure();
    if (outcome === 'leaderless') yield* nap(connection);
    else counts.retries++;
    while (clock.now() < resumeAtMs && tracker.destination === destination) yield* nap(connection);
  }
}
