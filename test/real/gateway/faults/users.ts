import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { eachLine } from '../../../../src/cli/output/each-line.ts';
import { ROOT } from '../../../structure/sources.ts';
import type { Command, Program } from '../../program.ts';
import { killGroup, PYTHON, startInGroup } from '../../redis/sentinel/programs.ts';
import { QUEUES, type QueueName, writeQueueFiles } from '../../redis/sentinel/queues.ts';

export interface Reports {
  problem(text: string): void;
  /** A call of the library has returned after this time. */
  waited(ms: number): void;
}

/** The programs of one library. They work all the time, and nothing restarts them. */
export interface User {
  readonly programs: readonly Program[];
  /** Asks for work that begins after this call. @returns a function that lists the unfinished work */
  expectProgress(): () => readonly string[];
  close(): Promise<void>;
}

const COUNT = join(ROOT, 'test', 'real', 'gateway', 'faults', 'programs', 'count');
const COUNTERS = {
  ioredis: [process.execPath, `${COUNT}.mjs`, 'ioredis'],
  'node-redis': [process.execPath, `${COUNT}.mjs`, 'node-redis'],
  'redis-py': [PYTHON, `${COUNT}.py`],
} satisfies Record<string, Command>;
type CounterName = keyof typeof COUNTERS;

export interface Library {
  readonly name: string;
  start(url: URL, reports: Reports): User;
}

const COUNT_PAUSE_MS = 100;

const counter = (name: CounterName, pauseMs = COUNT_PAUSE_MS): Library => ({
  name,
  start: (url, reports) => new Counter(name, pauseMs, url, reports),
});
const jobQueue = (name: QueueName): Library => ({
  name,
  start: (url, reports) => new JobQueue(name, url, reports),
});

/** For one of several gateways. Together, they load the nodes as much as a single one. */
export const nodeLibrariesAmong = (gateways: number): readonly Library[] =>
  (['ioredis', 'node-redis'] as const).map((name) => counter(name, gateways * COUNT_PAUSE_MS));
export const NODE_LIBRARIES: readonly Library[] = nodeLibrariesAmong(1);
export const LIBRARIES: readonly Library[] = [
  ...NODE_LIBRARIES,
  counter('redis-py'),
  ...(Object.keys(QUEUES) as QueueName[]).map(jobQueue),
];

const FORMS = ['single', 'pipeline', 'multi', 'watch', 'overwrite', 'push', 'pop'];
/** More numbers than one step has in flight. */
const NEW_NUMBERS = 4;

/**
 * A program of programs/. It counts in each form on a connection of its own, and prints `FORM MS NUMBER`
 * for each number in a reply, or `FORM MS ERROR`. The numbers of a form must be 1, 2, 3 and so on. A doubled
 * increment or a lost pop leaves a gap; a lost write, a late write or a doubled push repeats a number.
 */
class Counter implements User {
  readonly programs: readonly [Program];
  private readonly latest = new Map(FORMS.map((form) => [form, 0]));

  constructor(name: CounterName, pauseMs: number, url: URL, reports: Reports) {
    const command: Command = [...COUNTERS[name], url.href, `${pauseMs}`, ...FORMS];
    this.programs = [startInGroup(command, ROOT)];
    eachLine(this.programs[0].process.stdout!, (line) => {
      const [, form, ms, number] = /^(\w+) (\d+) (\d+)$/.exec(line) ?? [];
      if (form === undefined) return reports.problem(line);
      const previous = this.latest.get(form)!;
      if (Number(number) !== previous + 1) reports.problem(`${form}: ${number} after ${previous}`);
      this.latest.set(form, Number(number));
      reports.waited(Number(ms));
    });
  }

  expectProgress(): () => readonly string[] {
    const before = new Map(this.latest);
    return () => FORMS.filter((form) => this.latest.get(form)! < before.get(form)! + NEW_NUMBERS);
  }

  close(): Promise<void> {
    return killGroup(this.programs[0]);
  }
}

const JOB_PAUSE_MS = 400;
/** The producer pauses while its worker is this many jobs behind. */
const BACKLOG_JOBS = 2;

/** A worker, and a producer that adds the jobs 1, 2, 3 and so on. Each job must run exactly once. */
class JobQueue implements User {
  readonly programs: readonly [worker: Program, producer: Program];
  private readonly directory: string;
  private readonly timer = setInterval(() => this.add(), JOB_PAUSE_MS);
  private readonly ran = new Set<number>();
  private lastJob = 0;
  /** When the producer was given the job that it is adding; null if it is idle. */
  private addingSinceMs: number | null = null;

  constructor(name: QueueName, url: URL, reports: Reports) {
    this.directory = writeQueueFiles({ withPorts: (text) => withOnlyUrl(text, url) }, 'standalone');
    const worker = startInGroup(QUEUES[name].worker, this.directory);
    const producer = startInGroup(QUEUES[name].producer, this.directory);
    this.programs = [worker, producer];
    for (const output of [worker.process.stdout!, worker.process.stderr!]) {
      eachLine(output, (line) => {
        const job = Number(/mail to (\d+)$/.exec(line)?.[1]);
        if (this.ran.has(job)) reports.problem(`job ${job} ran twice`);
        if (job > 0) this.ran.add(job);
      });
    }
    eachLine(producer.process.stdout!, (line) => {
      if (line !== `done ${this.lastJob}`) return;
      reports.waited(performance.now() - this.addingSinceMs!);
      this.addingSinceMs = null;
    });
  }

  private add(): void {
    if (this.addingSinceMs !== null || this.lastJob - this.ran.size >= BACKLOG_JOBS) return;
    this.addingSinceMs = performance.now();
    this.programs[1].process.stdin!.write(`${++this.lastJob}\n`);
  }

  expectProgress(): () => readonly string[] {
    const jobs = Array.from({ length: this.lastJob + 1 }, (_, i) => i + 1);
    return () => jobs.filter((job) => !this.ran.has(job)).map((job) => `job ${job}`);
  }

  async close(): Promise<void> {
    clearInterval(this.timer);
    await Promise.all(this.programs.map(killGroup));
    rmSync(this.directory, { recursive: true, force: true });
  }
}

/** Changes a file of docs/from-redis/job-queues.md so that this URL is its only setting. */
function withOnlyUrl(text: string, url: URL): string {
  const changed = text
    .replace('redis://127.0.0.1:7099', url.href)
    .replace("host: '127.0.0.1', port: 7099", `url: '${url.href}'`)
    .replace(/, maxStalledCount: \d+/, '');
  assert.doesNotMatch(changed, /\b(7099|6379)\b|Stalled/);
  return changed;
}
