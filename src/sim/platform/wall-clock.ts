import type { Prng } from '../../base/prng.ts';
import type { Scheduler } from './scheduler.ts';

/** The time of day at which every simulation begins: 2026-01-01, in milliseconds since 1970. */
export const WORLD_BEGAN_MS = 1_767_225_600_000;
/** The largest error of a clock that is synchronized with a time server. */
const ERROR_MAX_MS = 20;
const JUMP_PAUSE_MAX_MS = 20_000;
/** How far a wrong clock jumps: ten minutes to a day, far more than monotonic clocks drift in a run. */
const JUMPS_MS = [600_000, 3_600_000, 86_400_000];

/**
 * The time of day on the host of one server. A right clock is slightly off; a wrong one jumps ahead and
 * back repeatedly.
 */
export class WallClock {
  readonly isWrong: boolean;
  private readonly scheduler: Scheduler;
  private readonly random: Prng;
  private errorMs: number;
  private skippedMs = 0;
  private jumpsAtMs = 0;

  constructor(scheduler: Scheduler, random: Prng, isWrong: boolean) {
    this.isWrong = isWrong;
    this.scheduler = scheduler;
    this.random = random;
    this.errorMs = random.below(2 * ERROR_MAX_MS) - ERROR_MAX_MS;
  }

  /** Gives a wrong clock this error for a while. */
  hold(errorMs: number, forMs: number): void {
    // Draws the jumps that are due, so that later ones don't depend on when the clock was read.
    this.nowMs();
    this.errorMs = errorMs;
    this.jumpsAtMs = this.scheduler.nowMs + forMs;
  }

  /** Lets time pass that isn't simulated. It must pass on all hosts, while no node runs. */
  skip(ms: number): void {
    this.skippedMs += ms;
  }

  nowMs(): number {
    const { scheduler, random } = this;
    while (this.isWrong && this.jumpsAtMs <= scheduler.nowMs) {
      this.jumpsAtMs += 1 + random.below(JUMP_PAUSE_MAX_MS);
      const jumpMs = JUMPS_MS[random.below(JUMPS_MS.length)]!;
      this.errorMs = random.chance(0.5) ? jumpMs : -jumpMs;
    }
    return WORLD_BEGAN_MS + scheduler.nowMs + this.skippedMs + this.errorMs;
  }
}
