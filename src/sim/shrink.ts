import { drawPlan } from './draw-plan.ts';
import type { RunSettings } from './plan.ts';
import { type RunResult, runSeed } from './run.ts';
import type { RunFailure } from './run-failure.ts';

/** A smaller run that breaks the same invariant. */
export interface Shrunk {
  readonly result: RunResult;
  /** How many runs the search took. */
  readonly runs: number;
}

type Run = (settings: RunSettings) => RunResult | Promise<RunResult>;

const RUNS_MAX = 120;

/**
 * Looks for a smaller run that breaks the same invariant: less time, fewer faults, fewer
 * operations, fewer nodes. Leaving something out changes the random draws of the rest, so the
 * result is short, but not always the shortest.
 */
export async function shrink(failed: RunResult, run: Run = runSeed): Promise<Shrunk> {
  const shrinker = new Shrinker(failed, run);
  await shrinker.shorten();
  await shrinker.dropFaults();
  await shrinker.thinOut();
  await shrinker.dropNodes();
  await shrinker.shorten();
  await shrinker.dropFaults();
  return { result: shrinker.best, runs: shrinker.runs };
}

class Shrinker {
  best: RunResult;
  runs = 0;
  private readonly run: Run;

  constructor(failed: RunResult, run: Run) {
    this.best = failed;
    this.run = run;
  }

  async shorten(): Promise<void> {
    const { failure } = this;
    const endsAt = Math.ceil(failure.atMs / 1000) + 1;
    if (endsAt < this.best.settings.seconds) await this.try({ seconds: endsAt });
    while (this.best.settings.seconds > 2) {
      if (!(await this.try({ seconds: Math.floor(this.best.settings.seconds / 2) }))) return;
    }
  }

  /** Tries to leave out faults: half of them at a time, then quarters, down to single ones. */
  async dropFaults(): Promise<void> {
    let kept = drawPlan(this.best.settings).faults.map(({ number }) => number);
    if (await this.try({ onlyFaults: [] })) return;
    for (
      let size = Math.ceil(kept.length / 2);
      size >= 1;
      size = size === 1 ? 0 : Math.ceil(size / 2)
    ) {
      for (let from = 0; from < kept.length;) {
        const rest = [...kept.slice(0, from), ...kept.slice(from + size)];
        if (await this.try({ onlyFaults: rest })) kept = rest;
        else from += size;
      }
    }
  }

  async thinOut(): Promise<void> {
    while (this.best.settings.operationsPerSecond > 1) {
      const half = Math.max(1, Math.floor(this.best.settings.operationsPerSecond / 2));
      if (!(await this.try({ operationsPerSecond: half }))) return;
    }
  }

  async dropNodes(): Promise<void> {
    for (let nodes = 1; nodes < this.best.nodes; nodes++) if (await this.try({ nodes })) return;
  }

  private get failure(): RunFailure {
    return this.best.failure!;
  }

  /**
   * Runs with changed settings.
   * @returns whether that breaks the same invariant; if so, it becomes `best`.
   */
  private async try(change: Partial<RunSettings>): Promise<boolean> {
    if (this.runs >= RUNS_MAX) return false;
    this.runs++;
    // The number of nodes is fixed from now on, so that the printed command line names it.
    const { nodes } = this.best;
    const result = await this.run({ ...this.best.settings, nodes, ...change });
    const { failure } = result;
    if (failure === null || failure.invariant !== this.failure.invariant) return false;
    this.best = result;
    return true;
  }
}
