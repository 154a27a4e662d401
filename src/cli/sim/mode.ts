import type { SeedResult, Tally } from './tally.ts';

/** What a seed runs: whole clusters, or only consensus cores. */
export interface SimMode<Result extends SeedResult> {
  readonly worker: URL;
  settingsOf(seed: number): Result['settings'];
  /** Runs one seed. @param print receives every event of the run as a line, or is null. */
  run(
    settings: Result['settings'],
    print: ((line: string) => void) | null,
  ): Result | Promise<Result>;
  tally(): Tally<Result>;
  commandOf(settings: Result['settings']): string;
  /**
   * Looks for a smaller run with the same failure, which can take long.
   * @returns lines to print.
   */
  smaller(result: Result): readonly string[] | Promise<readonly string[]>;
}
