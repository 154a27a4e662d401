import type { Cost } from './rows.ts';
import type { Side } from './sides.ts';
import { byTurns, type Effort, type Job } from './turns.ts';

/** The costs of one request, from those of a run that has several. */
export const perRequest = (costs: readonly Cost[], requests: number): Cost[] =>
  costs.map((cost) => (typeof cost === 'number' ? cost / requests : cost));

/**
 * Measures the job of each side by turns. A side whose job fails has no figure.
 * @param prepare makes the job; it is called for Redis first
 */
export async function compare(
  sides: readonly Side[],
  effort: Effort,
  prepare: (side: Side) => Promise<Job>,
): Promise<Cost[]> {
  const problems = new Map<Side, string>();
  const failed = (side: Side, error: Error): null => {
    problems.set(side, error.message.trim().split('\n')[0]!);
    return null;
  };
  const jobs: Job[] = [];
  for (const side of sides) {
    const job = await prepare(side).catch((error) => failed(side, error));
    jobs.push(async (times) =>
      problems.has(side) ? null : await job!(times).catch((error) => failed(side, error)),
    );
  }
  const costs = await byTurns(jobs, effort);
  for (const side of sides) side.disconnect();
  return sides.map((side, i) => costs[i] ?? { problem: problems.get(side)! });
}
