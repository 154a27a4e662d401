import { COMMANDS_MS_PER_TURN } from '../../../base/shares.ts';
import type { Clock } from '../../../platform/clock.ts';

/** The time limit of a turn is checked once per this many commands, to save reading the clock. */
const COMMANDS_PER_CHECK = 32;
const NEVER = Number.NEGATIVE_INFINITY;

/** Limits the number and the time of the commands in one turn, so that clients never delay the peers. */
export class TurnBudget {
  private readonly clock: Clock;
  /** The number of commands that this turn may still run. */
  private left: number;
  /** The time limit is next checked when `left` falls below this number. */
  private checkBelow: number;
  private spendingSinceMs = NEVER;

  constructor(clock: Clock, commands: number) {
    this.clock = clock;
    this.left = commands;
    this.checkBelow = commands;
  }

  renew(commands: number): void {
    this.left = commands;
    this.checkBelow = commands - COMMANDS_PER_CHECK;
    this.spendingSinceMs = NEVER;
  }

  /** Takes commands from the budget, which may end below 0. @returns false if none is left */
  spend(commands: number): boolean {
    if (this.left <= 0) return false;
    this.left -= commands;
    if (this.left < this.checkBelow) {
      this.checkBelow = this.left - COMMANDS_PER_CHECK;
      const nowMs = this.clock.now();
      // The turn's time limit is measured from the first check, because the turn may have begun long
      // before its first command.
      if (this.spendingSinceMs === NEVER) this.spendingSinceMs = nowMs;
      else if (nowMs - this.spendingSinceMs > COMMANDS_MS_PER_TURN) this.left = 0;
    }
    return true;
  }
}
