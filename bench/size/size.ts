import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { connect as dial } from 'node:net';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { type Client, connect } from '../../src/api/client.ts';
import { listMembers } from '../../src/server/joining/member-list.ts';
import { runClean, runLoad, VALUE_BYTES } from '../load/load.ts';
import { Pipe } from '../load/pipe.ts';
import { costOf, cpuMs, parseChildren, residentBytes } from '../measure/processes.ts';
import { median } from '../measure/statistics.ts';
import { type BenchContext, type Benchmark, count, text } from '../runner/benchmark.ts';
import { growing } from '../runner/lists.ts';
import { ms, perSecond, table } from '../runner/report.ts';
import { inScope } from '../runner/undo.ts';
import { here } from '../servers/checkout.ts';
import { ended, missingRedisTools, spawnRedis } from '../servers/redis.ts';
import { ask, askUntil, Member } from './member.ts';

const VALUE = 'v'.repeat(VALUE_BYTES);
const HUGE_PAGES = 'glibc.malloc.hugetlb=1';
const IMPORTED_MAX = 300_000;
const FAILOVER_MS_MAX = 1000;

export const size: Benchmark = {
  name: 'size',
  summary:
    'How long do a start, a new member, bulk work and a failover take with millions of keys?',
  options: [
    text(
      'keys',
      'N,N,…',
      'numbers of keys, each in a new cluster; ten million need 8 GB',
      '1000000,10000000',
    ),
    count('rounds', 'N', 'how often latency is measured with and without huge pages', 8),
    count('seconds', 'S', 'duration of each measurement of latency', 1),
  ],
  quick: { keys: '20000', rounds: '1' },
  examples: ['--keys 300000'],
  async run(context) {
    const runs: Run[] = [];
    for (const keys of growing(context.settings.text('keys'), '--keys')) {
      runs.push(await inScope(context, `keys-${keys}`, (inner) => new Run(inner, keys).measure()));
    }
    const rows = [...runs[0]!.stats.keys()].map((title) => [
      title,
      ...runs.map(({ stats }) => ms(stats.get(title)!)),
    ]);
    return {
      lines: [
        `three nodes on this machine; keys of 16 bytes in random order, values of ${VALUE_BYTES}; single runs`,
        '',
        ...table(['keys', ...runs.map(({ keys }) => perSecond(keys))], rows),
      ],
      results: {
        sizes: runs.map(({ keys, stats }) => ({ keys, ...Object.fromEntries(stats) })),
      },
      failures: runs.flatMap(({ failures }) => failures),
    };
  },
};

const dkvs = (...args: readonly string[]) =>
  promisify(execFile)(process.execPath, [here.dkvs, ...args]);

/** @returns a function that tells the seconds since now */
function stopwatch(): () => number {
  const fromMs = performance.now();
  return () => (performance.now() - fromMs) / 1000;
}

/** All measurements at one size. Only one node is filled, and each step prepares the next. */
class Run {
  readonly keys: number;
  readonly stats = new Map<string, number>();
  readonly failures: string[] = [];
  private readonly context: BenchContext;
  private readonly members: readonly [Member, Member, Member];
  private readonly client: Client;

  constructor(context: BenchContext, keys: number) {
    this.context = context;
    this.keys = keys;
    this.members = [new Member(context, 1), new Member(context, 2), new Member(context, 3)];
    this.client = connect(
      this.members.map(({ address }) => address),
      { deadlineMs: 120_000, exactlyOnce: true },
    );
    context.onEnd(async () => this.client.close());
  }

  async measure(): Promise<this> {
    const [first, second, third] = this.members;
    first.start();
    await askUntil(first.port, /^\+OK/, 'SET started yes');
    // Each takes one core.
    const [redisS] = await Promise.all([this.restartRedis(), this.fillNode(first)]);
    await this.join(second, '', '');
    await this.join(third, HUGE_PAGES, ', huge pages');
    await this.failOver(first, '');
    await this.restart(first);
    if (redisS !== null) this.note('start: until Redis serves, s', redisS);
    await this.lead(first);
    const seconds = stopwatch();
    await dkvs('history', 'filled', `--connect=${first.address}`);
    this.note('dkvs history KEY, s', seconds());
    await this.import(first);
    await this.compareLatency(second, third);
    await this.growHash(first);
    await this.failOver(third, ', huge pages');
    return this;
  }

  private note(title: string, value: number): void {
    this.stats.set(title, value);
    this.context.progress(`${perSecond(this.keys)} keys: ${title}: ${ms(value)}`);
  }

  private async fill(port: number): Promise<void> {
    const { context, keys } = this;
    const order = { keyOrder: 'scattered', writes: keys, keys, valueBytes: VALUE_BYTES } as const;
    const shape = { pipeline: 1000, connections: 3, seconds: Number.POSITIVE_INFINITY };
    await runClean(context, { port, ...order, ...shape });
  }

  private async fillNode({ port }: Member): Promise<void> {
    const seconds = stopwatch();
    await this.fill(port);
    await askUntil(port, /^\+OK/, 'SET filled yes');
    await askUntil(port, /^[*%]/, 'BACKUP BEGIN');
    this.note('fill one node and take a snapshot, s', seconds());
  }

