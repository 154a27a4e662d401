import assert from 'node:assert/strict';
import { cpSync, existsSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../../structure/sources.ts';
import { lastLines, type Program, shellWord } from '../program.ts';
import { CELERY_PYTHON, PYTHON, RUBY } from '../redis/sentinel/programs.ts';
import type { Machine } from './machines.ts';
import { untilSlowly } from './until-slowly.ts';

// A writer sends the numbers 0, 1, 2 … one at a time, and prints "ok N" or "failed N" for each. It appends
// them to a list, or adds them to a queue whose worker prints "done N".

const CELERY = shellWord(CELERY_PYTHON);
const PROGRAMS = {
  ioredis: { writer: 'node client.mjs', worker: null },
  'node-redis': { writer: 'node client.mjs', worker: null },
  'redis-py': { writer: `${PYTHON} client.py`, worker: null },
  BullMQ: { writer: 'node client.mjs', worker: 'node client.mjs worker' },
  Sidekiq: { writer: `${RUBY} jobs.rb`, worker: `${RUBY} /usr/bin/sidekiq -r ./jobs.rb -c 2` },
  Celery: {
    writer: `${CELERY} client.py`,
    worker: `${CELERY} -m celery -A tasks worker --pool solo`,
  },
  RQ: {
    writer: `${PYTHON} client.py`,
    worker: `${PYTHON} /usr/bin/rq worker -u "$REDIS_URL$SETTING"`,
  },
} as const;
export type LoadName = keyof typeof PROGRAMS;

/** The code that connects each client, given only the URL. For Celery and RQ, the end of the URL. */
export const PLAIN_SETTINGS: Readonly<Record<LoadName, string>> = {
  ioredis: 'new Redis(url)',
  'node-redis': 'createClient({ url })',
  'redis-py': 'redis.from_url(url)',
  BullMQ: '{ connection: { url } }',
  Sidekiq: 'config.redis = { url: url }',
  Celery: '',
  RQ: '',
};

const WRITE_PAUSE_MS = 20;
const JOB_PAUSE_MS = 200;

export function installPrograms(machine: Machine): void {
  if (existsSync(machine.file('node_modules'))) return;
  cpSync(join(ROOT, 'test/real/production/programs'), machine.home, { recursive: true });
  symlinkSync(join(ROOT, 'build/packages/node_modules'), machine.file('node_modules'));
}

const numbersAfter = (word: string, { stdout }: Program): number[] =>
  [...stdout.matchAll(new RegExp(`^${word} (\\d+)\\s`, 'gm'))].map(([, n]) => Number(n));

/** What became of the numbers that a writer has sent. */
export interface Tally {
  readonly acknowledged: number;
  readonly failed: number;
  /** How often ioredis or node-redis has tried to reconnect; 0 for the others. */
  readonly disconnects: number;
  readonly lost: number;
  readonly doubled: number;
}

/** One library's programs, which connect with the code in `setting`. Nothing restarts them. */
export class Load {
  readonly name: LoadName;
  private readonly machine: Machine;
  private readonly writer: Program;
  private readonly worker: Program | null;
  /** The first number that no tally has covered. */
  private next = 0;
  private disconnects = 0;
  /** The numbers that earlier tallies have found. */
  private readonly kept: number[] = [];

  constructor(name: LoadName, machine: Machine, setting: string) {
    this.name = name;
    this.machine = machine;
    const { worker, writer } = PROGRAMS[name];
    const variables = `export PYTHONUNBUFFERED=1 SETTING=${shellWord(setting)}`;
    const start = (command: string) =>
      machine.startClient(`${variables}; echo $$ >> ${name}.pids; exec ${command}`);
    this.writer = start(`${writer} ${name} ${worker === null ? WRITE_PAUSE_MS : JOB_PAUSE_MS}`);
    this.worker = worker === null ? null : start(worker);
  }

  private get programs(): readonly Program[] {
    return this.worker === null ? [this.writer] : [this.writer, this.worker];
  }

  get outputs(): string {
    return this.programs.map(({ output }) => lastLines(this.name, output)).join('\n');
  }

  /** Waits until several new writes or jobs have succeeded. */
  async continues(): Promise<void> {
    const { name, programs, worker, writer } = this;
    const last = numbersAfter('(?:ok|failed)', writer).at(-1) ?? 0;
    await untilSlowly(
      () => {
        assert.ok(
          !programs.some(({ hasEnded }) => hasEnded),
          `${name} has exited:\n${this.outputs}`,
        );
        const served = worker === null ? numbersAfter('ok', writer) : numbersAfter('done', worker);
        return served.filter((n) => n > last).length >= 5;
      },
      () => `${name} to continue:\n${this.outputs}`,
    );
  }

  /** Covers the numbers since the last tally. @param awaitsAll whether to wait for delayed jobs */
  async tally(awaitsAll: boolean): Promise<Tally> {
    await this.continues();
    const first = this.next;
    this.next = numbersAfter('ok', this.writer).at(-1)! + 1;
    const covered = (numbers: number[]) => numbers.filter((n) => n >= first && n < this.next);
    const acknowledged = covered(numbersAfter('ok', this.writer));
    await this.continues();
    let all: number[] = [];
    let applied: number[] = [];
    const lost = () => acknowledged.filter((n) => !applied.includes(n));
    await untilSlowly(
      async () => {
        all = await this.applied();
        applied = covered(all);
        return !awaitsAll || this.worker === null || lost().length === 0;
      },
      () => `the jobs ${lost()} of ${this.name}`,
    );
    const present = new Set(all);
    assert.deepEqual(
      this.kept.filter((n) => !present.has(n)),
      [],
      `earlier writes of ${this.name} are lost`,
    );
    this.kept.push(...applied);
    const disconnects = (this.writer.stdout.match(/^closed$/gm)?.length ?? 0) - this.disconnects;
    this.disconnects += disconnects;
    return {
      acknowledged: acknowledged.length,
      failed: covered(numbersAfter('failed', this.writer)).length,
      disconnects,
      lost: lost().length,
      doubled: applied.length - new Set(applied).size,
    };
  }

  private async applied(): Promise<number[]> {
    if (this.worker !== null) return numbersAfter('done', this.worker);
    const read = `redis-cli -e -u "$REDIS_URL" --cacert ca.pem lrange ${this.name} 0 -1`;
    // The nodes have the usual election timeout, so a busy machine can cause an election at any time.
    let reader!: Program;
    await untilSlowly(
      async () => {
        reader = this.machine.start(read);
        return (await reader.ended()) === 0;
      },
      () => `the list of ${this.name}: ${reader.output}`,
    );
    return reader.stdout.trim().split('\n').map(Number);
  }

  async stop(): Promise<void> {
    await this.machine.run(`kill $(cat ${this.name}.pids); rm ${this.name}.pids`);
    for (const program of this.programs) await program.ended();
  }
}
