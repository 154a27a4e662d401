import type { Clock } from '../../../platform/clock.ts';
import type { Turns } from '../../../replica/turns.ts';
import {
  type Deferred,
  type DeferredConnection,
  DeferredReplies,
} from '../../requests/deferred-reply.ts';
import type { ServiceContext } from '../../service-context.ts';
import { TurnBudget } from './turn-budget.ts';

export interface Socket extends DeferredConnection {
  /** Continues with the input that has waited. */
  resume(): void;
  /** Sends what this turn has produced. */
  flush(): void;
}

/** Decides when the sockets of clients get to work in a turn, which is one pass of the node's event loop. */
export class ClientTurns {
  readonly budget: TurnBudget;
  private readonly clock: Clock;
  private readonly turns: Turns;
  private readonly deferred = new DeferredReplies<Socket>();
  private nowMs: number;
  /** The sockets whose input waits for the next turn. */
  private toResume: Socket[] = [];
  /** The sockets that have output to send at the end of the turn. */
  private toFlush: Pick<Socket, 'flush'>[] = [];

  constructor({ options: { clock, limits }, turns }: ServiceContext) {
    this.budget = new TurnBudget(clock, limits.commandsPerTurnMax);
    this.clock = clock;
    this.turns = turns;
    this.nowMs = clock.now();
  }

  /** The time when this turn began or input last arrived. */
  now(): number {
    return this.nowMs;
  }

  /** Updates `now`, and returns it. */
  readClock(): number {
    this.nowMs = this.clock.now();
    return this.nowMs;
  }

  // What a socket asks for.

  soon(): void {
    this.turns.soon();
  }

  resumeLater(socket: Socket): void {
    this.toResume.push(socket);
    this.turns.soon();
  }

  flushLater(socket: Pick<Socket, 'flush'>): void {
    this.toFlush.push(socket);
    this.turns.soon();
  }

  /** Has a deferred reply continued in later turns. */
  defer(socket: Socket, deferred: Deferred): void {
    if (deferred.schedule === undefined) this.deferred.add(socket);
    else deferred.schedule();
    this.turns.soon();
  }

  // The steps of a turn, in their order.

  /** Renews the budget. Input left over from the last turn is processed first. */
  begin(commandsMax: number): void {
    this.budget.renew(commandsMax);
    if (this.toResume.length === 0) return;
    const waiting = this.toResume;
    this.toResume = [];
    for (const socket of waiting) socket.resume();
  }

  continueDeferred(): void {
    if (this.deferred.proceed(this.nowMs)) this.turns.soon();
  }

  /** Sends what the turn has produced, in one write for each socket. */
  flush(): void {
    while (this.toFlush.length > 0) {
      const ready = this.toFlush;
      this.toFlush = [];
      for (const socket of ready) socket.flush();
    }
  }

  /** Whether a deferred reply is pending. Any event may complete it, so every event must cause a turn. */
  get hasDeferred(): boolean {
    return this.deferred.length > 0;
  }

  /** When a deferred reply needs a turn. */
  get wakeAtMs(): number {
    return this.deferred.wakeAtMs;
  }
}
