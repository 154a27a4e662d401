import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Histogram } from '../load/histogram.ts';
import { LoadRefused, runLoad } from '../load/load.ts';
import { Pipe } from '../load/pipe.ts';
import { type BenchContext, type Benchmark, count, text } from '../runner/benchmark.ts';
import { ms, perSecond, type Report, roundsOf, spread, table } from '../runner/report.ts';
import { BenchCluster } from '../servers/cluster.ts';
import { NewNode } from '../servers/new-node.ts';
import { missingRedisTools, startRedis } from '../servers/redis.ts';

/** The others' SETs per second. */
const RATE = 500;
/** Between two commands on a large collection. */
const PAUSE_MS = 50;
const REDIS_PORT = 50;
/** How often a collection is filled if elections interrupt it. */
const TRIES_MAX = 5;

const element = (i: number): string => `element:${String(i).padStart(12, '0')}`;

interface Type {
  readonly key: string;
  readonly add: string;
  readonly words: (i: number) => readonly string[];
}

const types: readonly Type[] = [
  { key: 'hash', add: 'HSET', words: (i) => [element(i), 'x'] },
  { key: 'set', add: 'SADD', words: (i) => [element(i)] },
  { key: 'zset', add: 'ZADD', words: (i) => [String((i * 7919) % 1e6), element(i)] },
  { key: 'list', add: 'RPUSH', words: (i) => [element(i)] },
];

/** Commands that take as long as the collection is large. */
const slow: readonly string[] = [
  'SMEMBERS set',
  'HGETALL hash',
  'ZUNION 1 zset',
  'ZUNIONSTORE sum 2 zset set',
  'LREM list 0 none',
  'LTRIM other 100 -200000',
];

export const neighbours: Benchmark = {
  name: 'neighbours collections',
  summary: 'What do commands on a very large collection cost other clients?',
  options: [
    count('elements', 'N', 'elements of each collection', 1_000_000),
    count('seconds', 'S', 'duration of each measurement', 5),
    count('rounds', 'N', 'measurements of each command', 3),
    text('only', 'PATTERN', 'only the rows whose names match this regular expression'),
  ],
  quick: { elements: '20000', seconds: '1', rounds: '1' },
  examples: ['--elements 100000', '--only EXPIRE'],
  run: measure,
};

/** A server with a client that uses the large collections. */
class Server {
  readonly title: string;
  readonly port: () => Promise<number>;
  private pipe: { readonly to: number; readonly client: Pipe } | null = null;

  /** @param port that of the leader may change */
  constructor(title: string, port: () => Promise<number>) {
    this.title = title;
    this.port = port;
  }

  async ask(...lines: readonly string[]): Promise<void> {
    await (await this.client()).ask(...lines);
  }

  /** Begins again if the leader changes. */
  async fill({ add, words }: Type, key: string, elements: number): Promise<void> {
    for (let tries = 1; ; tries++) {
      try {
        await this.ask(`DEL ${key}`);
        await (await this.client()).fill(`${add} ${key}`, elements, words);
        return;
      } catch (error) {
        if (!(error instanceof LoadRefused) || tries === TRIES_MAX) throw error;
      }
    }
  }

  async close(): Promise<void> {
    this.pipe?.client.close();
  }

  private async client(): Promise<Pipe> {
    const to = await this.port();
    if (this.pipe?.to !== to) {
      await this.close();
      this.pipe = { to, client: await Pipe.open(to) };
    }
    return this.pipe.client;
  }
}

/** What happens to a large collection while others are measured. */
interface Action {
  readonly title: string;
  /** Before the measurement without it. */
  readonly prepare?: () => Promise<void>;
  /** Again and again during the measurement. */
  readonly act: () => Promise<void>;
  /** The measurement goes on until this is true. */
  readonly isOver?: () => Promise<boolean>;
  readonly undo?: () => Promise<void>;
}

/** After an election, the next command goes to the new leader. */
function ignoreRefusal(error: unknown): void {
  if (!(error instanceof LoadRefused)) throw error;
}

/** An election can't come between these commands. */
const atOnce = (...lines: readonly string[]): readonly string[] => ['MULTI', ...lines, 'EXEC'];

