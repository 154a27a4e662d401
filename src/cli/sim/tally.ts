import { withSourceLines } from '../../nodejs/source-lines.ts';
import { hasUsefulStack, type RunFailure } from '../../sim/run-failure.ts';

/** A set of at least this many seeds must cover every required situation. */
const COVERAGE_SEEDS_MIN = 200;

export interface SeedResult {
  readonly settings: { readonly seed: number };
  readonly failure: RunFailure | null;
  readonly hash: string;
  readonly simulatedMs: number;
  readonly coverage: readonly (readonly [what: string, times: number])[];
}

export const whole = (value: number): string => Math.round(value).toLocaleString('en-US');

export abstract class Tally<Result extends SeedResult> {
  readonly failures: Result[] = [];
  runs = 0;
  private readonly totals = new Map<string, number>();
  private readonly startedMs = performance.now();
  private readonly startedCpu = process.cpuUsage();
  private readonly coverage = new Map<string, number>();
  private readonly mustHappen: readonly string[];
  /** With at least this many runs, every required situation must have happened. */
  readonly seedsMin: number;

  constructor(mustHappen: readonly string[], seedsMin = COVERAGE_SEEDS_MIN) {
    this.mustHappen = mustHappen;
    this.seedsMin = seedsMin;
  }

  add(result: Result): void {
    this.runs++;
    for (const [name, value] of Object.entries(result)) {
      if (typeof value === 'number') this.totals.set(name, (this.totals.get(name) ?? 0) + value);
    }
    for (const [what, times] of result.coverage) {
      this.coverage.set(what, this.times(what) + times);
    }
    if (result.failure !== null) this.failures.push(result);
  }

  /** Adds up one figure over all results. */
  protected total(name: keyof Result & string): number {
    return this.totals.get(name) ?? 0;
  }

  protected get simulatedSeconds(): number {
    return this.total('simulatedMs') / 1000;
  }

  times(what: string): number {
    return this.coverage.get(what) ?? 0;
  }

  /** Required situations that never happened. */
  get missing(): readonly string[] {
    return this.mustHappen.filter((what) => this.times(what) === 0);
  }

  get progress(): string {
    const perMinute = Math.round(this.runs / this.elapsedMinutes);
    const failed = this.failures.length === 0 ? 'none failed' : `${this.failures.length} failed`;
    return `${this.runs} seeds, ${failed}, ${perMinute} a minute`;
  }

  abstract get summary(): readonly string[];

  protected get counts(): readonly string[] {
    return [...this.coverage]
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([what, times]) => `  ${whole(times).padStart(10)}  ${what}`);
  }

  /** CPU time of all threads. Unlike elapsed time, it doesn't depend on other processes. */
  protected get cpuSeconds(): number {
    const { user, system } = process.cpuUsage(this.startedCpu);
    return Math.max(1, user + system) / 1e6;
  }

  protected get elapsedMinutes(): number {
    return Math.max(1, performance.now() - this.startedMs) / 60_000;
  }
}

/** Describes a failure, with the last events before it. */
export function describeFailure({ settings, failure }: SeedResult): readonly string[] {
  const { invariant, text, last, stack, kind, atMs } = failure!;
  const words = { correctness: 'broke', liveness: 'did not reach', crash: 'crashed with' }[kind];
  const at = `${(atMs / 1000).toFixed(3)} s`;
  return [
    `seed ${settings.seed} ${words} ${invariant} at ${at}: ${text}`,
    ...(hasUsefulStack(failure!) ? [withSourceLines(stack)] : []),
    'the last events before:',
    ...last.map((line) => `  ${line}`),
  ];
}
