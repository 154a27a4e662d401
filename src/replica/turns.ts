import type { Clock, Timer } from '../platform/clock.ts';

/**
 * Schedules the turns of a replica: the iterations of its main loop (replica.ts). Everything that gives a
 * turn something to do calls `soon`; the replica itself sets the deadline of the next turn with `at`.
 */
export class Turns {
  /** Whether `soon` has scheduled a turn that hasn't begun yet. */
  isSoon = false;
  private readonly clock: Clock;
  private readonly run: () => void;
  private deadlineMs = Number.POSITIVE_INFINITY;
  private timer: Timer | null = null;
  private timerAtMs = Number.POSITIVE_INFINITY;
  private closed = false;

  /** @param run runs one turn */
  constructor(clock: Clock, run: () => void) {
    this.clock = clock;
    this.run = run;
  }

  /** Runs one turn as soon as all input that is ready now has been read. */
  soon(): void {
    if (this.isSoon || this.closed) return;
    this.isSoon = true;
    this.clock.soon(this.begin);
  }

  /**
   * Schedules a turn at this time, replacing the previous deadline; Infinity schedules none. The timer is
   * moved only if it must fire earlier, so postponing the deadline, as every heartbeat does, costs no
   * system call.
   */
  at(deadlineMs: number): void {
    this.deadlineMs = deadlineMs;
    if (deadlineMs >= this.timerAtMs || this.closed) return;
    this.timer?.cancel();
    this.timerAtMs = deadlineMs;
    this.timer = this.clock.timer(deadlineMs, this.fire);
  }

  /** Stops scheduling: no turn runs after this call. */
  close(): void {
    this.closed = true;
    this.timer?.cancel();
  }

  private readonly begin = (): void => {
    this.isSoon = false;
    if (!this.closed) this.run();
  };

  private readonly fire = (): void => {
    this.timerAtMs = Number.POSITIVE_INFINITY;
    if (this.deadlineMs <= this.clock.now()) this.soon();
    else this.at(this.deadlineMs);
  };
}
