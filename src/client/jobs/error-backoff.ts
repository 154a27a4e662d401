import type { Caller } from '../context/caller.ts';
import { isOutage } from '../context/outage.ts';
import type { CancelSignal } from '../transport.ts';

const PAUSE_MS = 1000;

/** Lets a worker or a schedule outlast outages and refusals, and reports each of them once. */
export class ErrorBackoff {
  private readonly caller: Caller;
  private readonly leaving: CancelSignal;
  private readonly report: (problem: unknown) => void;
  /** Identifies the problem that was reported last; null: the cluster has answered since. */
  private reported: string | null = null;

  /** @param leaving a signal that ends the pauses and retries */
  constructor(caller: Caller, leaving: CancelSignal, report: (problem: unknown) => void) {
    this.caller = caller;
    this.leaving = leaving;
    this.report = report;
  }

  /** Notes that a command has succeeded. */
  clear(): void {
    this.reported = null;
  }

  /** Reports a problem unless it repeats the previous one, and pauses before the next try. */
  async endure(problem: unknown): Promise<void> {
    const { client, timers } = this.caller;
    const name = isOutage(problem) ? 'outage' : String(problem);
    if (name !== this.reported && !client.isClosed) this.report(problem);
    this.reported = name;
    await timers.pause(PAUSE_MS * (0.5 + client.transport.random() / 2), this.leaving);
  }

  /** Retries an idempotent call until the cluster answers, or the owner leaves. */
  async persist<T>(call: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        const result = await call();
        if (this.reported === 'outage') this.clear();
        return result;
      } catch (error) {
        if (!isOutage(error) || this.leaving.aborted) throw error;
        await this.endure(error);
      }
    }
  }
}
