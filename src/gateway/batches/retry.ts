import type { Connection } from '../connections/connection.ts';
import { nap } from '../connections/links.ts';
import { type Outcome, Patience } from '../patience.ts';
import type { Task } from '../tasks.ts';

export interface Work {
  /** How long an outage may last before a client that has closed its side is abandoned. */
  readonly graceMs: number;
  attempt(patience: Patience): Task<Outcome>;
}

/** The gateway's only retry loop. It repeats attempts until the work succeeds or gives up. */
export function* retry(connection: Connection, work: Work): Task {
  const { clock, cluster, counts } = connection.context;
  const patience = new Patience(clock);
  for (;;) {
    if (connection.hasInputEnded && patience.isOutage(connection.failedAtMs, work.graceMs))
      connection.abandon();
    const { destination } = cluster;
    patience.beginAttempt(cluster.isRefusing);
    const outcome = yield* work.attempt(patience);
    if (outcome === 'done') return;
    if (outcome === 'prepared') continue;
    const resumeAtMs = clock.now() + patience.endAttempt(outcome);
    if (outcome === 'progress') continue;
    if (outcome === 'queued') {
      yield;
      continue;
    }
    if (outcome !== 'crowded') connection.noteFailure();
    if (outcome === 'leaderless') yield* nap(connection);
    else counts.retries++;
    while (clock.now() < resumeAtMs && cluster.destination === destination) yield* nap(connection);
  }
}
