import type { Clock } from '../../platform/clock.ts';
import type { Log } from '../../platform/log.ts';

/** The least time between two log lines. */
const PAUSE_MS = 60_000;

/** Counts and logs the clients above the limit, because some libraries silently reconnect. */
export class RefusedClients {
  /** The number of clients refused since the gateway started. */
  count = 0;
  private readonly clock: Clock;
  private readonly log: Log;
  private quietUntilMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, log: Log) {
    this.clock = clock;
    this.log = log;
  }

  add(limit: number): void {
    const count = ++this.count;
    const nowMs = this.clock.now();
    if (nowMs < this.quietUntilMs) return;
    this.quietUntilMs = nowMs + PAUSE_MS;
    this.log({
      level: 'warn',
      event: 'gateway-full',
      message:
        `Refuses new clients at the limit of ${limit} (${count} refused since the start). ` +
        "Raise --max-clients, or look for programs that don't close their connections",
      fields: { limit, count },
    });
  }
}
