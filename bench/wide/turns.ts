import { median } from '../measure/statistics.ts';

/** How long each side of a case is measured. */
export interface Effort {
  /** The CPU time that a round aims at. */
  readonly roundMs: number;
  /** The rounds that count. */
  readonly rounds: number;
  /** The most further rounds, for a side whose rounds disagree. */
  readonly extraRoundsMax: number;
  /** The most CPU time before the first round, in which V8 compiles. */
  readonly warmUpMs: number;
  /** The most runs of the job in a round, because a job may mostly wait for the disk. */
  readonly runsMax: number;
}

/** Runs a side's job several times. @returns the CPU time of all runs, in µs; null if it failed */
export type Job = (runs: number) => Promise<number | null>;

/** Rounds agree if the dearest costs at most so many times the cheapest. */
const SPREAD_MAX = 1.3;
/** A side whose one run takes so many rounds' time gets no further rounds. */
const LONG_RUN_ROUNDS = 10;

/** The measurements of one side. */
class Series {
  hasFailed = false;
  private readonly job: Job;
  private readonly effort: Effort;
  /** µs per run, for each round. */
  private readonly costs: number[] = [];
  private latestUs = Number.POSITIVE_INFINITY;

  constructor(job: Job, effort: Effort) {
    this.job = job;
    this.effort = effort;
  }

  get counted(): readonly number[] {
    return this.costs.slice(-this.effort.rounds);
  }

  get isDone(): boolean {
    const { counted, effort } = this;
    if (this.hasFailed || counted.length < effort.rounds) return this.hasFailed;
    const [least, most] = [Math.min(...counted), Math.max(...counted)];
    return most <= SPREAD_MAX * least || least > 1000 * LONG_RUN_ROUNDS * effort.roundMs;
  }

  async warmUp(): Promise<void> {
    const { runsMax, warmUpMs } = this.effort;
    for (let runs = 1, spentMs = 0; runs <= runsMax && spentMs < warmUpMs; runs *= 2) {
      await this.run(runs);
      // Earlier runs count at the latest cost, or the compiler's own time would end the warm-up.
      spentMs = ((2 * runs - 1) * this.latestUs) / 1000;
    }
  }

  async round(): Promise<void> {
    const { roundMs, runsMax } = this.effort;
    await this.run(Math.max(1, Math.min(runsMax, Math.ceil((1000 * roundMs) / this.latestUs))));
    this.costs.push(this.latestUs);
  }

  private async run(runs: number): Promise<void> {
    const costUs = this.hasFailed ? null : await this.job(runs);
    this.hasFailed = costUs === null;
    this.latestUs = (costUs ?? Number.POSITIVE_INFINITY) / runs;
  }
}

/**
 * Measures the sides of a case by turns. Each side continues until its latest rounds agree.
 * @returns for each side, the median µs of CPU time of one run; null if its job failed
 */
export async function byTurns(jobs: readonly Job[], effort: Effort): Promise<(number | null)[]> {
  const sides = jobs.map((job) => new Series(job, effort));
  for (const side of sides) await side.warmUp();
  for (let round = 0; round < effort.rounds + effort.extraRoundsMax; round++) {
    for (const side of round % 2 === 0 ? sides : sides.toReversed())
      if (!side.isDone) await side.round();
  }
  return sides.map(({ counted, hasFailed }) => (hasFailed ? null : median(counted)));
}
