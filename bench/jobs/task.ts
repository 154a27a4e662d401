import process from 'node:process';
import { cpuMs, processStats, used } from '../measure/processes.ts';

/** The only argument of a program that runs jobs, as JSON. */
export interface Task {
  /** The folder in which BullMQ is installed. */
  readonly packages: string;
  readonly port: number;
  readonly jobs: number;
  /** This many jobs are added, or processed, at the same time. */
  readonly concurrency: number;
  /** A script counts as done once this many replicas of Redis have it. */
  readonly replicas: number;
  /** The process of the leader; null if its CPU time isn't measured. */
  readonly leaderPid: number | null;
  /** `db.queue` has this many other jobs waiting. */
  readonly backlog: number;
}

/** What such a program prints, as JSON. */
export interface Result {
  readonly addedPerSecond: number;
  readonly processedPerSecond: number;
  /** The leader's CPU time to add and process one job; null if it wasn't measured. */
  readonly leaderMicroseconds: number | null;
}

/** Compiles the code and loads the scripts. */
const WARM_UP = 0.2;

export const task = JSON.parse(process.argv[2]!) as Task;

/** Measures a queue, and prints the result. @param processAll ends after this many jobs */
export async function measureQueue(
  addOne: (payload: { readonly to: string }) => Promise<unknown>,
  processAll: (count: number) => Promise<void>,
): Promise<void> {
  const { concurrency, jobs, leaderPid } = task;
  const add = async (count: number) => {
    let next = 0;
    const caller = async () => {
      while (next < count) await addOne({ to: `user-${next++}@example.com` });
    };
    await Promise.all(Array.from({ length: concurrency }, caller));
  };
  const perSecond = async (work: (count: number) => Promise<void>) => {
    const startMs = performance.now();
    await work(jobs);
    return (jobs / (performance.now() - startMs)) * 1000;
  };
  for (const work of [add, processAll]) await work(Math.ceil(jobs * WARM_UP));
  const before = leaderPid === null ? null : processStats(leaderPid);
  const result: Result = {
    addedPerSecond: await perSecond(add),
    processedPerSecond: await perSecond(processAll),
    leaderMicroseconds: before && (1000 * cpuMs(used(before, processStats(leaderPid!)))) / jobs,
  };
  process.stdout.write(JSON.stringify(result));
}