async function measure(context: BenchContext): Promise<Report> {
  const { onEnd, progress, settings } = context;
  const elements = settings.count('elements', 1, 10_000_000);
  const seconds = settings.count('seconds', 1, 600);
  const rounds = settings.count('rounds', 1, 100);
  const only = new RegExp(settings.has('only') ? settings.text('only') : '');
  // Other work on the machine must not change the leader. A long command still shows in the latencies.
  const cluster = await BenchCluster.start(context, { flags: () => ['--election-timeout=3s'] });
  const dkvs = new Server('DKVS', async () => cluster.portOf((await cluster.steady()).name));
  onEnd(() => dkvs.close());
  for (const type of types) await dkvs.fill(type, type.key, elements);

  /** @returns the latencies of the others */
  const others = async (server: Server, act?: () => Promise<void>): Promise<Histogram> => {
    const port = await server.port();
    const load = runLoad(context, { port, connections: 8, ratePerSecond: RATE, seconds });
    let isOver = act === undefined;
    const acting = (async () => {
      await sleep(200);
      while (!isOver) await Promise.all([act!().catch(ignoreRefusal), sleep(PAUSE_MS)]);
    })();
    const { latency } = await load.finally(() => {
      isOver = true;
    });
    await acting;
    return latency;
  };
  const compare = async ({ title, prepare, act, isOver, undo }: Action): Promise<Compared> => {
    const ratios: number[] = [];
    const p99s: number[] = [];
    let maxMs = 0;
    for (let round = 1; round <= rounds; round++) {
      await prepare?.();
      const without = await others(dkvs);
      const during = new Histogram();
      do during.add((await others(dkvs, act)).data);
      while (isOver !== undefined && !(await isOver()));
      await undo?.();
      without.add((await others(dkvs)).data);
      ratios.push(during.percentileMs(99) / without.percentileMs(99));
      p99s.push(during.percentileMs(99));
      maxMs = Math.max(maxMs, during.maxMs);
      progress(`${title} ${round}/${rounds}: p99 ${ms(p99s.at(-1)!)}, ratio ${ms(ratios.at(-1)!)}`);
    }
    return { title, ratios, p99s, maxMs };
  };

  const compared: Compared[] = [];
  for (const action of actions(context, cluster, dkvs, elements)) {
    if (only.test(action.title)) compared.push(await compare(action));
  }

  const servers = [dkvs];
  if ((await missingRedisTools(['redis-server'])) === null) {
    const { port } = await startRedis(context, context.port + REDIS_PORT);
    const redis = new Server('Redis', async () => port);
    onEnd(() => redis.close());
    for (const type of types) await redis.fill(type, type.key, elements);
    servers.push(redis);
  }
  for (const server of servers) await server.ask('COPY list other REPLACE');
  const took = new Map<string, string[]>();
  for (const command of slow.filter((line) => only.test(line))) {
    const cells: string[] = [];
    for (const server of servers) {
      let tookMs = 0;
      const once = async () => {
        if (tookMs > 0) return;
        const begunMs = performance.now();
        await server.ask(command);
        tookMs = performance.now() - begunMs;
      };
      const { maxMs } = await others(server, once);
      cells.push(ms(tookMs), ms(maxMs));
    }
    took.set(command, cells);
    progress(`${command}: ${cells.join(', ')} ms`);
  }
  return {
    lines: [
      `${perSecond(elements)} elements of 20 bytes in each collection; others send ${perSecond(RATE)} SETs per`,
      `second; ${roundsOf(rounds, seconds)}, each between two without the command: median (min-max)`,
      '',
      ...table(
        ['again and again', 'p99 of others, ms', 'ratio to without', 'longest, ms'],
        compared.map(({ title, ratios, p99s, maxMs }) => [
          title,
          spread(p99s, ms),
          spread(ratios, (value) => value.toFixed(2)),
          ms(maxMs),
        ]),
      ),
      '',
      ...table(
        ['once', ...servers.flatMap(({ title }) => [`${title}, ms`, 'longest of others, ms'])],
        [...took].map(([command, cells]) => [command, ...cells]),
      ),
    ],
    results: { elements, compared, took: Object.fromEntries(took) },
    failures: [],
  };
}

interface Compared {
  readonly title: string;
  /** Of the p99 during each measurement to that without the command. */
  readonly ratios: readonly number[];
  readonly p99s: readonly number[];
  readonly maxMs: number;
}

function actions(
  context: BenchContext,
  cluster: BenchCluster,
  dkvs: Server,
  elements: number,
): readonly Action[] {
  let at = 0;
  const eachType =
    (lines: (type: Type) => readonly string[]): (() => Promise<void>) =>
    () =>
      dkvs.ask(...lines(types[at++ % types.length]!));
  const file = join(context.directory, 'backup');
  let joined = 0;
  let node: NewNode | null = null;
  return [
    { title: 'nothing', act: async () => {} },
    {
      title: 'DEL',
      prepare: () => dkvs.fill(types[++at % types.length]!, 'old', elements),
      act: () => dkvs.ask('DEL old'),
    },
    {
      title: 'RENAME',
      act: eachType(({ key }) => atOnce(`RENAME ${key} other`, `RENAME other ${key}`)),
    },
    { title: 'EXPIRE', act: eachType(({ key }) => atOnce(`EXPIRE ${key} 1000`, `PERSIST ${key}`)) },
    { title: 'COPY', act: eachType(({ key }) => [`COPY ${key} other REPLACE`, 'DEL other']) },
    {
      title: 'snapshot of the leader',
      act: async () => cluster.takeSnapshot((await cluster.steady()).name),
    },
    {
      title: 'dkvs backup of the leader',
      act: async () => {
        rmSync(file, { force: true });
        await cluster.backUp((await cluster.steady()).name, file);
      },
    },
    {
      title: 'a new member joins',
      act: async () => {
        if (node !== null) return;
        node = new NewNode(context, cluster, ++joined);
        await node.start();
      },
      isOver: async () => (await node?.isVoter()) === true,
      undo: async () => {
        await node?.leave();
        node = null;
      },
    },
  ];
}
