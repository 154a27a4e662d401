import type { Gateway } from '../../gateway/gateway.ts';
import type { Clock, Timer } from '../../platform/clock.ts';
import type { GatewayListeners } from './gateway-listeners.ts';

/** The end of a stop's time is kept for closing the clients that are still inside a transaction. */
const CLOSING_MS = 500;

export interface StopTerms {
  /** How long the commands in flight may take, from when the gateway accepts no new ones. */
  readonly timeoutMs: number;
  /**
   * Whether the next gateway starts only when this one has ended, as under systemd. This one then keeps
   * serving while transactions are open. Otherwise, the next one may need the port immediately.
   */
  readonly successorWaits: boolean;
}

/** Closes a gateway's listeners, and lets its clients finish their transactions and commands. */
export class CleanStop {
  private readonly gateway: Pick<Gateway, 'awaitTransactions' | 'stop'>;
  private readonly listeners: Pick<GatewayListeners, 'close' | 'graceMs'>;
  private readonly clock: Clock;
  private readonly timers: Timer[] = [];

  constructor(gateway: CleanStop['gateway'], listeners: CleanStop['listeners'], clock: Clock) {
    this.gateway = gateway;
    this.listeners = listeners;
    this.clock = clock;
  }

  /** @param done gets true when all clients have finished, and false when the time is up */
  begin({ successorWaits, timeoutMs }: StopTerms, done: (isClean: boolean) => void): void {
    const { clock, gateway, listeners } = this;
    const transactionsMs = Math.max(timeoutMs - CLOSING_MS, timeoutMs / 2);
    const closeAtMs = clock.now() + transactionsMs;
    gateway.awaitTransactions(successorWaits ? transactionsMs - CLOSING_MS : 0, () => {
      listeners.close();
      this.after(timeoutMs, () => done(false));
      this.after(listeners.graceMs, () => gateway.stop(() => done(true), closeAtMs - clock.now()));
    });
  }

  cancel(): void {
    for (const timer of this.timers.splice(0)) timer.cancel();
  }

  private after(ms: number, task: () => void): void {
    this.timers.push(this.clock.timer(this.clock.now() + ms, task));
  }
}
