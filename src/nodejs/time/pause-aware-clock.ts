import type { Clock, Timer } from '../../platform/clock.ts';
import { NodeClock } from './clock.ts';
import { realTimers } from './real-timers.ts';

/**
 * While a timer is pending, the clock checks at this interval whether the process was paused.
 * Shorter pauses go unnoticed, so the interval must be well below every timeout of the client.
 */
const LOOK_MS = 50;
/** A timer that is late by more than this shows that the process was paused. An idle process runs its
 *  timers with less delay. */
const PUNCTUAL_MS = 10;
/** A pause longer than this means that the machine was suspended or the process stopped. Such a pause
 *  does count towards timeouts. */
const HELD_UP_MS_MAX = 60_000;

/**
 * A clock for timeouts. Time during which this process is paused, by its own work or by a busy
 * machine, doesn't count. So no command times out while its reply is waiting in a socket.
 */
export class PauseAwareClock implements Clock {
  private readonly real: NodeClock;
  /** The total length of the pauses so far, which this clock leaves out. */
  private heldUpMs = 0;
  /** When the next check for a pause is due, in real time; infinite without pending timers. */
  private lookAtMs = Number.POSITIVE_INFINITY;
  private pending = 0;

  /** @param keepsRunning whether the process waits for pending timers before it ends */
  constructor(keepsRunning = true) {
    this.real = new NodeClock(keepsRunning);
  }

  now(): number {
    const realMs = this.real.now();
    return realMs - this.heldUpMs - this.delayOf(realMs);
  }

  wallMs(): number {
    return this.real.wallMs();
  }

  soon(callback: () => void): void {
    this.real.soon(callback);
  }

  timer(atMs: number, callback: () => void): Timer {
    this.pending++;
    if (this.lookAtMs === Number.POSITIVE_INFINITY) this.lookLater();
    let isPending = true;
    const end = () => {
      if (isPending) this.pending--;
      isPending = false;
    };
    const arm = () => this.real.timer(atMs + this.heldUpMs, due);
    // Before the timer fires, the event loop reads any waiting input, because a reply may cancel the
    // timer.
    const due = () =>
      realTimers().setImmediate(() => {
        if (!isPending) return;
        // Wait again if a pause has stopped this clock since the timer was armed.
        if (this.now() < atMs) timer = arm();
        else {
          end();
          callback();
        }
      });
    let timer = arm();
    return {
      cancel() {
        timer.cancel();
        end();
      },
    };
  }

  /** The length of the pause that has just ended; 0 if there was none. */
  private delayOf(realMs: number): number {
    const delayMs = realMs - this.lookAtMs - PUNCTUAL_MS;
    return delayMs > 0 && delayMs < HELD_UP_MS_MAX ? delayMs : 0;
  }

  private lookLater(): void {
    // A check that never comes would look like a pause, and stop this clock.
    if (realTimers().areMocked) return;
    this.lookAtMs = this.real.now() + LOOK_MS;
    const look = () => {
      this.heldUpMs += this.delayOf(this.real.now());
      this.lookAtMs = Number.POSITIVE_INFINITY;
      if (this.pending > 0) this.lookLater();
    };
    // The timer that checks for pauses doesn't keep the process running.
    realTimers().setTimeout(look, LOOK_MS).unref();
  }
}

/** The clock that all clients in this process share. */
export const pauseAwareClock: PauseAwareClock = new PauseAwareClock();

/** A clock for background work. Its timers don't keep the process running. */
export const idleClock: PauseAwareClock = new PauseAwareClock(false);
