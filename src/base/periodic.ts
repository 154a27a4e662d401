/** One row of a node's periodic work (replica/periodic-work.ts). */
export interface Periodic {
  /** When the work needs a turn; Infinity if it needs none. Absent if it uses the turns of other work. */
  readonly dueMs?: () => number;
  /** Called in each turn, also before the work is due. Absent if a later part of the turn does it. */
  readonly run?: (nowMs: number) => void;
}

/** Runs its rows in order. The next deadline comes from the same rows, so none can be forgotten. */
export class PeriodicList {
  private readonly deadlines: readonly (() => number)[];
  private readonly runs: readonly ((nowMs: number) => void)[];

  constructor(rows: readonly Periodic[]) {
    this.deadlines = rows.flatMap(({ dueMs }) => dueMs ?? []);
    this.runs = rows.flatMap(({ run }) => run ?? []);
  }

  get nextDeadlineMs(): number {
    const { deadlines } = this;
    let nextMs = Number.POSITIVE_INFINITY;
    for (let i = 0; i < deadlines.length; i++) nextMs = Math.min(nextMs, deadlines[i]!());
    return nextMs;
  }

  run(nowMs: number): void {
    const { runs } = this;
    for (let i = 0; i < runs.length; i++) runs[i]!(nowMs);
  }
}
