import assert from 'node:assert/strict';
import { until } from '../../../until.ts';
import { missingPackage } from '../../redis/sentinel/programs.ts';
import { missingQueues } from '../../redis/sentinel/queues.ts';
import type { Library, User } from './users.ts';
import { Witness } from './witness.ts';

/** As `missingTool`, for all libraries of a load. */
export const missingLibraries = (): string | false =>
  missingPackage('python3-redis') || missingQueues();

/** Libraries with default settings that use one gateway. They may notice a fault only as a delay. */
export class Load {
  private readonly users = new Map<string, User>();
  private readonly witnesses: Witness[] = [];
  /** How often each problem has occurred since the last verdict. */
  private readonly problems = new Map<string, number>();
  private longestWaitMs = 0;

  /** Resolves when all libraries work. */
  async start(libraries: readonly Library[], gateway: URL): Promise<void> {
    for (const { name, start } of libraries) {
      const problem = (text: string) => {
        const key = `${name}: ${text}`;
        this.problems.set(key, (this.problems.get(key) ?? 0) + 1);
      };
      const waited = (ms: number) => (this.longestWaitMs = Math.max(this.longestWaitMs, ms));
      const witness = new Witness(gateway, problem);
      this.witnesses.push(witness);
      this.users.set(name, start(await witness.listen(), { problem, waited }));
    }
    await this.verdict();
  }

  /** Waits until every connection has done new work, and every job so far has run. */
  async continues(): Promise<void> {
    const waits = [...this.users].map(([library, user]) => {
      const unfinished = user.expectProgress();
      const isDone = () => {
        if (user.programs.some(({ hasEnded }) => hasEnded))
          assert.fail(`${library} has exited\n${this.problemsText}`);
        return unfinished().length === 0;
      };
      return until(isDone, () => `${library}: ${unfinished().join(', ')}\n${this.problemsText}`);
    });
    await Promise.all(waits);
  }

  /**
   * Fails if any library has seen more than a delay since the last verdict.
   * @returns the longest wait of a call in that time, in ms
   */
  async verdict(): Promise<number> {
    await this.continues();
    const { longestWaitMs, problemsText } = this;
    this.problems.clear();
    this.longestWaitMs = 0;
    assert.ok(problemsText === '', problemsText);
    return Math.round(longestWaitMs);
  }

  private get problemsText(): string {
    return [...this.problems].map(([problem, count]) => `${count} × ${problem}`).join('\n');
  }

  async close(): Promise<void> {
    await Promise.all([...this.users.values()].map((user) => user.close()));
    for (const witness of this.witnesses) witness.close();
  }
}
