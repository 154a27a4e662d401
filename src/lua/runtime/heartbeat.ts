import { STEPS_PER_SLICE, STRING_BYTES_PER_STEP } from '../limits.ts';

/*
 * Lets the node send heartbeats while a script runs one long operation.
 *
 * Steps alone aren't enough for that. A function pays for a long argument in advance, with one call of
 * `Machine.step`, and older editions pay nothing for some work. So a loop that doesn't take steps as it
 * goes reports its progress here. This count decides no result, so it may change in any release.
 *
 * JavaScript's own functions can't be interrupted. Only those that are as fast as copying memory may get
 * a whole string. The others get it in slices (text/slices.ts, text/text-builder.ts).
 * test/lua/heartbeats.test.ts checks this for every function of the libraries.
 */
export class Heartbeat {
  private readonly whileBusy: () => void;
  private stepsLeft = STEPS_PER_SLICE;

  constructor(whileBusy: () => void) {
    this.whileBusy = whileBusy;
  }

  /** Reports work that takes about as long as this many steps. */
  count(steps: number): void {
    this.stepsLeft -= steps;
    if (this.stepsLeft < 0) this.now();
  }

  /** Reports that this many bytes were copied or compared. */
  countBytes(bytes: number): void {
    this.count(1 + Math.floor(bytes / STRING_BYTES_PER_STEP));
  }

  now(): void {
    this.stepsLeft = STEPS_PER_SLICE;
    this.whileBusy();
  }
}
