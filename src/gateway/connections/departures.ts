import type { Clock } from '../../platform/clock.ts';
import { SCRIPT_MS, USUAL_WAIT_MAX_MS, USUAL_WAIT_MIN_MS } from '../constants.ts';
import type { Waiter } from '../tasks.ts';

/*
 * A program that has given up on `SET order pending` may write `paid` on a new connection. The first
 * write must then run first, or never. But a script that sends a command and closes hasn't given up, and
 * must delay no other client. So a write that was sent after a client had left waits as follows:
 *
 *     the client has                      the write waits for it
 *     ──────────────────────────────────  ───────────────────────────────────────────────────────────
 *     waited unusually long, or is gone   always
 *     only sent and closed                if a failure or a stall has come since, or after `SCRIPT_MS`
 *
 * After a failure, that rule alone would run one script per round trip. So scripts that send at about the
 * same time don't wait for each other.
 *
 * After a wrong password, a node delays logins. That is no stall. And no write waits for a client that
 * has left and is guessing passwords: that client is abandoned instead.
 *
 * A write waits only for clients that left before it arrived. So no write starves or deadlocks.
 */

export type Departure = 'halfClosed' | 'givenUp';

export interface Writer extends Waiter {
  readonly isHalfClosed: boolean;
  readonly awaitsLogin: boolean;
  readonly isGuessing: boolean;
  abandon(): void;
}

/** When a client left, or a write arrived. */
export interface Moment {
  /** The number of departures before it. */
  readonly count: number;
  readonly atMs: number;
}

/** How much a new measurement changes the average time of a write. */
const SMOOTHING = 1 / 8;

const oldestOf = (records: ReadonlyMap<Writer, Moment>): Moment | undefined =>
  records.size === 0 ? undefined : records.values().next().value;

/** The clients that have left while their writes may still be applied. */
export class Departures {
  /** The number of departures so far. */
  count = 0;
  private readonly clock: Clock;
  /** Oldest first. A half-closed client that is abandoned later is in both. */
  private readonly unsettled: Readonly<Record<Departure, Map<Writer, Moment>>> = {
    halfClosed: new Map(),
    givenUp: new Map(),
  };
  /** Those of them that were guessing passwords. */
  private readonly guessers = new Set<Writer>();
  /** The writers that wait, each with the arrival of its write. */
  private readonly waiters = new Map<Writer, Moment>();
  /** The `count` at the last failure or stall. */
  private troubledCount = 0;
  /** The average time from sending a write to its reply; null before the first. */
  private writeMs: number | null = null;
  private repliedAtMs = Number.NEGATIVE_INFINITY;
  private wrongPasswordAtMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  get size(): number {
    const { givenUp, halfClosed } = this.unsettled;
    return givenUp.size + halfClosed.size + this.waiters.size;
  }

  /** The longest wait for a reply that is still normal. A longer wait suggests a failure. */
  get usualWaitMs(): number {
    return Math.min(USUAL_WAIT_MIN_MS + 2 * (this.writeMs ?? 0), USUAL_WAIT_MAX_MS);
  }

  /** Records a client's state. @param departure null if no write of the client can be applied any more */
  update(client: Writer, departure: Departure | null): void {
    const { givenUp, halfClosed } = this.unsettled;
    if (departure !== null) {
      const records = this.unsettled[departure];
      if (!records.has(client))
        records.set(client, { count: this.count++, atMs: this.clock.now() });
      if (!client.isGuessing) return;
      this.guessers.add(client);
      for (const [writer, arrival] of this.waiters) this.abandonIfInTheWay(client, writer, arrival);
      return;
    }
    this.guessers.delete(client);
    const wasUnsettled = [halfClosed.delete(client), givenUp.delete(client)].includes(true);
    if (wasUnsettled) this.wakeAllowed();
  }

  /** Whether a write may start. If not, its client is woken when it may. */
  allows(writer: Writer, arrival: Moment): boolean {
    this.detectStall();
    if (!this.mustWait(writer, arrival)) return true;
    this.waiters.set(writer, arrival);
    for (const guesser of this.guessers) this.abandonIfInTheWay(guesser, writer, arrival);
    return false;
  }

  /** Called when any client meets a failure. */
  noteFailure(): void {
    this.troubledCount = this.count;
  }

  /** Called when any client's write is answered. */
  noteReply(tookMs: number): void {
    this.detectStall();
    const averageMs = this.writeMs ?? tookMs;
    this.writeMs = averageMs + SMOOTHING * (tookMs - averageMs);
    this.repliedAtMs = this.clock.now();
  }

  /** Called when a node refuses any client's password. */
  noteWrongPassword(): void {
    this.wrongPasswordAtMs = this.clock.now();
  }

  private abandonIfInTheWay(guesser: Writer, writer: Writer, arrival: Moment): void {
    const { givenUp, halfClosed } = this.unsettled;
    const isInTheWay = this.mustWaitFor(
      givenUp.get(guesser),
      halfClosed.get(guesser),
      writer,
      arrival,
    );
    if (!isInTheWay || !guesser.isGuessing) return;
    guesser.abandon();
    guesser.wake();
  }

  /** A stall: a half-closed client has waited unusually long, and no write was answered meanwhile. */
  private detectStall(): void {
    const { halfClosed } = this.unsettled;
    if (halfClosed.size === 0) return;
    const nowMs = this.clock.now();
    const areLoginsDelayed = nowMs - this.wrongPasswordAtMs < SCRIPT_MS;
    for (const [client, { atMs }] of halfClosed) {
      if (areLoginsDelayed && client.awaitsLogin) continue;
      if (nowMs - Math.max(atMs, this.repliedAtMs) > this.usualWaitMs) this.noteFailure();
      return;
    }
  }

  private mustWait(writer: Writer, arrival: Moment): boolean {
    const { givenUp, halfClosed } = this.unsettled;
    return this.mustWaitFor(oldestOf(givenUp), oldestOf(halfClosed), writer, arrival);
  }

  private mustWaitFor(
    givenUp: Moment | undefined,
    script: Moment | undefined,
    writer: Writer,
    { atMs, count }: Moment,
  ): boolean {
    if (givenUp !== undefined && givenUp.count < count) return true;
    if (script === undefined || script.count >= count) return false;
    if (script.count >= this.troubledCount) return atMs - script.atMs > SCRIPT_MS;
    return !writer.isHalfClosed || atMs - script.atMs > this.usualWaitMs;
  }

  private wakeAllowed(): void {
    for (const [writer, arrival] of this.waiters) {
      if (this.mustWait(writer, arrival)) continue;
      this.waiters.delete(writer);
      writer.wake();
    }
  }
}
