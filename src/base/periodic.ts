/**
 * One pass over a node's periodic work (replica/running/periodic-work.ts). The pass of a turn runs the work. Any
 * other pass only finds the next deadline. Both use the same list, so no deadline can be forgotten.
 *
 * The list is code: an array of callbacks costs a single client's write 6 % more instructions.
 */
export class PeriodicPass {
  readonly isTurn: boolean;
  /** The time of the turn. */
  nowMs = 0;
  nextDeadlineMs = Number.POSITIVE_INFINITY;

  constructor(isTurn: boolean) {
    this.isTurn = isTurn;
  }

  begin(nowMs: number): void {
    this.nowMs = nowMs;
    this.nextDeadlineMs = Number.POSITIVE_INFINITY;
  }

  /** Whether work with this deadline has to run now. Outside a turn, it only notes the deadline. */
  isDue(deadlineMs: number): boolean {
    if (this.isTurn) return deadlineMs <= this.nowMs;
    this.wakeAt(deadlineMs);
    return false;
  }

  /** Asks for a turn at this time. */
  wakeAt(deadlineMs: number): void {
    if (deadlineMs < this.nextDeadlineMs) this.nextDeadlineMs = deadlineMs;
  }
}
