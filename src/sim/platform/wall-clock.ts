import type { NodeId } from '../../base/ids.ts';
import { Prng } from '../../base/prng.ts';
import type { Scheduler } from './scheduler.ts';

/** The time of day at which every simulation begins: 2026-01-01, in milliseconds since 1970. */
export const WORLD_BEGAN_MS = 1_767_225_600_000;
/** The largest error of a clock that is synchronized with a time server. */
const ERROR_MAX_MS = 20;
/** Clocks jump only with at least this many servers, because a majority must outvote the wrong one. */
const SERVERS_MIN = 3;
const WRONG_CHANCE = 0.6;
const JUMP_PAUSE_MAX_MS = 20_000;
/** How far a wrong clock jumps: ten minutes to a day, far more than monotonic clocks drift in a run. */
const JUMPS_MS = [600_000, 3_600_000, 86_400_000];

/**
 * The time of day on the host of one server. In many runs, the clock of one host jumps ahead and back
 * repeatedly, while the others are only slightly off. The clocks have their own random generator, so the
 * rest of a run doesn't depend on them.
 */
export class WallClock {
  private readonly scheduler: Scheduler;
  private readonly random: Prng;
  private readonly isWrong: boolean;
  private errorMs: number;
  private jumpsAtMs = 0;

  constructor(scheduler: Scheduler, seed: number, server: NodeId, servers: number) {
    const common = new Prng(-1 - seed);
    const hasWrong = common.chance(WRONG_CHANCE) && servers >= SERVERS_MIN;
    this.isWrong = hasWrong && common.below(servers) + 1 === server;
    this.scheduler = scheduler;
    this.random = new Prng(-1 - seed - server).fork();
    this.errorMs = this.random.below(2 * ERROR_MAX_MS) - ERROR_MAX_MS;
  }

  nowMs(): number {
    const { scheduler, random } = this;
    while (this.isWrong && this.jumpsAtMs <= scheduler.nowMs) {
      this.jumpsAtMs += 1 + random.below(JUMP_PAUSE_MAX_MS);
      const jumpMs = JUMPS_MS[random.below(JUMPS_MS.length)]!;
      this.errorMs = random.chance(0.5) ? jumpMs : -jumpMs;
    }
    return WORLD_BEGAN_MS + scheduler.nowMs + this.errorMs;
  }
}
