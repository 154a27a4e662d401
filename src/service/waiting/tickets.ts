import { NULL_ARRAY, type Reply } from '../../base/replies/reply.ts';
import { splitFullName } from '../../kv/changes/awaited-keys.ts';
import type { StateView } from '../../kv/state-view.ts';
import type { Clock, Timer } from '../../platform/clock.ts';
import type { Requester } from '../requests/request.ts';
import type { Demand } from './demand.ts';
import { waitBytes } from './room.ts';
import type { Waiter, WaitQueue, WaitQueues } from './wait-queues.ts';

/*
 * A gateway serves a blocking pop with several requests: attempts in its session, and ONCE WAIT between
 * them. A *ticket* makes them one waiter. It keeps the client's position in the queues from the first
 * attempt to the last, so the client that has waited longest gets the element.
 *
 * An attempt that would take an element from an earlier waiter is *turned away*: it only asks its session
 * whether an earlier copy was applied, and otherwise gets null.
 */

/** How long an element is reserved for a client that ONCE WAIT has woken. Then the next client is
 *  woken. */
export const TAKE_MS = 250;

/** The connection that holds a ticket. */
interface Holder {
  readonly requester: Pick<Requester, 'sender'>;
  /** The memory of its ticket, for the ledger; 0 if it has none. */
  ticketBytes: number;
}

/** What tickets need of `WaitingCommands`. */
interface Scheduler {
  readonly clock: Clock;
  readonly machine: StateView;
  readonly queues: WaitQueues;
  /** Checks the waiter's keys again in this turn. */
  recheck(waiter: Waiter): void;
}

export class Ticket implements Waiter {
  readonly demand: Demand;
  queues: readonly WaitQueue[] = [];
  /** Whether the keys were seen empty. Only then may the pop return null at its timeout. */
  hasFoundNothing = false;
  /** Whether the pop has timed out before the keys were seen empty. Its next attempt must then not be
   *  turned away. */
  isDue = false;
  /** The reply with which CLIENT UNBLOCK has ended the pop, if it came between two requests. */
  unblockedWith: Reply | null = null;
  private readonly holder: Holder;
  private readonly scheduler: Scheduler;
  /** The ONCE WAIT in progress. */
  private wait: { wake(): void } | null = null;
  /** Runs while the node waits for the gateway's next request. */
  private timer: Timer | null = null;

  constructor(holder: Holder, demand: Demand, scheduler: Scheduler) {
    this.holder = holder;
    this.demand = demand;
    this.scheduler = scheduler;
  }

  get portion(): number {
    return this.holder.requester.sender?.hasEnded ? 0 : this.demand.portion;
  }

  get hasPosition(): boolean {
    return this.queues.length > 0;
  }

  wake(): void {
    this.wait?.wake();
  }

  /** Called when a request of the pop arrives. @param wait null for an attempt */
  arrive(wait: { wake(): void } | null): void {
    this.timer?.cancel();
    this.timer = null;
    this.wait = wait;
    if (!this.hasPosition) this.scheduler.queues.joinAll(this);
  }

  /** Called when a request is answered, and the gateway should send the next one. */
  expectRequest(): void {
    const { clock } = this.scheduler;
    this.wait = null;
    this.timer?.cancel();
    this.timer = clock.timer(clock.now() + TAKE_MS, () => this.lapse());
  }

  leave(): void {
    this.timer?.cancel();
    this.wait = null;
    this.scheduler.queues.leaveAll(this);
    this.scheduler.recheck(this);
  }

  /** Called when the gateway's next request hasn't come in time. The gateway may be dead and hold many
   *  more tickets. So each lapse wakes two waiters, which makes all those tickets lapse soon. */
  private lapse(): void {
    const stocked = this.queues.filter((queue) => this.supplyOf(queue) > 0);
    this.leave();
    for (const { waiters } of stocked) {
      let left = 2;
      for (const waiter of waiters) {
        if (!(waiter instanceof Ticket) || waiter.wait === null) continue;
        waiter.wake();
        if (--left === 0) break;
      }
    }
  }

  /** Whether the attempt that has just arrived must take nothing. */
  get isTurnedAway(): boolean {
    if (this.unblockedWith !== null) return true;
    const open = this.queues.filter((queue) => !this.isReserved(queue));
    const isBehind = open.length < this.queues.length && open.every((queue) => this.isEmpty(queue));
    return isBehind && !this.isDue;
  }

  get areKeysEmpty(): boolean {
    return this.hasPosition && this.queues.every((queue) => this.isEmpty(queue));
  }

  /** Whether earlier waiters will take all elements of the key, or its next element if it is empty. */
  private isReserved(queue: WaitQueue): boolean {
    if (queue.want.kind !== 'elements' || this.hasOtherType(queue)) return false;
    let left = Math.max(this.supplyOf(queue), 1);
    for (const waiter of queue.waiters) {
      if (waiter === this) break;
      left -= waiter.portion;
      if (left <= 0) return true;
    }
    return false;
  }

  private isEmpty(queue: WaitQueue): boolean {
    return (
      queue.want.kind === 'elements' && !this.hasOtherType(queue) && this.supplyOf(queue) === 0
    );
  }

  private hasOtherType({ key, want }: WaitQueue): boolean {
    const { machine } = this.scheduler;
    return want.kind === 'elements' && machine.hasOtherType(...splitFullName(key), want.type);
  }

  private supplyOf({ key, want }: WaitQueue): number {
    return this.scheduler.machine.supplyOf(...splitFullName(key)).for(want).count;
  }
}

/** The tickets of a node. A connection has at most one. */
export class Tickets {
  private readonly scheduler: Scheduler;
  private readonly byHolder = new WeakMap<object, Ticket>();

  constructor(scheduler: Scheduler) {
    this.scheduler = scheduler;
  }

  /** The ticket of the connection's current pop, or a new one if this request begins a different pop. */
  take(holder: Holder, demand: Demand): Ticket {
    const held = this.byHolder.get(holder);
    if (held !== undefined && this.scheduler.queues.areSame(held.demand, demand)) return held;
    held?.leave();
    const ticket = new Ticket(holder, demand, this.scheduler);
    this.byHolder.set(holder, ticket);
    holder.ticketBytes = waitBytes(demand.wants.length);
    return ticket;
  }

  /** Called when a request of the pop is answered. @param continues whether the pop isn't over */
  answered(holder: Holder, ticket: Ticket, continues: boolean): void {
    if (this.byHolder.get(holder) !== ticket) return;
    if (continues) ticket.expectRequest();
    else this.drop(holder);
  }

  drop(holder: Holder): void {
    const ticket = this.byHolder.get(holder);
    this.byHolder.delete(holder);
    holder.ticketBytes = 0;
    ticket?.leave();
  }

  /** Ends a pop that isn't in ONCE WAIT, unless its attempt in flight takes an element.
   *  @returns false if the connection has no such pop */
  unblock(holder: object, instead: Reply | null): boolean {
    const ticket = this.byHolder.get(holder);
    if (ticket?.hasPosition !== true || ticket.unblockedWith !== null) return false;
    ticket.unblockedWith = instead ?? NULL_ARRAY;
    return true;
  }
}
