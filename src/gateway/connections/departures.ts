import type { Clock } from '../../platform/clock.ts';
import { USUAL_WAIT_MAX_MS, USUAL_WAIT_MIN_MS } from '../constants.ts';
import type { Waiter } from '../tasks.ts';

/*
 * A program that has given up on `SET order pending` may write `paid` on a new connection. The first
 * write must then run first, or never. But a script that sends a command and closes hasn't given up, and
 * must delay no other client. So a write that was sent after a client had left waits as follows:
 *
 *     the client has                      the write waits for it
 *     ──────────────────────────────────  ────────────────────────────────────────────────────────────
 *     waited unusually long, or is gone   always
 *     only sent and closed                if a failure or a stall has come since, unless the write's
 *                                         own client has only sent and closed too
 *
 * A write waits only for clients that left before it arrived. So nothing starves, or waits in a circle.
 */

export type Departure = 'halfClosed' | 'givenUp';

export interface Writer extends Waiter {
  readonly isHalfClosed: boolean;
}

interface Leave {
  /** The value of `count` before the client left. */
  readonly number: number;
  readonly atMs: number;
}

/** How much a new measurement changes the average time of a write. */
const SMOOTHING = 1 / 8;

const oldestOf = (records: ReadonlyMap<Writer, Leave>): Leave | undefined =>
  records.size === 0 ? undefined : records.values().next().value;

/** The clients that have left while their writes may still be applied. */
export class Departures {
  /** The number of departures so far. */
  count = 0;
  private readonly clock: Clock;
  /** Oldest first. A half-closed client that is abandoned later is in both. */
  private readonly unsettled: Readonly<Record<Departure, Map<Writer, Leave>>> = {
    halfClosed: new Map(),
    givenUp: new Map(),
  };
  /** The writers that wait, each with the `count` at the arrival of its write. */
  private readonly waiters = new Map<Writer, number>();
  /** The `count` at the last failure or stall. */
  private troubledCount = 0;
  /** The average time from sending a write to its reply; null before the first. */
  private writeMs: number | null = null;
  private repliedAtMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  get size(): number {
    const { givenUp, halfClosed } = this.unsettled;
    return givenUp.size + halfClosed.size + this.waiters.size;
  }

  /** The longest wait for a reply that suggests no failure. */
  get usualWaitMs(): number {
    return Math.min(USUAL_WAIT_MIN_MS + 2 * (this.writeMs ?? 0), USUAL_WAIT_MAX_MS);
  }

  /** Records a client's state. @param departure null if no write of the client can be applied any more */
  update(client: Writer, departure: Departure | null): void {
    const { givenUp, halfClosed } = this.unsettled;
    if (departure !== null) {
      const records = this.unsettled[departure];
      if (!records.has(client))
        records.set(client, { number: this.count++, atMs: this.clock.now() });
      return;
    }
    const wasUnsettled = [halfClosed.delete(client), givenUp.delete(client)].includes(true);
    if (wasUnsettled) this.wakeAllowed();
  }

  /**
   * Whether a write may start. If not, its client is woken when it may.
   * @param count the value of `count` when the write arrived
   */
  allows(writer: Writer, count: number): boolean {
    this.detectStall();
    const isAllowed = count <= this.countAllowed(writer.isHalfClosed);
    if (!isAllowed) this.waiters.set(writer, count);
    return isAllowed;
  }

  /** Called when any client meets a failure. */
  noteFailure(): void {
    this.troubledCount = this.count;
  }

  /** Called while a half-closed client's write is unanswered. Its link alone may have stalled. */
  noteWait(waitedMs: number): void {
    if (waitedMs > USUAL_WAIT_MAX_MS + this.usualWaitMs) this.noteFailure();
  }

  /** Called when any client's write is answered. */
  noteReply(tookMs: number): void {
    this.detectStall();
    const averageMs = this.writeMs ?? tookMs;
    this.writeMs = averageMs + SMOOTHING * (tookMs - averageMs);
    this.repliedAtMs = this.clock.now();
  }

  /** A stall: a half-closed client has waited unusually long, and no write was answered meanwhile. */
  private detectStall(): void {
    const oldest = oldestOf(this.unsettled.halfClosed);
    if (oldest === undefined) return;
    const silentMs = this.clock.now() - Math.max(oldest.atMs, this.repliedAtMs);
    if (silentMs > this.usualWaitMs) this.noteFailure();
  }

  /** The writes that arrived up to this `count` may start. */
  private countAllowed(isHalfClosed: boolean): number {
    const givenUp = oldestOf(this.unsettled.givenUp)?.number ?? this.count;
    const halfClosed = oldestOf(this.unsettled.halfClosed)?.number ?? this.count;
    return isHalfClosed || halfClosed >= this.troubledCount
      ? givenUp
      : Math.min(givenUp, halfClosed);
  }

  private wakeAllowed(): void {
    const [ofHalfClosed, ofOthers] = [this.countAllowed(true), this.countAllowed(false)];
    for (const [writer, count] of this.waiters) {
      if (count > (writer.isHalfClosed ? ofHalfClosed : ofOthers)) continue;
      this.waiters.delete(writer);
      writer.wake();
    }
  }
}
