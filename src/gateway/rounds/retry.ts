import type { Connection } from '../connections/connection.ts';
import { nap } from '../connections/links.ts';
import {
  HOPELESS_MS,
  PATIENCE_MS,
  RETRY_PAUSE_MAX_MS,
  RETRY_PAUSE_MS,
  SHORT_OUTAGE_MS,
} from '../constants.ts';
import type { Task } from '../tasks.ts';

/** How long some work has been held up. */
export type Patience =
  | 'patient'
  /** Commands that weren't applied get an error if the next attempt fails. */
  | 'last-attempt'
  /** The client may have given up, so nothing more is applied for it. */
  | 'abandoned';

export type Outcome =
  | 'done'
  /** A part of the work is done. */
  | 'progress'
  /** A link or a session was opened. The client may have left in the meantime. */
  | 'prepared'
  /** No node was asked. Something will wake the connection. */
  | 'wait'
  /** The node works, but has answered TRYAGAIN, as it does when its disk is full. */
  | 'declined'
  | 'failed';

export interface Work {
  /** Makes one attempt. The cluster has a destination, unless the patience has run out. */
  attempt(patience: Patience): Task<Outcome>;
}

/** The gateway's only retry loop. It repeats the work until that is done or gives up. */
export function* retry(connection: Connection, work: Work): Task {
  const { clock, cluster, counts } = connection.context;
  /** When the work began or last made progress, and when it first failed after that. */
  let sinceMs = clock.now();
  let failedAtMs = Number.POSITIVE_INFINITY;
  let declinedAtMs = Number.POSITIVE_INFINITY;
  let failures = 0;
  for (let nowMs = sinceMs; ; nowMs = clock.now()) {
    const isOutage = connection.delayedAtMs >= sinceMs && nowMs - sinceMs > SHORT_OUTAGE_MS;
    connection.isAbandoned ||= connection.hasInputEnded && isOutage;
    const isLast =
      cluster.isRefusing || nowMs - failedAtMs > PATIENCE_MS || nowMs - declinedAtMs > HOPELESS_MS;
    const patience = connection.isAbandoned ? 'abandoned' : isLast ? 'last-attempt' : 'patient';
    const { destination } = cluster;
    const mustWait = destination === null && patience === 'patient' && !connection.mustEnd;
    const outcome = mustWait ? 'wait' : yield* work.attempt(patience);
    if (outcome === 'done') return;
    if (outcome === 'prepared') continue;
    declinedAtMs =
      outcome === 'declined' ? Math.min(declinedAtMs, clock.now()) : Number.POSITIVE_INFINITY;
    if (outcome === 'progress') {
      sinceMs = clock.now();
      failedAtMs = Number.POSITIVE_INFINITY;
      failures = 0;
    } else if (outcome === 'failed' || outcome === 'declined') {
      counts.retries++;
      connection.delayedAtMs = clock.now();
      failedAtMs = Math.min(failedAtMs, clock.now());
      if (connection.mustEnd && failures++ === 0) continue;
      const untilMs = clock.now() + Math.min(RETRY_PAUSE_MS * ++failures, RETRY_PAUSE_MAX_MS);
      while (clock.now() < untilMs && cluster.destination === destination) yield* nap(connection);
    } else if (destination === null) {
      connection.delayedAtMs = nowMs;
      yield* nap(connection);
    } else {
      failedAtMs = Math.min(failedAtMs, nowMs);
      yield;
    }
  }
}
