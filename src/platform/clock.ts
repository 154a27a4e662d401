/**
 * The time and timers of a node. `nodejs/time/clock.ts` and `sim/platform/clock.ts` implement it, and pass the
 * same tests (test/conformance).
 */
export interface Clock {
  /** Milliseconds, with fractions, since an arbitrary moment. It never goes back, and continues
   *  while the process is suspended. */
  now(): number;
  /** Milliseconds since 1970 by the clock of the host. It drives the log's time, and with it expiry
   *  (replica/time/log-time.ts), and decides which files an archive prunes. It may be wrong and may jump,
   *  so timeouts use `now`. */
  wallMs(): number;
  /** Calls back once, when `now()` has reached `atMs`. */
  timer(atMs: number, callback: () => void): Timer;
  /** Calls back at the end of this turn of the event loop, when all bytes that have arrived are
   *  read. */
  soon(callback: () => void): void;
}

export interface Timer {
  /** Cancels the timer. Does nothing if it has already fired. */
  cancel(): void;
}
