import type { Clock } from '../../platform/clock.ts';
import { type Keys, overlap } from '../../protocol/commands/written-keys.ts';
import { RESET_SCRIPT_MS, SCRIPT_MS, SLOW_LOGINS_MS } from '../constants.ts';
import type { Waiter } from '../tasks.ts';

/*
 * The commands of a client that has left run in their order of arrival. So a write waits for the clients
 * that left before it arrived, and for no others: no write starves or deadlocks. The wait depends on how
 * the client has left (lifecycle.ts):
 *
 *     departure   which writes wait                    until its writes are
 *     ──────────  ───────────────────────────────────  ───────────────────────────────────────────
 *     givenUp     all                                  applied or cancelled
 *     halfClosed  those that share a key with it       on their way, ahead of the waiting write
 *                 all, from `SCRIPT_MS` after it left  applied or cancelled
 *     stranger    those that share a key with it       as above, or until a password is refused
 *
 * Two exceptions keep one client from holding up all others:
 *
 * - A half-closed writer passes one whose writes have begun. Scripts would otherwise run one at a time.
 * - A client in the way is abandoned if it is guessing passwords, or if its connection broke long ago.
 */

export type Departure = 'givenUp' | 'halfClosed' | 'stranger';

export interface Writer extends Waiter {
  readonly isGuessing: boolean;
  readonly isHalfClosed: boolean;
  /** Whether its connection has broken. */
  readonly isReset: boolean;
  /** Whether it has sent a write to a node. */
  readonly hasBegun: boolean;
  /** Whether all its remaining writes are on their way to a node, which will append them in one turn. */
  readonly hasSentAll: boolean;
  /** The node of its link. */
  readonly node: unknown;
  /** The keys of its remaining writes. */
  writtenKeys(): Keys;
  /** Called when a later write has started. If its own link fails, it must not send its writes again. */
  noteFollower(): void;
  abandon(): void;
}

/** When a client left, or a write arrived. */
export interface Moment {
  /** The number of departures before it. */
  readonly count: number;
  readonly atMs: number;
}

interface Departed extends Moment {
  readonly client: Writer;
  readonly keys: Keys;
  departure: Departure;
  hasBegun: boolean;
  /** The writers to wake when this client may no longer be in their way. */
  readonly waiters: Set<Writer>;
}

/** The clients that have left while their writes may still be applied. */
export class Departures {
  /** The number of departures so far. */
  count = 0;
  private readonly clock: Clock;
  /** Oldest first. */
  private readonly unsettled = new Map<Writer, Departed>();
  /** Until this time, the nodes are assumed to delay logins because of a wrong password. */
  private slowLoginsUntilMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  get size(): number {
    return this.unsettled.size;
  }

  /** Records a client's state. @param departure null if no write of the client can be applied any more */
  update(client: Writer, departure: Departure | null): void {
    const known = this.unsettled.get(client);
    if (known === undefined) {
      if (departure === null) return;
      const [count, atMs, keys] = [this.count++, this.clock.now(), client.writtenKeys()];
      this.unsettled.set(client, {
        count,
        atMs,
        client,
        keys,
        departure,
        hasBegun: client.hasBegun,
        waiters: new Set(),
      });
      return;
    }
    const hasChanged = departure !== known.departure || client.hasBegun !== known.hasBegun;
    if (hasChanged || client.hasSentAll || client.isGuessing) wakeWaiters(known);
    known.hasBegun = client.hasBegun;
    if (departure === null) this.unsettled.delete(client);
    else known.departure = departure;
  }

  /** Called when a node refuses any client's password. */
  noteWrongPassword(): void {
    this.slowLoginsUntilMs = this.clock.now() + SLOW_LOGINS_MS;
    for (const one of this.unsettled.values()) if (one.departure === 'stranger') wakeWaiters(one);
  }

  /** Whether a write may start. If not, its client is woken when it should ask again. */
  allows(writer: Writer, arrival: Moment): boolean {
    if (this.unsettled.size === 0) return true;
    const keys = writer.writtenKeys();
    const nowMs = this.clock.now();
    const areLoginsSlow = nowMs < this.slowLoginsUntilMs;
    const ahead: Writer[] = [];
    let awaited: Departed | null = null;
    for (const one of this.unsettled.values()) {
      const { atMs, client, count, departure } = one;
      if (count >= arrival.count) break;
      if (departure === 'stranger' && areLoginsSlow) continue;
      const isOverdue = departure === 'halfClosed' && arrival.atMs - atMs > SCRIPT_MS;
      const mustSettle = departure === 'givenUp' || isOverdue;
      if (!mustSettle && !overlap(one.keys, keys)) continue;
      const isAhead = client.hasSentAll || (writer.isHalfClosed && client.hasBegun);
      if (!mustSettle && isAhead && client.node === writer.node) ahead.push(client);
      else awaited = one;
      const patienceMs = departure === 'givenUp' ? SCRIPT_MS : RESET_SCRIPT_MS;
      if (client.isGuessing || (client.isReset && nowMs - atMs > patienceMs)) client.abandon();
    }
    if (awaited !== null) awaited.waiters.add(writer);
    else for (const client of ahead) client.noteFollower();
    return awaited === null;
  }
}

function wakeWaiters({ waiters }: Departed): void {
  for (const writer of waiters) writer.wake();
  waiters.clear();
}
