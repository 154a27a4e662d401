import type { Clock, Timer } from '../../platform/clock.ts';
import { pause } from '../pause.ts';
import { type CancelSignal, inBackground, type Transport } from '../transport.ts';
import type { DatabaseHost } from './caller.ts';
import { Cancellation } from './cancellation.ts';

type TimerClock = Pick<Clock, 'now' | 'timer'>;

/** After a suspension of the machine, a timer of leases that is due fires within this time. */
const WAKE_CHECK_MS = 100;

/**
 * All timers of a `Database`, so that none outlives `close`. A test checks that no other part of it sets
 * a timer on a clock.
 *
 * Each timer ends a wait. If `close` only cancelled it, that wait would last forever. So after `close`,
 * every timer is due: it fires in a microtask, and its owner finds the client closed.
 */
export class Timers {
  private readonly clock: Clock;
  private readonly idleClock: Clock;
  private readonly host: DatabaseHost;
  /** For each timer that is set, the function that fires it. */
  private readonly pending = new Set<() => void>();
  private isClosed = false;

  constructor(transport: Transport, host: DatabaseHost) {
    this.clock = transport.clock;
    this.idleClock = inBackground(transport).clock;
    this.host = host;
  }

  /** Sleeps for this many ms. @param signal ends the pause early, without an error */
  pause(ms: number, signal?: CancelSignal): Promise<void> {
    return pause(this.tracked(this.clock), ms, signal);
  }

  /** Waits until a promise has settled, for this many ms at most. @returns whether it has */
  async waitFor(promise: Promise<unknown>, ms: number): Promise<boolean> {
    const settled = new Cancellation();
    const end = () => settled.cancel(null);
    promise.then(end, end);
    await this.pause(ms, settled);
    return settled.aborted;
  }

  /** Like `pause`, but the process may end meanwhile. */
  pauseInBackground(ms: number, signal: CancelSignal): Promise<void> {
    return pause(this.tracked(this.idleClock), ms, signal);
  }

  /** Starts a timer on the clock of leases, which goes on while the machine is suspended. */
  forLease(atMs: number, callback: () => void): Timer {
    const { leaseClock } = this.host;
    return this.track(callback, (fire) => {
      // The host's timers stop during a suspension, so a long wait is made of short ones.
      const wait = (): Timer => {
        const wakeAtMs = leaseClock.now() + WAKE_CHECK_MS;
        if (atMs <= wakeAtMs) return leaseClock.timer(atMs, fire);
        return leaseClock.timer(wakeAtMs, () => {
          if (leaseClock.now() >= atMs) fire();
          else timer = wait();
        });
      };
      let timer = wait();
      return () => timer.cancel();
    });
  }

  /** Starts a timer that limits the wait for a function of the program. A simulated clock may stand still
   *  while that function runs, so real time counts, too. */
  forProgram(ms: number, callback: () => void): Timer {
    const { clock, host } = this;
    return this.track(callback, (fire) => {
      const timers = [clock.timer(clock.now() + ms, fire), host.realTimer?.(ms, fire)];
      return () => {
        for (const timer of timers) timer?.cancel();
      };
    });
  }

  /** Keeps the process running until the returned function is called, or the client is closed. */
  keepRunning(): () => void {
    return this.track(
      () => {},
      () => this.host.keepRunning(),
    ).cancel;
  }

  close(): void {
    this.isClosed = true;
    for (const fire of this.pending) void Promise.resolve().then(fire);
  }

  private tracked(clock: TimerClock): TimerClock {
    return {
      now: () => clock.now(),
      timer: (atMs, callback) =>
        this.track(callback, (fire) => {
          const timer = clock.timer(atMs, fire);
          return () => timer.cancel();
        }),
    };
  }

  /** @param start sets the timer of the host, and returns the function that cancels it */
  private track(callback: () => void, start: (fire: () => void) => () => void): Timer {
    const cancel = (): void => {
      if (this.pending.delete(fire)) stop?.();
    };
    const fire = (): void => {
      if (!this.pending.has(fire)) return;
      cancel();
      callback();
    };
    const stop = this.isClosed ? null : start(fire);
    this.pending.add(fire);
    if (this.isClosed) void Promise.resolve().then(fire);
    return { cancel };
  }
}
