/** A review counts steps, not time, so that a slow node reads its sockets as often as a fast one. */
export const STEP_MS = 10;
const STEPS_MAX = 50;
/** It ends early after this many steps in which no connection has ended, and little input has arrived. */
const QUIET_STEPS = 5;
export const QUIET_BYTES_MAX = 16 * 1024;

/** How long a node reads input without starting its commands, to see whether the end of the connection
 *  follows (outages.ts). */
export class InputHold {
  private steps = 0;
  private quietSteps = 0;
  /** The input since the quiet steps began. */
  private bytes = 0;

  get isOver(): boolean {
    return this.stepsLeft <= 0;
  }

  /** Whether input that arrives now would get less than its due wait. */
  get endsSoon(): boolean {
    return this.stepsLeft < QUIET_STEPS - 1;
  }

  step(): void {
    this.steps++;
    this.quietSteps++;
  }

  /** The end of a connection may follow a long pipeline, so much input extends the review. */
  read(bytes: number): void {
    this.bytes += bytes;
    if (this.bytes >= QUIET_BYTES_MAX) this.extend();
  }

  extend(): void {
    this.bytes = 0;
    this.quietSteps = 0;
  }

  private get stepsLeft(): number {
    return Math.min(QUIET_STEPS - this.quietSteps, STEPS_MAX - this.steps);
  }
}
