import type { Explanation } from '../../protocol/explain.ts';

const KEPT_MS = 10 * 60 * 1000;
const KEPT_MAX = 50;

export interface SlowCommand {
  readonly atMs: number;
  readonly explanation: Explanation;
}

/** The slowest commands of the last ten minutes, among those that were timed. */
export class SlowCommands {
  /** The kept commands, slowest first. */
  private kept: SlowCommand[] = [];

  add(atMs: number, explanation: Explanation): void {
    this.forget(atMs);
    const { totalUs } = explanation;
    if (this.kept.length >= KEPT_MAX) {
      if (this.kept.at(-1)!.explanation.totalUs >= totalUs) return;
      this.kept.pop();
    }
    const at = this.kept.findIndex((other) => other.explanation.totalUs < totalUs);
    this.kept.splice(at < 0 ? this.kept.length : at, 0, { atMs, explanation });
  }

  /** The slow commands of the last ten minutes, slowest first. */
  all(nowMs: number): readonly SlowCommand[] {
    this.forget(nowMs);
    return this.kept;
  }

  clear(): void {
    this.kept = [];
  }

  private forget(nowMs: number): void {
    if (this.kept.some(({ atMs }) => atMs + KEPT_MS <= nowMs)) {
      this.kept = this.kept.filter(({ atMs }) => atMs + KEPT_MS > nowMs);
    }
  }
}