  /** @returns the seconds that Redis needs to load an RDB file; null if it isn't installed */
  private async restartRedis(): Promise<number | null> {
    if ((await missingRedisTools(['redis-server'])) !== null) return null;
    const port = this.context.port + 50;
    const redis = await spawnRedis(this.context, port, [
      '--appendonly',
      'no',
      '--rdbcompression',
      'no',
    ]);
    await this.fill(port);
    await askUntil(port, /^\+OK/, 'SAVE');
    await ended(redis.child);
    const seconds = stopwatch();
    redis.restart();
    await askUntil(port, /^\+PONG/, 'PING');
    const loadedS = seconds();
    await ended(redis.child);
    return loadedS;
  }

  private async join(member: Member, tunables: string, variant: string): Promise<void> {
    const seconds = stopwatch();
    member.start(tunables);
    await member.serves('filled');
    while ((await listMembers(this.client)).some(({ role }) => role !== 'voter')) await sleep(20);
    this.note(`new member${variant}: until it votes, s`, seconds());
    await member.sorted();
    this.note(`new member${variant}: resident, MiB`, residentBytes(member.pid) / 2 ** 20);
  }

  private async restart(member: Member): Promise<void> {
    const seconds = stopwatch();
    member.start();
    await askUntil(member.port, /./, 'PING');
    this.note('start: until the port answers, s', seconds());
    await member.serves('filled');
    const servesS = seconds();
    this.note('start: until the node serves, s', servesS);
    await member.sorted();
    this.note('start: sorting the keys, s more', seconds() - servesS);
  }

  private async lead({ name, port }: Member): Promise<void> {
    while (!(await ask(port, 'STATUS')).includes('"role":"leader"')) {
      for (const other of this.members) await ask(other.port, `TRANSFER ${name}`);
      await sleep(100);
    }
  }

  /** Two members with the same data and the same past lead by turns. Writes only replace values, so the
   *  data keeps its size. The median ignores a round that a snapshot has disturbed. */
  private async compareLatency(usual: Member, huge: Member): Promise<void> {
    const { context, keys } = this;
    const rounds = context.settings.count('rounds', 1, 100);
    const seconds = context.settings.count('seconds', 1, 600);
    const load = { keys, valueBytes: VALUE_BYTES, connections: 4, leadInSeconds: 0.5, seconds };
    const sides = [
      { leader: usual, variant: '', p99sMs: [] as number[] },
      { leader: huge, variant: ', huge pages', p99sMs: [] as number[] },
    ];
    // Round 0 only warms up each leader's code.
    for (let round = 0; round <= rounds; round++) {
      for (const { leader, p99sMs } of round % 2 === 0 ? sides : sides.toReversed()) {
        await this.lead(leader);
        const { latency } = await runLoad(context, { ...load, port: leader.port });
        if (round > 0) p99sMs.push(latency.percentileMs(99));
      }
    }
    for (const { variant, p99sMs } of sides) {
      this.note(`leader${variant}: p99 of SET, median, ms`, median(p99sMs));
      this.note(`leader${variant}: p99 of SET, worst, ms`, Math.max(...p99sMs));
    }
  }

  private async failOver(leader: Member, variant: string): Promise<void> {
    const { client } = this;
    await this.lead(leader);
    await client.command(['SET', 'failover', 'before']);
    const socket = dial(leader.port, '127.0.0.1')
      .on('error', () => {})
      .resume();
    await once(socket, 'connect');
    const seconds = stopwatch();
    const [, closedS, writtenS] = await Promise.all([
      leader.kill(),
      new Promise((resolve) => socket.on('close', resolve)).then(seconds),
      client.command(['SET', 'failover', 'after']).then(seconds),
    ]);
    this.note(`killed leader${variant}: sockets close, ms`, 1000 * closedS);
    this.note(`killed leader${variant}: next write, ms`, 1000 * writtenS);
    if (1000 * writtenS > FAILOVER_MS_MAX) this.failures.push(`a failover took ${ms(writtenS)} s`);
  }

  private async import(leader: Member): Promise<void> {
    const length = Math.min(this.keys, IMPORTED_MAX);
    const file = join(this.context.directory, 'keys.jsonl');
    const keyOf = (i: number) => `new:${String(Math.imul(i, 0x9e3779b1) >>> 0).padStart(12, '0')}`;
    writeFileSync(
      file,
      Array.from({ length }, (_, i) => `{"key":"${keyOf(i)}","value":"${VALUE}"}\n`).join(''),
    );
    const childrenMs = () => cpuMs(parseChildren(readFileSync('/proc/self/stat', 'latin1')));
    const beforeMs = childrenMs();
    const { costs } = await costOf([leader.pid], () =>
      dkvs('import', file, `--connect=${leader.address}`),
    );
    this.note(
      'import: CPU of the command, µs per key',
      (1000 * (childrenMs() - beforeMs)) / length,
    );
    this.note('import: CPU of the leader, µs per key', (1000 * cpuMs(costs[0]!)) / length);
  }

  /** Adds a field for every tenth key, while another client measures how long the leader is silent. */
  private async growHash(leader: Member): Promise<void> {
    await this.lead(leader);
    const witness = await Pipe.open(leader.port);
    let longestS = 0;
    let isGrowing = true;
    const watch = async () => {
      for (; isGrowing; await sleep(2)) {
        const seconds = stopwatch();
        await witness.ask();
        longestS = Math.max(longestS, seconds());
      }
    };
    const watching = watch();
    for (let from = 0; from < this.keys / 10; from += 500) {
      const fields = Array.from({ length: 500 }, (_, i) => [`field:${from + i}`, VALUE]);
      await this.client.command(['HSET', 'hash', ...fields.flat()]);
    }
    isGrowing = false;
    await watching;
    witness.close();
    this.note('longest stall while a hash grows, ms', 1000 * longestS);
  }
}
