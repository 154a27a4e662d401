import type { Timer } from '../../platform/clock.ts';
import type { Caller } from '../context/caller.ts';
import { aborted, Cancellation } from '../context/cancellation.ts';
import { ByteWindow } from './byte-window.ts';
import { RENEW } from './lease.ts';
import { RenewalBatches } from './renewal-batches.ts';

/** New values of held keys share the connection of the renewals, so few may be in flight. */
export const VALUE_BYTES_MAX = 128 * 1024;
/** Early renewals fill a round up to about this size. A larger one would stall the program. */
const ROUND_SIZE = 1000;

/** A lease, as its keeper sees it. All times are by the lease clock. */
export interface Kept {
  isRenewalDue(nowMs: number): boolean;
  /**
   * Renews the lease if it is time, and tells its holder if it is lost.
   * @param share of the TTL after which it is time
   * @returns when it needs the next check
   */
  keep(nowMs: number, share: number): number;
}

const ofClients = new WeakMap<Caller, Keeper>();

/**
 * Keeps all leases of a client: its locks, elections, held keys and jobs. One timer checks them all.
 * When a renewal is due, those that would soon follow come early. So leases fall into step, and share
 * commands.
 */
export class Keeper {
  readonly batches: RenewalBatches;
  readonly values: ByteWindow = new ByteWindow(VALUE_BYTES_MAX);
  private readonly caller: Caller;
  private readonly leases = new Set<Kept>();
  private timer: Timer | null = null;
  /** When the timer fires; infinite if none is set. */
  private checkAtMs = Number.POSITIVE_INFINITY;

  private constructor(caller: Caller) {
    this.caller = caller;
    this.batches = new RenewalBatches(caller);
  }

  static of(caller: Caller): Keeper {
    if (!ofClients.has(caller)) ofClients.set(caller, new Keeper(caller));
    return ofClients.get(caller)!;
  }

  add(lease: Kept, checkAtMs: number): void {
    this.leases.add(lease);
    this.checkBy(checkAtMs);
  }

  remove(lease: Kept): void {
    this.leases.delete(lease);
    if (this.leases.size > 0) return;
    this.timer?.cancel();
    this.checkAtMs = Number.POSITIVE_INFINITY;
  }

  /** Waits for the next multiple of this time. Lost keys thus wake together, and share commands. */
  async nextRound(everyMs: number, signal: Cancellation): Promise<void> {
    const atMs = (Math.floor(this.caller.host.leaseClock.now() / everyMs) + 1) * everyMs;
    const due = new Cancellation(signal);
    const keep = (nowMs: number) => {
      if (nowMs >= atMs) due.cancel(null);
      return Math.max(nowMs, atMs) + 1;
    };
    const waiter = { isRenewalDue: () => false, keep };
    this.add(waiter, atMs + 1);
    await aborted(due);
    this.remove(waiter);
  }

  /** Checks all leases at this time, or earlier. */
  checkBy(atMs: number): void {
    if (atMs >= this.checkAtMs || this.leases.size === 0) return;
    this.timer?.cancel();
    this.checkAtMs = atMs;
    this.timer = this.caller.timers.forLease(atMs, () => this.check());
  }

  private check(): void {
    this.checkAtMs = Number.POSITIVE_INFINITY;
    const nowMs = this.caller.host.leaseClock.now();
    let isRound = false;
    for (const lease of this.leases) isRound ||= lease.isRenewalDue(nowMs);
    const earlyShare = isRound ? Math.min(1 / 2, ROUND_SIZE / this.leases.size) : 0;
    const share = RENEW * (1 - earlyShare);
    let nextMs = Number.POSITIVE_INFINITY;
    for (const lease of this.leases) nextMs = Math.min(nextMs, lease.keep(nowMs, share));
    this.checkBy(nextMs);
  }
}
