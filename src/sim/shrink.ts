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

const RUNS_MAX = 120;

/**
 * Looks for a smaller run that breaks the same invariant: less time, fewer faults, fewer
 * operations, fewer nodes. Leaving something out changes the random draws of the rest, so the
 * result is short, but not always the shortest.
 */
export function shrink(
  failed: RunResult,
  run: (settings: RunSettings) => RunResult = runSeed,
): Shrunk {
  const shrinker = new Shrinker(failed, run);
  shrinker.shorten();
  shrinker.dropFaults();
  shrinker.thinOut();
  shrinker.dropNodes();
  shrinker.shorten();
  shrinker.dropFaults();
  return { result: shrinker.best, runs: shrinker.runs };
}

class Shrinker {
  best: RunResult;
  runs = 0;
  private readonly run: (settings: RunSettings) => RunResult;

  constructor(failed: RunResult, run: (settings: RunSettings) => RunResult) {
    this.best = failed;
    this.run = run;
  }

  shorten(): void {
    const { failure } = this;
    const endsAt = Math.ceil(failure.atMs / 1000) + 1;
    if (endsAt < this.best.settings.seconds) this.try({ seconds: endsAt });
    while (this.best.settings.seconds > 2) {
      if (!this.try({ seconds: Math.floor(this.best.settings.seconds / 2) })) return;
    }
  }

  /** Tries to leave out faults: half of them at a time, then quarters, down to single ones. */
  dropFaults(): void {
    let kept = drawPlan(this.best.settings).faults.map(({ number }) => number);
    if (this.try({ onlyFaults: [] })) return;
    for (
      let size = Math.ceil(kept.length / 2);
      size >= 1;
      size = size === 1 ? 0 : Math.ceil(size / 2)
    ) {
      for (let from = 0; from < kept.length; ) {
        const rest = [...kept.slice(0, from), ...kept.slice(from + size)];
        if (this.try({ onlyFaults: rest })) kept = rest;
        else from += size;
      }
    }
  }

  thinOut(): void {
    while (this.best.settings.operationsPerSecond > 1) {
      const half = Math.max(1, Math.floor(this.best.settings.operationsPerSecond / 2));
      if (!this.try({ operationsPerSecond: half })) return;
    }
  }

  dropNodes(): void {
    for (let nodes = 1; nodes < this.best.nodes; nodes++) if (this.try({ nodes })) return;
  }

  private get failure(): RunFailure {
    return this.best.failure!;
  }

  /**
   * Runs with changed settings.
   * @returns whether that breaks the same invariant; if so, it becomes `best`.
   */
  private try(change: Partial<RunSettings>): boolean {
    if (this.runs >= RUNS_MAX) return false;
    this.runs++;
    // The number of nodes is fixed from now on, so that the printed command line names it.
    const { nodes } = this.best;
    const result = this.run({ ...this.best.settings, nodes, ...change });
    const { failure } = result;
    if (failure === null || failure.invariant !== this.failure.invariant) return false;
    this.best = result;
    return true;
  }
}
